//! Changes of an experiment on the command line: `--set PATH=VALUE` and `--trials N`.

use experiment::{Experiment, LoadOptions, LoadPurpose, Override, from_text, load_as};
use workloads::Mode;

use crate::{depbench, names, text};

const FILE: &str = "name: x
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}, {etcd: {}}]
workload: {clients: 64, connections: 16}
phases: {fault: 10s}
faults: [{name: slow, type: {cpu.quota: {share: 50%}}, on: {role: follower}}]
sweep: {workload.clients: [16, 32], faults.slow.type: [{cpu.quota: {share: 5%}}, {process.pause: {}}]}
";

fn changed(set: &[&str]) -> Result<Experiment, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("x.yaml");
    std::fs::write(&file, FILE).unwrap();
    let request = LoadOptions {
        changes: set
            .iter()
            .map(|text| Override::Set((*text).to_owned()))
            .collect(),
        purpose: LoadPurpose::Show,
    };
    load_as(&file, &request).map_err(|error| error.to_string())
}

#[test]
fn overrides_apply_to_the_experiment_and_its_saved_copy() {
    let experiment = changed(&[
        "workload.clients=8",
        "workload.mode={open: {rate: 500/s}}",
        "faults.slow.type={cpu.quota: {share: 1%}}",
        "faults.slow.type.cpu.quota.share=2%",
        "targets.etcd.path=/opt/etcd",
        "phases.recovery=4s",
        "description=tried out",
        "trials=7",
    ])
    .unwrap();
    assert_eq!(names(&experiment.cells), ["depfast-raft", "etcd"]);
    let cell = &experiment.cells[1];
    assert_eq!(
        (cell.workload.clients.get(), cell.workload.connections.get()),
        (8, 8)
    );
    assert_eq!(cell.faults[0].kind.to_string(), "cpu.quota 2%");
    assert_eq!(cell.phases.recovery.unwrap().to_string(), "4s");
    assert_eq!(experiment.spec.trials.get(), 7);
    let copy = from_text("experiment.yaml", experiment.resolved()).unwrap();
    assert_eq!((copy.spec, copy.cells), (experiment.spec, experiment.cells));
}

#[test]
fn setting_a_variant_replaces_the_previous_one() {
    let experiment = changed(&[
        "workload.mode={closed: {}}",
        "workload.mode.open.rate=500/s",
        "faults.slow.type={cpu.quota: {share: 1%}}",
        "faults.slow.type.net.delay.delay=40ms",
        "cluster.inventory=hosts.yml",
        "cluster.local.servers=5",
    ])
    .unwrap();
    let cell = &experiment.cells[0];
    assert!(matches!(&cell.workload.mode, Mode::Open { rate, .. } if rate.to_string() == "500/s"));
    assert_eq!(cell.faults[0].kind.to_string(), "net.delay 40ms");
    assert_eq!(cell.cluster.servers(), 5);
}

#[test]
fn a_sweep_can_be_set_too() {
    let experiment = changed(&[
        "sweep.workload.clients=[1, 2, 3]",
        "sweep.workload.value=[1KiB]",
        "faults.slow.type={process.pause: {}}",
        "targets=[{redis: {}}]",
        "faults.slow.on={role: leader}",
    ])
    .unwrap();
    let value = "value=1KiB";
    assert_eq!(
        names(&experiment.cells),
        [1, 2, 3].map(|clients| format!("redis,clients={clients},{value}"))
    );
}

#[test]
fn mistakes_are_shown_in_the_option() {
    for (set, shown) in [
        (
            "worklaod.clients=8",
            &[
                "--set worklaod.clients=8\n |       ^^^^^^^^^^^^^^^^ ",
                "did you mean `workload.clients`?",
            ][..],
        ),
        (
            "workload.clinets=8",
            &[
                "`workload.clinets` cannot be set: unknown field `clinets`",
                "did you mean `clients`?",
            ],
        ),
        (
            "faults.slwo.at=1s",
            &[
                "`faults` has no `slwo`, only `slow`",
                "did you mean `faults.slow.at`?",
            ],
        ),
        (
            "workload.value=16",
            &[
                "--set workload.value=16\n |                      ^^",
                "did you mean `16B`",
            ],
        ),
        ("trials=0", &["expected a whole number from 1"]),
        (
            "workload.clients",
            &["expected a field and its value", "workload.clients=8"],
        ),
        ("workload.mode={open", &["this is not YAML"]),
        (
            "faults.slow.type.cpu.quota.share=1%",
            &[
                "all of `faults.slow.type` is swept",
                "set `faults.slow.type`",
            ],
        ),
    ] {
        let refused = changed(&[set]).unwrap_err();
        assert!(refused.starts_with("command line: error: "), "{refused}");
        for part in shown {
            assert!(refused.contains(part), "{set}: {refused}");
        }
    }
}

#[test]
fn plan_shows_the_changed_experiment() {
    let file = "experiments/quickstart.yaml";
    let change = [
        "--trials",
        "4",
        "--set",
        "workload.clients=8",
        "--set",
        "faults.slow.type.cpu.quota.share=1%",
        "--set",
        "phases={warmup: 2s, baseline: 6s, fault: 5s}",
        "--within",
        "3m",
    ];
    let output = depbench(&[&["plan", file][..], &change].concat());
    let plan = text(&output.stdout);
    assert!(
        plan.starts_with("quickstart: 2 cells") && plan.contains("depfast-raft/4"),
        "{plan}"
    );
    // Each of the two cells may take 3 min.
    assert!(plan.contains("for at most about 6:00 in all"), "{plan}");
    assert!(
        plan.contains("cpu.quota 1% of usage on one leader"),
        "{plan}"
    );
    let wrong = depbench(&["plan", "--trials", "many", file]);
    assert_eq!(wrong.status.code(), Some(3));
    let shown = text(&wrong.stderr);
    assert!(shown.contains("--trials many\n |          ^^^^"), "{shown}");
}

#[test]
fn plan_says_when_faults_are_in_force_together() {
    let output = depbench(&["plan", "experiments/ramp-and-intermittent.yaml"]);
    let plan = text(&output.stdout);
    assert!(
        plan.contains("note: fading and stutter are active at the same time"),
        "{plan}"
    );
    assert!(plan.contains("sweep `faults.fading.type`"), "{plan}");
    let output = depbench(&["plan", "experiments/every-fault.yaml"]);
    assert!(!text(&output.stdout).contains("note:"));
}

#[test]
fn resume_rejects_overrides() {
    for change in [["--trials", "3"], ["--set", "workload.clients=8"]] {
        let output = depbench(&[&["run", "--resume", "nowhere"][..], &change].concat());
        assert_eq!(output.status.code(), Some(3));
        let shown = text(&output.stderr);
        assert!(
            shown.contains("a resumed run keeps its original settings"),
            "{shown}"
        );
    }
}
