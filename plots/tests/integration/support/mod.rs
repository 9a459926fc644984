//! Runs like real ones, written through the real writer.

mod runs;

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use results::{
    Environment, EventKind, Interval, LoadStart, Machine, NodeEnvironment, NodeSample, OpKind,
    PhaseSpan, ProbeMoment, ProbeReading, ProgramVersion, RunDir, SampleScope, TrialEvent,
    TrialSetup, Validity,
};
use serde_json::Value;
use vocab::ids::{CellId, FaultName, NodeName, Phase, TrialId};
use vocab::time::{Monotonic, TrialTime, Wall};
use vocab::units::Span;

pub(crate) use runs::*;

const BEGAN: i64 = 1_795_000_000_123_456_789;

/// The result of writing a run or a part of one.
pub(crate) type Written<T = RunDir> = Result<T, Box<dyn Error>>;

/// A cell of the synthetic experiment.
pub(crate) struct Cell {
    pub(crate) target: &'static str,
    pub(crate) parameters: Vec<(&'static str, Value)>,
    /// Operations per second in the baseline.
    pub(crate) rate: f64,
    /// Median latency in the baseline, in milliseconds.
    pub(crate) median_ms: f64,
    /// The share of the throughput that remains during the fault.
    pub(crate) left: f64,
    /// Seconds without any success after the fault, with a new leader at their end.
    pub(crate) outage: u32,
    /// The phases, each with its length in seconds.
    pub(crate) phases: &'static [(Phase, u64)],
}

pub(crate) const WITH_FAULT: &[(Phase, u64)] = &[
    (Phase::Warmup, 5),
    (Phase::Baseline, 10),
    (Phase::Fault, 15),
    (Phase::Recovery, 10),
];

impl Cell {
    pub(crate) fn new(target: &'static str, rate: f64, median_ms: f64, left: f64) -> Cell {
        Cell {
            target,
            parameters: Vec::new(),
            rate,
            median_ms,
            left,
            outage: 0,
            phases: WITH_FAULT,
        }
    }

    pub(crate) fn setting(mut self, path: &'static str, value: impl Into<Value>) -> Cell {
        self.parameters.push((path, value.into()));
        self
    }
}

pub(crate) fn environment(name: &str, limitations: &[&str]) -> Written<Environment> {
    let server = |index: u32| -> Written<NodeEnvironment> {
        Ok(NodeEnvironment {
            node: format!("s{index}").parse()?,
            purpose: "server".to_owned(),
            host: "bench-1".to_owned(),
            address: format!("10.77.0.{index}"),
            budget: Some("33% of 2 CPUs, period 10 ms".to_owned()),
            pinned_to: vec![0],
            disk: "loop device, ext4, direct I/O".to_owned(),
            disk_budget: None,
            machine: None,
            clock: None,
        })
    };
    Ok(Environment {
        format: results::record::RunFormat::CURRENT,
        run: "slow-follower-20261120T101502Z".parse()?,
        experiment: name.parse()?,
        began: Wall::from_unix_nanos(BEGAN),
        seed: 42,
        command: ["depbench", "run", "experiments/quickstart.yaml"]
            .map(str::to_owned)
            .to_vec(),
        program: ProgramVersion {
            version: "0.1.0".to_owned(),
            hash: "sha256:4f1c0a".to_owned(),
        },
        provider: "local (network namespaces, as root)".to_owned(),
        topics: Vec::new(),
        limitations: limitations.iter().map(|text| (*text).to_owned()).collect(),
        machines: vec![Machine {
            host: "bench-1".to_owned(),
            kernel: "Linux 6.1.155 x86_64".to_owned(),
            system: "Debian GNU/Linux 12 (bookworm)".to_owned(),
            processor: "Intel(R) Xeon(R) Processor @ 2.90GHz".to_owned(),
            cpus: 2,
            memory_bytes: 8_325_124_096,
            cgroups: "v2".to_owned(),
            congestion_control: Some("cubic".to_owned()),
        }],
        nodes: (1..=3).map(server).collect::<Written<_>>()?,
        versions: [("etcd".to_owned(), "3.4.23".to_owned())].into(),
    })
}

/// A run without trials.
pub(crate) fn new_run(path: &Path, name: &str, limitations: &[&str]) -> Written {
    let environment = environment(name, limitations)?;
    let experiment = format!("name: {name}\n");
    Ok(RunDir::create(path, &experiment, &environment)?)
}

/// A deterministic pseudo-random generator.
pub(crate) struct Noise(u64);

impl Noise {
    pub(crate) fn uniform(&mut self) -> f64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 11) as f64 / (1u64 << 53) as f64
    }

    pub(crate) fn normal(&mut self) -> f64 {
        (0..12).map(|_| self.uniform()).sum::<f64>() - 6.0
    }
}

