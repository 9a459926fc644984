//! Distinguishes a crash under a fault, which is a result, from a breakdown before the fault, which is retried.

use std::cell::OnceCell;

use clusters::agent::wire::ExitCause;
use faults::FaultSpec;
use faults::spec::Reaction;
use results::Crash;
use results::record::AllowedExit;
use vocab::time::Monotonic;

use super::TrialError;
use super::deploy::{Deployment, LogOffsets};
use super::exits::{Exits, MemberExit, REPORTED_WITHIN};
use super::last_words::{has_panicked, last_words, ran_out_of_space};
use super::recorder::{TrialRecorder, event};
use super::service::ServiceWatch;

/// How the system under test broke down.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Breakdown {
    /// A member ended by itself after a fault was injected.
    Crashed(Crash),
    /// A member exited or stopped responding before any fault. The text is a one-line description.
    BeforeFault(String),
}

/// The observations under load. They outlive the loop of a trial, which may end with an error.
pub(super) struct Symptoms {
    pub(super) service: ServiceWatch,
    /// When the first fault was ordered. Its events come too late for this: a memory limit can kill before it is confirmed.
    pub(super) first_order: OnceCell<Monotonic>,
    pub(super) exits: Exits,
}

/// An exit, and what its member printed before it.
pub(super) struct PostMortem {
    pub(super) exit: MemberExit,
    /// Standard output and standard error.
    pub(super) output: [String; 2],
}

impl PostMortem {
    async fn of(exit: MemberExit, deployment: &Deployment, logs: &LogOffsets) -> PostMortem {
        let start = exit.child.as_ref().map_or([0; 2], |child| child.log_start);
        let output = match deployment.member(&exit.node) {
            Some(member) => {
                logs.between(member.node(), member.process.name(), start, exit.log_end)
                    .await
            }
            None => Default::default(),
        };
        PostMortem { exit, output }
    }

    /// Returns whether a panic or a full disk lies behind an ordinary exit code. A child that ended without an error is
    /// not blamed for what other processes have written to the log.
    fn is_accident(&self) -> bool {
        let is_clean = self.exit.child.is_some()
            && matches!(
                self.exit.cause,
                Some(ExitCause::Code(0) | ExitCause::Signal(_))
            );
        (!is_clean && has_panicked(self.logs())) || ran_out_of_space(self.logs())
    }

    /// The output in the order in which it is searched.
    fn logs(&self) -> [&str; 2] {
        let [out, err] = &self.output;
        [err, out]
    }
}

impl Symptoms {
    pub(super) fn new(faults: &[FaultSpec]) -> Symptoms {
        Symptoms {
            service: ServiceWatch::new(!faults.is_empty()),
            first_order: OnceCell::new(),
            exits: Exits::new(faults),
        }
    }

    /// Records the exits that the experiment allows, and returns the first other one. Call it before the members are stopped.
    pub(super) async fn settle_exits(
        &mut self,
        deployment: &Deployment,
        logs: &LogOffsets,
        recorder: &mut TrialRecorder,
        was_cut_short: bool,
    ) -> Result<Option<PostMortem>, TrialError> {
        let mut events = Vec::new();
        if was_cut_short {
            tokio::time::sleep(REPORTED_WITHIN).await;
            for member in &deployment.members {
                if let Ok(report) = member.children().await {
                    events.extend(self.exits.update_children(member.node().name(), report));
                }
            }
        }
        events.extend(self.exits.update_main(deployment));
        for (at, event) in events {
            recorder.event(at, event)?;
        }
        if self.exits.has_blind_spot {
            recorder.files().unwatched_children();
        }
        let mut failures = Vec::new();
        if let Some(exit) = self.exits.unexpected().into_iter().next() {
            if self.exits.lacks_restart(&exit) {
                let warning = event(results::EventKind::Warning).on(exit.node.clone()).with_detail(
                    "the fault allows a restart, but no server listened again before the trial ended; a longer recovery phase gives it more time",
                );
                recorder.event(exit.at, warning)?;
            }
            failures.push(PostMortem::of(exit, deployment, logs).await);
        }
        for reaction in [Reaction::Restart, Reaction::Exit] {
            for exit in self.exits.allowed(reaction) {
                let found = PostMortem::of(exit, deployment, logs).await;
                if found.is_accident() {
                    failures.push(found);
                    continue;
                }
                let allowed = AllowedExit {
                    node: found.exit.node.clone(),
                    at: recorder.time(found.exit.at),
                    restarted: reaction == Reaction::Restart,
                    cause: found.exit.describe(),
                    last_words: last_words(found.logs(), found.exit.cause),
                };
                recorder.files().allowed_exit(allowed);
            }
        }
        Ok(failures.into_iter().min_by_key(|found| found.exit.at))
    }

    /// Classifies the breakdown, if there was one and the system itself is to blame.
    pub(super) fn diagnose(&self, end: Option<&PostMortem>) -> Option<Breakdown> {
        self.judge(
            end.map(|end| &end.exit),
            end.map(PostMortem::logs).unwrap_or_default(),
        )
    }

    fn judge(&self, end: Option<&MemberExit>, logs: [&str; 2]) -> Option<Breakdown> {
        if self.service.is_impaired() || ran_out_of_space(logs) {
            return None;
        }
        let is_early =
            |end: &MemberExit| self.first_order.get().is_none_or(|first| end.at < *first);
        let words = end.and_then(|end| last_words(logs, end.cause));
        match (end, self.service.early_silence()) {
            (Some(end), _) if is_early(end) => Some(Breakdown::BeforeFault(match words {
                Some(words) => format!("{}, and its log says \"{words}\"", end.reason),
                None => end.reason.clone(),
            })),
            // A system that has never served a request is misconfigured.
            (_, Some(silence)) => self
                .service
                .has_served()
                .then_some(Breakdown::BeforeFault(silence)),
            (Some(end), None) => {
                let cause = end.describe();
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

    /// Builds the symptoms of a trial whose baseline served `served` requests, and whose fault began at 10 s.
    fn symptoms(served: u64) -> Symptoms {
        let mut symptoms = Symptoms::new(&[]);
        symptoms.service = ServiceWatch::new(true);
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

    fn end(seconds: u64) -> MemberExit {
        MemberExit {
            node: "s1".parse().unwrap(),
            reason: "it ended".to_owned(),
            at: at(seconds),
            cause: Some(ExitCause::OutOfMemory),
            child: None,
            log_end: [0; 2],
        }
    }

    #[test]
    fn exit_after_the_first_fault_is_a_crash() {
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
    fn silence_before_the_fault_is_not_a_crash() {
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
