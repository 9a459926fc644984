//! Finds the programs in the commands that start members, and has the nodes take their checksums.
//!
//! Only code counts. A command also names files that change while a server runs, such as logs and rewritten configurations.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clusters::secrets::mask;
use clusters::spec::{ClusterSpec, SshNode};
use clusters::{CONTROLLER_ROOT, Cluster, Node, NodeError};
use experiment::Cell;
use targets::{Layout, MemberAddress, MemberCommand, Target};

/// The checksum of each program, by a name that is the same in every trial and after the run is resumed.
pub(in crate::run) type Checksums = BTreeMap<String, String>;

/// Gigabytes of programs can be read from a slow disk in this time.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A script that prints a line for each argument: the checksum and the size of a program, and nothing for anything else. Some file
/// systems call every file executable, so an executable must also begin like one.
const CHECKSUMS: &str = r#"for file; do
    case $file in /*) ;; *) file=$(command -v -- "$file") ;; esac
    if [ -f "$file" ] && [ -r "$file" ] && case $file in
        *.jar | *.py | *.js | *.mjs | *.rb | *.pl | *.php | *.lua | *.sh | *.dll | *.so | *.so.[0-9]*) ;;
        *) [ -x "$file" ] && case $(head -c 4 "$file" | tr -d '\0') in '#!'* | ?ELF) ;; *) false ;; esac ;;
    esac; then cksum <"$file" || exit; else echo; fi
done"#;

/// Takes the checksums of the programs from which a cell's members are started.
pub(in crate::run) async fn of_members(
    cluster: &Cluster,
    cell: &Cell,
) -> Result<Checksums, NodeError> {
    let target = cell.target.target();
    // The programs of a container are in its image, whose ID is the target's version.
    if target.compose().is_some() {
        return Ok(Checksums::new());
    }
    let servers = Vec::from_iter(cluster.servers().take(target.members(cell.servers())));
    let members = Vec::from_iter(servers.iter().map(|server| MemberAddress {
        node: server.name().clone(),
        ip: server.address(),
        data: server.data(),
        is_local: server.agent_pid().is_some(),
    }));
    // The nodes of a local cluster share their files, so each question is asked only once there.
    let mut questions = BTreeMap::new();
    for (index, server) in servers.into_iter().enumerate() {
        let layout = Layout {
            members: members.clone(),
            program: server.program().to_owned(),
        };
        let question = Question::of(target, &layout, index, machine_of(server, &cell.cluster));
        questions.entry(question).or_insert(server);
    }
    let answers = questions
        .iter()
        .map(|(question, server)| question.ask(server));
    // No request is abandoned, because it would leave its program running beside the next trial.
    let answers = futures_util::future::join_all(answers).await;
    let answers = answers.into_iter().collect::<Result<Vec<_>, _>>()?;
    Ok(answers.into_iter().flatten().collect())
}

/// The machine of a node, unless it is this one.
fn machine_of<'a>(server: &Node, cluster: &'a ClusterSpec) -> Option<&'a str> {
    let ClusterSpec::Ssh(spec) = cluster else {
        return None;
    };
    let machine = spec
        .nodes
        .iter()
        .find(|node| node.name.as_str() == server.name().as_str());
    machine.map(SshNode::destination)
}

/// The files that may be programs of one member.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Question {
    /// The path or the command name of each file, by its name in the results.
    files: BTreeMap<String, String>,
    /// The member's own `PATH`, if it has one.
    env: BTreeMap<String, String>,
}

impl Question {
    fn of(target: &dyn Target, layout: &Layout, index: usize, machine: Option<&str>) -> Question {
        let MemberCommand { argv, mut env, .. } = target.member(layout, index);
        let (own, data) = (
            layout.program.to_string_lossy(),
            &layout.members[index].data,
        );
        // In other commands, depbench only supervises the server.
        let is_built_in =
            matches!(&argv[..], [program, verb, ..] if *program == own && verb == "serve");
        let version = target.version_command().unwrap_or_default();
        let mut files = BTreeSet::from_iter(named_by(&argv).chain(named_by(&version)));
        let build = target.build_files();
        files.extend(build.iter().map(String::as_str));
        files.extend(env.values().flat_map(|value| paths_in(value)));
        files.retain(|file| {
            (is_built_in || *file != own) && !std::path::Path::new(file).starts_with(data)
        });

        let name = |file: &str| {
            let name = match env.get("PATH") {
                _ if file == own => "depbench".to_owned(),
                Some(path) if !file.starts_with('/') => format!("{file} in {path}"),
                _ => file.to_owned(),
            };
            let place = machine.map_or(String::new(), |machine| format!(" on {machine}"));
            mask(&name.replace(CONTROLLER_ROOT, "")) + &place
        };
        let files = files
            .into_iter()
            .map(|file| (name(file), file.to_owned()))
            .collect();
        env.retain(|variable, _| variable == "PATH");
        Question { files, env }
    }

    async fn ask(&self, server: &Node) -> Result<Checksums, NodeError> {
        // The member's `PATH` is searched first, and need not have the tools of the script.
        let script = format!("PATH=$PATH:/usr/bin:/bin\n{CHECKSUMS}");
        let mut argv = Vec::from(["/bin/sh", "-c", &script, "sh"].map(str::to_owned));
        argv.extend(self.files.values().cloned());
        let output = server
            .run_program("checksums", &argv, &self.env, None, TIMEOUT)
            .await?;
        let printed = output.and_then(|output| output.whole().map(str::to_owned));
        let printed = printed.map_err(|reason| NodeError::Refused {
            node: server.name().clone(),
            reason: format!("cannot take the checksums of the server's programs: {reason}"),
        })?;
        let lines = self.files.keys().zip(printed.lines());
        let programs = lines.filter(|(_, line)| !line.is_empty());
        Ok(programs
            .map(|(name, line)| (name.clone(), line.replace(' ', "-")))
            .collect())
    }
}

/// The programs that a command line may run: its own, those that a script in it passes to `exec`, and all absolute paths.
fn named_by(argv: &[String]) -> impl Iterator<Item = &str> {
    let executed = argv.iter().flat_map(|argument| {
        let pairs = words(argument).zip(words(argument).skip(1));
        pairs.filter_map(|(before, word)| (before == "exec").then_some(word))
    });
    let commands = argv.first().map(String::as_str).into_iter().chain(executed);
    let paths = argv.iter().flat_map(|argument| paths_in(argument));
    // A relative path leads into the data directory.
    commands
        .filter(|command| !command.contains('/'))
        .chain(paths)
}

/// The absolute paths in an argument, which may be one path with blanks, an option, a list of paths or a script.
fn paths_in(text: &str) -> impl Iterator<Item = &str> {
    words(text)
        .chain([text])
        .filter(|word| word.starts_with('/'))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || "\"'=:,;|&<>()".contains(c));
    words.filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;
    use std::process::Command;

    use super::*;

    #[test]
    fn finds_programs_in_options_lists_and_scripts() {
        for (argv, expected) in [
            (&["etcd", "--name", "s1"][..], "etcd"),
            (
                &["java", "-cp", "/a.jar:/b.jar", "Main"],
                "/a.jar /a.jar:/b.jar /b.jar java",
            ),
            (
                &["sh", "-c", "cd x && exec store --plugin='/p.so'"],
                "/p.so sh store",
            ),
            (&["./made-by-prepare"], ""),
        ] {
            let argv = Vec::from_iter(argv.iter().map(ToString::to_string));
            let found = BTreeSet::from_iter(named_by(&argv));
            assert_eq!(Vec::from_iter(found).join(" "), expected);
        }
    }

    #[test]
    fn only_code_gets_a_checksum() {
        let dir = tempfile::tempdir().unwrap();
        let files = [
            ("a server", "#!/bin/sh", 0o755, true),
            ("store.py", "pass", 0o644, true),
            ("server.conf", "#!comment", 0o644, false),
            ("server.log", "started", 0o777, false),
        ];
        let mut script = Command::new("sh");
        script.args(["-c", CHECKSUMS, "sh", "cat", "no-such-program", "/"]);
        let mut expected = vec![true, false, false];
        for (name, content, mode, is_code) in files {
            let path = dir.path().join(name);
            fs::write(&path, content).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
            script.arg(path);
            expected.push(is_code);
        }
        let printed = String::from_utf8(script.output().unwrap().stdout).unwrap();
        assert_eq!(
            Vec::from_iter(printed.lines().map(|line| !line.is_empty())),
            expected
        );
    }
}
