use node::cgroup;
use vocab::units::{ByteRate, Bytes};

use super::disk::{limit_effect, limit_note, limit_residue, limit_slack};
use super::prelude::*;
use crate::injector::disk_limit::DiskLimitInjector;

/// Parameters of `disk.throughput`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiskThroughput {
    /// The limit on the server's data disk, from 4KiB/s to 100GB/s. It applies to reads and writes separately.
    pub rate: ByteRate,
}

const CASES: &[FidelityCase] = &[
    case("disk.throughput=128KB/s", 128e3),
    case("disk.throughput=1MB/s", 1e6),
    case("disk.throughput=5MB/s", 5e6),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Write, Measure::During(DISK_WRITE_RATE), asked)
}

const PRESETS: &str = "
    atc22-slow-disk-follower | ATC'22 table 2, follower                                    | {disk.throughput: {rate: 128KB/s}}
    hotos21-slow-disk        | HotOS'21 table 1, follower (rate not given: that of ATC'22) | {disk.throughput: {rate: 128KB/s}}
";

/// Below this rate a single block of a file system takes more than a second.
const MIN_RATE: Bytes = Bytes(4 << 10);

/// Beyond this rate no disk needs a limit.
const MAX_RATE: Bytes = Bytes(100_000_000_000);

impl FaultKind for DiskThroughput {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "limits the server's disk bandwidth",
            examples: &[
                "disk.throughput=128KB/s",
                "disk.throughput=64KB/s",
                "disk.throughput=1MB/s",
            ],
            backends: &[Backend::IO_MAX, Backend::BLKIO_THROTTLE],
            tolerance: Some(Tolerance::Share(0.10)),
            cases: CASES,
            presets: PRESETS,
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let rate = self.rate.per_second();
        if rate < MIN_RATE || rate > MAX_RATE {
            let message = format!(
                "{} is out of range, expected {MIN_RATE}/s to {MAX_RATE}/s",
                self.rate
            );
            problems.add(at.key("rate"), message);
        }
    }

    fn note(&self, backend: Backend, _: &Facts, _: Topology) -> Option<String> {
        limit_note(backend)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        let limit = cgroup::DiskLimit::Bytes(self.rate.per_second().0);
        DiskLimitInjector::prepare(DiskThroughput::NAME, limit, backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        format!("{} limited to {}", place.disk(), spaced(self.rate))
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let limit = self.rate.per_second().0 as f64;
        let rates = [DISK_READ_RATE, DISK_WRITE_RATE];
        let rates = rates.into_iter().filter_map(|rate| readings.now(rate));
        let allowed = readings.now(ALLOWED_RATE);
        limit_effect(
            limit,
            demand(readings),
            rates.reduce(f64::max),
            allowed,
            readings,
            describe,
        )
    }

    fn slack(&self, readings: &BeforeAndAfter<'_>) -> Option<Slack> {
        limit_slack(self.rate.per_second().0 as f64, demand(readings)?, describe)
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        limit_residue(readings)
    }
}

/// The higher of the server's read and write rates before the fault.
fn demand(readings: &BeforeAndAfter<'_>) -> Option<f64> {
    let read = readings.before(DISK_READ_RATE)?;
    Some(read.max(readings.before(DISK_WRITE_RATE)?))
}

fn describe(rate: f64) -> String {
    format!("{:.1} KB/s", rate / 1e3)
}

impl fmt::Display for DiskThroughput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rate.fmt(f)
    }
}
