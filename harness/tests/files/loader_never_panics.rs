//! Whatever the bytes, loading ends with an experiment or with a report that can be printed.

use experiment::{
    ColorMode, Experiment, ExperimentError, LoadOptions, Override, from_bytes, load_as,
};
use proptest::prelude::*;

const SEED: &str = "name: x
cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {durability: memory}}, {etcd: {}}]
workload: {clients: 64, write: 100%, mode: {open: {rate: 5000/s}}}
phases: {warmup: 5s, baseline: 10s, fault: 15s}
faults:
  - name: slow
    type: {cpu.quota: {share: 5%}}
    on: {role: follower, count: 1}
sweep: {faults.slow.type.cpu.quota.share: [5%, 50%], workload.value: [16B]}
trials: 3
cases: [{labels: {size: small}, targets: [etcd], set: {replicas: 3}}]
figures: [{name: f, panels: [{draw: curves, y: p99, where: {size: [small]}}], published: {source: s, data: \"size,p99\\nsmall,1\"}, claims: [{says: s, shows: ratio}]}]
";

const INVENTORY: &str = "all:
  vars: {net: 10.1.2, ansible_host: '{{ net }}.{{ last }}', common: &common {ansible_user: bench}}
  children:
    servers: {hosts: {'s[1:3]': {<<: *common, last: 1}, 'db[a:c]:2222': {last: 2}}}
    clients: {hosts: {c1: {ansible_port: \"22\", last: 3}}}
    inner: {children: {servers: }, vars: {ansible_group_priority: 3, secret: !vault 36}}
";

/// Pieces that mean something to YAML or to the loader.
const PIECES: [&str; 28] = [
    "\n",
    "  ",
    "\t",
    ": ",
    "- ",
    "{",
    "}",
    "[",
    "]",
    ",",
    "&a ",
    "*a",
    "!t ",
    "\"",
    "'",
    "|\n",
    "#",
    "---\n",
    "5%",
    "99999999999999999999",
    "~",
    "ä€😀",
    "\u{feff}",
    "faults.slow.",
    "<<: ",
    "{{ net }}",
    "[1:3]",
    "children: ",
];

fn try_load(bytes: Vec<u8>) {
    try_out(from_bytes("x.yaml", bytes));
}

fn try_out(outcome: Result<Experiment, ExperimentError>) {
    match outcome {
        Ok(experiment) => drop(experiment.resolved()),
        Err(ExperimentError::Wrong(report)) => {
            assert!(!report.problems().is_empty());
            assert!(
                report.render(ColorMode::Terminal).len() >= report.render(ColorMode::Plain).len()
            );
        }
        Err(error) => panic!("{error}"),
    }
}

/// The text with some of it replaced.
fn damaged(text: &str, edits: Vec<(prop::sample::Index, usize, &str)>) -> String {
    let mut text: Vec<char> = text.chars().collect();
    for (at, cut, piece) in edits {
        let at = at.index(text.len() + 1);
        let end = (at + cut).min(text.len());
        text.splice(at..end, piece.chars());
    }
    text.into_iter().collect()
}

fn edits() -> impl Strategy<Value = Vec<(prop::sample::Index, usize, &'static str)>> {
    let piece = prop::sample::select(&PIECES[..]);
    proptest::collection::vec((any::<prop::sample::Index>(), 0..12usize, piece), 1..6)
}

fn config(cases: u32) -> ProptestConfig {
    ProptestConfig {
        cases,
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

proptest! {
    #![proptest_config(config(200))]

    #[test]
    fn on_a_damaged_inventory(edits in edits()) {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("x.yaml");
        std::fs::write(folder.path().join("hosts.yml"), damaged(INVENTORY, edits)).unwrap();
        std::fs::write(&file, "name: x\ncluster: {inventory: hosts.yml}\ntargets: [{etcd: {}}]\n").unwrap();
        try_out(load_as(&file, &LoadOptions::default()));
    }

    #[test]
    fn on_a_damaged_override(edits in edits()) {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("x.yaml");
        std::fs::write(&file, SEED).unwrap();
        let change = damaged("faults.slow.type={cpu.quota: {share: 5%}}", edits);
        let request = LoadOptions { changes: vec![Override::Set(change)], ..LoadOptions::default() };
        try_out(load_as(&file, &request));
    }
}

proptest! {
    #![proptest_config(config(2000))]

    #[test]
    fn on_arbitrary_bytes(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        try_load(bytes);
    }

    #[test]
    fn on_a_damaged_experiment(edits in edits()) {
        try_load(damaged(SEED, edits).into_bytes());
    }

    #[test]
    fn on_an_experiment_with_a_moved_line(from in 0..12usize, to in 0..12usize, indent in 0..5usize) {
        let mut lines: Vec<String> = SEED.lines().map(str::to_owned).collect();
        let line = lines.remove(from.min(lines.len() - 1));
        lines.insert(to.min(lines.len()), format!("{}{line}", " ".repeat(indent)));
        try_load(lines.join("\n").into_bytes());
    }
}
