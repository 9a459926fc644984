//! Finds the files of the controller that the commands of each node name.
//!
//! If an experiment runs on other machines, its loader puts [`CONTROLLER_ROOT`] before every path that means a file of the
//! controller. The mark survives in the stored experiment, so a resumed run finds the same files. Each node gets copies of the
//! files that it needs, in the same layout, and [`Node::with_own_paths`] replaces the mark by the directory of those copies.

mod manifest;

use std::path::{Path, PathBuf};

use targets::{Layout, MemberAddress, TargetSpec};
use workloads::CommandLoad;

use super::{Node, NodeKind};
use crate::secrets::SecretValues;

pub(super) use manifest::{Manifest, ManifestBuilder};

/// The controller's root directory in the paths of an experiment.
///
/// Because of the `~`, `trial::shell` never takes such a path for a plain word, so no shell parses what replaces it.
pub const CONTROLLER_ROOT: &str = "/~controller";

/// Linux's `PATH_MAX`.
const MAX_PATH_LENGTH: usize = 4096;

/// The parts of a cell that name programs and files.
#[derive(Debug, Clone, PartialEq)]
pub struct CellCommands {
    /// The system under test.
    pub target: TargetSpec,
    /// How many of the cluster's servers the cell uses.
    pub servers: usize,
    /// The program that generates the load, unless depbench does.
    pub load: Option<CommandLoad>,
}

impl CellCommands {
    /// The existing files and directories of the controller that the commands of `node` name.
    pub(super) fn paths(&self, node: &Node, servers: &[&Node]) -> Vec<PathBuf> {
        let texts = match node.kind() {
            NodeKind::Server => self.server_texts(node, servers),
            NodeKind::Client | NodeKind::Hub => self.client_texts(),
        };
        // A path may be hidden with the rest of a line that has a password.
        let secrets = SecretValues::current();
        let texts = Vec::from_iter(texts.iter().map(|text| secrets.fill(text)));
        texts.iter().flat_map(|text| paths_in(text)).collect()
    }

    fn server_texts(&self, node: &Node, servers: &[&Node]) -> Vec<String> {
        let target = self.target.target();
        let members = servers.iter().take(target.members(self.servers));
        let Some(index) = members
            .clone()
            .position(|member| member.name() == node.name())
        else {
            return Vec::new();
        };
        let members = members.map(|member| MemberAddress {
            node: member.name().clone(),
            ip: member.address(),
            data: member.data(),
            is_local: member.agent_pid().is_some(),
        });
        let layout = Layout {
            members: members.collect(),
            program: node.program().to_owned(),
        };
        let member = target.member(&layout, index);
        let mut texts = [member.argv, member.prepare, member.form, member.stop].concat();
        let role = member.role.map(|role| role.question);
        let questions = [member.ready, role, member.term, member.group];
        texts.extend(
            questions
                .into_iter()
                .flatten()
                .flat_map(|question| question.command),
        );
        texts.extend(
            member
                .metrics
                .into_iter()
                .flat_map(|metrics| metrics.command),
        );
        texts.extend(member.env.into_values().chain(member.files.into_values()));
        texts.extend(target.version_command().unwrap_or_default());
        texts
    }

    fn client_texts(&self) -> Vec<String> {
        let target = self.target.target();
        // Such a build may contain the system's own client.
        let mut texts = target.build_files();
        if let Some(adapter) = target.driver_settings().adapter {
            texts.extend(adapter.command.into_iter().chain(adapter.env.into_values()));
        }
        if let Some(load) = &self.load {
            texts.extend(
                load.prepare
                    .iter()
                    .chain(&load.run)
                    .chain(load.env.values())
                    .cloned(),
            );
        }
        texts
    }
}

/// The marked paths in an argument, a script or a configuration file.
///
/// A path may contain blanks and be followed by anything, so it is the longest text that exists and does not end inside a name.
/// For a file that a program has yet to write, that is its directory.
fn paths_in(text: &str) -> impl Iterator<Item = PathBuf> {
    text.split(CONTROLLER_ROOT).skip(1).filter_map(|rest| {
        let line = rest.lines().next().filter(|line| line.starts_with('/'))?;
        let ends_name = |c: char| c.is_whitespace() || "/\\\"'`,:;|&<>)]}".contains(c);
        let ends = line
            .match_indices(ends_name)
            .map(|(end, _)| end)
            .chain([line.len()]);
        let paths = ends
            .take_while(|end| *end < MAX_PATH_LENGTH)
            .map(|end| Path::new(&line[..end]));
        paths
            .filter(|path| path.exists())
            .last()
            .map(Path::to_owned)
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn finds_exactly_the_files_that_a_text_names() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("my lab");
        fs::create_dir(&folder).unwrap();
        for file in ["../my", "db", "db.py", "a b.conf"] {
            fs::write(folder.join(file), "").unwrap();
        }
        for (text, expected) in [
            ("DIR/db.py", &["db.py"][..]),
            ("--config=DIR/a b.conf", &["a b.conf"]),
            ("exec 'DIR/db' <DIR/db.py; true", &["db", "db.py"]),
            (r#"{"program":"DIR/db"}"#, &["db"]),
            ("DIR/db.log", &[""]),
            ("cd DIR\ndb", &[""]),
            ("/etc/passwd", &[]),
        ] {
            let text = text.replace("DIR", &format!("{CONTROLLER_ROOT}{}", folder.display()));
            let expected = Vec::from_iter(expected.iter().map(|name| folder.join(name)));
            assert_eq!(Vec::from_iter(paths_in(&text)), expected, "{text}");
        }
    }
}
