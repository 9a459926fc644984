//! Tests compatibility with version 0.1.0, which generated the files in `released/`.

use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use depfast::detect::Alert;
use experiment::schema;
use results::{RunDir, Validity};
use serde_json::Value;
use targets::{DepfastCopilot, TargetSpec};
use vocab::ids::Role;
use vocab::time::Wall;

use crate::runs::rows;
use crate::support::lab::Lab;
use crate::support::replicas::Group;
use crate::support::{PROGRAM, WAIT_TIMEOUT};

fn released(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
    folder.join(name)
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn json(path: &Path) -> Value {
    serde_json::from_str(&read(path)).unwrap()
}

/// Returns the relative paths of all files below `folder`.
fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = Path::new(path.file_name().unwrap());
        if path.is_dir() {
            found.extend(files(&path).iter().map(|file| name.join(file)));
        } else {
            found.push(name.to_owned());
        }
    }
    found
}

fn copy(from: &Path, to: &Path) {
    for file in files(from) {
        let copy = to.join(&file);
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(from.join(&file), copy).unwrap();
    }
}

/// The options in a help text, each with whether it takes a value.
fn options(help: &str) -> BTreeSet<(String, bool)> {
    let lines = help.lines().skip_while(|line| *line != "Options:").skip(1);
    let lines = lines.take_while(|line| line.is_empty() || line.starts_with(' '));
    // Lines with more indentation belong to an option's description.
    let is_option = |line: &&str| line.find('-').is_some_and(|start| start <= 6);
    let mut options = BTreeSet::new();
    for line in lines.filter(is_option) {
        let (names, _about) = line.trim_start().split_once("  ").unwrap_or((line, ""));
        let takes_value = names.contains('<');
        let names = names.split([' ', ',']).filter(|name| name.starts_with('-'));
        options.extend(names.map(|name| (name.to_owned(), takes_value)));
    }
    options
}

#[test]
fn every_command_keeps_its_released_options() {
    let lab = Lab::new("verbs");
    for file in files(&released("help")) {
        let name = file.file_stem().unwrap().to_str().unwrap();
        // `depbench.bench.load` is about `depbench bench load`.
        let verb = name.split('.').skip(1);
        let arguments: Vec<&str> = verb.chain(["--help"]).collect();
        let before = options(&read(&released("help").join(&file)));
        let today = options(&lab.depbench(&arguments).end().expect(0).out);
        assert!(!before.is_empty(), "{name}");
        // A renamed option is not in the help, but the parser still knows it and asks for its value.
        for (option, takes_value) in before.difference(&today) {
            let arguments = [&arguments[..arguments.len() - 1], &[option.as_str()]].concat();
            assert!(takes_value, "{name} has lost {option}");
            let ended = lab.depbench(&arguments).end();
            let error = &ended.expect(3).err;
            assert!(error.contains("a value is required"), "{name}: {error}");
        }
    }
}

#[test]
fn all_targets_faults_and_presets_are_listed() {
    let names = |list: &str| -> BTreeSet<String> {
        let rows = list.lines().filter(|line| line.starts_with(' '));
        let names = rows.filter_map(|row| row.split_whitespace().next());
        names.map(str::to_owned).collect()
    };
    let lab = Lab::new("list");
    let today = names(&lab.depbench(&["list"]).end().expect(0).out);
    let missing = &names(&read(&released("list.txt"))) - &today;
    assert_eq!(missing, BTreeSet::new());
}

#[test]
fn commands_end_with_the_same_codes() {
    let lab = Lab::new("codes");
    for folder in ["experiments", "runs"] {
        copy(&released(folder), &lab.path().join(folder));
    }
    for line in read(&released("exit-codes.txt")).lines() {
        println!("{line}");
        let (code, arguments) = line.split_once(' ').unwrap();
        let arguments: Vec<&str> = arguments.split(' ').collect();
        let ended = lab.depbench(&arguments).end();
        ended.expect(code.parse().unwrap());
    }
}

