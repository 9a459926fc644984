use node::cgroup;
use vocab::units::{Rate, Span};

use super::disk::{limit_effect, limit_note, limit_residue, limit_slack};
use super::prelude::*;
use crate::injector::disk_limit::DiskLimitInjector;

/// Parameters of `disk.iops`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiskIops {
    /// The limit in whole operations, from 1/s to 10000000/s. It applies to reads and writes separately.
    pub rate: Rate,
}

const CASES: &[FidelityCase] = &[
    // A few throttled operations are counted too, so the total must be large enough to make them negligible.
    FidelityCase {
        min_hold: Span::seconds(30),
        ..case("disk.iops=20/s", 20.0)
    },
    case("disk.iops=50/s", 50.0),
    case("disk.iops=100/s", 100.0),
    case("disk.iops=500/s", 500.0),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Write, Measure::During(DISK_OPERATIONS), asked)
}

/// Beyond this rate no disk needs a limit.
const MAX_IOPS: f64 = 10_000_000.0;

/// Some kernels refuse a lower rate in `io.max`.
const MIN_PORTABLE_IOPS: f64 = 2.0;

impl FaultKind for DiskIops {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "limits the server's disk operations per second",
            examples: &["disk.iops=50/s", "disk.iops=10/s", "disk.iops=1000/s"],
            backends: &[Backend::IO_MAX, Backend::BLKIO_THROTTLE],
            tolerance: Some(Tolerance::Share(0.05)),
            cases: CASES,
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let rate = self.rate.per_second();
        if !(1.0..=MAX_IOPS).contains(&rate) || rate.fract() != 0.0 {
            let message = format!(
                "{} cannot be enforced by the kernel, expected a whole number from 1/s to {MAX_IOPS}/s",
                self.rate
            );
            problems.add(at.key("rate"), message);
        }
    }

    fn note(&self, backend: Backend, _: &Facts, _: Topology) -> Option<String> {
        // This is only a note, because other kernels accept this rate.
        if backend == Backend::IO_MAX && self.rate.per_second() < MIN_PORTABLE_IOPS {
            return Some(
                "some kernels refuse 1/s in `io.max`; if the injection fails, use 2/s".to_owned(),
            );
        }
        limit_note(backend)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        let limit = cgroup::DiskLimit::Operations(self.rate.per_second() as u32);
        DiskLimitInjector::prepare(DiskIops::NAME, limit, backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        let rate = self.rate.to_string();
        format!(
            "{} limited to {} operations a second",
            place.disk(),
            rate.trim_end_matches("/s")
        )
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let most = readings.now(DISK_OPERATIONS);
        let allowed = readings.now(ALLOWED_OPERATIONS);
        let demand = readings.before(DISK_OPERATIONS);
        limit_effect(
            self.rate.per_second(),
            demand,
            most,
            allowed,
            readings,
            describe,
        )
    }

    fn slack(&self, readings: &BeforeAndAfter<'_>) -> Option<Slack> {
        limit_slack(
            self.rate.per_second(),
            readings.before(DISK_OPERATIONS)?,
            describe,
        )
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        limit_residue(readings)
    }
}

fn describe(rate: f64) -> String {
    format!("{rate:.1} operations/s")
}

impl fmt::Display for DiskIops {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rate.fmt(f)
    }
}
