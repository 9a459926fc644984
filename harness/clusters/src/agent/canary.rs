//! Measures the speed of a node's disk and CPU, so that a fault on another node can be proven to have left them alone.
//!
//! The canary runs outside the node's budgets. It measures the capacity of the machine, regardless of how much of its
//! budget the server has used.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use nix::sched::{CpuSet, sched_setaffinity};
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;

use super::clock;
use super::wire::CanaryRun;

/// The shortest pause between two measurements. With [`JITTER_US`] there are ten in a second, several for each short window.
const PAUSE: Duration = Duration::from_millis(70);

/// The maximum random extension of a pause, which keeps the canary from falling into step with the periods of the
/// kernel's limits.
const JITTER_US: u64 = 60_000;

/// The CPU time that each measurement consumes.
const WORK: Duration = Duration::from_micros(200);

/// The data that is written. It has the block size of most file systems, and avoids zeros, which some disks do not
/// store.
const BLOCK: [u8; 4096] = [0xA5; 4096];

/// The start time, the flush latency and the CPU wait of one measurement.
type Measured = (Instant, Option<Duration>, Duration);

/// A thread that measures until it is stopped.
pub(super) struct Canary {
    stop: Option<Sender<()>>,
    measured: Receiver<Measured>,
    thread: JoinHandle<()>,
}

impl Canary {
    /// Starts measuring the disk of `dir` and the given CPUs. An empty `cpus` allows any CPU.
    pub(super) fn start(dir: PathBuf, cpus: Vec<u32>) -> io::Result<Canary> {
        let (stop, stopped) = mpsc::channel();
        let (report, measured) = mpsc::channel();
        let run = move || {
            pin(&cpus);
            measure(&dir, &stopped, &report);
        };
        Ok(Canary {
            stop: Some(stop),
            measured,
            thread: thread::Builder::new().name("canary".into()).spawn(run)?,
        })
    }

    /// Returns the measurements since the last call.
    pub(super) fn take(&self) -> Vec<CanaryRun> {
        let run = |(began, flush, cpu_wait): Measured| CanaryRun {
            age: began.elapsed(),
            flush,
            cpu_wait,
        };
        self.measured.try_iter().map(run).collect()
    }

    /// Asks the thread to stop, without waiting for a write in progress.
    pub(super) fn stop(&mut self) {
        self.stop = None;
    }

    pub(super) fn has_ended(&self) -> bool {
        self.thread.is_finished()
    }

    /// Stops the thread and waits until its file is closed, so that the disk can be unmounted.
    pub(super) fn end(mut self) {
        self.stop();
        let _panicked = self.thread.join();
    }
}

fn measure(dir: &Path, stopped: &Receiver<()>, report: &Sender<Measured>) {
    // If the file cannot be created, the CPU is still measured.
    let file = unnamed_file(dir).ok();
    loop {
        let pause = PAUSE + Duration::from_micros(clock::now().nanos() % JITTER_US);
        let due = Instant::now() + pause;
        if stopped.recv_timeout(pause) != Err(RecvTimeoutError::Timeout) {
            return;
        }
        let worked = work();
        let cpu_wait = due.elapsed().saturating_sub(worked);
        let began = Instant::now();
        let written = file.as_ref().and_then(|file| flush(file).ok());
        let _stopped = report.send((began, written.map(|()| began.elapsed()), cpu_wait));
    }
}

/// Creates an unnamed file with one allocated block, so that overwriting it needs no commit of the file system's
/// journal.
fn unnamed_file(dir: &Path) -> io::Result<File> {
    let file = File::options()
        .write(true)
        .mode(0o600)
        .custom_flags(nix::libc::O_TMPFILE)
        .open(dir)?;
    flush(&file)?;
    Ok(file)
}

fn flush(file: &File) -> io::Result<()> {
    file.write_all_at(&BLOCK, 0)?;
    file.sync_data()?;
    faults::own_writes::count(file, BLOCK.len() as u64);
    Ok(())
}

/// Computes for [`WORK`], and returns the CPU time that this has really taken.
fn work() -> Duration {
    let used = || clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map(Duration::from);
    let Ok(start) = used() else {
        return Duration::ZERO;
    };
    loop {
        let worked = used().map_or(WORK, |now| now.saturating_sub(start));
        if worked >= WORK {
            return worked;
        }
    }
}

/// Binds the calling thread to these CPUs, unless there are none.
pub(super) fn pin(cpus: &[u32]) {
    let mut set = CpuSet::new();
    if !cpus.is_empty() && cpus.iter().all(|cpu| set.set(*cpu as usize).is_ok()) {
        let _unpinned = sched_setaffinity(Pid::from_raw(0), &set);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_until_stopped_and_leaves_no_file() {
        let dir = tempfile::tempdir().unwrap();
        let canary = Canary::start(dir.path().to_owned(), Vec::new()).unwrap();
        let (_, flush, _) = canary.measured.recv().unwrap();
        assert!(flush.is_some());
        assert!(faults::own_writes::below(dir.path()) >= 2 * BLOCK.len() as u64);
        assert_eq!(dir.path().read_dir().unwrap().count(), 0);
        canary.end();
    }
}
