//! The experiments that ship for the papers' figures, and the fields that they are written with.

use std::collections::BTreeSet;
use std::fs;

use clusters::spec::{BudgetSpec, ClusterSpec, LocalSpec};
use depbench::papers::{PaperFigure, PaperScale, TestBed};
use experiment::{LoadOptions, LoadPurpose, Override, from_bytes_as, load};
use trials::plan::Plan;
use vocab::units::Span;

use crate::{assert_has, experiment, files, names, printed, right};

/// The cells of a claim share their time limit, and two trials of each cannot refute a loss of 17 %.
#[test]
fn the_cells_of_a_database_have_time_for_the_first_look() {
    const START: std::time::Duration = std::time::Duration::from_secs(25);
    let figure = PaperFigure::named("hotos21-fig1").unwrap()[0];
    let quick = experiment(&figure.text(PaperScale::Quick, TestBed::Stretched, None));
    let with_control = (quick.cells.len() / quick.spec.targets.len() + 1) as u32;
    let each = quick.cells[0].phases.total().duration() + START;
    let limit = quick.spec.measure.unwrap().longest.duration();
    assert!(each * with_control * results::Blocks::LOOKS[0] <= limit);
}

#[test]
fn each_figure_has_a_quick_and_a_full_scale_and_can_be_resumed() {
    assert_eq!(
        PaperFigure::ALL.len(),
        files("experiments/papers", "yaml").len()
    );
    for figure in PaperFigure::ALL {
        let [quick, paper] = [PaperScale::Quick, PaperScale::Paper]
            .map(|scale| experiment(&figure.text(scale, TestBed::Stretched, None)));
        assert_eq!(quick.spec.name.as_str(), figure.name);
        // In this figure, each of three systems has six faults of a minute.
        let limit = if figure.name == "hotos21-fig1" {
            3 * 1800
        } else {
            1800
        };
        assert!(
            Plan::longest(&quick)
                .unwrap_or(Plan::of(&quick).estimate())
                .as_secs()
                < limit,
            "{}",
            figure.name
        );
        assert_eq!(paper.spec.trials.get(), 3);
        assert!(
            paper
                .cells
                .iter()
                .all(|cell| cell.phases.baseline == Span::seconds(120))
        );
        for scaled in [quick, paper] {
            // Any other budget would need root.
            let has_usual_budget = |spec: &LocalSpec| {
                matches!(
                    spec.budget,
                    BudgetSpec::Auto | BudgetSpec::AtMost(_) | BudgetSpec::None
                )
            };
            assert!(
                matches!(&scaled.spec.cluster, ClusterSpec::Local(spec) if has_usual_budget(spec))
            );
            let again = experiment(&scaled.resolved());
            assert_eq!((again.spec, again.cells), (scaled.spec, scaled.cells));
        }
    }
}

#[test]
fn all_scales_and_test_beds_judge_the_same_claims() {
    for figure in PaperFigure::ALL {
        let essence = |scale, bed| {
            let mut spec = experiment(&figure.text(scale, bed, None)).spec;
            spec.cases.iter_mut().for_each(|case| case.set.clear());
            let targets = Vec::from_iter(
                spec.targets
                    .iter()
                    .map(|spec| spec.target().name().to_owned()),
            );
            (
                spec.name,
                targets,
                spec.cases,
                spec.measure.map(|rule| rule.until),
                spec.figures.remove(0).claims,
            )
        };
        let usual = essence(PaperScale::Quick, TestBed::Stretched);
        assert_eq!(usual, essence(PaperScale::Paper, TestBed::Stretched));
        assert_eq!(usual, essence(PaperScale::Quick, TestBed::Published));
        assert_eq!(usual, essence(PaperScale::Paper, TestBed::Published));
    }
}

#[test]
fn only_cells_with_faults_are_stretched_and_only_on_the_stretched_test_bed() {
    let own = serde_json::json!({"local": {"servers": 5, "machine": {"memory": "2GB"}}});
    let figures = PaperFigure::ALL
        .iter()
        .filter(|figure| figure.stretched_cluster().is_some());
    assert_eq!(figures.clone().count(), 9);
    for figure in figures {
        for (bed, cluster) in [
            (TestBed::Stretched, None),
            (TestBed::Stretched, Some(&own)),
            (TestBed::Published, None),
        ] {
            let text = figure.text(PaperScale::Quick, bed, cluster);
            assert_eq!(
                text.contains("links of"),
                bed == TestBed::Stretched,
                "{text}"
            );
            assert_eq!(
                text.contains("cpu.contention"),
                bed == TestBed::Published,
                "{text}"
            );
            for cell in experiment(&text).cells {
                let ClusterSpec::Local(spec) = &cell.cluster else {
                    panic!("{text}")
                };
                let is_stretched = bed == TestBed::Stretched && !cell.faults.is_empty();
                assert_eq!(
                    spec.machine.link_latency.is_some(),
                    is_stretched,
                    "{}",
                    cell.id
                );
                assert_eq!(
                    spec.machine.memory.is_some(),
                    cluster.is_some(),
                    "{}",
                    cell.id
                );
            }
        }
    }
}

