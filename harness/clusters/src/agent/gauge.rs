//! Measures how fast a node's CPUs are, so that ratios can allow for changes of that speed.
//!
//! A virtual CPU shares its core and its caches with other guests, so the same work takes a varying amount of CPU time. The work
//! here is a round trip over a pair of sockets, whose cost follows that of a server more closely than plain arithmetic does. Only
//! the thread's own CPU time counts, so waiting for a CPU does not. No network fault can reach a socket of this kind.

use std::io::{self, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use nix::sched::{CpuSet, sched_getaffinity};
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;

use super::canary::pin;
use super::clock;

/// The shortest pause between two runs. Each pause is extended by up to as much again at random, which keeps the gauge from
/// falling into step with the periods of CPU budgets.
const PAUSE: Duration = Duration::from_millis(15);

/// The round trips of a run. As many come before it unmeasured, because the cost of cold caches depends on what else runs.
const ROUND_TRIPS: usize = 4;

/// The number of runs and their CPU time in nanoseconds.
type Totals = Mutex<(u64, u64)>;

/// The totals of a node's gauge, and its thread while that runs.
#[derive(Default)]
pub(super) struct Gauge {
    totals: Arc<Totals>,
    /// The thread ends when this is dropped.
    running: Option<Sender<()>>,
}

impl Gauge {
    /// Starts measuring the given CPUs in turn. An empty `cpus` stands for all that the agent may use.
    pub(super) fn start(&mut self, cpus: &[u32]) -> io::Result<()> {
        let cpus = if cpus.is_empty() {
            allowed_cpus()?
        } else {
            cpus.to_vec()
        };
        let (ends, totals) = (UnixStream::pair()?, Arc::clone(&self.totals));
        let (running, stopped) = mpsc::channel();
        let thread = thread::Builder::new().name("gauge".into());
        thread.spawn(move || measure(&ends, &cpus, &stopped, &totals))?;
        self.running = Some(running);
        Ok(())
    }

    pub(super) fn stop(&mut self) {
        self.running = None;
    }

    /// Returns the number of runs and their CPU time in nanoseconds, unless the gauge has never been started.
    pub(super) fn totals(&self) -> Option<(u64, u64)> {
        let totals = *self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        (self.running.is_some() || totals.0 > 0).then_some(totals)
    }
}

fn allowed_cpus() -> io::Result<Vec<u32>> {
    let allowed = sched_getaffinity(Pid::from_raw(0))?;
    let cpus = (0..CpuSet::count()).filter(|cpu| allowed.is_set(*cpu) == Ok(true));
    Ok(cpus.map(|cpu| cpu as u32).collect())
}

fn measure(
    ends: &(UnixStream, UnixStream),
    cpus: &[u32],
    stopped: &Receiver<()>,
    totals: &Totals,
) -> io::Result<()> {
    let mut usual = None;
    for cpu in cpus.iter().cycle() {
        pin(&[*cpu]);
        let jitter = Duration::from_nanos(clock::now().nanos() % PAUSE.as_nanos() as u64);
        if stopped.recv_timeout(PAUSE + jitter) != Err(RecvTimeoutError::Timeout) {
            break;
        }
        round_trips(ends)?;
        let cost = round_trips(ends)?;
        // The kernel charges an interrupt to the thread that it hits, so a run counts as at most twice as long as usual.
        let usual = usual.get_or_insert(cost);
        let cost = cost.min(*usual * 2);
        *usual = (*usual * 15 + cost) / 16;
        let mut totals = totals.lock().unwrap_or_else(PoisonError::into_inner);
        *totals = (totals.0 + 1, totals.1 + cost.as_nanos() as u64);
    }
    Ok(())
}

/// Returns the CPU time that the round trips of one run take.
fn round_trips((near, far): &(UnixStream, UnixStream)) -> io::Result<Duration> {
    let used = || clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map(Duration::from);
    let (before, mut message) = (used()?, [0; 64]);
    for _ in 0..ROUND_TRIPS {
        for [mut from, mut to] in [[near, far], [far, near]] {
            from.write_all(&message)?;
            to.read_exact(&mut message)?;
        }
    }
    Ok(used()?.saturating_sub(before))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_its_runs_and_keeps_them_when_it_stops() {
        let mut gauge = Gauge::default();
        assert_eq!(gauge.totals(), None);
        gauge.start(&[]).unwrap();
        while gauge.totals().unwrap().0 < 3 {
            thread::sleep(PAUSE);
        }
        gauge.stop();
        let (runs, nanos) = gauge.totals().unwrap();
        assert!(runs >= 3 && nanos > 0);
    }
}
