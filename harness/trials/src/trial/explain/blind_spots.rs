//! Distinguishes a system that does not flush from one whose flushes bypass the delays.
//!
//! However a write is made durable, the member has to write at least one sector directly, or dirty a page that the previous flush
//! left clean. The kernel charges both to the process. If the members are charged less than that for each of several writes
//! in turn, the writes cannot have waited for a disk outside the layer. Other programs have no part in these counters.
//! Within the data directory, the layer itself counts what it cannot delay, and what it delays too much.

use std::time::Duration;

use faults::Reading;
use faults::probes::{BLOCKING_SYNCS, UNDELAYED_SYNCS, WRITTEN_ELSEWHERE};

use super::client::Client;
use super::delays::Delays;
use crate::trial::TrialError;

const HALF_A_SECTOR: f64 = 256.0;
/// An event that affects a smaller share of the writes cannot move the lower quartile of their latency.
const MIN_SHARE: f64 = 0.5;
const MAX_WINDOWS: usize = 10;
const WINDOW: Duration = Duration::from_millis(200);

const NOT_OBSERVED: &str = "depbench could not observe what the members write, so they may flush outside their data \
                            directories. A server must run as a descendant of its `start` command";
const NOT_ANSWERED: &str = "writes were not answered while the flushes were delayed";
const WRITES_ELSEWHERE: &str = "the members write to disk outside their data directories, where flushes are not delayed. Keep \
                                all data under `{data}`, and turn verbose logs off";
const SYNCS_OTHERWISE: &str = "the members may wait for their disks in a way that is not delayed: by a sync outside their data \
                               directories, by O_DIRECT or sync_file_range without a sync, or by syncfs on Linux before 5.19";
const BLOCKS_WRITES: &str = "a delayed flush also held up plain writes to its file, so a wait for such a write cannot be told \
                             from a wait for the flush";

/// How the delays may misrepresent the flushes that a write waits for, with the reason.
pub(super) enum BlindSpot {
    MissesFlushes(&'static str),
    InventsFlushes(&'static str),
}

/// Looks for a blind spot. The client must be writing, and all flushes must be delayed.
pub(super) async fn find(
    delays: &Delays,
    client: &mut Client,
) -> Result<Option<BlindSpot>, TrialError> {
    let mut reason = NOT_ANSWERED;
    for _ in 0..MAX_WINDOWS {
        let before = client.beside(delays.counters()).await?;
        let Some(writes) = client.window(Duration::ZERO, WINDOW).await? else {
            break;
        };
        let after = client.beside(delays.counters()).await?;
        let per_write = |probe| Some(increase(&probe, &before, &after)? / writes.count() as f64);
        reason = match [BLOCKING_SYNCS, UNDELAYED_SYNCS, WRITTEN_ELSEWHERE].map(per_write) {
            [Some(MIN_SHARE..), _, _] => return Ok(Some(BlindSpot::InventsFlushes(BLOCKS_WRITES))),
            [_, Some(MIN_SHARE..), _] => SYNCS_OTHERWISE,
            [_, _, Some(HALF_A_SECTOR..)] => WRITES_ELSEWHERE,
            [Some(_), Some(_), Some(_)] => return Ok(None),
            _ => NOT_OBSERVED,
        };
    }
    Ok(Some(BlindSpot::MissesFlushes(reason)))
}

/// The increase of a counter over all members. It is unknown if one lacks the counter, or has lost a part of it with a process.
fn increase(probe: &faults::Probe, before: &[Vec<Reading>], after: &[Vec<Reading>]) -> Option<f64> {
    let value = |readings: &[Reading]| {
        Some(
            readings
                .iter()
                .find(|reading| reading.probe == *probe)?
                .value,
        )
    };
    std::iter::zip(before, after)
        .map(|(before, after)| Some(value(after)? - value(before)?).filter(|more| *more >= 0.0))
        .sum()
}
