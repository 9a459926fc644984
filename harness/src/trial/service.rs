//! Checks that clients were served and members could work, apart from the effect of the fault.
//!
//! Any loss in the fault phase is attributed to the fault. A trial is therefore valid only if all clients were served until
//! the fault began, and all members had disk space. An outage that begins with the fault is a result.

use std::collections::{BTreeMap, BTreeSet};

use results::{ErrorKind, EventKind, Interval};
use vocab::ids::{NodeName, Phase};
use vocab::time::{Monotonic, TrialTime};
use workloads::report::SILENCE;

/// The longest outage at the end of a baseline, in nanoseconds. A leader can change without a fault, too.
const LONGEST_ELECTION: i64 = 3_000_000_000;

/// The observations so far.
#[derive(Debug, Clone, Default)]
pub(super) struct ServiceWatch {
    baseline: Option<Baseline>,
    /// Members by the problem that they report.
    impaired: BTreeMap<String, BTreeSet<NodeName>>,
    /// The first refusal of a write because of a full disk.
    out_of_space: Option<String>,
    /// Clients that got no answer at all, in words.
    unserved: Option<String>,
    /// The first server that stopped answering although there was no fault, in words.
    unresponsive: Option<String>,
    /// How many faults are in force.
    faults: usize,
    /// When the last one was cleared.
    cleared: Option<Monotonic>,
}

/// The baseline so far.
#[derive(Debug, Clone)]
struct Baseline {
    start: TrialTime,
    end: TrialTime,
    /// The end of the last interval in which a client was served.
    served: Option<TrialTime>,
    errors: BTreeMap<ErrorKind, u64>,
}

impl ServiceWatch {
    /// Takes the results of an interval.
    pub(super) fn interval(&mut self, interval: &Interval) {
        if interval.phase != Phase::Baseline {
            return;
        }
        let end = interval.start.plus(interval.length);
        let baseline = self.baseline.get_or_insert_with(|| Baseline {
            start: interval.start,
            end,
            served: None,
            errors: BTreeMap::new(),
        });
        baseline.end = end;
        if interval.ok > 0 {
            baseline.served = Some(end);
        }
        for (kind, count) in &interval.errors {
            *baseline.errors.entry(*kind).or_default() += count;
        }
    }

    /// Takes a problem that a member reports; true if it is new.
    pub(super) fn impairment(&mut self, node: &NodeName, impairment: &str) -> bool {
        let nodes = self.impaired.entry(impairment.to_owned()).or_default();
        nodes.insert(node.clone())
    }

    /// Takes the first refusal of a write because of a full disk. The members' status may miss a short shortage.
    pub(super) fn out_of_space(&mut self, refusal: &str) {
        self.out_of_space.get_or_insert_with(|| refusal.to_owned());
    }

    /// Takes which clients got no answer at all.
    pub(super) fn unserved(&mut self, unserved: String) {
        self.unserved = Some(unserved);
    }

    /// Notes when faults begin and end.
    pub(super) fn fault(&mut self, kind: EventKind, at: Monotonic) {
        match kind {
            EventKind::FaultCommanded => self.faults += 1,
            EventKind::FaultCleared => {
                self.faults = self.faults.saturating_sub(1);
                self.cleared = Some(at);
            }
            _ => {}
        }
    }

    /// Takes that a server has not answered for [`SILENCE`]. During a fault, and so long after it, that is an effect of it.
    pub(super) fn unresponsive(&mut self, at: Monotonic, detail: &str) {
        let recovered = |cleared| at.since(cleared) >= SILENCE;
        if self.faults == 0 && self.cleared.is_none_or(recovered) {
            self.unresponsive
                .get_or_insert_with(|| format!("{detail}, without a fault"));
        }
    }

    /// The objections to the numbers. A member that ended explains an outage.
    pub(super) fn invalid_reasons(self, member_ended: bool) -> Vec<String> {
        let impaired = self.impaired.into_iter().map(|(impairment, nodes)| {
            let nodes: Vec<_> = nodes.iter().map(NodeName::as_str).collect();
            format!("{}: {impairment}", nodes.join(", "))
        });
        let mut objections: Vec<String> = impaired.collect();
        if objections.is_empty() {
            objections.extend(self.out_of_space.map(|refusal| {
                format!(
                    "writes were refused because a disk or store was full ({refusal}); {}",
                    targets::MAKE_ROOM
                )
            }));
        }
        if objections.is_empty() && !member_ended {
            objections.extend(self.unresponsive);
        }
        if objections.is_empty() && !member_ended {
            let outage = self.baseline.as_ref().and_then(Baseline::outage);
            objections.extend(self.unserved.into_iter().chain(outage));
        }
        objections
    }
}

