//! Tests that the files of a trial can be read back at any moment, including after a crash of the writer.

use std::fs;

use depbench_results as results;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::Deserializer;
use hdrhistogram::serialization::interval_log::{
    IntervalLogHistogram, IntervalLogIterator, LogEntry,
};
use results::Analysis;
use results::stats::TrialData;
use results::*;
use vocab::ids::Phase;
use vocab::time::Monotonic;

use crate::support::*;

fn fill(writer: &mut TrialWriter) {
    writer
        .load_started(LoadStart {
            wall: wall(),
            monotonic: Monotonic::from_nanos(5),
        })
        .unwrap();
    let nasty = event(-0.5, EventKind::Warning)
        .on("s1".parse().unwrap())
        .with_detail("a \"quoted\", odd\nword");
    writer.event(&nasty).unwrap();
    for number in 0..4 {
        let mut interval = second(Phase::Baseline, f64::from(number), &[1000, 2000, 3000]);
        interval.errors.insert(ErrorKind::Timeout, 2);
        let mut sample =
            NodeSample::new(interval.start, "s1".parse().unwrap(), SampleScope::Server);
        sample.cpu_ns = Some(u64::MAX);
        writer.sample(&sample).unwrap();
        writer.history("{\"op\": 1}\n").unwrap();
        writer.interval(&interval).unwrap();
    }
    writer
        .probe(&ProbeReading {
            at: seconds(1.5),
            fault: "slow".parse().unwrap(),
            node: "s1".parse().unwrap(),
            moment: ProbeMoment::During,
            probe: "cpu_share".to_owned(),
            value: 0.05,
            unit: "of a CPU".to_owned(),
        })
        .unwrap();
}

/// A trial that was never finished.
fn filled_trial() -> (TempRun, TrialDir) {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    fill(&mut writer);
    drop(writer);
    let trial = run.trials().unwrap().remove(0);
    (run, trial)
}

#[test]
fn a_finished_trial_reads_back() {
    let run = run();
    let mut writer = run.trial(setup("etcd,share=5%", 2), wall()).unwrap();
    fill(&mut writer);
    let log = writer.log_path(&"s1".parse().unwrap(), "../server");
    assert!(log.ends_with("logs/s1-___server.log"), "{log:?}");
    writer.finish(Validity::Valid, wall()).unwrap();

    let run = RunDir::open(run.path()).unwrap();
    assert_eq!(run.environment(), &environment());
    assert_eq!(run.experiment_yaml(), "name: slow-follower\n");
    let completed = run.completed_trials().unwrap();
    assert_eq!(completed[0].setup, setup("etcd,share=5%", 2));
    let trial = TrialData::load(&run.trials().unwrap()[0]).unwrap();
    let load = trial.record.load.unwrap();
    assert_eq!(load.monotonic, Monotonic::from_nanos(5));
    assert_eq!(trial.intervals.len(), 4);
    assert_eq!(trial.intervals[1].start, seconds(1.0));
    assert_eq!(trial.intervals[1].errors[&ErrorKind::Timeout], 2);
    let latency = trial.compared_latency(Phase::Baseline);
    assert_eq!(latency.count(), 12);
    let p99 = trial.slots()[3].p99_ms.unwrap();
    assert_eq!((p99 * 100.0).round(), 300.0);
    assert_eq!(trial.events[0].detail, "a \"quoted\", odd word");
    assert_eq!(trial.events[0].at, seconds(-0.5));
    assert_eq!(trial.events[0].wall, wall());
    assert_eq!(trial.samples[3].cpu_ns, Some(u64::MAX));
    assert_eq!(trial.samples[3].throttled_ns, None);
    assert_eq!(trial.probes[0].value, 0.05);
    let read = |name| fs::read_to_string(run.trials().unwrap()[0].path().join(name)).unwrap();
    assert_eq!(read("history.jsonl"), "{\"op\": 1}\n".repeat(4));
    let intervals = read("intervals.csv");
    let second = intervals.lines().nth(2).unwrap();
    // The fields are the late requests, the dropped requests and the median.
    assert!(second.contains(",0,0,2.000,"), "{intervals}");
}

