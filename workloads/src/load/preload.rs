use std::iter::StepBy;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use vocab::time::Monotonic;

use super::reporter::Reporter;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::report::LoadReport;

/// Preloading is abandoned after this long without an acknowledgement, which is longer than an election takes.
const STALL_TIMEOUT: Duration = Duration::from_secs(20);

/// The keys that a worker writes before its load.
#[derive(Debug)]
pub(super) struct Preload {
    /// The keys that were not sent yet.
    pub(super) keys: StepBy<Range<u64>>,
    done: u64,
    of: u64,
    acknowledged_at: Monotonic,
    next_report: Monotonic,
    is_given_up: bool,
    reporter: Rc<Reporter>,
}

impl Preload {
    /// Sampled keys are left out, because their history begins with the load.
    pub(super) fn of(job: &LoadJob, now: Monotonic, reporter: Rc<Reporter>) -> Option<Preload> {
        let first = u64::from(job.workload.sample_keys) + job.worker.nth_number(0);
        let keys = (first..job.workload.preload?).step_by(job.worker.count as usize);
        Some(Preload {
            of: keys.size_hint().0 as u64,
            keys,
            done: 0,
            acknowledged_at: now,
            next_report: now,
            is_given_up: false,
            reporter,
        })
    }

    pub(super) fn acknowledged(&mut self, now: Monotonic) {
        self.done += 1;
        self.acknowledged_at = now;
    }

    pub(super) fn advance(&mut self, now: Monotonic) {
        if now >= self.next_report {
            self.next_report = now + Duration::from_secs(1);
            self.is_given_up =
                now.since(self.acknowledged_at) > STALL_TIMEOUT || self.reporter.reader_left();
            self.reporter.send(LoadReport::Preloading {
                done: self.done,
                of: self.of,
            });
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.done == self.of || self.is_given_up
    }

    /// `refusal` is the last error that a server answered, or empty.
    pub(super) fn result(&self, refusal: &str) -> Result<(), LoadError> {
        let Preload { done, of, .. } = self;
        let reason = if refusal.is_empty() {
            "no answer"
        } else {
            refusal
        };
        if done == of {
            Ok(())
        } else {
            Err(LoadError::Unprepared(format!(
                "only {done} of {of} keys were preloaded, then none for {STALL_TIMEOUT:?}: {reason}"
            )))
        }
    }
}
