//! How long a leader's batches wait for their quorums, and how much of that time the leader spends on its own CPU.

use std::collections::VecDeque;
use std::time::Duration;

use depfast::detect::CpuTimes;
use depfast::{Env, Instant};

/// The CPU times are read at most this often, because that takes system calls. The error is small beside
/// [`MIN_DELAY`](super::MIN_DELAY).
const CPU_READING_INTERVAL: Duration = Duration::from_millis(1);

/// The mean of some waits, each weighted by its length. This is what a client meets that arrives at a random moment. A plain
/// mean would hide a long stall behind the many quick waits after it.
#[derive(Default)]
pub(super) struct WeightedMean {
    sum: f64,
    squares: f64,
}

impl WeightedMean {
    pub(super) fn add(&mut self, wait: Duration) {
        let seconds = wait.as_secs_f64();
        self.sum += seconds;
        self.squares += seconds * seconds;
    }

    pub(super) fn get(&self) -> Duration {
        Duration::try_from_secs_f64(self.squares / self.sum).unwrap_or_default()
    }
}

/// How long a batch takes to commit.
#[derive(Clone, Copy, Default)]
pub(super) struct CommitTime {
    pub(super) whole: Duration,
    /// The part in which the leader neither ran nor waited for a CPU.
    pub(super) idle: Duration,
}

/// The commits since the latest sample.
#[derive(Default)]
pub(crate) struct CommitTimes {
    whole: WeightedMean,
    idle: WeightedMean,
    /// The leader's CPU times at each of these moments, back to the beginning of its oldest batch.
    readings: VecDeque<(Instant, CpuTimes)>,
}

impl CommitTimes {
    /// Notes the commit of the oldest batch, which was proposed at `began`.
    pub(crate) fn add(&mut self, env: &Env, began: Instant) {
        let time = self.since(env, began);
        self.whole.add(time.whole);
        self.idle.add(time.idle);
    }

    /// Returns the mean since the previous call, or the age of the `oldest` batch in flight if that is more. Returns `None` if
    /// there was no batch.
    pub(super) fn take(&mut self, env: &Env, oldest: Option<Instant>) -> Option<CommitTime> {
        let open = self.since(env, oldest.unwrap_or_else(|| env.now()));
        let time = CommitTime {
            whole: std::mem::take(&mut self.whole).get(),
            idle: std::mem::take(&mut self.idle).get(),
        };
        (oldest.is_some() || !time.whole.is_zero()).then(|| CommitTime {
            whole: time.whole.max(open.whole),
            idle: time.idle.max(open.idle),
        })
    }

    fn since(&mut self, env: &Env, began: Instant) -> CommitTime {
        let (now, readings) = (env.now(), &mut self.readings);
        let is_recent = |(at, _): &(Instant, _)| now.since(*at) < CPU_READING_INTERVAL;
        if !readings.back().is_some_and(is_recent) {
            readings.push_back((now, env.cpu_times()));
        }
        while readings.get(1).is_some_and(|(at, _)| *at <= began) {
            readings.pop_front();
        }
        let whole = now.since(began);
        let cpu = readings[readings.len() - 1].1 - readings[0].1;
        let idle = whole.saturating_sub(cpu.wanted());
        CommitTime { whole, idle }
    }
}