#[test]
fn a_figure_states_the_links_that_the_user_has_chosen() {
    let figure = PaperFigure::named("atc22-fig5").unwrap()[0];
    let own = serde_json::json!({"local": {"servers": 5, "machine": {"link_latency": "3ms"}}});
    let text = figure.text(PaperScale::Quick, TestBed::Stretched, Some(&own));
    let text = figure
        .with_links_of(&experiment(&text).spec.cluster, &text)
        .unwrap();
    assert!(
        text.contains("links of 3 ms") && !text.contains("8 ms"),
        "{text}"
    );
}

#[test]
fn a_changed_reference_never_stands_in_for_the_original_in_a_claim_about_its_peak() {
    let change = "targets.reference-copilot.build={sleeping: /opt/sleeping}".to_owned();
    let options = LoadOptions {
        changes: vec![Override::Set(change)],
        purpose: LoadPurpose::Use,
    };
    for (name, is_used) in [
        ("atc22-fig6", false),
        ("atc22-fig10", false),
        ("atc22-fig9", true),
        ("both-copilots", true),
    ] {
        let text =
            PaperFigure::named(name).unwrap()[0].text(PaperScale::Quick, TestBed::Stretched, None);
        let cells = right(from_bytes_as(name, text.into_bytes(), &options)).cells;
        let targets = cells.iter().map(|cell| cell.target.target());
        let found = targets
            .filter(|target| target.name() == "reference-copilot")
            .map(|target| {
                (
                    target.change().is_some(),
                    target.cpu_shortage(0.33).is_none(),
                )
            });
        assert_eq!(
            BTreeSet::from_iter(found),
            [(is_used, is_used)].into(),
            "{name}"
        );
    }
}

#[test]
fn writes_an_experiment_for_an_inventory_or_a_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name, text: &str| fs::write(dir.path().join(name), text).unwrap();
    write(
        "inventory",
        "servers: {hosts: {'s[1:6]': }}\nclients: {hosts: {c1: }}",
    );
    write("cluster", "cluster: {inventory: inventory}");
    for file in ["inventory", "cluster"] {
        let command = format!("reproduce atc22-fig5 --cluster {file} --write {file}.yaml");
        printed(dir.path(), &command, 0);
        let cells = right(load(&dir.path().join(format!("{file}.yaml")))).cells;
        let sizes: BTreeSet<_> = cells
            .iter()
            .map(|cell| (cell.servers(), cell.cluster.clients()))
            .collect();
        assert_eq!(sizes, [(3, 1), (5, 1)].into());
        let written = fs::read_to_string(dir.path().join(format!("{file}.yaml"))).unwrap();
        assert_has(&written, &[r#""cores":[0]"#, "cpu.contention"]);
        assert_has(&printed(dir.path(), &command, 4), &["File exists"]);
    }
    assert_has(
        &printed(dir.path(), "plan cluster.yaml --set replicas=3", 0),
        &["14 cells"],
    );
    write("small", "cluster: {local: {servers: 3}}");
    assert_has(
        &printed(dir.path(), "reproduce atc22-fig5 --cluster small", 3),
        &["5 replicas need more than the cluster's 3 servers"],
    );
    assert_has(
        &printed(dir.path(), "reproduce atc-fig5", 3),
        &["did you mean `atc22-fig5`?"],
    );
}

#[test]
fn a_case_changes_only_its_own_cells() {
    let cells = experiment(
        "name: x
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}, {etcd: {}}]
workload: {clients: 7}
cases:
  - {labels: {load: swept}, targets: [etcd], set: {sweep.workload.clients: [1, 2]}}
  - {labels: {load: usual}}",
    )
    .cells;
    assert_eq!(
        names(&cells),
        [
            "etcd,load=swept,clients=1",
            "etcd,load=swept,clients=2",
            "depfast-raft,load=usual",
            "etcd,load=usual"
        ]
    );
    assert!(
        cells
            .iter()
            .map(|cell| cell.workload.clients.get())
            .eq([1, 2, 7, 7])
    );
}
