//! Sweeps: which cells a file has, what is in them, and what they are called.

use experiment::{Cell, Experiment, from_text};

use crate::{names, right};

fn experiment(rest: &str) -> Experiment {
    crate::experiment(&format!(
        "name: x\ncluster: {{local: {{servers: 3}}}}\n{rest}\n"
    ))
}

fn cells(rest: &str) -> Vec<Cell> {
    experiment(rest).cells
}

#[test]
fn without_a_sweep_every_target_is_a_cell() {
    assert_eq!(
        names(&cells("targets: [{depfast-raft: {}}, {etcd: {}}]")),
        ["depfast-raft", "etcd"]
    );
}

#[test]
fn a_grid_has_every_combination_and_varies_the_last_field_fastest() {
    let cells = cells(
        "targets: [{etcd: {}}]\nsweep: {workload.clients: [16, 32], workload.value: [16B, 1KiB]}",
    );
    assert_eq!(
        names(&cells),
        [
            "etcd,clients=16,value=16B",
            "etcd,clients=16,value=1KiB",
            "etcd,clients=32,value=16B",
            "etcd,clients=32,value=1KiB"
        ]
    );
    assert_eq!(cells[3].workload.clients.get(), 32);
    assert_eq!(cells[3].workload.value.to_string(), "1KiB");
    assert_eq!(cells[3].settings[1].path, "workload.value");
}

#[test]
fn a_setting_of_one_target_matters_to_that_target_alone() {
    let cells = cells(
        "targets: [{depfast-raft: {}}, {redis: {}}]\nsweep: {targets.depfast-raft.durability: [fsync, memory]}",
    );
    assert_eq!(
        names(&cells),
        [
            "depfast-raft,durability=fsync",
            "depfast-raft,durability=memory",
            "redis"
        ]
    );
    assert!(cells[2].settings.is_empty());
}

const FAULTS: &str = "targets: [{depfast-raft: {}}]
phases: {fault: 10s}
faults:
  - {name: one, type: {cpu.quota: {share: 5%}}, on: {node: s1}}
  - {name: two, type: {net.delay: {delay: 4ms}}, on: {node: s1}}
";

#[test]
fn fields_of_the_same_name_are_told_apart() {
    let cells = cells(&format!(
        "{FAULTS}sweep: {{faults.one.during: [fault], faults.two.during: [fault]}}"
    ));
    assert_eq!(
        names(&cells),
        ["depfast-raft,one.during=fault,two.during=fault"]
    );
}

#[test]
fn a_whole_choice_can_be_swept() {
    let cells = cells(&format!(
        "{FAULTS}sweep: {{faults.one.type: [{{cpu.quota: {{share: 50%}}}}, {{memory.limit: {{bytes: 50MB}}}}]}}"
    ));
    assert_eq!(cells[0].faults[0].kind.to_string(), "cpu.quota 50%");
    assert_eq!(cells[1].faults[0].kind.to_string(), "memory.limit 50MB");
    assert_eq!(
        names(&cells),
        [
            "depfast-raft,type=cpu.quota-50%",
            "depfast-raft,type=memory.limit-50MB"
        ]
    );
}

#[test]
fn fields_that_the_file_leaves_out_can_be_swept() {
    let swept = cells(
        "targets: [{etcd: {}}]\nsweep: {phases.warmup: [1s, 2s], workload.keys.uniform.count: [9]}",
    );
    assert_eq!(swept.len(), 2);
    assert_eq!(swept[1].phases.warmup.to_string(), "2s");
    assert_eq!(swept[1].workload.keys.count(), 9);
    let needed = "targets: [{etcd: {}}]\nworkload: {mode: {open: {arrivals: poisson}}}
sweep: {workload.mode.open.rate: [500/s, 900/s]}";
    assert_eq!(
        names(&cells(needed)),
        ["etcd,rate=500_s", "etcd,rate=900_s"]
    );
}

#[test]
fn servers_can_be_swept() {
    let cells = cells("targets: [{etcd: {}}]\nsweep: {cluster.local.servers: [3, 5]}");
    assert_eq!(cells[1].cluster.servers(), 5);
}