#[test]
fn experiments_have_the_same_trials() {
    let trials = |plan: &str| -> Vec<String> {
        let rows = plan.lines().skip_while(|line| !line.starts_with("order"));
        // The second column is an estimate of when the trial starts.
        let row = |row: &str| {
            let words = row.split_whitespace().enumerate();
            let words = words.filter(|(column, _)| *column != 1);
            words.map(|(_, word)| word.to_owned() + " ").collect()
        };
        rows.skip(1).map(row).collect()
    };
    let folder = released("experiments");
    let is_plan = |file: &PathBuf| file.extension().is_some_and(|ending| ending == "txt");
    for plan in files(&folder).into_iter().filter(is_plan) {
        let experiment = folder.join(plan.with_extension("yaml"));
        let output = Command::new(PROGRAM).arg("plan").arg(experiment).output();
        let output = output.unwrap();
        let before = trials(&read(&folder.join(&plan)));
        let today = trials(&String::from_utf8_lossy(&output.stdout));
        assert!(!before.is_empty(), "{}", plan.display());
        assert_eq!(today, before, "{}: {output:?}", plan.display());
    }
}

/// The schemas of experiment files.
struct Schemas {
    before: Value,
    today: Value,
}

/// Returns the alternatives that a schema allows, with references resolved.
fn alternatives<'a>(root: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    if let Some(name) = schema["$ref"].as_str() {
        let referred = root.pointer(name.trim_start_matches('#'));
        return alternatives(root, referred.unwrap());
    }
    let lists = ["allOf", "oneOf", "anyOf"].map(|list| schema[list].as_array());
    match lists.into_iter().flatten().next() {
        Some(list) => {
            let each = list
                .iter()
                .map(|alternative| alternatives(root, alternative));
            each.flatten().collect()
        }
        None => vec![schema],
    }
}

impl Schemas {
    /// Returns the values that the released schema allowed at `at` and that the current one rejects.
    fn lost(&self, before: &Value, today: &Value, at: &str) -> Vec<String> {
        let today = alternatives(&self.today, today);
        let before = alternatives(&self.before, before);
        let nearest = |before: &Value| {
            let lost = today.iter().map(|today| self.lost_of(before, today, at));
            lost.min_by_key(Vec::len).unwrap()
        };
        before.into_iter().flat_map(nearest).collect()
    }

    /// Compares one released alternative with one current alternative.
    fn lost_of(&self, before: &Value, today: &Value, at: &str) -> Vec<String> {
        let types = |schema: &Value| match &schema["type"] {
            Value::Array(types) => types.clone(),
            single => vec![single.clone()],
        };
        let known = types(today);
        if before["const"] != today["const"]
            || !types(before).iter().all(|kind| known.contains(kind))
        {
            return vec![format!("{at}: {} {}", before["type"], before["const"])];
        }
        let mut lost = Vec::new();
        for (name, field) in before["properties"].as_object().into_iter().flatten() {
            let at = format!("{at}.{name}");
            match today["properties"].get(name) {
                Some(today) => lost.extend(self.lost(field, today, &at)),
                None => lost.push(at),
            }
        }
        let required = |schema: &Value| schema["required"].as_array().cloned().unwrap_or_default();
        let optional = required(before);
        let demanded = required(today).into_iter();
        let demanded = demanded.filter(|name| !optional.contains(name));
        lost.extend(demanded.map(|name| format!("{at} without {name}")));
        if before["items"].is_object() && today["items"].is_object() {
            lost.extend(self.lost(&before["items"], &today["items"], at));
        }
        lost
    }
}

#[test]
fn the_schema_accepts_all_released_fields() {
    let schemas = Schemas {
        before: json(&released("experiments/depbench.schema.json")),
        today: serde_json::from_str(&schema::text()).unwrap(),
    };
    let lost = schemas.lost(&schemas.before, &schemas.today, "experiment");
    assert_eq!(lost, Vec::<String>::new());
}

