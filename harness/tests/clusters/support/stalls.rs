//! Notices when the machine stands still or is overloaded. It does not ask depbench, so no fault of depbench can pass for a stall.

use std::os::unix::fs::FileExt;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// The pause between two measurements, by which a stall can be underestimated.
const PAUSE: Duration = Duration::from_millis(200);

/// A sync that takes this long can cause an election, or empty a second of a phase. Ordinary ones take a few milliseconds.
const MIN_DISK_STALL: Duration = Duration::from_millis(500);

/// A thread that has slept gets a CPU within a few time slices, unless the whole machine is paused.
const MIN_CPU_STALL: Duration = Duration::from_millis(200);

/// The CPUs are overloaded while more than this many threads want each of them.
const MAX_THREADS_PER_CPU: usize = 2;

/// Starting a cluster overloads the CPUs for a moment, which harms no other test.
const MIN_OVERLOAD: Duration = Duration::from_secs(1);

/// The longest stall of each kind so far.
#[derive(Default)]
struct Stalls {
    disk: Duration,
    cpus: Duration,
    overload: Duration,
}

/// Watches the CPUs and the disk of the tests' temporary directory.
pub struct StallWatch {
    stop: Sender<()>,
    thread: JoinHandle<Option<String>>,
}

impl StallWatch {
    pub fn start() -> StallWatch {
        let (stop, stopped) = channel();
        let thread = thread::spawn(move || {
            let file = tempfile::tempfile().unwrap();
            let (mut longest, mut calm) = (Stalls::default(), Instant::now());
            loop {
                let began = Instant::now();
                if stopped.recv_timeout(PAUSE) != Err(RecvTimeoutError::Timeout) {
                    return longest.describe();
                }
                let woken = Instant::now();
                longest.cpus = longest.cpus.max((woken - began).saturating_sub(PAUSE));
                if !is_overloaded() {
                    calm = woken;
                }
                longest.overload = longest.overload.max(woken - calm);
                file.write_all_at(&[1; 4096], 0).unwrap();
                file.sync_data().unwrap();
                longest.disk = longest.disk.max(woken.elapsed());
            }
        });
        StallWatch { stop, thread }
    }

    /// Describes the worst stall since the start, if there was one.
    pub fn end(self) -> Option<String> {
        drop(self.stop);
        self.thread.join().unwrap()
    }
}

impl Stalls {
    fn describe(&self) -> Option<String> {
        let all = [
            ("the disk stood still", self.disk, MIN_DISK_STALL),
            ("the CPUs stood still", self.cpus, MIN_CPU_STALL),
            ("the CPUs were overloaded", self.overload, MIN_OVERLOAD),
        ];
        let (what, length, _) = all.iter().find(|(_, length, least)| length >= least)?;
        Some(format!("{what} for {length:.1?}"))
    }
}

fn is_overloaded() -> bool {
    let load = std::fs::read_to_string("/proc/loadavg").unwrap();
    let runnable: usize = load.split([' ', '/']).nth(3).unwrap().parse().unwrap();
    // The thread that asks is one of them.
    runnable > 1 + MAX_THREADS_PER_CPU * thread::available_parallelism().unwrap().get()
}
