//! Resolves the paths of local files in an experiment, relative to the experiment file or the home directory.

use std::path::{Path, PathBuf};

use clusters::CONTROLLER_ROOT;
use nix::unistd::getuid;

use super::compare::in_side;
use super::document::{MapEntry, Meaning, Scalar, YamlNode, YamlValue};

/// Where the programs of an experiment run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Nodes {
    /// On this machine.
    Local,
    /// On other machines, at least in some cells.
    Remote,
}

impl Nodes {
    pub(super) fn of(root: &YamlNode) -> Nodes {
        if sets_remote_cluster(root) {
            Nodes::Remote
        } else {
            Nodes::Local
        }
    }
}

/// Returns whether the document, one of its cases or its sweep has a cluster of other machines.
fn sets_remote_cluster(node: &YamlNode) -> bool {
    let is_remote = |cluster: &YamlNode| cluster.get("ssh").or(cluster.get("inventory")).is_some();
    let sets = |MapEntry { key, node }: &MapEntry| match key.text.trim_start_matches("sweep.") {
        "cluster" => is_remote(node) || node.elements().iter().any(is_remote),
        key => key.starts_with("cluster.ssh") || sets_remote_cluster(node),
    };
    node.entries().iter().any(sets) || node.elements().iter().any(sets_remote_cluster)
}

/// Makes the paths of a document absolute, so that they stay valid wherever its text is read again.
pub(super) fn settle(root: &mut YamlNode, folder: &Path, nodes: Nodes) {
    PathResolver { folder, nodes }.settle(root, &[]);
}

/// Makes the paths in a command-line value absolute, relative to the working directory. `path` is written as in `sweep`.
pub(super) fn settle_field(path: &str, value: &mut YamlNode, nodes: Nodes) {
    let path = in_side(path).map_or(path, |(_, field)| field);
    let path: Vec<&str> = path.trim_start_matches("sweep.").split('.').collect();
    let folder = Path::new("");
    PathResolver { folder, nodes }.settle(value, &path);
}

struct PathResolver<'a> {
    folder: &'a Path,
    nodes: Nodes,
}

impl PathResolver<'_> {
    fn settle(&self, node: &mut YamlNode, path: &[&str]) {
        let lacks_folder = path == ["targets", "command"]
            && node.get("folder").is_none()
            && node
                .get("lists")
                .is_none_or(|lists| lists.get("folder").is_none())
            && mentions_folder(node);
        match &mut node.value {
            YamlValue::Map(entries) => {
                if lacks_folder {
                    entries.push(MapEntry::new(
                        "folder",
                        YamlNode::scalar(node.span, Scalar::quoted(".")),
                    ));
                }
                for entry in entries {
                    let key = &entry.key.text;
                    let path = match path {
                        ["cases", "set"] | ["compare", "reference" | "candidate"] => {
                            key.trim_start_matches("sweep.").split('.').collect()
                        }
                        ["sweep" | "exclude"] => key.split('.').collect(),
                        _ => [path, &[key]].concat(),
                    };
                    self.settle(&mut entry.node, &path);
                }
            }
            YamlValue::List(elements) => {
                // In a command line, only the program is known to be a file.
                let is_scalar = |element: &YamlNode| matches!(element.value, YamlValue::Scalar(_));
                let files = if is_command_line(path) && elements.iter().all(is_scalar) {
                    1
                } else {
                    elements.len()
                };
                let files = elements.iter_mut().take(files);
                files.for_each(|element| self.settle(element, path));
            }
            YamlValue::Scalar(scalar) if scalar.meaning() != Meaning::Nothing => {
                if is_read_by_controller(path) || is_tls_file(path, &scalar.text) {
                    scalar.text = absolute(&scalar.text, self.folder);
                } else if is_used_by_nodes(path, &scalar.text) {
                    scalar.text = self.for_nodes(&scalar.text);
                }
            }
            _ => {}
        }
    }

    /// Resolves a path that the nodes use. On remote nodes, an absolute path refers to the node's own file. A relative
    /// path is marked for upload if the controller has the file. Otherwise it is relative to the node's data directory,
    /// where `prepare` may create the file.
    fn for_nodes(&self, text: &str) -> String {
        let path = absolute(text, self.folder);
        match self.nodes {
            Nodes::Remote if text.starts_with('/') || !Path::new(&path).exists() => text.to_owned(),
            Nodes::Remote if path.starts_with('/') => format!("{CONTROLLER_ROOT}{path}"),
            Nodes::Remote | Nodes::Local => path,
        }
    }
}

