//! Checks that clients were served and members could work, apart from the effect of the fault.
//!
//! Any loss in the fault phase is attributed to the fault. A trial is therefore valid only if all clients were served until
//! the fault began, and all members had disk space. An outage that begins with the fault is a result.

mod baseline;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use results::{EventKind, Interval};
use vocab::ids::{NodeName, Phase};
use vocab::time::Monotonic;
use vocab::units::Span;
use workloads::report::{NoticeKind, SILENCE};

use self::baseline::Baseline;

/// A member that takes this long to report its status is not merely busy.
pub(super) const HUNG_AFTER: Span = Span::seconds(8);

/// A silence that began less than this before a fault may be that of a request which was on its way when the fault hit.
const IN_FLIGHT: Duration = Duration::from_secs(1);

/// The observations so far.
#[derive(Debug, Clone, Default)]
pub(super) struct ServiceWatch {
    has_faults: bool,
    baseline: Baseline,
    /// Members by the problem that they report.
    impaired: BTreeMap<String, BTreeSet<NodeName>>,
    /// The first refusal of a write because of a full disk.
    out_of_space: Option<String>,
    /// Clients that got no answer at all, in words.
    unserved: Option<String>,
    /// The first server that stopped answering after the faults were over, in words.
    unresponsive: Option<String>,
    /// The first server that stopped answering before the first fault.
    early_silence: Option<String>,
    /// Whether any request has succeeded.
    has_served: bool,
    /// How many faults are in force.
    faults: usize,
    /// When the first fault began.
    first_fault: Option<Monotonic>,
    /// The nodes that have had a fault.
    hit: BTreeSet<NodeName>,
    /// When the last fault was cleared.
    cleared: Option<Monotonic>,
}

impl ServiceWatch {
    /// Creates a watch. `has_faults` says whether the baseline is the reference for the effect of faults.
    pub(super) fn new(has_faults: bool) -> ServiceWatch {
        ServiceWatch {
            has_faults,
            ..ServiceWatch::default()
        }
    }

    /// Records the results of an interval.
    pub(super) fn interval(&mut self, interval: &Interval) {
        self.has_served |= interval.ok > 0;
        if interval.phase == Phase::Baseline {
            self.baseline.add(interval);
        }
    }

    /// Records a problem that the clients reported. Until the first fault, that may explain the failures of the
    /// baseline.
    pub(super) fn client_problem(&mut self, kind: NoticeKind, detail: &str) {
        if self.first_fault.is_none() {
            self.baseline.notice(kind, detail);
        }
    }

    /// Records that a member has not reported its status for [`HUNG_AFTER`], counted from a moment of the baseline.
    pub(super) fn hung(&mut self, node: &NodeName) {
        // Otherwise it may have been merely slow until its fault began.
        if !self.hit.contains(node) {
            self.early_silence.get_or_insert_with(|| {
                format!("the member on {node} stopped answering in the baseline, and was silent for {HUNG_AFTER} without a fault on it")
            });
        }
    }

    /// Records a problem that a member reports, and returns whether it is new.
    pub(super) fn impairment(&mut self, node: &NodeName, impairment: &str) -> bool {
        let nodes = self.impaired.entry(impairment.to_owned()).or_default();
        nodes.insert(node.clone())
    }

    /// Records the first write that was refused because of a full disk. Polling the members' status may miss a brief
    /// shortage.
    pub(super) fn out_of_space(&mut self, refusal: &str) {
        self.out_of_space.get_or_insert_with(|| refusal.to_owned());
    }

    /// Records which clients got no answer at all.
    pub(super) fn unserved(&mut self, unserved: String) {
        self.unserved = Some(unserved);
    }

    /// Notes when faults begin and end.
    pub(super) fn fault(&mut self, kind: EventKind, node: &NodeName, at: Monotonic) {
        match kind {
            EventKind::FaultCommanded => {
                self.faults += 1;
                self.first_fault.get_or_insert(at);
                self.hit.insert(node.clone());
            }
            EventKind::FaultCleared => {
                self.faults = self.faults.saturating_sub(1);
                self.cleared = Some(at);
            }
            _ => {}
        }
    }

