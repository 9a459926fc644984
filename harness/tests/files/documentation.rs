//! Checks that the examples and the lists in the documentation agree with the code.

use std::path::Path;

use experiment::{Experiment, from_text};

use crate::{assert_has, links, repository, right};

/// Parses the examples of a page that are complete experiments, and ignores the fragments.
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
fn every_experiment_of_the_documentation_is_valid() {
    let pages = links::pages(&repository("docs")).into_iter();
    let count = pages.map(|page| experiments(&page).len()).sum::<usize>();
    assert!(count > 0, "the examples are not found");
}

/// The README shows an inventory, followed by an experiment that names it.
#[test]
fn the_experiment_and_the_inventory_of_the_readme_are_valid() {
    let page = std::fs::read_to_string(repository("README.md")).unwrap();
    let blocks = page.split("```yaml\n").skip(1);
    let blocks: Vec<&str> = blocks
        .map(|rest| rest.split_once("```").unwrap().0)
        .collect();
    let [inventory, experiment] = blocks[..] else {
        panic!("expected two blocks of YAML: {blocks:?}");
    };
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("machines.yml"), inventory).unwrap();
    std::fs::write(folder.path().join("slow-follower.yaml"), experiment).unwrap();
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_depbench"))
        .args(["plan", "slow-follower.yaml"])
        .current_dir(&folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let plan = String::from_utf8(output.stdout).unwrap();
    assert_has(&plan, &["etcd", "depfast-raft", "cpu.quota"]);
}

/// The reference of the experiment file shows an invalid file, followed by its error message.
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
fn the_workflow_and_the_contributing_guide_list_every_group_of_tests() {
    let read = |path: &str| std::fs::read_to_string(repository(path)).unwrap();
    let script = read("scripts/test/groups.sh");
    let (_, rest) = script.split_once("all_groups=(").unwrap();
    let groups: Vec<&str> = rest.split_once(')').unwrap().0.split(' ').collect();
    let matrix = format!("group: [{}]", groups.join(", "));
    let workflow = read(".github/workflows/tests.yml");
    assert!(workflow.contains(&matrix), "the workflow lacks `{matrix}`");
    let guide = read("CONTRIBUTING.md");
    for group in groups {
        assert!(guide.contains(&format!("| `{group}` |")), "{group}");
    }
}

#[test]
fn every_fault_has_a_section_with_a_valid_example() {
    let fields = std::fs::read_to_string(repository("docs/reference/fields.md")).unwrap();
    for fault in faults::list() {
        let name = fault.name;
        let family = name.split('.').next().unwrap().replace("net", "network");
        let page = repository(&format!("docs/reference/faults/{family}.md"));
        let cells = experiments(&page).into_iter().flat_map(|found| found.cells);
        let mut used = cells.flat_map(|cell| cell.faults);
        assert!(used.any(|used| used.kind.name() == name), "{name}");
        let text = std::fs::read_to_string(&page).unwrap();
        assert_has(&text, &[&format!("\n## {name}\n"), "\n## Proof\n"]);
        let heading = format!("## `faults.type.{name}`\n");
        let mut sections = fields.split("\n#");
        let section = sections.find(|section| section.starts_with(&heading));
        for parameter in &fault.parameters {
            assert_has(
                section.expect(name),
                &[&format!("| `{}` |", parameter.name)],
            );
        }
    }
}

/// The script runs only for a release, so nothing else notices when the manual or the help changes its layout.
#[test]
fn the_release_script_finds_the_commands_and_the_examples() {
    let folder = tempfile::tempdir().unwrap();
    let programs = Path::new(env!("CARGO_BIN_EXE_depbench")).parent().unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let output = std::process::Command::new(repository("harness/tests/released/describe.sh"))
        .arg(repository(""))
        .env("PATH", path)
        .current_dir(&folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    for file in [
        "help/depbench.bench.aa.txt",
        "help/depbench.serve.raft.txt",
        "experiments/slow-cpu.txt",
    ] {
        assert!(folder.path().join(file).is_file(), "{file}");
    }
}