/// Returns whether the field at `path` names a file that the controller reads.
fn is_read_by_controller(path: &[&str]) -> bool {
    matches!(
        path,
        ["cluster", .., "config" | "identity" | "upload"]
            | ["cluster", .., "programs", _]
            | ["cluster", "inventory"]
            | ["cluster", "inventory", "file"]
            | ["targets", _, "compose", "file"]
    )
}

/// Returns whether the field at `path` names a certificate or a key, unless a placeholder says where that is.
fn is_tls_file(path: &[&str], text: &str) -> bool {
    matches!(path, ["targets", _, "tls", "ca" | "cert" | "key"]) && !text.starts_with('{')
}

/// Returns whether the field at `path` names a program or a folder that the nodes use.
fn is_used_by_nodes(path: &[&str], text: &str) -> bool {
    match path {
        // These fields of a `command` target hold plain text, whatever their keys are.
        ["targets", _, "files" | "env" | "lists" | "http", ..]
        | ["targets", _, "adapter", "env", ..] => false,
        ["targets", _, "folder"] | ["targets", _, "build", "sleeping"] => true,
        // A word without a slash is looked for on `PATH`.
        ["targets", .., "path"] => text.contains('/'),
        // A path with a placeholder refers to the node.
        path => is_command_line(path) && text.contains('/') && !text.contains('{'),
    }
}

/// Returns whether any text below `node` has the placeholder for the experiment's folder.
fn mentions_folder(node: &YamlNode) -> bool {
    let mut children = (0..).map_while(|index| node.child(index));
    node.text().is_some_and(|text| text.contains("{folder}")) || children.any(mentions_folder)
}

/// Returns whether the field at `path` is a program with its arguments.
fn is_command_line(path: &[&str]) -> bool {
    matches!(
        path,
        [
            "targets",
            _,
            ..,
            "prepare" | "start" | "form" | "stop" | "version" | "command"
        ] | ["workload", "command", "run" | "prepare"]
    )
}

/// Resolves a path relative to `folder`, or relative to the working directory if the file only exists there.
pub(super) fn absolute(text: &str, folder: &Path) -> String {
    // ssh expands tokens such as `%d/.ssh/key` itself.
    if text.is_empty() || text.starts_with('%') {
        return text.to_owned();
    }
    let path = expand_tilde(text).unwrap_or_else(|| folder.join(text));
    let path = if !path.exists() && Path::new(text).exists() {
        PathBuf::from(text)
    } else {
        path
    };
    let whole = std::path::absolute(path).ok();
    let whole = whole.and_then(|path| path.into_os_string().into_string().ok());
    whole.unwrap_or_else(|| text.to_owned())
}

/// Expands `~`, `~/FILE` and `~ACCOUNT/FILE`.
fn expand_tilde(text: &str) -> Option<PathBuf> {
    let rest = text.strip_prefix('~')?;
    let (account, file) = rest.split_once('/').unwrap_or((rest, ""));
    let home = match account {
        "" => {
            let set = std::env::var_os("HOME").filter(|home| !home.is_empty());
            let own = getuid().to_string();
            set.map(PathBuf::from)
                .or_else(|| home_of(|_, number| number == own))?
        }
        account => home_of(|name, _| name == account)?,
    };
    Some(home.join(file))
}

/// Returns the home of the first account whose name and user ID match. Only `/etc/passwd` is read, because other sources
/// need a shared library that crashes a statically linked program.
fn home_of(fits: impl Fn(&str, &str) -> bool) -> Option<PathBuf> {
    let accounts = std::fs::read("/etc/passwd").ok()?;
    let accounts = String::from_utf8_lossy(&accounts);
    accounts
        .lines()
        .find_map(|line| match line.split(':').collect::<Vec<_>>()[..] {
            [name, _, number, _, _, home, ..] if fits(name, number) => Some(home.into()),
            _ => None,
        })
}

#[cfg(test)]
mod tests {
    use super::super::document::{Source, parse};
    use super::*;

    /// Returns the resolved field at `path` for a file in /lab.
    fn settled(text: &str, path: &[usize]) -> String {
        let mut root = parse(&Source::new("x", text)).0.unwrap();
        let nodes = Nodes::of(&root);
        settle(&mut root, Path::new("/lab"), nodes);
        root.descendant(path).unwrap().text().unwrap().to_owned()
    }

