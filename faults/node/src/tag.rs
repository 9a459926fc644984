//! The tag that marks everything that depbench creates, so that cleanup never removes anything else.

use std::path::{Component, Path};

/// Cgroups and directories of ours have a name that starts with this.
pub const PREFIX: &str = "depbench-";

/// The mount source of our FUSE file systems.
pub const LAYER: &str = "depbench";

/// The environment variable that holds the owner's name in those of our processes that no namespace or cgroup contains.
/// Their descendants inherit it.
pub const MARK: &str = "DEPBENCH_MARK";

/// The variable beside [`MARK`] that holds the owner's [`crate::journal::OwnerMark`].
pub const OWNER: &str = "DEPBENCH_OWNER";

/// Whether `path` is absolute, has no `..`, and lies at or under a name that starts with our tag.
pub fn is_tagged(path: &Path) -> bool {
    let plain = path
        .components()
        .all(|part| matches!(part, Component::RootDir | Component::Normal(_)));
    let tagged = path.components().any(|part| {
        part.as_os_str()
            .as_encoded_bytes()
            .starts_with(PREFIX.as_bytes())
    });
    path.is_absolute() && plain && tagged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_own_paths_are_tagged() {
        for path in ["/sys/fs/cgroup/cpu/depbench-r-s1", "/tmp/depbench-r/x"] {
            assert!(is_tagged(Path::new(path)), "{path}");
        }
        for path in [
            "/",
            "/etc",
            "depbench-r",
            "/tmp/depbench-r/../../etc",
            "/tmp/my-depbench-r",
            "/tmp/depbench",
        ] {
            assert!(!is_tagged(Path::new(path)), "{path}");
        }
    }
}
