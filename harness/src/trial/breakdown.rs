//! Tells a crash under a fault, which is a result, from a cluster that broke before it, which is tried again.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::time::Duration;

use results::{Crash, InvalidCause, TrialWriter};
use vocab::ids::NodeName;
use vocab::time::Monotonic;

use super::deploy::{Deployment, fetched};
use super::last_words::{last_words, ran_out_of_space};
use super::objection::Objection;
use super::service::ServiceWatch;
use crate::agent::clock;
use crate::agent::wire::ExitCause;

/// A probe or a client may trip over the end of a member this long before its agent reports it.
const REPORTED_WITHIN: Duration = Duration::from_millis(300);

/// How the system under test broke down.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Breakdown {
    /// A member ended by itself after a fault was injected.
    Crashed(Crash),
    /// A member ended or fell silent before that; what happened, in one line.
    BeforeFault(String),
}

/// What was seen under load. It outlives the loop of a trial, which may end with an error.
pub(super) struct Symptoms {
    pub(super) service: ServiceWatch,
    /// When the first fault was ordered. Its events come too late for this: a memory limit can kill before it is confirmed.
    pub(super) first_order: OnceCell<Monotonic>,
    /// The servers that ended below a script, and when that was noticed.
    pub(super) ended_listeners: BTreeMap<NodeName, (String, Monotonic)>,
}

/// The end of a member that no fault has asked for.
pub(super) struct MemberEnd {
    pub(super) node: NodeName,
    /// As an objection to the numbers.
    pub(super) reason: String,
    at: Monotonic,
    /// Unknown for a server below a script that runs on.
    cause: Option<ExitCause>,
}

impl From<MemberEnd> for Objection {
    fn from(end: MemberEnd) -> Objection {
        Objection::new(InvalidCause::MemberEnded, end.reason)
    }
}

/// The objection to a trial in which a script has outlived its server.
pub(super) fn ended_below_script(node: &NodeName, process: &str) -> String {
    format!(
        "the server on {node} ({process}) ended during the trial, while the program that had started it kept running"
    )
}

impl Symptoms {
    pub(super) fn new(has_faults: bool) -> Symptoms {
        Symptoms {
            service: ServiceWatch::new(has_faults),
            first_order: OnceCell::new(),
            ended_listeners: BTreeMap::new(),
        }
    }

    /// The member that ended first. Ask before the members are stopped.
    pub(super) async fn first_end(
        &mut self,
        deployment: &Deployment,
        was_cut_short: bool,
    ) -> Option<MemberEnd> {
        if was_cut_short && deployment.first_to_end().is_none() {
            tokio::time::sleep(REPORTED_WITHIN).await;
            for member in &deployment.members {
                if let Ok(Some(process)) = member.ended_listener().await {
                    let known = self.ended_listeners.entry(member.node().name().clone());
                    known.or_insert((process, clock::now()));
                }
            }
        }
        let error = deployment.check_alive().await.err();
        let started = deployment.first_to_end().zip(error);
        let started = started.map(|((member, exit), error)| MemberEnd {
            node: member.node().name().clone(),
            reason: error.to_string(),
            at: exit.at,
            cause: Some(exit.cause),
        });
        let below = self.ended_listeners.iter();
        let below = below.map(|(node, (process, at))| MemberEnd {
            node: node.clone(),
            reason: ended_below_script(node, process),
            at: *at,
            cause: None,
        });
        started.into_iter().chain(below).min_by_key(|end| end.at)
    }

    /// How the system broke down, if it did and is itself to blame. Ask once the logs are in `files`.
    pub(super) fn diagnose(
        &self,
        end: Option<&MemberEnd>,
        deployment: &Deployment,
        files: &TrialWriter,
    ) -> Option<Breakdown> {
        let mut members = deployment.members.iter();
        let member = end.and_then(|end| members.find(|one| *one.node().name() == end.node));
        let logs = member.map(|one| fetched(one.node(), one.process.name(), files));
        let [out, err] = logs.unwrap_or_default();
        self.judge(end, [&err, &out])
    }