#[test]
fn data_up_to_the_last_interval_survives_a_killed_process() {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    fill(&mut writer);
    writer.wait().unwrap();
    // Simulate `kill -9` by skipping any further flush.
    std::mem::forget(writer);

    let trial = TrialData::load(&run.trials().unwrap()[0]).unwrap();
    assert_eq!(trial.intervals.len(), 4);
    assert_eq!(trial.samples.len(), 4);
    assert_eq!(trial.events.len(), 1);
    assert_eq!(trial.probes.len(), 1);
    let validity = trial.record.validity();
    assert!(validity.reason().unwrap().contains("incomplete"));
    assert!(run.completed_trials().unwrap().is_empty());
    let analysis = Analysis::of(&run).unwrap();
    assert!(analysis.cells[0].phases.is_empty());
    assert!(table::text(&analysis).contains("etcd, trial 1  invalid: incomplete"));
}

#[test]
fn a_truncated_file_reads_as_a_prefix() {
    let (_run, trial) = filled_trial();
    let (whole, rows) = (TrialData::load(&trial).unwrap(), trial.intervals().unwrap());
    for name in [
        "intervals.csv",
        "latency.hlog",
        "events.csv",
        "nodes.csv",
        "probes.csv",
    ] {
        let path = trial.path().join(name);
        let bytes = fs::read(&path).unwrap();
        for length in (0..bytes.len()).step_by(3) {
            fs::write(&path, &bytes[..length]).unwrap();
            let cut = TrialData::load(&trial)
                .unwrap_or_else(|error| panic!("{name} at {length}: {error}"));
            assert!(rows.starts_with(&trial.intervals().unwrap()));
            assert!(whole.events.starts_with(&cut.events));
            assert!(whole.samples.starts_with(&cut.samples));
            assert!(whole.probes.starts_with(&cut.probes));
        }
        fs::write(&path, &bytes).unwrap();
    }
}

#[test]
fn a_finished_trial_reads_the_same_with_any_line_ends() {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    fill(&mut writer);
    let formula = event(1.0, EventKind::Warning).with_detail("=1+1");
    writer.event(&formula).unwrap();
    writer.finish(Validity::Valid, wall()).unwrap();
    let load = || TrialData::load(&RunDir::open(run.path())?.trials()?[0]);
    let whole = load().unwrap();
    assert_eq!(whole.events[1].detail, "=1+1");
    let file = |name: &str| run.path().join("trials/etcd/1").join(name);
    let events = fs::read_to_string(file("events.csv")).unwrap();
    assert!(events.contains(",'=1+1"), "{events}");
    for name in [
        "intervals.csv",
        "latency.hlog",
        "events.csv",
        "nodes.csv",
        "probes.csv",
        "trial.json",
    ] {
        let text = fs::read_to_string(file(name)).unwrap();
        // Without the line for the phase as a whole, the last line of every file counts.
        let counts = |line: &&str| name != "latency.hlog" || !line.starts_with('0');
        let lines: Vec<&str> = text.lines().filter(counts).collect();
        for line_end in ["\n", "\r", "\r\n"] {
            for (before, after) in [("", ""), ("", line_end), ("\u{feff}", "\n\n")] {
                let saved = format!("{before}{}{after}", lines.join(line_end));
                fs::write(file(name), &saved).unwrap();
                let read = load().unwrap();
                assert_eq!(read.intervals, whole.intervals, "{saved:?}");
                assert_eq!(read.latencies, whole.latencies, "{saved:?}");
                assert_eq!(read.events, whole.events, "{saved:?}");
                assert_eq!(read.samples, whole.samples, "{saved:?}");
                assert_eq!(read.probes, whole.probes, "{saved:?}");
            }
        }
    }
    fs::write(file("intervals.csv"), "").unwrap();
    let error = load().map(drop).unwrap_err().to_string();
    assert!(
        error.contains("intervals.csv: the trial is valid, but"),
        "{error}"
    );
}

