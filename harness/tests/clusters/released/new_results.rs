//! The files that only a measurement writes, and that can therefore not be computed again from a stored run.

use std::path::Path;

use results::record::{MemberObservation, TrialRecord};
use results::{Environment, RunDir, Search, TrialDir, Validity};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use vocab::time::Wall;

use super::fixtures::{Release, files, json, names, read, words};
use super::formats::Formats;
use crate::support::lab::Lab;
use crate::support::repeat::repeat_if_stalled;
use crate::support::skip;

/// Returns the formats of what runs have recorded, with the files of all their trials merged by name.
fn recordings(runs: &[&Path]) -> Formats {
    let mut formats = Formats::default();
    for run in runs {
        for file in files(run) {
            match Vec::from_iter(file.splitn(4, '/'))[..] {
                ["trials", .., name] | [name @ ("environment.json" | "experiment.yaml")] => {
                    formats.add_file(name, &run.join(&file));
                }
                _ => {}
            }
        }
    }
    formats
}

/// What depends on the experiment, the machine or chance. `records_are_written_with_all_their_keys` covers those keys.
const CIRCUMSTANTIAL: &[&str] = &[
    "depfast-copilot",
    ".setup.parameters.",
    ".earlier_attempts",
    "attempts/",
    ".limitations[]",
    ".server_cpus.",
    "environment.json: .nodes[].",
    "environment.json: .machines[].",
    "members.jsonl: .activity.",
];

/// The columns that are gone, as the changelog says.
const REMOVED: &[&str] = &["nodes.csv: gauge_runs", "nodes.csv: gauge_ns"];

#[test]
fn a_trial_records_the_same_files_columns_and_keys() {
    let lab = Lab::new("recordings");
    lab.run_valid(
        "cluster: {local: {servers: 3, clients: 1, budget: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 4, connections: 2, write: 50%, sample_keys: 5, keys: {uniform: {count: 5}}, mode: {open: {rate: 40/s}}}
phases: {warmup: 1s, baseline: 2s, fault: 3s, recovery: 2s}
faults: [{name: paused, type: {process.pause: {}}, on: {role: follower}}]
",
    );
    let today = recordings(&[&lab.out()]);
    for release in Release::with_interface() {
        let stored = release.unpack("results");
        let runs = stored.path().join("runs");
        let before = recordings(&[&runs.join("phases")]);
        before
            .without(CIRCUMSTANTIAL)
            .without(REMOVED)
            .assert_kept_in(&today, &release.name);
    }
}

fn rewritten<T: Serialize + DeserializeOwned>(record: &Value) -> Value {
    json!(T::deserialize(record).unwrap())
}

/// One short trial has no crash and no search, so the stored records are passed through the types that write them.
#[test]
fn records_are_written_with_all_their_keys() {
    for release in Release::with_interface() {
        let lab = release.unpack("results");
        let runs = lab.path().join("runs");
        for file in files(&runs) {
            let rewrite = match file.rsplit('/').next().unwrap() {
                "environment.json" => rewritten::<Environment>,
                "trial.json" => rewritten::<TrialRecord>,
                "search.json" => rewritten::<Search>,
                "members.jsonl" => rewritten::<MemberObservation>,
                _ => continue,
            };
            for record in serde_json::Deserializer::from_str(&read(&runs.join(&file))).into_iter() {
                let record = record.unwrap();
                Formats::of_json(&record)
                    .assert_kept_in(&Formats::of_json(&rewrite(&record)), &file);
            }
        }
    }
}

/// Twins need root, and metrics need a described system, so these two tables are written from the stored trials.
#[test]
fn own_metrics_and_the_samples_of_twins_have_the_same_columns() {
    let (mut before, mut today) = (Formats::default(), Formats::default());
    for release in Release::with_interface() {
        let lab = release.unpack("results");
        for name in names(&lab.path().join("runs")) {
            let stored = RunDir::open(&lab.path().join("runs").join(&name)).unwrap();
            let trial = &stored.trials().unwrap()[0];
            let mut tables = vec!["own-metrics.csv", "twin-nodes.csv"];
            tables.retain(|table| trial.path().join(table).exists());
            if tables.is_empty() {
                continue;
            }
            let run = RunDir::create(
                &lab.path().join(name),
                stored.experiment_yaml(),
                stored.environment(),
            );
            let mut writer = run
                .unwrap()
                .trial(trial.record().setup.clone(), Wall::now())
                .unwrap();
            for metric in trial.own_metrics().unwrap() {
                writer.own_metric(&metric).unwrap();
            }
            let written = writer.dir().to_owned();
            writer.finish(Validity::Valid, Wall::now()).unwrap();
            TrialDir::join_twins([&written, &written]).unwrap();
            for table in tables {
                before.add_file(table, &trial.path().join(table));
                today.add_file(table, &written.join(table));
            }
        }
    }
    before.without(REMOVED).assert_kept_in(&today, "a trial");
}

#[test]
fn an_explanation_has_the_same_files_and_keys() {
    let releases = Release::with_interface();
    let lab = releases[0].unpack("results");
    let obstacle = repeat_if_stalled(&lab.out(), || {
        let ended = lab
            .depbench(&words("explain experiments/explained.yaml --out out"))
            .end();
        if ended.status.success() {
            return Ok(None);
        }
        ended.expect(2);
        let found = json(&lab.out().join("explanation.json"));
        let flushes = &found["systems"][0]["requests"][0]["components"]["flushes"];
        let reason = flushes["unknown"].to_string();
        // Nothing is measured on a machine that cannot delay flushes.
        if flushes["gradients"] == json!([]) {
            return Ok(Some(reason));
        }
        println!("{ended}");
        Err(reason)
    });
    if let Some(reason) = obstacle {
        return skip("the files of explain", &reason);
    }
    let today = Formats::of_folder(&lab.out());
    for release in releases {
        let stored = release.unpack("results");
        Formats::of_folder(&stored.path().join("explanation"))
            .assert_kept_in(&today, &release.name);
    }
}