    #[test]
    fn paths_are_relative_to_the_experiment_file() {
        for (text, path, file) in [
            (
                "cluster: {ssh: {config: ssh_config}}",
                &[0, 0, 0][..],
                "/lab/ssh_config",
            ),
            (
                "cluster: {ssh: {login: {identity: ../key}}}",
                &[0, 0, 0, 0],
                "/lab/../key",
            ),
            (
                "cluster: {ssh: {nodes: [{login: {identity: k/1}}]}}",
                &[0, 0, 0, 0, 0, 0],
                "/lab/k/1",
            ),
            (
                "cluster: {ssh: {programs: {aarch64: ./d}}}",
                &[0, 0, 0, 0],
                "/lab/d",
            ),
            ("cluster: {inventory: hosts.yml}", &[0, 0], "/lab/hosts.yml"),
            ("cluster: {inventory: {file: /h.yml}}", &[0, 0, 0], "/h.yml"),
            ("sweep: {cluster.ssh.config: [a, b]}", &[0, 0, 1], "/lab/b"),
            (
                "sweep: {cluster.ssh: [{config: a}]}",
                &[0, 0, 0, 0],
                "/lab/a",
            ),
            (
                "cluster: {ssh: {login: {identity: '%d/key'}}}",
                &[0, 0, 0, 0],
                "%d/key",
            ),
            (
                "cluster: {ssh: {login: {user: me, program: /p}}}",
                &[0, 0, 0, 0],
                "me",
            ),
        ] {
            assert_eq!(settled(text, path), file, "{text}");
        }
    }

    #[test]
    fn only_relative_programs_are_uploaded_to_other_machines() {
        let redis = |cluster: &str, path: &str| {
            let text =
                format!("cluster: {{{cluster}: {{}}}}\ntargets: [{{redis: {{path: {path}}}}}]");
            settled(&text, &[1, 0, 0, 0])
        };
        assert_eq!(redis("local", "./redis-7"), "/lab/redis-7");
        assert_eq!(redis("local", "redis-server"), "redis-server");
        assert_eq!(redis("ssh", "/opt/redis"), "/opt/redis");
        assert_eq!(redis("ssh", "redis-server"), "redis-server");
        assert_eq!(redis("ssh", "./made-by-prepare"), "./made-by-prepare");
        let here = std::env::current_dir().unwrap();
        let uploaded = format!("/~controller{}/src/lib.rs", here.display());
        assert_eq!(redis("ssh", "./src/lib.rs"), uploaded);
        assert_eq!(redis("inventory", "src/lib.rs"), uploaded);
        assert_eq!(redis("ssh", "/~controller/r"), "/~controller/r");
        let in_a_case =
            "targets: [{redis: {path: src/lib.rs}}]\ncases: [{set: {cluster: {ssh: {}}}}]";
        assert_eq!(settled(in_a_case, &[0, 0, 0, 0]), uploaded);
    }

    #[test]
    fn resolves_only_the_program_of_a_command_line() {
        let settled = |path: &[usize]| {
            let text = "cluster: {local: {}}
targets: [{command: {start: [./db, ./conf], stop: ['{data}/stop'], env: {path: ./x}, leader: {command: [../who]}}}]";
            settled(text, &[&[1, 0, 0], path].concat())
        };
        assert_eq!(settled(&[0, 0]), "/lab/db");
        assert_eq!(settled(&[0, 1]), "./conf");
        assert_eq!(settled(&[1, 0]), "{data}/stop");
        assert_eq!(settled(&[2, 0]), "./x");
        assert_eq!(settled(&[3, 0, 0]), "/lab/../who");
    }

    #[test]
    fn resolves_the_path_of_a_load_program() {
        let text = "cluster: {local: {}}
workload: {command: {run: [./bench, ./conf], prepare: ['{data}/fill']}}";
        assert_eq!(settled(text, &[1, 0, 0, 0]), "/lab/bench");
        assert_eq!(settled(text, &[1, 0, 0, 1]), "./conf");
        assert_eq!(settled(text, &[1, 0, 1, 0]), "{data}/fill");
    }

    #[test]
    fn expands_tilde_to_home() {
        let home = std::env::home_dir().unwrap();
        let of = |text: &str| PathBuf::from(absolute(text, Path::new("/lab")));
        assert_eq!(of("~/key"), home.join("key"));
        assert_eq!(of("~"), home);
        assert_eq!(of("~root/key"), Path::new("/root/key"));
        assert_eq!(
            home_of(|_, number| number == "0").unwrap(),
            Path::new("/root")
        );
        assert_eq!(
            of("~no-such-account/key"),
            Path::new("/lab/~no-such-account/key")
        );
    }

    #[test]
    fn falls_back_to_the_working_directory() {
        let here = std::env::current_dir().unwrap();
        assert_eq!(
            Path::new(&absolute("Cargo.toml", Path::new("/lab"))),
            here.join("Cargo.toml")
        );
    }
}
