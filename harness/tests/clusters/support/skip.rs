//! Tests that cannot be run everywhere.

use std::path::Path;

/// Reports that a test, or a part of one, is skipped, in the form that `scripts/test.sh` counts as not run.
pub fn skip(test: &str, reason: &str) {
    println!("skipped: {test}: {reason}");
}

/// Whether a test that needs root can be run.
pub fn needs_root(test: &str) -> bool {
    let is_root = super::is_root();
    if !is_root {
        skip(test, "it needs root");
    }
    is_root
}

/// Whether a test that needs a program can be run.
pub fn needs_program(test: &str, program: &str) -> bool {
    let path = std::env::var("PATH").unwrap_or_default() + ":/usr/sbin:/sbin";
    let mut folders = path.split(':').map(Path::new);
    let found = folders.any(|folder| folder.join(program).exists());
    if !found {
        skip(test, &format!("{program} is not installed"));
    }
    found
}

/// The folder of a program that must be built from source. Its tests are ignored, so whoever asks for them sets the variable.
pub fn build_folder(variable: &str) -> String {
    std::env::var(variable).unwrap_or_else(|_| panic!("set {variable} to the folder of a build"))
}
