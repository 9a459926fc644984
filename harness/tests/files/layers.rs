//! The crates keep to the layers that `ARCHITECTURE.md` shows.

use std::fs;
use std::path::Path;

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

/// Returns the code of a module and of those below it, without comments.
fn code(file: &Path) -> String {
    let own = fs::read_to_string(file).unwrap();
    let own = own
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    let below = fs::read_dir(file.with_extension(""))
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path());
    below
        .filter(|path| path.is_file())
        .fold(own.collect(), |all: String, path| all + &code(&path))
}

#[test]
fn the_modules_of_the_results_form_no_circle() {
    for folder in ["results/evidence/src", "results/verdict/src", "results/src"] {
        let mut modules = Vec::from_iter(crate::files(folder, "rs").iter().map(|file| {
            (
                format!("crate::{}::", file.file_stem().unwrap().display()),
                code(file),
            )
        }));
        for (path, code) in &modules {
            let mut paths = code.split("crate::").skip(1);
            assert!(
                paths.all(|rest| rest.starts_with(char::is_lowercase)),
                "{path} must name the module of each import"
            );
        }
        while let Some(lowest) = modules.iter().position(|(own, code)| {
            modules
                .iter()
                .all(|(other, _)| other == own || !code.contains(other))
        }) {
            modules.remove(lowest);
        }
        let left = Vec::from_iter(modules.iter().map(|(path, _)| path));
        assert!(
            left.is_empty(),
            "there is a circle among {left:?} in {folder}"
        );
    }
}
