//! The crates keep to the layers that `ARCHITECTURE.md` shows.

use std::fs;

use crate::repository;

fn read(path: &str) -> String {
    fs::read_to_string(repository(path)).unwrap()
}

/// Returns the short name and the folder of each library of the workspace.
fn libraries(workspace: &str) -> Vec<(&str, &str)> {
    let library = |line| {
        let (name, rest) = str::split_once(line, " = {")?;
        Some((name, rest.split_once("path = \"")?.1.split_once('"')?.0))
    };
    workspace.lines().filter_map(library).collect()
}

fn uses(manifest: &str, library: &str) -> bool {
    let mut lines = manifest.lines();
    lines.any(|line| line.split(['.', ' ']).next() == Some(library))
}

#[test]
fn a_crate_uses_only_lower_folders_and_what_the_table_allows() {
    let (page, workspace) = (read("ARCHITECTURE.md"), read("Cargo.toml"));
    let row_of_folder = |folder: &str| {
        let top = folder.split('/').next().unwrap();
        page.find(&format!("\n{top}/ ")).expect(folder)
    };
    let libraries = libraries(&workspace);
    assert!(libraries.contains(&("vocab", "foundations/vocab")));
    for (name, folder) in &libraries {
        let mut rows = page.lines().map(|line| Vec::from_iter(line.split('|')));
        let row = rows.find(|cells| cells.len() == 6 && cells[2].contains(&format!("`{folder}`")));
        let allowed = row.expect(folder)[4];
        let manifest = read(&format!("{folder}/Cargo.toml"));
        let dependencies = manifest
            .split("\n[")
            .find(|table| table.starts_with("dependencies]"));
        for (used, its_folder) in libraries.iter().filter(|(used, _)| uses(&manifest, used)) {
            assert!(
                row_of_folder(folder) <= row_of_folder(its_folder),
                "{name} uses {used}, which is in a higher folder"
            );
            if uses(dependencies.unwrap_or_default(), used) {
                assert!(
                    allowed.contains(&format!("`{used}`")),
                    "the table does not allow {name} to use {used}"
                );
            }
        }
    }
}
