//! Decides from the probes alone whether a fault took effect, and whether it was fully cleared.

use crate::effect::{BeforeAndAfter, Effect, Slack};
use crate::kinds::FaultType;
use crate::probes::ROUND_TRIP;
use crate::reading::Reading;

/// Predicts from the readings before a fault that it will have no effect.
pub fn slack(kind: &FaultType, before: &[Reading]) -> Option<Slack> {
    kind.parameters()
        .slack(&BeforeAndAfter::of(kind.about().tolerance, before, &[]))
}

/// Judges from the readings before and during a fault whether it took effect, within the tolerance of its type.
pub fn effect(kind: &FaultType, before: &[Reading], during: &[Reading]) -> Effect {
    let readings = BeforeAndAfter::of(kind.about().tolerance, before, during);
    match readings.death() {
        Some(reason) if !kind.parameters().ends_servers() => Effect::FailStop { reason },
        _ => faster_link(&readings).unwrap_or_else(|| kind.parameters().effect(&readings)),
    }
}

/// No fault shortens a round trip, unless its packets escape a delay that the link had.
fn faster_link(readings: &BeforeAndAfter<'_>) -> Option<Effect> {
    /// Queues and timers can explain a smaller gain, in milliseconds.
    const MIN_GAIN: f64 = 10.0;
    let (before, now) = (readings.before(ROUND_TRIP)?, readings.now(ROUND_TRIP)?);
    (before - now > MIN_GAIN.max(before / 2.0)).then(|| {
        Effect::impure(format!(
            "the link became faster: its round trip took {now:.2} ms, compared with {before:.2} ms before"
        ))
    })
}

/// Compares the readings before and after a fault, and describes any effect that remains.
pub fn residue(kind: &FaultType, before: &[Reading], after: &[Reading]) -> Option<String> {
    let readings = BeforeAndAfter::of(kind.about().tolerance, before, after);
    kind.parameters().residue(&readings)
}

#[cfg(test)]
mod tests {
    use crate::probes::{DELAYED_PACKETS, LOST_ECHOES, ROUND_TRIP, STOPPED_PROCESSES};
    use crate::testing::{assert_effects, assert_residues};

    #[test]
    fn a_fault_that_makes_the_link_faster_is_not_proven() {
        let table = "
            105 | 9   900 | the link became faster
            105 | 98  900 | the fault took effect
            4   | 0.1 900 | the fault took effect
        ";
        for fault in ["net.loss=1%", "net.duplicate=5%", "net.corrupt=1%"] {
            assert_effects(fault, [ROUND_TRIP, DELAYED_PACKETS], table);
        }
    }

    #[test]
    fn missing_readings_prove_nothing() {
        for fault in crate::list() {
            for example in fault.about.examples {
                assert_effects(example, [], "| | the fault was not proven");
            }
        }
    }

    #[test]
    fn a_limit_above_the_demand_is_reported_with_a_remedy() {
        use crate::probes::*;
        let before = [
            CPUS_USED.reading(0.17),
            CPU_CAPACITY.reading(8.0),
            MEMORY_USAGE.reading(13e6),
            DISK_READ_RATE.reading(0.0),
            DISK_WRITE_RATE.reading(1e6),
            DISK_OPERATIONS.reading(400.0),
        ];
        let table = "
            cpu.quota=5%           | cpu.quota=2%            | uses 0.170 CPUs, and the quota allows 0.400
            cpu.quota=0.2cpu       | cpu.quota=99%,of=usage  | of: usage
            memory.limit=1GB       | memory.limit=50%        | share: 50%
            disk.throughput=10MB/s | disk.throughput=128KB/s | lower `rate`
            disk.iops=3000/s       | disk.iops=100/s         | asks for 400.0 operations/s
        ";
        let slack = |fault: &str| super::slack(&fault.parse().unwrap(), &before);
        for [loose, tight, expected] in crate::testing::rows(table) {
            let reason = slack(loose).unwrap().reason;
            assert!(reason.contains(expected), "{reason}");
            assert_eq!(slack(tight), None);
        }
    }

    #[test]
    fn describes_the_residue_of_a_fault() {
        let table = "
            0.1 | 0.3  | nothing
            0.1 | 40.2 | the round trip still takes 40.10 ms longer
        ";
        assert_residues("net.delay=40ms", [ROUND_TRIP], table);
        let table = "
            0 | 14.3 | nothing
            0 | 100  | 100.0% more of the probe packets are still lost than before
        ";
        assert_residues("net.partition", [LOST_ECHOES], table);
        let table = "
            0 | 0 | nothing
            0 | 1 | 1 server processes are still stopped
        ";
        assert_residues("process.pause", [STOPPED_PROCESSES], table);
    }
}
