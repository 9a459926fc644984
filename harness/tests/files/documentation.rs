//! What the documentation shows must work as it stands there.

use std::path::Path;

use depbench::experiment::{Experiment, from_text};

use crate::{files, repository, right};

/// The whole experiments among the examples of a page; others are parts of one.
fn experiments(page: &Path) -> Vec<Experiment> {
    let text = std::fs::read_to_string(page).unwrap();
    let blocks = text.split("```yaml\n").skip(1);
    blocks
        .map(|rest| rest.split_once("```").unwrap().0)
        .filter(|block| block.starts_with("name:"))
        .map(|block| right(from_text(&page.display().to_string(), block.to_owned())))
        .collect()
}

#[test]
fn every_experiment_of_the_documentation_is_right() {
    let pages = files("docs", "md").into_iter();
    let count = pages.map(|page| experiments(&page).len()).sum::<usize>();
    assert!(count > 0, "the examples are not found");
}

/// The page of the experiment file shows a wrong one, and after it what is said of it.
#[test]
fn the_error_that_is_shown_is_what_is_printed() {
    let page = std::fs::read_to_string(repository("docs/reference/experiment-file.md")).unwrap();
    let blocks = page.split("```text\n").skip(1);
    let blocks: Vec<&str> = blocks
        .map(|rest| rest.split_once("```").unwrap().0)
        .collect();
    let [wrong, shown] = blocks[..] else {
        panic!("expected two blocks of text: {blocks:?}");
    };
    let error = from_text("wrong.yaml", wrong.to_owned()).unwrap_err();
    assert_eq!(error.to_string(), shown.trim_end());
}

#[test]
fn every_fault_has_a_page_with_an_example_that_is_right() {
    for fault in faults::list() {
        let page = repository(&format!("docs/reference/faults/{}.md", fault.name));
        let examples = experiments(&page);
        let of_it = |example: &&Experiment| {
            let faults = &example.spec.faults;
            faults.iter().any(|one| one.kind.name() == fault.name)
        };
        assert!(examples.iter().any(|one| of_it(&one)), "{}", page.display());
        let text = std::fs::read_to_string(&page).unwrap();
        for parameter in &fault.parameters {
            let row = format!("| `{}` |", parameter.name);
            assert!(text.contains(&row), "{}: no {row}", page.display());
        }
        // What all faults of the network have in common is on a page of its own.
        let common = repository("docs/reference/faults/network.md");
        let text = match fault.name.starts_with("net.") {
            true => text + &std::fs::read_to_string(common).unwrap(),
            false => text,
        };
        for heading in ["Backends", "Proof", "Undo", "In the papers"] {
            let heading = format!("\n## {heading}\n");
            assert!(text.contains(&heading), "{}: no{heading}", page.display());
        }
    }
}
