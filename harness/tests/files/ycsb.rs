//! Tests how `ycsb` is expanded, and how its key distribution is shown and saved.

use workloads::{Keys, YcsbDistribution};

use crate::{assert_has, experiment, printed};

const HEAD: &str = "name: x\ncluster: {local: {servers: 1}}\ntargets: [{etcd: {}}]\n";

#[test]
fn the_saved_file_gives_the_keys_of_ycsb_again() {
    use YcsbDistribution::{Latest, Uniform, Zipfian};
    for (workload, count, distribution) in [
        ("{ycsb: a}", 100_000, Zipfian),
        ("{ycsb: d, keys: {ycsb: {count: 9}}}", 9, Latest),
        (
            "{ycsb: a, keys: {ycsb: {count: 9, distribution: uniform}}}",
            9,
            Uniform,
        ),
    ] {
        let given = experiment(&format!("{HEAD}workload: {workload}"));
        let saved = experiment(&given.resolved());
        let distribution = Some(distribution);
        assert_eq!(
            saved.cells[0].workload.keys,
            Keys::Ycsb {
                count,
                distribution
            },
            "{workload}"
        );
        assert_eq!((saved.spec, saved.cells), (given.spec, given.cells));
    }
}

#[test]
fn a_saved_file_whose_cells_differ_in_their_keys_gives_the_same_load() {
    for rest in [
        "workload: {ycsb: a}\nsweep: {workload.keys.ycsb.count: [9, 10]}",
        "workload: {ycsb: a}\nsweep: {workload.ycsb: [a, d, null]}",
        "workload: {clients: 8}\ncases: [{labels: {load: plain}}, {labels: {load: b}, set: {workload.ycsb: b}}]",
    ] {
        let given = experiment(&format!("{HEAD}{rest}"));
        assert_eq!(experiment(&given.resolved()).cells, given.cells, "{rest}");
    }
}

#[test]
fn plan_names_the_distribution() {
    let folder = tempfile::tempdir().unwrap();
    for (keys, words) in [
        ("{count: 1000}", "YCSB's zipfian distribution"),
        ("{distribution: uniform}", "YCSB's uniform distribution"),
    ] {
        let text = format!("{HEAD}workload: {{ycsb: a, keys: {{ycsb: {keys}}}}}");
        std::fs::write(folder.path().join("x.yaml"), text).unwrap();
        assert_has(&printed(folder.path(), "plan x.yaml", 0), &[words]);
    }
}

#[test]
fn uniform_keys_are_refused_wherever_they_meet_ycsb() {
    for rest in [
        "workload: {ycsb: a, keys: {uniform: {}}}",
        "workload: {ycsb: a, keys: {uniform: {count: 100000}}}",
        "workload: {ycsb: a}\nsweep: {workload.keys.uniform.count: [9]}",
        "workload: {keys: {uniform: {count: 9}}}\nsweep: {workload.ycsb: [null, a]}",
        "workload: {keys: {uniform: {count: 9}}}\ncases: [{labels: {load: b}, set: {workload.ycsb: b}}]",
    ] {
        let refusal = experiment::from_text("x.yaml", format!("{HEAD}{rest}")).unwrap_err();
        assert_has(&refusal.to_string(), &["write `keys: {ycsb: {count: "]);
    }
}
