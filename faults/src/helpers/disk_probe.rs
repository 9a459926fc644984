//! `depbench disk-probe`: measures the latency of synced writes, under the limits of the cgroup in which it runs.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::HelperError;
use super::parent_link::ParentLink;
use super::scratch::{PageBuffer, nameless_file};

/// The configuration of a disk probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskProbeJob {
    /// The directory in which the probe creates its file.
    pub dir: PathBuf,
}

/// A request for a measurement with a timeout. Any other input line requests a short measurement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskProbeOrder {
    /// How long to wait for one whole write, if that is longer than a measurement takes.
    pub patience: Duration,
}

/// The result of one measurement. The reply to the initial job is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskProbeState {
    /// The median write latency in microseconds. An unfinished write counts with its elapsed time.
    pub median_us: Option<u64>,
    /// The number of completed writes. If it is zero, the median is only a lower bound.
    pub writes: usize,
}

/// The size of each write, which is the block size of most file systems.
const BLOCK: usize = 4 << 10;

/// The blocks that are written to in turn.
const BLOCKS: u64 = 16;

/// The maximum number of writes in one measurement.
const MAX_WRITES: usize = 9;

/// The time limit of a measurement in which at least one write has completed.
pub(crate) const MAX_MEASUREMENT_TIME: Duration = Duration::from_millis(1500);

/// Runs a probe until its stdin ends.
///
/// # Errors
/// Fails if no job arrives or the file cannot be created.
pub fn main() -> Result<(), HelperError> {
    let (parent_link, job) = ParentLink::job::<DiskProbeJob>()?;
    let file = nameless_file(&job.dir, 0, 0).map_err(HelperError::system("make a file"))?;
    let block = PageBuffer::new(BLOCK);
    // Fill the file with a single write, because another fault may slow down each operation.
    let all = PageBuffer::new(BLOCK * BLOCKS as usize);
    let filled = file.write_all_at(all.bytes(), 0);
    let filled = filled.and_then(|()| file.sync_all());
    filled.map_err(HelperError::system("write to the disk"))?;
    parent_link.answer(&DiskProbeState::default());

    let mut writer = Writer::start(file, block).map_err(HelperError::system("start a thread"))?;
    while let Some(line) = parent_link.next_line()? {
        let order = serde_json::from_str(&line).ok();
        let patience = order.map_or(MAX_MEASUREMENT_TIME, |order: DiskProbeOrder| order.patience);
        parent_link.answer(&writer.measure(patience.max(MAX_MEASUREMENT_TIME))?);
    }
    Ok(())
}

/// Writes on a thread of its own: a write that the disk holds back must not hold back the answer.
struct Writer {
    orders: Sender<()>,
    times: Receiver<io::Result<Duration>>,
    /// The start time of the write in progress.
    pending: Option<Instant>,
}

impl Writer {
    fn start(file: File, block: PageBuffer) -> io::Result<Writer> {
        let (orders, ordered) = mpsc::channel::<()>();
        let (done, times) = mpsc::channel();
        let write = move || {
            for number in (0..BLOCKS).cycle() {
                if ordered.recv().is_err() {
                    return;
                }
                let start = Instant::now();
                let written = file
                    .write_all_at(block.bytes(), number * BLOCK as u64)
                    .and_then(|()| file.sync_data());
                if done.send(written.map(|()| start.elapsed())).is_err() {
                    return;
                }
            }
        };
        thread::Builder::new()
            .name("disk-probe".to_owned())
            .spawn(write)?;
        Ok(Writer {
            orders,
            times,
            pending: None,
        })
    }

    fn measure(&mut self, patience: Duration) -> Result<DiskProbeState, HelperError> {
        // A write of the last measurement that has ended meanwhile may be from before the fault, so it proves nothing.
        if let Ok(earlier) = self.times.try_recv() {
            self.pending = None;
            earlier.map_err(HelperError::system("write to the disk"))?;
        }
        let start = Instant::now();
        let mut times = Vec::new();
        let mut so_far = None;
        while times.len() < MAX_WRITES {
            let longest = if times.is_empty() {
                patience
            } else {
                MAX_MEASUREMENT_TIME
            };
            let left = longest.saturating_sub(start.elapsed());
            if left.is_zero() && !times.is_empty() {
                break;
            }
            let since = *self.pending.get_or_insert_with(|| {
                // The thread lives as long as its file can be written.
                let _alive = self.orders.send(());
                Instant::now()
            });
            match self.times.recv_timeout(left) {
                Ok(Ok(time)) => {
                    self.pending = None;
                    times.push(time);
                }
                Ok(Err(error)) => return Err(HelperError::system("write to the disk")(error)),
                Err(RecvTimeoutError::Disconnected) => break,
                Err(RecvTimeoutError::Timeout) => {
                    so_far = Some(since.elapsed());
                    break;
                }
            }
        }
        let writes = times.len();
        // An unfinished write counts only if it is already the slowest, because its final latency is unknown.
        let so_far = so_far.filter(|so_far| times.iter().all(|time| time < so_far));
        times.extend(so_far);
        times.sort_unstable();
        let median = times.get(times.len() / 2);
        Ok(DiskProbeState {
            median_us: median.map(|time| time.as_micros() as u64),
            writes,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_pending_from_completed_writes() {
        // The test plays the role of the disk.
        let (orders, ordered) = mpsc::channel();
        let (done, times) = mpsc::channel();
        let mut writer = Writer {
            orders,
            times,
            pending: None,
        };
        let pending = writer.measure(Duration::from_millis(1)).unwrap();
        assert_eq!(pending.writes, 0);
        assert!(pending.median_us.is_some());
        // That write ends between two measurements, so only the next one counts.
        done.send(Ok(Duration::from_secs(9))).unwrap();
        let disk = thread::spawn(move || {
            assert_eq!(ordered.iter().take(2).count(), 2);
            done.send(Ok(Duration::from_secs(5))).unwrap();
        });
        let whole = writer.measure(Duration::from_secs(60)).unwrap();
        assert_eq!((whole.writes, whole.median_us), (1, Some(5_000_000)));
        disk.join().unwrap();
    }
}
