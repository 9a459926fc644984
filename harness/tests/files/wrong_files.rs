//! Every wrong experiment file in `wrong_files/` and the message that a person gets for it.
//!
//! `NAME.yaml` is the file, `NAME.txt` what `depbench check` prints. `BLESS=1 cargo test --test files wrong` writes the
//! messages anew; read the difference before you commit it.

use std::path::Path;

use experiment::{ExperimentError, load};

use crate::files;

const FOLDER: &str = "harness/tests/wrong_files";

fn message(case: &Path) -> String {
    let text = match load(case) {
        Ok(_) => "nothing is wrong".to_owned(),
        Err(error @ ExperimentError::Wrong(_)) => error.to_string(),
        Err(error) => panic!("{}: {error}", case.display()),
    };
    // Paths in the message are made relative, so that they do not depend on the checkout.
    let folder = case.parent().unwrap();
    let here = folder.strip_prefix(env!("CARGO_MANIFEST_DIR")).unwrap();
    let folders = [folder, here].map(|folder| format!("{}/", folder.display()));
    let text = folders
        .iter()
        .fold(text, |text, folder| text.replace(folder, ""));
    text + "\n"
}

#[test]
fn every_wrong_file_gets_its_message() {
    let bless = std::env::var_os("BLESS").is_some();
    let mut differing = Vec::new();
    for case in files(FOLDER, "yaml") {
        let (expected, found) = (case.with_extension("txt"), message(&case));
        if bless {
            std::fs::write(&expected, &found).unwrap();
        } else if std::fs::read_to_string(&expected).unwrap_or_default() != found {
            differing.push(found);
        }
    }
    assert!(differing.is_empty(), "{}", differing.join("\n"));
}

#[test]
fn there_are_at_least_thirty_cases() {
    assert!(files(FOLDER, "yaml").len() >= 30);
}