    /// Records that a server has not answered for [`SILENCE`]. That is the effect of a fault only if the silence began
    /// with it or during it, whenever it is reported.
    pub(super) fn unresponsive(&mut self, at: Monotonic, detail: &str) {
        let recovered = |cleared| at.since(cleared) >= SILENCE;
        let (silence, when) = match self.first_fault {
            None => (&mut self.early_silence, "without a fault"),
            Some(first) if at.since(first) + IN_FLIGHT <= SILENCE => (
                &mut self.early_silence,
                "and that began before the first fault",
            ),
            Some(_) if self.faults == 0 && self.cleared.is_none_or(recovered) => {
                (&mut self.unresponsive, "without a fault")
            }
            Some(_) => return,
        };
        silence.get_or_insert_with(|| format!("{detail}, {when}"));
    }

    /// Returns whether a member stopped answering before any fault.
    pub(super) fn fell_silent_early(&self) -> bool {
        self.early_silence.is_some()
    }

    /// Describes how a member, or the whole service, fell silent before any fault. Without faults, an outage may be the
    /// result of a load that is too high.
    pub(super) fn early_silence(&self) -> Option<String> {
        let outage = || self.baseline.outage(true).filter(|_| self.has_faults);
        self.early_silence.clone().or_else(outage)
    }

    /// Returns whether any request has succeeded.
    pub(super) fn has_served(&self) -> bool {
        self.has_served
    }

    /// Returns whether a member ran out of disk space, or reported another problem of its set-up.
    pub(super) fn is_impaired(&self) -> bool {
        !self.impaired.is_empty() || self.out_of_space.is_some()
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
                    targets::FULL_DISK_REMEDY
                )
            }));
        }
        if objections.is_empty() && !member_ended {
            objections.extend(self.early_silence.or(self.unresponsive));
        }
        if objections.is_empty() && !member_ended {
            objections.extend(
                self.unserved
                    .into_iter()
                    .chain(self.baseline.outage(self.has_faults)),
            );
        }
        if objections.is_empty() && !member_ended {
            objections.extend(self.baseline.failures(self.has_faults));
        }
        objections
    }
}

#[cfg(test)]
mod tests {
    use results::{ErrorKind, OpKind};
    use vocab::time::TrialTime;

    use super::*;

    /// Returns the objections if `baseline` lists the requests served in each second, and none are served in the fault
    /// phase.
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
    fn outage_is_valid_only_if_caused_by_the_fault() {
        assert_eq!(objections(&[50, 50, 50, 50], false), [""; 0]);
        assert_eq!(objections(&[50, 50, 0, 0], false), [""; 0]);
        for baseline in [&[5, 5, 0, 0, 0][..], &[5, 5, 0, 0, 0, 0, 0, 0]] {
            let (down, errors) = (baseline.len() - 2, 2 * baseline.len());
            let expected = format!(
                "no client was served in the last {down}.0 s of the baseline: the service was down before any fault (errors: server: {errors})"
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
        service.fault(EventKind::FaultCommanded, &s1(), at(10));
        assert_eq!(silent(&mut service, 15), [""; 0]);
        service.fault(EventKind::FaultCleared, &s1(), at(20));
        assert_eq!(silent(&mut service, 22), [""; 0]);
        let broken = ["192.0.2.1:7070 has answered nothing, without a fault"];
        assert_eq!(silent(&mut service, 23), broken);
        assert_eq!(service.invalid_reasons(true), [""; 0]);
    }

    fn s1() -> NodeName {
        "s1".parse().unwrap()
    }

    #[test]
    fn a_silence_counts_from_when_it_began() {
        let at = |millis: u64| Monotonic::from_nanos(millis * 1_000_000);
        let reported_at = |millis| {
            let mut service = ServiceWatch::default();
            service.fault(EventKind::FaultCommanded, &s1(), at(10_000));
            service.unresponsive(at(millis), "it has answered nothing");
            service.invalid_reasons(false)
        };
        let before = "it has answered nothing, and that began before the first fault";
        assert_eq!(reported_at(10_500), [before]);
        assert_eq!(reported_at(12_900), [""; 0]);
        assert_eq!(reported_at(13_500), [""; 0]);
    }

    #[test]
    fn a_member_that_hangs_without_a_fault_on_it_spoils_the_baseline() {
        let mut service = ServiceWatch::default();
        service.fault(EventKind::FaultCommanded, &s1(), Monotonic::from_nanos(0));
        service.hung(&s1());
        assert_eq!(service.clone().invalid_reasons(false), [""; 0]);
        service.hung(&"s2".parse().unwrap());
        let reasons = service.invalid_reasons(false);
        assert!(reasons[0].starts_with("the member on s2 stopped answering"));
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
