//! Tests the commands that need no cluster, through the command line.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::thread;

use crate::{depbench, depbench_in, text};

#[test]
fn plan_shows_trials_in_order() {
    let output = depbench(&["plan", "experiments/slow-follower.yaml"]);
    let plan = text(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert!(
        plan.starts_with("slow-follower: 6 trials of 2 cells, about "),
        "{plan}"
    );
    assert!(
        plan.contains("fault slow-follower: cpu.quota 5% of usage on one follower during fault"),
        "{plan}"
    );
    assert_eq!(
        plan.lines()
            .filter(|line| line.contains("baseline 10s"))
            .count(),
        6,
        "{plan}"
    );
    assert_eq!(
        output.stdout,
        depbench(&["plan", "experiments/slow-follower.yaml"]).stdout
    );
}

#[test]
fn an_invalid_file_is_shown_and_exits_with_3() {
    let output = depbench(&["plan", "harness/tests/wrong_files/unknown-field.yaml"]);
    assert_eq!(output.status.code(), Some(3));
    let shown = text(&output.stderr);
    assert!(
        shown.starts_with("harness/tests/wrong_files/unknown-field.yaml:4:1: error: "),
        "{shown}"
    );
    assert!(
        shown.contains("did you mean `workload`?") && !shown.contains('\x1b'),
        "{shown}"
    );
    assert!(output.stdout.is_empty());
}

#[test]
fn a_missing_file_and_an_invalid_command_exit_with_3() {
    let output = depbench(&["plan", "nowhere.yaml"]);
    assert_eq!(output.status.code(), Some(3));
    assert!(
        text(&output.stderr).starts_with("error: cannot read nowhere.yaml: "),
        "{output:?}"
    );
    assert_eq!(depbench(&["plna"]).status.code(), Some(3));
    assert_eq!(depbench(&["--help"]).status.code(), Some(0));
}

#[test]
fn init_writes_a_valid_file_and_does_not_overwrite() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    assert_eq!(depbench_in(folder, &["init"]).status.code(), Some(0));
    std::fs::write(folder.join("experiment.yaml"), "mine").unwrap();
    let refused = depbench_in(folder, &["init"]);
    assert_eq!(refused.status.code(), Some(4));
    assert!(
        text(&refused.stderr).contains("exists already"),
        "{refused:?}"
    );
    assert_eq!(
        std::fs::read_to_string(folder.join("experiment.yaml")).unwrap(),
        "mine"
    );
    assert_eq!(
        depbench_in(folder, &["init", "--force"]).status.code(),
        Some(0)
    );
    assert_eq!(
        depbench_in(folder, &["plan", "experiment.yaml"])
            .status
            .code(),
        Some(0)
    );
}

#[test]
fn the_schema_is_json() {
    let output = depbench(&["schema"]);
    let schema: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(schema["title"], "Experiment of depbench");
}

#[test]
fn completions_include_the_commands() {
    for shell in ["bash", "zsh", "fish"] {
        assert!(text(&depbench(&["completions", shell]).stdout).contains("plan"));
    }
}

#[test]
fn a_reader_that_stops_early_is_no_error() {
    for arguments in [&["list"][..], &["schema"], &["--help"]] {
        let mut child = Command::new(env!("CARGO_BIN_EXE_depbench"))
            .args(arguments)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        drop(child.stdout.take());
        let output = child.wait_with_output().unwrap();
        assert_eq!(
            (output.status.code(), text(&output.stderr).as_str()),
            (Some(0), ""),
            "{arguments:?}"
        );
    }
}

/// A server that serves its first `room` clients, and refuses the others as Redis does.
fn server_with_room_for(room: usize) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let answer = |stream: TcpStream, is_refused: bool| -> io::Result<()> {
        let mut requests = BufReader::new(&stream).lines();
        // A SET has seven lines.
        while let Some(end) = requests.nth(6) {
            end?;
            if is_refused {
                return (&stream).write_all(b"-ERR max number of clients reached\r\n");
            }
            (&stream).write_all(b"+OK\r\n")?;
        }
        Ok(())
    };
    thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            thread::spawn(move || answer(stream.unwrap(), number >= room));
        }
    });
    address
}

#[test]
fn a_load_whose_clients_are_not_all_served_fails() {
    let load = |clients: &str, room| {
        let server = server_with_room_for(room).to_string();
        // The connections exceed the soft limit on open files, so depbench must raise it.
        let output = Command::new("sh")
            .args(["-c", "ulimit -Sn 20 && exec \"$0\" load \"$@\""])
            .args([env!("CARGO_BIN_EXE_depbench"), &server])
            .args(["--clients", clients, "--connections", clients])
            .args(["--warmup", "500ms", "--for", "1500ms"])
            .output()
            .unwrap();
        (server, output)
    };
    let (_, all) = load("40", 40);
    assert_eq!(all.status.code(), Some(0), "{all:?}");
    let (server, most) = load("40", 38);
    assert_eq!(most.status.code(), Some(4), "{most:?}");
    let expected =
        format!("2 of 40 clients were never served: {server}: ERR max number of clients reached");
    assert!(text(&most.stderr).contains(&expected), "{most:?}");
}