/// If `connections` is omitted, it must fit the number of clients in every cell, and also in the saved experiment.
#[test]
fn connections_follow_the_clients() {
    let connections = |cells: &[Cell]| -> Vec<u32> {
        let each = cells.iter().map(|cell| cell.workload.connections.get());
        each.collect()
    };
    for (rest, expected) in [
        ("workload: {clients: 8}", &[8][..]),
        ("workload: {clients: 64}", &[16]),
        ("sweep: {workload.clients: [8, 64, 2]}", &[8, 16, 2]),
        ("sweep: {workload.clients: [64, 8]}", &[16, 8]),
        (
            "sweep: {workload: [{clients: 4}, {clients: 4, connections: 1}]}",
            &[4, 1],
        ),
        (
            "workload: {connections: 4}\nsweep: {workload.clients: [4, 64]}",
            &[4, 4],
        ),
        (
            "workload: {clients: 8}\nsweep: {workload.connections: [4, 8]}",
            &[4, 8],
        ),
    ] {
        let experiment = experiment(&format!("targets: [{{etcd: {{}}}}]\n{rest}"));
        assert_eq!(connections(&experiment.cells), expected, "{rest}");
        let kept = right(from_text("experiment.yaml", experiment.resolved()));
        assert_eq!(kept.cells, experiment.cells, "{rest}");
    }
}

#[test]
fn merge_keys_share_what_cells_have_in_common() {
    let cells = cells(
        "targets: [{etcd: {}}]
workload: &load {clients: 32, write: 50%, value: 1KiB}
sweep: {workload: [{<<: *load, clients: 64}, {<<: [{value: 2KiB}, *load]}]}",
    );
    let load = |cell: &Cell| format!("{} {}", cell.workload.clients, cell.workload.value);
    assert_eq!(load(&cells[0]), "64 1KiB");
    assert_eq!(load(&cells[1]), "32 2KiB");
    assert_eq!(cells[1].workload.write.to_string(), "50%");
}

/// Each `command` target goes by its own name.
#[test]
fn described_targets_are_swept_by_their_names() {
    let target = |name: &str| {
        format!(
            "{{command: {{name: {name}, driver: redis, port: 1, durability: fsync, start: [x]}}}}"
        )
    };
    let cells = cells(&format!(
        "targets: [{}, {}]\nsweep: {{targets.two.port: [2, 3]}}",
        target("one"),
        target("two")
    ));
    assert_eq!(names(&cells), ["one", "two,port=2", "two,port=3"]);
}

#[test]
fn excluded_cells_are_neither_checked_nor_measured() {
    let file = |exclude: &str| {
        let text = format!(
            "name: x
cluster: {{local: {{servers: 3}}}}
targets: [{{redis: {{}}}}, {{depfast-copilot: {{}}}}]
phases: {{fault: 5s}}
faults: [{{name: f, type: {{process.pause: {{}}}}, on: {{role: leader}}}}]
sweep: {{faults.f.on.role: [follower, leader]}}
exclude: [{exclude}]"
        );
        from_text("x.yaml", text)
    };
    let experiment = right(file("{target: redis, faults.f.on.role: follower}"));
    let expected = [
        "redis,role=leader",
        "depfast-copilot,role=follower",
        "depfast-copilot,role=leader",
    ];
    assert_eq!(names(&experiment.cells), expected);
    assert_eq!(
        crate::experiment(&experiment.resolved()).cells,
        experiment.cells
    );
    for (exclude, message) in [
        ("", "redis has no follower"),
        ("{target: rdis}", "the name of one of `targets`"),
        (
            "{faults.f.on.rol: follower}",
            "did you mean `faults.f.on.role`",
        ),
        ("{faults.f.on.role: pilot}", "not swept over this value"),
        (
            "{target: redis}, {target: depfast-copilot}",
            "every cell is excluded",
        ),
    ] {
        let error = file(exclude).unwrap_err().to_string();
        assert!(error.contains(message), "{exclude}: {error}");
    }
}
