//! Tests that files which would expand beyond the machine's memory are rejected, and that those which only look large are
//! accepted.

use std::fs;
use std::process::Command;

use crate::{assert_has, text};

const HEAD: &str = "name: x\ncluster: {local: {servers: 3}}\n";
const RAFT: &str = "targets: [{depfast-raft: {}}]\n";

/// Runs `plan` with a data limit of 1 GiB, asserts its exit code, and returns its output.
fn planned(body: &str, code: i32) -> String {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("x.yaml"), format!("{HEAD}{body}")).unwrap();
    let output = Command::new("sh")
        .args(["-c", "ulimit -d 1048576 && exec \"$0\" plan x.yaml"])
        .arg(env!("CARGO_BIN_EXE_depbench"))
        .current_dir(dir.path())
        .output()
        .unwrap();
    let said = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{said:.2000}");
    said
}

fn command(fields: &str) -> String {
    format!(
        "targets: [{{command: {{name: c, driver: redis, port: 1, durability: memory, {fields}}}}}]\n"
    )
}

fn listed(count: usize, each: impl Fn(usize) -> String) -> String {
    (1..=count).map(each).collect::<Vec<_>>().join(", ")
}

fn thousand_cells() -> String {
    let clients = listed(1000, |number| number.to_string());
    format!("sweep: {{workload.clients: [{clients}]}}\n")
}

/// Returns a target whose command has `count` aliases of a string of `length` characters.
fn aliases(count: usize, length: usize) -> String {
    let target = command(&format!("start: [x{}]", ", *a".repeat(count)));
    format!("description: &a {}\n{target}", "x".repeat(length))
}

#[test]
fn expanded_aliases_count_towards_the_size_limit() {
    assert_has(
        &planned(&aliases(15_000, 500_000), 3),
        &["more than 2 MiB of text, once aliases are expanded"],
    );
    planned(&aliases(100, 10_000), 0);
}

#[test]
fn data_copied_into_cells_counts_towards_the_limits() {
    let sweep = thousand_cells();
    let many_values = command(&format!("start: [x{}]", ", x".repeat(15_000)));
    let long_label = format!(
        "{RAFT}cases: [{{labels: {{a: {}}}}}]\n",
        "x".repeat(900_000)
    );
    for (body, limit) in [
        (aliases(100, 10_000), "32 MiB of text"),
        (long_label, "32 MiB of text"),
        (many_values, "2000000 values"),
    ] {
        let expected = format!("all cells together have more than {limit}");
        assert_has(&planned(&(body + &sweep), 3), &[&expected, "1 problem in"]);
    }
}

#[test]
fn shared_data_is_not_copied_into_cells() {
    let sweep = thousand_cells();
    let described = format!("{RAFT}{sweep}description: {}", "x".repeat(900_000));
    assert_has(&planned(&described, 0), &["1000 trials of 1000 cells"]);
    let cases = |count| listed(count, |number| format!("{{labels: {{a: {number}}}}}"));
    assert_has(
        &planned(&format!("{RAFT}cases: [{}]", cases(1000)), 0),
        &["1000 trials of 1000 cells"],
    );
    assert_has(
        &planned(&format!("{RAFT}{sweep}cases: [{}]", cases(3000)), 3),
        &["with this case there are more than 1000 cells"],
    );
}

#[test]
fn each_use_of_a_list_counts_towards_the_size_limit() {
    let with = |placeholders: usize| {
        let (each, file) = ("x".repeat(400_000), "{l}".repeat(placeholders));
        command(&format!(
            "start: [x], lists: {{l: {{each: {each}, between: ','}}}}, files: {{f: '{file}'}}"
        ))
    };
    planned(&with(10), 0);
    assert_has(
        &planned(&with(100_000), 3),
        &["with 3 members, the texts of `c` have more than 16 MiB"],
    );
}

#[test]
fn long_names_are_not_compared_with_each_other() {
    let (one, other) = ("a".repeat(400_000), "b".repeat(400_000));
    let label = format!("{RAFT}cases: [{{labels: {{? {one}: 1}}}}]");
    assert_has(&planned(&label, 3), &["a key has at most 1024 characters"]);
    let target = format!("targets: [{{command: {{name: {one}}}}}]\nexclude: [{{target: {other}}}]");
    assert_has(&planned(&target, 3), &["the name of one of `targets`"]);
}
