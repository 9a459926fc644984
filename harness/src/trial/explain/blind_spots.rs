//! Tells a system that does not flush from one that flushes out of sight of the delays.
//!
//! However a write is made durable, the member has to write at least one sector directly, or dirty a page that the previous flush
//! left clean. The kernel charges both to the process. If the members are charged less than that for each of several writes
//! in turn, the writes cannot have waited for a disk outside the layer. Other programs have no part in these counters.

use std::time::Duration;

use faults::Reading;
use faults::probes::WRITTEN_ELSEWHERE;

use super::client::Client;
use super::delays::Delays;
use crate::trial::TrialError;

const HALF_A_SECTOR: f64 = 256.0;
const MAX_WINDOWS: usize = 10;
const WINDOW: Duration = Duration::from_millis(200);

const NOT_OBSERVED: &str = "depbench could not observe what the members write, so they may flush outside their data \
                            directories. A server must run as a descendant of its `start` command";
const NOT_ANSWERED: &str = "writes were not answered while the flushes were delayed";
const WRITES_ELSEWHERE: &str = "the members write to disk outside their data directories, where flushes are not delayed. Keep \
                                all data under `{data}`, and turn verbose logs off";

/// Why a write may wait for more flushes than the delays show. The client must be writing, and all flushes delayed.
pub(super) async fn find(
    delays: &Delays,
    client: &mut Client,
) -> Result<Option<&'static str>, TrialError> {
    let mut reason = NOT_ANSWERED;
    for _ in 0..MAX_WINDOWS {
        let before = client.beside(delays.counters()).await?;
        let Some(writes) = client.window(Duration::ZERO, WINDOW).await? else {
            break;
        };
        let after = client.beside(delays.counters()).await?;
        let per_write = |probe| Some(increase(&probe, &before, &after)? / writes.count() as f64);
        reason = match per_write(WRITTEN_ELSEWHERE) {
            None => NOT_OBSERVED,
            Some(HALF_A_SECTOR..) => WRITES_ELSEWHERE,
            Some(_) => return Ok(None),
        };
    }
    Ok(Some(reason))
}

/// The increase of a counter over all members. It is unknown if one lacks the counter, or has lost a part of it with a process.
fn increase(probe: &faults::Probe, before: &[Vec<Reading>], after: &[Vec<Reading>]) -> Option<f64> {
    let value = |readings: &[Reading]| Some(readings.iter().find(|one| one.probe == *probe)?.value);
    std::iter::zip(before, after)
        .map(|(before, after)| Some(value(after)? - value(before)?).filter(|more| *more >= 0.0))
        .sum()
}
