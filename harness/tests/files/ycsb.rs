//! Tests how `ycsb` is expanded, and how its key distribution is shown and saved.

use experiment::Experiment;
use workloads::{Keys, Workload, YcsbDistribution};

use crate::{assert_has, experiment, printed};

const HEAD: &str = "name: x\ncluster: {local: {servers: 1}}\ntargets: [{etcd: {}}]\n";

fn workloads(experiment: &Experiment) -> Vec<&Workload> {
    experiment.cells.iter().map(|cell| &cell.workload).collect()
}

#[test]
fn the_saved_file_names_the_keys_of_ycsb_and_gives_the_same_load() {
    use YcsbDistribution::{Latest, Uniform, Zipfian};
    for (rest, count, distribution) in [
        ("workload: {ycsb: a}", 100_000, Some(Zipfian)),
        (
            "workload: {ycsb: d, keys: {uniform: {count: 9}}}",
            9,
            Some(Latest),
        ),
        (
            "workload: {ycsb: a, keys: {ycsb: {count: 9, distribution: uniform}}}",
            9,
            Some(Uniform),
        ),
        (
            "workload: {ycsb: a}\nsweep: {workload.ycsb: [a, d]}",
            100_000,
            None,
        ),
    ] {
        let given = experiment(&format!("{HEAD}{rest}"));
        let saved = experiment(&given.resolved());
        assert_eq!(
            saved.spec.workload.keys,
            Keys::Ycsb {
                count,
                distribution
            },
            "{rest}"
        );
        assert_eq!(workloads(&saved), workloads(&given), "{rest}");
    }
}

#[test]
fn a_saved_file_whose_cells_differ_in_their_keys_gives_the_same_load() {
    for rest in [
        "workload: {ycsb: a}\nsweep: {workload.keys.uniform.count: [9]}",
        "workload: {clients: 8}\ncases: [{labels: {load: plain}}, {labels: {load: b}, set: {workload.ycsb: b}}]",
    ] {
        let given = experiment(&format!("{HEAD}{rest}"));
        assert_eq!(experiment(&given.resolved()).cells, given.cells, "{rest}");
    }
}

#[test]
fn plan_names_the_distribution_and_warns_about_uniform_keys() {
    let folder = tempfile::tempdir().unwrap();
    let plan = |keys: &str| {
        let text = format!("{HEAD}workload: {{ycsb: a, keys: {keys}}}");
        std::fs::write(folder.path().join("x.yaml"), text).unwrap();
        printed(folder.path(), "plan x.yaml", 0)
    };
    assert_has(
        &plan("{uniform: {count: 1000}}"),
        &[
            "YCSB's zipfian distribution",
            "the keys are not uniform",
            "`keys: {ycsb: {count: 1000}}`",
        ],
    );
    let uniform = plan("{ycsb: {count: 1000, distribution: uniform}}");
    assert_has(&uniform, &["YCSB's uniform distribution"]);
    assert!(!uniform.contains("not uniform"), "{uniform}");
}