/// Asserts that every released field still exists and has the same type, unless either value is null.
fn assert_fields(before: &Value, today: &Value, at: &str) {
    match (before, today) {
        (Value::Null, _) | (_, Value::Null) => {}
        (Value::Object(before), Value::Object(today)) => {
            for (name, before) in before {
                let at = format!("{at}.{name}");
                let today = today.get(name).unwrap_or_else(|| panic!("no {at}"));
                assert_fields(before, today, &at);
            }
        }
        (Value::Array(before), Value::Array(today)) => {
            if let (Some(before), Some(today)) = (before.first(), today.first()) {
                assert_fields(before, today, at);
            }
        }
        _ => {
            let kinds = [before, today].map(std::mem::discriminant);
            assert_eq!(kinds[0], kinds[1], "{at} was {before}, is {today}");
        }
    }
}

/// Asserts that the current version of a result file has all the released columns or fields.
fn assert_format(file: &Path, before: &Path, today: &Path) {
    let (before, today) = (before.join(file), today.join(file));
    let name = file.display().to_string();
    if name.ends_with(".json") {
        assert_fields(&json(&before), &json(&today), &name);
    } else if name.ends_with(".csv") {
        let columns = |table: &Path| -> BTreeSet<String> {
            let text = read(table);
            let header = text.lines().next().unwrap();
            header.split(',').map(str::to_owned).collect()
        };
        let missing = &columns(&before) - &columns(&today);
        assert_eq!(missing, BTreeSet::new(), "{name}");
    }
}

#[test]
fn results_are_written_in_the_same_form() {
    let released = released("runs/phases");
    let before = RunDir::open(&released).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("run");
    let run = RunDir::create(&path, before.experiment_yaml(), before.environment()).unwrap();
    for trial in before.trials().unwrap() {
        let record = trial.record().clone();
        let mut writer = run.trial(record.setup, record.began).unwrap();
        writer.load_started(record.load.unwrap()).unwrap();
        writer.history_verdict(record.history.unwrap()).unwrap();
        writer.finish(Validity::Valid, Wall::now()).unwrap();
    }
    for file in files(&path) {
        assert_format(&file, &released, &path);
    }
}

/// Regenerates the report of a released run, and asserts that it has all files, the same formats and the same verdict.
fn assert_report(lab: &Lab, run: &str) {
    let before = released("runs").join(run);
    copy(&before.join("trials"), &lab.out().join("trials"));
    for file in ["environment.json", "experiment.yaml"] {
        fs::copy(before.join(file), lab.out().join(file)).unwrap();
    }
    lab.report().expect(0);
    for file in read(&before.with_extension("txt")).lines() {
        assert!(lab.out().join(file).exists(), "{file} is not drawn");
        if before.join(file).exists() {
            assert_format(Path::new(file), &before, &lab.out());
        }
    }
    let verdict = |folder: &Path| json(&folder.join("verdict.json"))["verdict"].clone();
    assert_eq!(verdict(&lab.out()), verdict(&before));
}

#[test]
fn results_with_pairs_of_windows_are_read() {
    assert_report(&Lab::new("pairs"), "paired");
}

#[test]
fn results_are_read_with_the_same_numbers() {
    let lab = Lab::new("results");
    assert_report(&lab, "phases");

    // The fault and recovery phases count different seconds than in version 0.1.0, so they are not compared.
    for table in ["trials.csv", "summary.csv"] {
        let mut before = rows(&released("runs/phases").join(table));
        before.retain(|row| ["warmup", "baseline"].contains(&row["phase"].as_str()));
        let today = rows(&lab.out().join(table));
        assert!(!before.is_empty(), "{table}");
        for row in before {
            let is_it = |today: &HashMap<String, String>| {
                row.iter().all(|(name, value)| today[name] == *value)
            };
            assert!(
                today.iter().any(is_it),
                "{table}: {row:?} is none of {today:?}"
            );
        }
    }
}

