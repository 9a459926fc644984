//! Shared code of the disk faults.

use super::prelude::*;

/// The smallest slowdown of a write, in milliseconds, that is attributed to the fault rather than to noise.
pub(super) const MIN_SLOWDOWN_MS: f64 = 1.0;

/// A server that uses this fraction of its limit is considered to be limited by it.
pub(super) const SATURATED_FRACTION: f64 = 0.7;

/// A server that asked for more than its limit before the fault is limited by it from this fraction on. Its writes grow
/// while they wait, so few of them complete during a probe, and the measured rate can be well below the limit.
const BACKLOGGED_FRACTION: f64 = 0.25;

const REMEDY: &str = "lower `rate` to a fraction of what it asks for, or use `disk.latency`";

/// Reports a limit that is above the server's `demand` before the fault. `describe` adds the unit to a rate.
pub(super) fn limit_slack(
    limit: f64,
    demand: f64,
    describe: impl Fn(f64) -> String,
) -> Option<Slack> {
    (demand < limit * SATURATED_FRACTION).then(|| Slack {
        reason: format!(
            "the server asks for {}, and the limit is {}; {REMEDY}",
            describe(demand),
            describe(limit)
        ),
        may_end_trial: false,
    })
}

/// Returns a note on the I/O that the backend cannot limit.
pub(super) fn limit_note(backend: Backend) -> Option<String> {
    (backend == Backend::BLKIO_THROTTLE).then(|| {
        "reads, direct writes and synced writes are limited; buffered writes that the server never syncs are not"
            .to_owned()
    })
}

/// The bytes per second that may always bypass a limit. A lower value would catch smaller leaks, but would invalidate
/// trials for a trickle of unsynced writes, such as a log.
const MAX_UNSEEN_RATE: f64 = 64e3;

/// Judges whether a disk limit took effect. `demand` and `most` are the server's rates before and during the fault,
/// `allowed` is the highest permitted rate, and `describe` formats a rate with its unit.
pub(super) fn limit_effect(
    limit: f64,
    demand: Option<f64>,
    most: Option<f64>,
    allowed: Option<f64>,
    readings: &BeforeAndAfter<'_>,
    describe: impl Fn(f64) -> String,
) -> Effect {
    let over = |(got, allowed): &(f64, f64)| *got > allowed + readings.tolerance.width(limit, 1.0);
    if let Some((got, allowed)) = most.zip(allowed).filter(over) {
        return Effect::outside(format!(
            "the server got {}, but should have got at most {} in that time with a limit of {}",
            describe(got),
            describe(allowed),
            describe(limit)
        ));
    }
    let unseen = readings.now(UNSEEN_WRITES).unwrap_or_default();
    let charged = readings.now(DISK_WRITE_RATE).unwrap_or_default();
    let felt = write_is_slower(readings);
    let fraction = if demand.is_some_and(|demand| demand > limit) {
        BACKLOGGED_FRACTION
    } else {
        SATURATED_FRACTION
    };
    let used_up = most.map(|most| most >= limit * fraction);
    if unseen > charged && unseen > MAX_UNSEEN_RATE {
        return Effect::impure(format!(
            "the server wrote {:.1} KB/s past the limit: buffered writes that it does not sync, which cgroup v1 does not see",
            unseen / 1e3
        ));
    }
    match (felt, used_up) {
        (Some(false), Some(false)) => Effect::none(format!(
            "the server asked for {} and never reached its limit of {}; {REMEDY}",
            describe(most.unwrap_or_default()),
            describe(limit)
        )),
        (None | Some(false), None) => Effect::unmeasured(
            "the kernel does not count the server's disk operations, and no synced write was seen to slow down",
        ),
        // A server that used more than the limit before, and now keeps it, has been held back.
        (None, Some(false)) if demand.is_none_or(|demand| demand <= limit) => {
            Effect::unmeasured(format!(
                "the server stayed below its limit of {}, and no synced write was timed; {REMEDY}",
                describe(limit)
            ))
        }
        _ if allowed.is_none() && most.is_some_and(|most| over(&(most, limit))) => {
            Effect::unproven(format!(
                "the server asked for {} with a limit of {}, and this file system hides how much of that is still waiting",
                describe(most.unwrap_or_default()),
                describe(limit)
            ))
        }
        _ => Effect::Confirmed,
    }
}

/// A lower factor would notice milder limits, but could mistake the disk's own variation for the fault.
const MIN_SLOWDOWN_FACTOR: f64 = 2.0;

/// Returns whether synced writes slowed down by more than [`MIN_SLOWDOWN_FACTOR`], or `None` if that was not measured.
fn write_is_slower(readings: &BeforeAndAfter<'_>) -> Option<bool> {
    let before = readings.before(SYNCED_WRITE)?;
    let now = readings.now(SYNCED_WRITE);
    match now.or(readings.now(PENDING_WRITE))? {
        slower if slower > before * MIN_SLOWDOWN_FACTOR + MIN_SLOWDOWN_MS => Some(true),
        // An unfinished write may still turn out to be slow.
        _ => now.map(|_| false),
    }
}

/// After the fault, a synced write may take this multiple of its baseline latency, plus the margin below.
const MAX_RESIDUAL_LATENCY_RATIO: f64 = 10.0;
/// The margin for that latency, in milliseconds.
const RESIDUAL_LATENCY_MARGIN_MS: f64 = 20.0;

/// Checks whether a cleared limit still slows synced writes. A busy disk alone may double their latency. The write rate
/// proves nothing, because the backlog is now written at full speed.
pub(super) fn limit_residue(readings: &BeforeAndAfter<'_>) -> Option<String> {
    let now = readings.now(SYNCED_WRITE);
    let now = now.or(readings.now(PENDING_WRITE))?;
    let then = readings.before(SYNCED_WRITE)?;
    (now > MAX_RESIDUAL_LATENCY_RATIO * then + RESIDUAL_LATENCY_MARGIN_MS).then(|| {
        format!("a synced write still takes {now:.1} ms, compared with {then:.1} ms before")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_limit_below_the_earlier_demand_need_not_be_used_up() {
        let table = "
            4658e3 0.4 0 | 88e3 0.4 0 | the fault took effect
            4658e3 0.4 0 | 3e5  900 0 | not be fully verified
            88e3   0.4 0 | 88e3 0.4 0 | never reached its limit
            4658e3 0.4 0 | 5e3  0.4 0 | never reached its limit
            4658e3 -   0 | 5e3  -   0 | the fault took effect
            88e3   -   0 | 5e3  -   0 | was not proven: the server stayed below its limit
        ";
        for (fault, rate) in [
            ("disk.throughput=128KB/s", DISK_WRITE_RATE),
            ("disk.iops=128000/s", DISK_OPERATIONS),
        ] {
            assert_effects(fault, [rate, SYNCED_WRITE, DISK_READ_RATE], table);
        }
    }

    #[test]
    fn a_slow_probe_does_not_excuse_writes_past_the_limit() {
        let table = "1e6 0.4 0 | 4e3 30 1e6 | past the limit";
        let probes = [DISK_WRITE_RATE, SYNCED_WRITE, UNSEEN_WRITES];
        assert_effects("disk.throughput=128KB/s", probes, table);
    }
}