pub(crate) fn write_trial(
    run: &RunDir,
    cell: &Cell,
    cell_index: u32,
    number: u32,
    validity: Option<Validity>,
) -> Written<()> {
    let mut noise = Noise(u64::from(cell_index * 100 + number));
    let mut name = cell.target.to_owned();
    for (path, value) in &cell.parameters {
        let (field, value) = (path.rsplit('.').next(), value.to_string());
        name += &[",", field.unwrap_or_default(), "=", value.trim_matches('"')].concat();
    }
    // Truncate the name so that it is valid for a directory.
    let name: String = name.chars().take(120).collect();
    let phases = cell.phases.iter();
    let phases = PhaseSpan::in_turn(phases.map(|(phase, length)| (*phase, Span::seconds(*length))));
    let parameters = cell.parameters.iter();
    let setup = TrialSetup {
        stopping: None,
        design: None,
        id: TrialId {
            cell: CellId::new(&name),
            number,
        },
        cell_index,
        target: cell.target.to_owned(),
        parameters: parameters
            .map(|(path, value)| ((*path).to_owned(), value.clone()))
            .collect(),
        seed: u64::from(number) * 7919,
        phases: phases.clone(),
    };
    let wall = |at: f64| Wall::from_unix_nanos(BEGAN + (at * 1e9) as i64);
    let event = |at: f64, kind| TrialEvent::new(seconds(at), wall(at), kind);
    let mut writer = run.trial(setup, wall(-4.0))?;
    writer.event(&event(-4.0, EventKind::TrialStarted))?;
    writer.load_started(LoadStart {
        wall: wall(0.0),
        monotonic: Monotonic::from_nanos(123_456),
    })?;
    let trial_factor = 1.0 + 0.06 * noise.normal();
    let mut cpu = [0.0; 3];
    let mut end = 0.0;
    for span in &phases {
        let start = span.start.seconds();
        end = span.end().seconds();
        let started = event(start, EventKind::PhaseStarted);
        writer.event(&started.with_detail(span.phase.to_string()))?;
        let is_fault = span.phase == Phase::Fault;
        if is_fault {
            write_fault(&mut writer, cell, start, end, &event)?;
        }
        let mut at = start;
        while at < end {
            let out = is_fault && at < start + f64::from(cell.outage);
            let share = if is_fault { cell.left } else { 1.0 };
            let settling = match span.phase {
                Phase::Recovery => (0.75 + 0.12 * (at - start)).min(1.0),
                _ => 1.0,
            };
            let rate = if out {
                0.0
            } else {
                cell.rate * share * settling * trial_factor * (1.0 + 0.03 * noise.normal())
            };
            let mut interval =
                Interval::new(span.phase, seconds(at), Span::seconds(1), OpKind::Write);
            interval.ok = rate as u64;
            for _ in 0..interval.ok {
                let tail = if noise.uniform() < 0.01 / share {
                    6.0
                } else {
                    1.0
                };
                let milliseconds = cell.median_ms / share * (0.35 * noise.normal()).exp() * tail;
                let latency = Duration::from_secs_f64(milliseconds / 1e3);
                interval.latency.record(latency);
            }
            if out {
                interval.errors.insert(results::ErrorKind::ClusterDown, 64);
            }
            for (index, used) in cpu.iter_mut().enumerate() {
                let usual = if index == 1 && is_fault { 0.05 } else { 0.33 };
                *used += usual * (1.0 + 0.05 * noise.normal());
                let node = format!("s{}", index + 1).parse()?;
                let mut sample = NodeSample::new(seconds(at + 1.0), node, SampleScope::Server);
                sample.cpu_ns = Some((*used * 1e9) as u64);
                sample.memory_bytes = Some(40_000_000);
                writer.sample(&sample)?;
            }
            writer.interval(&interval)?;
            at += 1.0;
        }
    }
    writer.event(&event(end, EventKind::LoadEnded))?;
    if let Some(validity) = validity {
        writer.finish(validity, wall(end + 1.0))?;
    }
    Ok(())
}

fn write_fault(
    writer: &mut results::TrialWriter,
    cell: &Cell,
    start: f64,
    end: f64,
    event: &impl Fn(f64, EventKind) -> TrialEvent,
) -> Written<()> {
    let (fault, node): (FaultName, NodeName) = ("slow".parse()?, "s2".parse()?);
    let of_fault = |at, kind| event(at, kind).on(node.clone()).of(fault.clone());
    let commanded = of_fault(start, EventKind::FaultCommanded);
    writer.event(&commanded.with_detail("cpu.quota 5% of 2 CPUs"))?;
    writer.event(&of_fault(start + 0.012, EventKind::FaultEffective))?;
    if cell.outage > 0 {
        let back = start + f64::from(cell.outage);
        for offset in [0.1, 0.11, 0.4, 1.7] {
            let notice = event(start + offset, EventKind::ClientNotice);
            writer.event(&notice.with_detail("connection to s2 lost"))?;
        }
        let exited = event(start + 0.5, EventKind::ProcessExited).on(node.clone());
        writer.event(&exited.with_detail("signal 9"))?;
        let changed = event(back, EventKind::LeaderChanged).on("s3".parse()?);
        writer.event(&changed.with_detail("s2 → s3, term 5"))?;
    }
    writer.event(&of_fault(end + 0.02, EventKind::FaultCleared))?;
    for (at, moment, value) in [
        (start - 2.0, ProbeMoment::Before, 33.1),
        (start + 2.0, ProbeMoment::During, 5.02),
        (end + 3.0, ProbeMoment::After, 32.7),
    ] {
        writer.probe(&ProbeReading {
            at: seconds(at),
            fault: fault.clone(),
            node: node.clone(),
            moment,
            probe: "cpu_share".to_owned(),
            value,
            unit: "% of a CPU".to_owned(),
        })?;
    }
    Ok(())
}

pub(crate) fn seconds(seconds: f64) -> TrialTime {
    TrialTime::from_nanos((seconds * 1e9).round() as i64)
}
