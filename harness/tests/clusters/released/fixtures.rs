//! Finds and unpacks the records of the releases.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::support::lab::Lab;

/// The first version whose interface is promised. Of earlier ones, only the stored data is pinned.
const FIRST_INTERFACE: [u32; 3] = [0, 6, 0];

/// The record of one release.
pub(super) struct Release {
    pub(super) name: String,
}

impl Release {
    /// Returns all releases. The later ones come first, because they cover most of what the earlier ones had.
    pub(super) fn all() -> Vec<Release> {
        let mut names = names(&fixture(""));
        names.retain(|name| fixture(name).is_dir());
        assert!(!names.is_empty(), "no release is pinned");
        let mut releases = Vec::from_iter(names.into_iter().map(|name| Release { name }));
        releases.sort_by_key(Release::version);
        releases.reverse();
        releases
    }

    /// Returns the releases whose interface must keep working, with the later ones first.
    pub(super) fn with_interface() -> Vec<Release> {
        let mut releases = Release::all();
        releases.retain(Release::has_interface);
        assert!(!releases.is_empty(), "no interface is pinned");
        releases
    }

    /// Returns the releases that have stored results of this command.
    pub(super) fn with_results_of(verb: &str) -> Vec<Release> {
        let mut releases = Release::all();
        releases.retain(|release| {
            let commands = release.commands("results.txt");
            commands.iter().any(|(_, line)| words(line)[0] == verb)
        });
        assert!(!releases.is_empty(), "no release has results of `{verb}`");
        releases
    }

    pub(super) fn has_interface(&self) -> bool {
        self.version() >= FIRST_INTERFACE
    }

    fn version(&self) -> [u32; 3] {
        let mut parts = self.name.split(['.', '-']);
        std::array::from_fn(|_| parts.next().unwrap().parse().unwrap())
    }

    pub(super) fn path(&self, file: &str) -> PathBuf {
        fixture(&self.name).join(file)
    }

    pub(super) fn read(&self, file: &str) -> String {
        read(&self.path(file))
    }

    pub(super) fn unpack(&self, archive: &str) -> Lab {
        unpack(&format!("{}/{archive}", self.name))
    }

    /// Returns the exit code and the arguments of each command that a file records.
    pub(super) fn commands(&self, file: &str) -> Vec<(i32, String)> {
        let command = |line: &str| {
            let (code, arguments) = line.split_once(' ').unwrap();
            (code.parse().unwrap(), arguments.to_owned())
        };
        self.read(file).lines().map(command).collect()
    }
}

fn fixture(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
    folder.join(name)
}

/// Returns a new lab with the content of an archive.
pub(super) fn unpack(archive: &str) -> Lab {
    // This tells the reader of a failure which release it is about.
    println!("unpacking {archive}");
    let lab = Lab::new("released");
    let mut tar = Command::new("tar");
    tar.arg("-xmzf").arg(fixture(&format!("{archive}.tar.gz")));
    assert!(tar.current_dir(lab.path()).status().unwrap().success());
    lab
}

pub(super) fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

pub(super) fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

pub(super) fn json(path: &Path) -> Value {
    serde_json::from_str(&read(path)).unwrap()
}

/// Returns the sorted names of the entries of a folder.
pub(super) fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).unwrap().map(Result::unwrap);
    let mut names = Vec::from_iter(entries.map(|entry| entry.file_name().into_string().unwrap()));
    names.sort();
    names
}

/// Returns the relative paths of all files below `folder`, without following links.
pub(super) fn files(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for name in names(folder) {
        let path = folder.join(&name);
        let kind = path.symlink_metadata().unwrap();
        if kind.is_dir() {
            found.extend(files(&path).iter().map(|file| format!("{name}/{file}")));
        } else if kind.is_file() {
            found.push(name);
        }
    }
    found
}