#[test]
fn restarts_incomplete_trials_and_never_overwrites_complete_ones() {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    fill(&mut writer);
    drop(writer);
    let writer = run.trial(setup("etcd", 1), wall()).unwrap();
    assert!(run.trials().unwrap()[0].intervals().unwrap().is_empty());
    let reason = "no effect".to_owned();
    writer
        .finish(Validity::invalid(InvalidCause::Unknown, reason), wall())
        .unwrap();
    let error = run.trial(setup("etcd", 1), wall()).map(|_| ()).unwrap_err();
    let expected = "run/trials/etcd/1 holds a complete trial";
    assert!(error.to_string().contains(expected), "{error}");
}

#[test]
fn directory_errors_name_the_path_and_the_problem() {
    let run = run();
    let again = RunDir::create(run.path(), "", &environment()).unwrap_err();
    assert!(again.to_string().contains("--resume"), "{again}");
    let none = RunDir::open(run.path().parent().unwrap()).unwrap_err();
    let expected = "holds no run: it has no experiment.yaml";
    assert!(none.to_string().contains(expected), "{none}");
    let mut out = setup("x", 1);
    out.id.cell = serde_json::from_str("\"..\"").unwrap();
    assert!(run.trial(out, wall()).is_err());

    // A file in place of the directory makes it unwritable, even for root.
    fs::remove_dir(run.path().join("trials")).unwrap();
    fs::write(run.path().join("trials"), "").unwrap();
    let error = run.trial(setup("etcd", 1), wall()).map(|_| ()).unwrap_err();
    assert!(error.to_string().contains("run/trials/etcd/1"), "{error}");
}

#[test]
fn parse_errors_name_the_file_and_line() {
    let (_run, trial) = filled_trial();
    let path = trial.path().join("intervals.csv");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, text.replacen("write", "dance", 1)).unwrap();
    let error = trial.intervals().unwrap_err().to_string();
    let expected = "intervals.csv, line 2: `dance` is not valid in column `operation`";
    assert!(error.contains(expected), "{error}");
}

#[test]
fn tables_that_a_spreadsheet_saved_again_are_read() {
    let (_run, trial) = filled_trial();
    let path = trial.path().join("intervals.csv");
    let before = trial.intervals().unwrap();
    let text = fs::read_to_string(&path).unwrap();
    let semicolons = text.replace(',', ";").replace('\n', "\r\n");
    let tabs = text.replace(',', "\t");
    let wide: Vec<u8> = format!("\u{feff}{tabs}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    for saved in [
        semicolons.clone().into_bytes(),
        semicolons.replace('.', ",").into_bytes(),
        tabs.replace('.', ",").into_bytes(),
        format!("\u{feff}{semicolons}").into_bytes(),
        format!("\u{feff}{text}").into_bytes(),
        tabs.into_bytes(),
        wide,
    ] {
        fs::write(&path, saved).unwrap();
        assert_eq!(trial.intervals().unwrap(), before);
    }

    // Files in which 1,000 and 1.000 are ambiguous must be rejected.
    for (saved, expected) in [
        (
            semicolons.replacen('.', ",", 1),
            "some numbers of this file have points and others commas",
        ),
        (
            text.replace("1.000", "\"1,000\""),
            "`1,000` is not a time in seconds such as 12.500: it has a comma; save the file again with decimal points",
        ),
        (
            text.replace("1.000", "1000"),
            "a spreadsheet has mistaken the point",
        ),
        (
            text.replace(",3,3.0,", ",1.23457E+11,3.0,"),
            "save the file again with all digits",
        ),
        (
            text.replace(',', "|"),
            "separated by commas, semicolons or tabs",
        ),
    ] {
        fs::write(&path, saved).unwrap();
        let error = trial.intervals().unwrap_err().to_string();
        assert!(
            error.contains("intervals.csv, line 2: ") && error.contains(expected),
            "{error}"
        );
    }
}