    fn judge(&self, end: Option<&MemberEnd>, logs: [&str; 2]) -> Option<Breakdown> {
        if self.service.is_impaired() || ran_out_of_space(logs) {
            return None;
        }
        let is_early = |end: &MemberEnd| self.first_order.get().is_none_or(|first| end.at < *first);
        let words = end.and_then(|end| last_words(logs, end.cause));
        match (end, self.service.early_silence()) {
            (Some(end), _) if is_early(end) => Some(Breakdown::BeforeFault(match words {
                Some(words) => format!("{}, and its log says \"{words}\"", end.reason),
                None => end.reason.clone(),
            })),
            // What has never served anybody is set up wrongly.
            (_, Some(silence)) => self
                .service
                .has_served()
                .then_some(Breakdown::BeforeFault(silence)),
            (Some(end), None) => {
                let cause = end.cause.map_or_else(
                    || "the process that listened for clients ended".to_owned(),
                    |cause| cause.to_string(),
                );
                Some(Breakdown::Crashed(Crash {
                    node: end.node.clone(),
                    last_words: words.unwrap_or_else(|| cause.clone()),
                    cause,
                }))
            }
            (None, None) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use results::{EventKind, Interval, OpKind};
    use vocab::ids::Phase;
    use vocab::time::TrialTime;
    use vocab::units::Span;

    use super::*;

    fn at(seconds: u64) -> Monotonic {
        Monotonic::from_nanos(seconds * 1_000_000_000)
    }

    /// Of a trial whose baseline served so many, and whose fault began at 10 s.
    fn symptoms(served: u64) -> Symptoms {
        let mut symptoms = Symptoms::new(true);
        let mut second = Interval::new(
            Phase::Baseline,
            TrialTime::default(),
            Span::seconds(1),
            OpKind::Write,
        );
        second.ok = served;
        symptoms.service.interval(&second);
        symptoms.first_order.set(at(10)).unwrap();
        symptoms
            .service
            .fault(EventKind::FaultCommanded, &end(0).node, at(10));
        symptoms
    }

    fn end(seconds: u64) -> MemberEnd {
        MemberEnd {
            node: "s1".parse().unwrap(),
            reason: "it ended".to_owned(),
            at: at(seconds),
            cause: Some(ExitCause::OutOfMemory),
        }
    }

    #[test]
    fn an_end_is_a_crash_from_the_first_fault_on() {
        let judged = |seconds| symptoms(9).judge(Some(&end(seconds)), ["", ""]);
        assert_eq!(
            judged(9),
            Some(Breakdown::BeforeFault("it ended".to_owned()))
        );
        assert!(
            matches!(judged(10), Some(Breakdown::Crashed(crash)) if crash.last_words.ends_with("out of memory"))
        );
        assert_eq!(symptoms(9).judge(None, ["", ""]), None);
    }

    #[test]
    fn a_cluster_that_was_silent_before_its_fault_has_not_crashed_of_it() {
        let reported_at = |seconds| {
            let mut symptoms = symptoms(9);
            symptoms.service.unresponsive(at(seconds), "s2 is silent");
            symptoms.judge(Some(&end(15)), ["", ""])
        };
        assert!(matches!(reported_at(11), Some(Breakdown::BeforeFault(_))));
        assert!(matches!(reported_at(14), Some(Breakdown::Crashed(_))));
    }

    #[test]
    fn a_wrong_set_up_is_neither_a_crash_nor_tried_again() {
        assert_eq!(symptoms(0).judge(None, ["", ""]), None);
        for end in [end(9), end(11)] {
            let mut symptoms = symptoms(9);
            assert_eq!(
                symptoms.judge(Some(&end), ["panic: no space left on device", ""]),
                None
            );
            symptoms.service.out_of_space("MISCONF");
            assert_eq!(symptoms.judge(Some(&end), ["", ""]), None);
        }
    }
}
