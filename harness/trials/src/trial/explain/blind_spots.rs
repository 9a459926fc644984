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
/// A window has only a few writes, and on a busy machine they can all miss a flush in the background. So it takes this many
/// windows without such a wait to rule it out.
const MIN_FREE_WINDOWS: usize = 4;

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
    let mut windows = Windows::default();
    for _ in 0..MAX_WINDOWS {
        let before = client.beside(delays.counters()).await?;
        let Some(writes) = client.window(Duration::ZERO, WINDOW).await? else {
            break;
        };
        let after = client.beside(delays.counters()).await?;
        let per_write = |probe| Some(increase(&probe, &before, &after)? / writes.count() as f64);
        windows.add([BLOCKING_SYNCS, UNDELAYED_SYNCS, WRITTEN_ELSEWHERE].map(per_write));
        if windows.are_enough() {
            break;
        }
    }
    Ok(windows.blind_spot())
}

/// What the windows have shown so far.
#[derive(Default)]
struct Windows {
    count: usize,
    was_blocked: bool,
    /// Whether any window has shown that no flush escapes the delays.
    has_all_flushes: bool,
    doubt: Option<&'static str>,
}

impl Windows {
    /// Takes the blocking syncs, the undelayed syncs and the bytes written elsewhere, each per write.
    fn add(&mut self, per_write: [Option<f64>; 3]) {
        match per_write {
            [Some(MIN_SHARE..), _, _] => self.was_blocked = true,
            [_, Some(MIN_SHARE..), _] => self.doubt = Some(SYNCS_OTHERWISE),
            [_, _, Some(HALF_A_SECTOR..)] => self.doubt = Some(WRITES_ELSEWHERE),
            [Some(_), Some(_), Some(_)] => self.has_all_flushes = true,
            _ => self.doubt = Some(NOT_OBSERVED),
        }
        self.count += 1;
    }

    fn are_enough(&self) -> bool {
        self.was_blocked || (self.has_all_flushes && self.count >= MIN_FREE_WINDOWS)
    }

    fn blind_spot(&self) -> Option<BlindSpot> {
        if self.was_blocked {
            return Some(BlindSpot::InventsFlushes(BLOCKS_WRITES));
        }
        (!self.has_all_flushes)
            .then(|| BlindSpot::MissesFlushes(self.doubt.unwrap_or(NOT_ANSWERED)))
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a window, in which writes were blocked (`b`), flushed elsewhere (`e`) or neither (`-`).
    fn reason(letters: &str) -> Option<&'static str> {
        let mut windows = Windows::default();
        for letter in letters.chars() {
            let share = |wanted| Some(f64::from(u8::from(letter == wanted)));
            windows.add([share('b'), share('e'), Some(0.0)]);
            if windows.are_enough() {
                break;
            }
        }
        let (BlindSpot::MissesFlushes(reason) | BlindSpot::InventsFlushes(reason)) =
            windows.blind_spot()?;
        Some(reason)
    }

    #[test]
    fn a_lucky_window_does_not_hide_that_flushes_block_writes() {
        for (windows, expected) in [
            ("---b", Some(BLOCKS_WRITES)),
            ("b----", Some(BLOCKS_WRITES)),
            ("----", None),
            ("eeeee-", None),
            ("eeeeeeeeee", Some(SYNCS_OTHERWISE)),
            ("", Some(NOT_ANSWERED)),
        ] {
            assert_eq!(reason(windows), expected, "{windows}");
        }
    }
}
