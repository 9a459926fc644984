//! Checks that the clients were served well enough for the baseline to represent the healthy system.

use std::collections::BTreeMap;

use results::stats::{Series, TimeSlot};
use results::{ErrorKind, Interval};
use vocab::terminal::escape_control;
use vocab::time::TrialTime;
use workloads::report::NoticeKind;

/// The share of the requests that may be refused, second after second. Conflicts between transactions stay below it.
const MAX_REFUSED_SHARE: f64 = 0.2;

/// The share of the requests that may fail, including those for which the system was too slow, as also happens on a busy
/// machine.
const MAX_FAILED_SHARE: f64 = 0.5;

/// The baseline so far.
#[derive(Debug, Clone, Default)]
pub(super) struct Baseline {
    /// The intervals by start time, merged over all kinds of operation.
    intervals: BTreeMap<TrialTime, Counts>,
    slots: BTreeMap<TrialTime, TimeSlot>,
    /// A description of the last problem that the clients reported.
    last_problem: Option<String>,
}

/// The outcomes of the requests in an interval.
#[derive(Debug, Clone, Default)]
struct Counts {
    ok: u64,
    errors: BTreeMap<ErrorKind, u64>,
}

impl Counts {
    fn add(&mut self, ok: u64, errors: &BTreeMap<ErrorKind, u64>) {
        self.ok += ok;
        for (kind, count) in errors {
            *self.errors.entry(*kind).or_default() += count;
        }
    }

    /// The share of the requests that failed in one of these ways.
    fn share(&self, counts: fn(ErrorKind) -> bool) -> f64 {
        let counted = self.errors.iter().filter(|(kind, _)| counts(**kind));
        let all = self.ok + self.errors.values().sum::<u64>();
        counted.map(|(_, count)| count).sum::<u64>() as f64 / all.max(1) as f64
    }

    fn errors_in_words(&self) -> String {
        let errors = self.errors.iter();
        let errors: Vec<_> = errors
            .map(|(kind, count)| format!("{kind}: {count}"))
            .collect();
        if errors.is_empty() {
            "no request failed within that phase".to_owned()
        } else {
            format!("errors: {}", errors.join(", "))
        }
    }
}

impl Baseline {
    pub(super) fn add(&mut self, interval: &Interval) {
        let counts = self.intervals.entry(interval.start).or_default();
        counts.add(interval.ok, &interval.errors);
        self.slots
            .entry(interval.start)
            .and_modify(|slot| slot.add(interval))
            .or_insert_with(|| TimeSlot::of(interval));
    }

    /// Records a notice from the clients.
    pub(super) fn notice(&mut self, kind: NoticeKind, detail: &str) {
        let what = match kind {
            NoticeKind::Redirected => "a redirection",
            NoticeKind::ConnectionLost => "a lost connection,",
            _ => "a refusal by",
        };
        self.last_problem = Some(format!("{what} {}", escape_control(detail)));
    }

    /// Describes the outage that makes the baseline unusable, if there is one.
    pub(super) fn outage(&self, has_faults: bool) -> Option<String> {
        let series = Series::of_total(self.slots.values().cloned().collect());
        let outage = series.unusable_baseline(has_faults)?;
        let errors = self.total().errors_in_words();
        Some(format!("{outage} ({errors}){}", self.cause()))
    }

    /// Describes the failures if many requests failed in most intervals. An election makes them fail in only a few.
    ///
    /// Without faults, a load that is too high for the system is a result: it is how its limit is measured.
    pub(super) fn failures(&self, has_faults: bool) -> Option<String> {
        let total = self.total();
        let exceeds = |counts: fn(ErrorKind) -> bool, most: f64| {
            let bad = self
                .intervals
                .values()
                .filter(|interval| interval.share(counts) > most);
            total.share(counts) > most && 2 * bad.count() > self.intervals.len()
        };
        let is_refusal = |kind| !matches!(kind, ErrorKind::Timeout | ErrorKind::Overload);
        let cause = if exceeds(is_refusal, MAX_REFUSED_SHARE) {
            self.cause()
        } else if has_faults && exceeds(|_| true, MAX_FAILED_SHARE) {
            "; the system cannot handle this load even without a fault, so lower the load or raise `workload.timeout`".to_owned()
        } else {
            return None;
        };
        Some(format!(
            "{:.0} % of the requests of the baseline failed ({}){cause}",
            total.share(|_| true) * 100.0,
            total.errors_in_words()
        ))
    }

    fn cause(&self) -> String {
        let problem = self.last_problem.iter();
        problem
            .map(|problem| format!("; the clients' last problem was {problem}"))
            .collect()
    }

    fn total(&self) -> Counts {
        let mut total = Counts::default();
        for counts in self.intervals.values() {
            total.add(counts.ok, &counts.errors);
        }
        total
    }
}

#[cfg(test)]
mod tests {
    use results::OpKind;
    use vocab::ids::Phase;
    use vocab::units::Span;

    use super::*;

    /// Builds a baseline in which `failed` lists how many of 100 requests fail in each second.
    fn baseline(kind: ErrorKind, failed: &[u64]) -> Baseline {
        let mut baseline = Baseline::default();
        for (second, failed) in (0..).zip(failed) {
            let start = TrialTime::from_nanos(second * 1_000_000_000);
            let mut interval =
                Interval::new(Phase::Baseline, start, Span::seconds(1), OpKind::Write);
            interval.ok = 100 - failed;
            interval.errors.insert(kind, *failed);
            baseline.add(&interval);
        }
        baseline
    }

    #[test]
    fn steady_refusals_are_named_with_their_cause() {
        let mut refused = baseline(ErrorKind::Server, &[30, 36, 33]);
        refused.notice(NoticeKind::Refused, "10.0.0.2:6379: READONLY");
        assert_eq!(
            refused.failures(false).unwrap(),
            "33 % of the requests of the baseline failed (errors: server: 99); the clients' last problem was a refusal by \
             10.0.0.2:6379: READONLY"
        );
    }

    #[test]
    fn tolerates_an_election_or_a_few_conflicts() {
        let election = baseline(ErrorKind::ClusterDown, &[0, 100, 80, 0]);
        assert_eq!(election.failures(true), None);
        assert_eq!(baseline(ErrorKind::Server, &[15; 4]).failures(true), None);
        assert_eq!(Baseline::default().failures(true), None);
    }

    #[test]
    fn overload_is_a_result_unless_a_fault_is_compared_with_it() {
        let overloaded = baseline(ErrorKind::Timeout, &[70; 4]);
        assert_eq!(overloaded.failures(false), None);
        assert!(
            overloaded
                .failures(true)
                .unwrap()
                .contains("lower the load")
        );
        assert_eq!(baseline(ErrorKind::Timeout, &[40; 4]).failures(true), None);
    }
}