#[test]
fn latencies_stay_with_their_seconds_when_lines_are_taken_out_or_sorted() {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    for at in 0..4u8 {
        let latency = 1000 * (u64::from(at) + 1);
        let interval = second(Phase::Baseline, f64::from(at), &[latency]);
        writer.interval(&interval).unwrap();
    }
    writer.finish(Validity::Valid, wall()).unwrap();
    let trial = run.trials().unwrap().remove(0);
    let path = trial.path().join("intervals.csv");
    let text = fs::read_to_string(&path).unwrap();
    let lines: Vec<&str> = text.lines().collect();
    // Remove the second interval, and reverse the others.
    let edited = [lines[0], lines[4], lines[3], lines[1], ""].join("\n");
    fs::write(&path, edited).unwrap();
    let data = TrialData::load(&trial).unwrap();
    let slots = data.slots().iter();
    let shown = slots.map(|slot| (slot.start, slot.p50_ms.map(f64::round)));
    let expected = [(0.0, 1.0), (2.0, 3.0), (3.0, 4.0)];
    assert!(shown.eq(expected.map(|(start, p50)| (seconds(start), Some(p50)))));
    assert_eq!(data.compared_latency(Phase::Baseline).count(), 3);
}

fn intervals_of(log: &[u8]) -> Vec<IntervalLogHistogram<'_>> {
    let entries = IntervalLogIterator::new(log).map(|entry| entry.unwrap());
    let intervals = entries.filter_map(|entry| match entry {
        LogEntry::Interval(line) => Some(line),
        _ => None,
    });
    intervals.collect()
}

fn histogram(line: &IntervalLogHistogram<'_>) -> Histogram<u64> {
    let base64 = &base64::engine::general_purpose::STANDARD;
    let encoded = base64::Engine::decode(base64, line.encoded_histogram()).unwrap();
    Deserializer::new()
        .deserialize(&mut encoded.as_slice())
        .unwrap()
}

#[test]
fn the_latency_log_follows_the_hdrhistogram_format() {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    fill(&mut writer);
    writer.finish(Validity::Valid, wall()).unwrap();
    let bytes = fs::read(run.trials().unwrap()[0].path().join("latency.hlog")).unwrap();

    let began = std::time::Duration::from_millis(1_795_000_001_000);
    let entries: Vec<_> = IntervalLogIterator::new(&bytes).take(2).collect();
    let [start, base] = [LogEntry::StartTime(began), LogEntry::BaseTime(began)];
    assert_eq!(entries, [Ok(start), Ok(base)]);
    let (tagged, untagged): (Vec<_>, Vec<_>) = intervals_of(&bytes)
        .into_iter()
        .partition(|line| line.tag().is_some());
    assert_eq!(tagged.len(), 4);
    assert_eq!(tagged[2].tag().unwrap().as_str(), "baseline/write");
    assert_eq!(tagged[2].start_timestamp().as_secs_f64(), 2.0);
    let nanos = histogram(&tagged[2]);
    assert_eq!(nanos.len(), 3);
    assert!(nanos.equivalent(nanos.value_at_quantile(0.5), 2_000_500));

    // There are six header lines, four intervals, and the total of the phase.
    assert_eq!(bytes.iter().filter(|byte| **byte == b'\n').count(), 11);

    // Tools read the untagged lines by default.
    assert_eq!(untagged.len(), 1);
    assert_eq!(untagged[0].duration().as_secs_f64(), 4.0);
    assert_eq!(histogram(&untagged[0]).len(), 12);
}

#[test]
fn reads_old_latency_logs_in_microseconds() {
    let (_run, trial) = filled_trial();
    let mut latency = Latency::new();
    latency.record_micros(2700);
    // This is the format of version 0.1.0.
    let old = format!(
        "#[Histogram log format version 1.3]\nTag=baseline/write,0.000,1.000,2700.000,{}\n",
        latency.encode()
    );
    fs::write(trial.path().join("latency.hlog"), old).unwrap();
    let mut read = Vec::new();
    let keep = |phase, start, op, latency| read.push((phase, start, op, latency));
    trial.each_latency(keep).unwrap();
    let expected = (
        Phase::Baseline,
        seconds(0.0),
        Ops::Only(OpKind::Write),
        latency,
    );
    assert_eq!(read, [expected]);
}