fn unpack(system: &str, lab: &Lab) {
    let archive = released(&format!("{system}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(archive).arg("-C").arg(lab.path());
    assert!(tar.status().unwrap().success());
}

/// Sends requests, of which the last ends the connection, and returns all replies.
fn ask(server: SocketAddr, requests: &[u8]) -> io::Result<Vec<u8>> {
    let mut connection = TcpStream::connect(server)?;
    connection.set_read_timeout(Some(WAIT_TIMEOUT))?;
    connection.write_all(requests)?;
    let mut replies = Vec::new();
    connection.read_to_end(&mut replies)?;
    Ok(replies)
}

/// Asserts that a server with the released data gives the same replies as version 0.1.0.
fn assert_same_replies(system: &str, server: SocketAddr) {
    let begun = Instant::now();
    let is_served = |reply: Vec<u8>| reply.starts_with(b"$");
    while !ask(server, b"GET greeting\r\nQUIT\r\n").is_ok_and(is_served) {
        assert!(begun.elapsed() < WAIT_TIMEOUT, "nobody is served");
        std::thread::sleep(Duration::from_millis(50));
    }
    let bytes = |file: &str| fs::read(released(file)).unwrap();
    let replies = ask(server, &bytes("requests")).unwrap();
    let text = |replies: &[u8]| replies.escape_ascii().to_string();
    assert_eq!(text(&replies), text(&bytes(&format!("{system}.replies"))));
    let replies = ask(server, b"SET new value\r\nGET new\r\nQUIT\r\n").unwrap();
    assert_eq!(text(&replies), text(b"+OK\r\n$5\r\nvalue\r\n+OK\r\n"));

    let reply = |command: &str| {
        let reply = ask(server, format!("{command}\r\nQUIT\r\n").as_bytes());
        String::from_utf8(reply.unwrap()).unwrap()
    };
    let commands = reply("COMMAND LIST");
    for command in read(&released("commands.txt")).lines() {
        assert!(
            commands.contains(&format!("\r\n{command}\r\n")),
            "{command}"
        );
    }
    for (command, file) in [("DF.TRACE", "trace.json"), ("DF.ALERTS", "alerts.json")] {
        let reply = reply(command);
        let today = &reply[reply.find('{').unwrap()..=reply.rfind('}').unwrap()];
        let today = serde_json::from_str(today).unwrap();
        assert_fields(&json(&released(file)), &today, command);
    }
}

#[test]
fn alerts_have_the_same_fields() {
    let before = &json(&released("alerts.json"))["alerts"];
    let alerts: Vec<Alert> = serde_json::from_value(before.clone()).unwrap();
    assert!(!alerts.is_empty());
    assert_fields(before, &serde_json::to_value(alerts).unwrap(), "alerts");
}

#[test]
fn raft_reads_released_data() {
    let lab = Lab::new("raft");
    unpack("raft", &lab);
    let [peer, client] = [(); 2].map(|()| testenv::reserve_address());
    let member = format!("--member=1={peer},{client}");
    // The stored data contains the old peer address, so the listening address must be overridden.
    let listen = format!("--peer-listen={peer}");
    let data = "--data=replica-0";
    let _replica = lab.depbench(&["serve", "raft", "--id=1", data, &member, &listen]);
    assert_same_replies("raft", client);
}

#[test]
fn copilot_reads_released_data() {
    assert_copilot_reads_data("copilot");
}

#[test]
fn copilot_reads_released_data_with_placeholders() {
    assert_copilot_reads_data("copilot-crashed");
}

fn assert_copilot_reads_data(archive: &str) {
    let lab = Lab::new(archive);
    unpack(archive, &lab);
    let target = TargetSpec::DepfastCopilot(DepfastCopilot::default());
    // The group's replicas use the unpacked directories.
    let mut group = Group::start(&lab, "copilot", target);
    for role in [Role::Pilot, Role::Copilot] {
        group.holder(role);
    }
    assert_same_replies("copilot", group.clients()[0]);
}

/// Version 0.2.0 kept no histograms of its windows. The archive has its raw results of the tutorial's `guard.yaml`, with other paths.
#[test]
fn windows_without_histograms_give_the_same_throughput() {
    let lab = Lab::new("oldwindows");
    unpack("windows-0.2.0", &lab);
    lab.depbench(&["report", "guard"])
        .end()
        .expect(0)
        .says(&["holds: throughput", "0.987x [0.961, 1.014]"]);
}
