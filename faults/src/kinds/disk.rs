//! What the faults of disks have in common.

use super::prelude::*;

/// Writes this much slower are slowed by the fault and not by chance, in milliseconds.
pub(super) const FELT_MS: f64 = 1.0;

/// A server that gets this part of its limit wants more.
pub(super) const USED_UP: f64 = 0.7;

/// The nearest fault on machines without cgroups.
pub(super) fn nearest_to_limit() -> Option<super::FaultType> {
    Some(super::DiskContention::default().into())
}

const REMEDY: &str = "lower `rate` to a fraction of what it asks for, or use `disk.latency`";

/// Reports a limit that is above the server's `demand` before the fault. `describe` adds the unit to a rate.
pub(super) fn limit_slack(
    limit: f64,
    demand: f64,
    describe: impl Fn(f64) -> String,
) -> Option<Slack> {
    (demand < limit * USED_UP).then(|| Slack {
        reason: format!(
            "the server asks for {}, and the limit is {}; {REMEDY}",
            describe(demand),
            describe(limit)
        ),
        may_end_trial: false,
    })
}

/// What a limit on the server's disk does not hold back.
pub(super) fn limit_note(backend: Backend) -> Option<String> {
    (backend == Backend::BLKIO_THROTTLE).then(|| {
        "reads, direct writes and synced writes are limited; buffered writes that the server never syncs are not"
            .to_owned()
    })
}

/// What readings prove of a limit. `most` is what the server got, `allowed` what it may have had, each in a second; `describe`
/// says such a number with its unit.
pub(super) fn limit_effect(
    limit: f64,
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
    let felt = write_is_slower(readings, 2.0);
    let used_up = most.map(|most| most >= limit * USED_UP);
    if unseen > charged && unseen > 64e3 && felt != Some(true) {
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
        (None, None) => Effect::unproven(
            "the kernel does not count the server's disk operations, and no synced write was timed",
        ),
        _ => Effect::Confirmed,
    }
}

/// Whether synced writes take longer than by this factor; `None` if that was not measured.
fn write_is_slower(readings: &BeforeAndAfter<'_>, factor: f64) -> Option<bool> {
    let before = readings.before(SYNCED_WRITE)?;
    let now = readings.now(SYNCED_WRITE);
    match now.or(readings.now(PENDING_WRITE))? {
        slower if slower > before * factor + FELT_MS => Some(true),
        // One that has not ended may still take long.
        _ => now.map(|_| false),
    }
}

/// Whether a limit is still felt by synced writes; a busy disk alone may double their time. The rate says nothing: what was
/// held back is written now, as fast as the disk can.
pub(super) fn limit_residue(readings: &BeforeAndAfter<'_>) -> Option<String> {
    let now = readings.now(SYNCED_WRITE);
    let now = now.or(readings.now(PENDING_WRITE))?;
    let then = readings.before(SYNCED_WRITE)?;
    (now > 10.0 * then + 20.0).then(|| {
        format!("a synced write still takes {now:.1} ms, compared with {then:.1} ms before")
    })
}
