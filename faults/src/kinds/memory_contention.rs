use node::procfs::{MachineMemory, ProcessSample};
use vocab::units::{ByteRate, Bytes};

use super::prelude::*;
use crate::helpers::memory_toucher::MemoryToucherJob;
use crate::injector::competitor::Competitor;

/// Parameters of `memory.contention`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MemoryContention {
    /// The amount of memory that the competing program allocates and keeps writing to. It must be at least 1MiB, and leave 256MiB
    /// available.
    pub bytes: Bytes,
    /// How many bytes of that memory it writes per second. By default it writes as fast as one thread can.
    #[serde(default)]
    pub rate: Option<ByteRate>,
}

/// A program that writes to memory.
const TOUCHER: Backend = Backend {
    name: "program that touches memory",
    needs: "enough free memory",
    site: Site::Node,
    missing: |_, _| None,
};

/// Memory that the competing program holds.
const CONTENTION_MEMORY: Probe = Probe::new("contention_memory", "B");
/// Bytes of memory that the competing program touched in a second.
const CONTENTION_TOUCH_RATE: Probe = Probe::new("contention_touch_rate", "B/s");

const CASES: &[FidelityCase] = &[FidelityCase::new(
    "memory.contention=bytes=64MiB,rate=50MB/s",
    Work::Compute,
    Measure::During(CONTENTION_TOUCH_RATE),
    50e6,
)];

/// Less than this stays in the caches of a CPU.
const MIN_TOUCHED_BYTES: Bytes = Bytes(1 << 20);

/// The fault has no effect if the program holds less than this fraction of the requested memory.
const MIN_HELD_FRACTION: f64 = 0.9;
/// The fault has no effect if the program reaches less than this fraction of the requested rate.
const MIN_RATE_FRACTION: f64 = 0.5;

impl FaultKind for MemoryContention {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "runs a program that competes for the machine's memory",
            examples: &["memory.contention=50MiB", "memory.contention=1MiB"],
            backends: &[TOUCHER],
            tolerance: Some(Tolerance::Share(0.05)),
            cases: CASES,
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.bytes < MIN_TOUCHED_BYTES {
            let message = format!(
                "{} is too little to cause contention, expected at least {MIN_TOUCHED_BYTES}",
                self.bytes
            );
            problems.add(at.key("bytes"), message);
        }
    }

    fn note(&self, _: Backend, _: &Facts, _: Topology) -> Option<String> {
        Some(
            "all nodes of this machine share its memory, so the fault affects all of them"
                .to_owned(),
        )
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(MemoryToucher {
            spec: self.clone(),
            toucher: Competitor::new("memory-toucher", context),
        }))
    }

    fn in_words(&self, place: &Place) -> String {
        format!(
            "{place} competing for memory with a program that holds {}",
            spaced(self.bytes)
        )
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let bytes = self.bytes.0 as f64;
        let held = readings.now(CONTENTION_MEMORY);
        if let Some(held) = held.filter(|held| *held < MIN_HELD_FRACTION * bytes) {
            return Effect::none(format!(
                "the competing program held {:.1} MB of {:.1} MB",
                held / 1e6,
                bytes / 1e6
            ));
        }
        let wanted = self.rate.map_or(1.0, |rate| rate.per_second().0 as f64);
        let Some(rate) = readings.now(CONTENTION_TOUCH_RATE) else {
            return readings.confirmed_by(&[CONTENTION_MEMORY]);
        };
        let reason = format!(
            "the competing program touched {:.1} MB/s of {:.1} MB/s",
            rate / 1e6,
            wanted / 1e6
        );
        match rate {
            rate if rate < MIN_RATE_FRACTION * wanted => Effect::none(reason),
            // A rate that is too low is due to the machine's load, not to the fault.
            rate if rate < wanted - readings.tolerance.width(wanted, 1.0) => {
                Effect::Unproven { reason }
            }
            _ => Effect::Confirmed,
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        readings.left(CONTENTION_MEMORY, |held| {
            format!("a competing program still holds {held} bytes")
        })
    }
}

impl fmt::Display for MemoryContention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.bytes)?;
        let mut rate = self.rate.iter();
        rate.try_for_each(|rate| write!(f, " at {rate}"))
    }
}

/// Memory left free for other processes, so that the kernel kills none.
const RESERVE: Bytes = Bytes(256 << 20);

/// The lowest expected allocation rate under a small CPU budget, in bytes per second.
const MIN_FILL_RATE: f64 = 50e6;

/// A program that holds memory and keeps writing to it.
struct MemoryToucher {
    spec: MemoryContention,
    toucher: Competitor,
}

impl MemoryToucher {
    fn check_room(&self) -> Result<(), FaultError> {
        let available = MachineMemory::read()
            .map_err(FaultError::system("read /proc/meminfo"))?
            .available;
        if self.spec.bytes.0 <= available.0.saturating_sub(RESERVE.0) {
            return Ok(());
        }
        let reason = format!(
            "{} do not fit: the machine has {} bytes of memory available, of which {RESERVE} are reserved for other programs",
            self.spec.bytes, available.0
        );
        Err(FaultError::unavailable(MemoryContention::NAME, reason))
    }
}

/// The time allowed for filling memory in addition to that for its size. It is generous, because it only delays the
/// report of a helper that hangs.
const BASE_FILL_SECONDS: f64 = 60.0;

impl Injector for MemoryToucher {
    fn inject(&mut self) -> Result<String, FaultError> {
        self.check_room()?;
        let MemoryContention { bytes, rate } = self.spec;
        let job = MemoryToucherJob { bytes, rate };
        let patience = Duration::from_secs_f64(BASE_FILL_SECONDS + bytes.0 as f64 / MIN_FILL_RATE);
        self.toucher.start(&job, patience)?;
        let bytes = bytes.0;
        Ok(match rate {
            Some(rate) => format!(
                "a program holds {bytes} bytes and touches {} bytes per second",
                rate.per_second().0
            ),
            None => format!("a program holds {bytes} bytes and touches them as fast as it can"),
        })
    }

    fn mark(&mut self) {
        self.toucher.mark();
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let touched = self.toucher.bytes_per_second()?;
        let sample = match self.toucher.process()? {
            Some(process) => ProcessSample::of(process.pid)
                .map_err(FaultError::system("inspect the competing program"))?,
            None => None,
        };
        let held = sample.map_or(0, |sample| sample.memory_bytes);
        Ok(vec![
            CONTENTION_MEMORY.reading(held as f64),
            CONTENTION_TOUCH_RATE.reading(touched),
        ])
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        self.toucher.end()
    }
}