impl Baseline {
    /// What is wrong with it, if it ended in an outage.
    fn outage(&self) -> Option<String> {
        let length = self.end.nanos() - self.start.nanos();
        let served = self.served.map_or(0, |at| at.nanos() - self.start.nanos());
        let outage = length - served;
        if 2 * outage <= length && outage <= LONGEST_ELECTION {
            return None;
        }
        let errors: Vec<_> = self
            .errors
            .iter()
            .map(|(kind, count)| format!("{kind}: {count}"))
            .collect();
        let errors = match errors.is_empty() {
            true => "without an error".to_owned(),
            false => format!("errors: {}", errors.join(", ")),
        };
        Some(match served {
            0 => format!("no client was served in the baseline ({errors})"),
            served => format!(
                "no client was served any more from {:.0} s of the baseline on, before there was a fault ({errors})",
                served as f64 / 1e9
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use results::OpKind;
    use vocab::units::Span;

    use super::*;

    /// What is objected when so many are served in each second of the baseline, and nobody in the fault phase.
    fn objections(baseline: &[u64], member_ended: bool) -> Vec<String> {
        let mut service = ServiceWatch::default();
        let faulty = [0; 3].map(|ok| (Phase::Fault, ok));
        let baseline = baseline.iter().map(|ok| (Phase::Baseline, *ok));
        for (second, (phase, ok)) in (3..).zip(baseline.chain(faulty)) {
            let start = TrialTime::from_nanos(second * 1_000_000_000);
            let mut interval = Interval::new(phase, start, Span::seconds(1), OpKind::Write);
            interval.ok = ok;
            interval.errors.insert(ErrorKind::Server, 2);
            service.interval(&interval);
        }
        service.invalid_reasons(member_ended)
    }

    #[test]
    fn an_outage_counts_only_if_it_is_the_faults() {
        assert_eq!(objections(&[5, 5, 5, 5], false), [""; 0]);
        assert_eq!(objections(&[5, 5, 0, 0], false), [""; 0]);
        for (baseline, errors) in [(&[5, 5, 0, 0, 0][..], 10), (&[5, 5, 0, 0, 0, 0, 0, 0], 16)] {
            let expected = format!(
                "no client was served any more from 2 s of the baseline on, before there was a fault (errors: server: {errors})"
            );
            assert_eq!(objections(baseline, false), [expected]);
        }
        assert_eq!(
            objections(&[0, 0], false),
            ["no client was served in the baseline (errors: server: 4)"]
        );
        assert_eq!(objections(&[0, 0], true), [""; 0]);
    }

    #[test]
    fn a_server_that_stays_silent_after_its_fault_is_broken() {
        let at = |seconds: u64| Monotonic::from_nanos(seconds * 1_000_000_000);
        let mut service = ServiceWatch::default();
        let silent = |service: &mut ServiceWatch, seconds| {
            service.unresponsive(at(seconds), "192.0.2.1:7070 has answered nothing");
            service.clone().invalid_reasons(false)
        };
        service.fault(EventKind::FaultCommanded, at(10));
        assert_eq!(silent(&mut service, 15), [""; 0]);
        service.fault(EventKind::FaultCleared, at(20));
        assert_eq!(silent(&mut service, 22), [""; 0]);
        let broken = ["192.0.2.1:7070 has answered nothing, without a fault"];
        assert_eq!(silent(&mut service, 23), broken);
        assert_eq!(service.invalid_reasons(true), [""; 0]);
    }

    #[test]
    fn the_first_cause_is_named() {
        let mut service = ServiceWatch::default();
        let mut expect = |change: &dyn Fn(&mut ServiceWatch), expected: &str| {
            change(&mut service);
            assert_eq!(service.clone().invalid_reasons(false), [expected]);
        };
        expect(
            &|service| service.unserved("7 of 9 clients were never served".to_owned()),
            "7 of 9 clients were never served",
        );
        expect(
            &|service| service.out_of_space("192.0.2.1:6379: MISCONF"),
            "writes were refused because a disk or store was full (192.0.2.1:6379: MISCONF); give the nodes larger disks, or \
             write fewer or smaller values",
        );
        let [one, other] = ["s1", "s3"].map(|name| name.parse::<NodeName>().unwrap());
        expect(
            &|service| {
                assert!(service.impairment(&other, "disk full"));
                assert!(service.impairment(&one, "disk full"));
                assert!(!service.impairment(&one, "disk full"));
            },
            "s1, s3: disk full",
        );
    }
}
