//! Decides from the trials of a scenario whether it has shown a weakness, or needs another trial.

use results::audit::{Coverage, Harm};
use results::stats::{Cause, DeadComparison, LateService, SEVERE_THROUGHPUT, Sighting, Symptom};
use results::{HistoryVerdict, InvalidCause};
use targets::{Target, WriteGuarantee};

use super::evidence::{MAX_ATTEMPTS, Observation};

/// No scenario gets more trials than this.
const MAX_TRIALS: usize = 5;
/// A suspect is confirmed by this many trials, the first included.
const SIGHTINGS: usize = 3;
/// A suspect is dismissed when this many trials have not shown it.
const MISSES: usize = 2;
/// Below this share of the dead member's service, a loss is called an outage.
const OUTAGE: f64 = 0.1;
/// Below this share of its normal throughput, a service has stopped.
const STOPPED: f64 = 0.01;

/// One thing that a scenario must not cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    History,
    Crash,
    Never(Symptom),
}

/// The status of a check after the trials so far.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Standing {
    Fine,
    /// The harm was seen, and more trials will decide.
    Suspected,
    Confirmed,
    /// No trial was conclusive, or the trials disagree.
    Undecided(String),
}

/// The trials of a scenario, sorted by what they say about one check.
pub(super) struct Tally<'a> {
    pub(super) check: Check,
    /// The trials that show the harm, the worst first. Each has a description, and its service relative to that with a
    /// dead member.
    pub(super) seen: Vec<(&'a Observation, String, f64)>,
    pub(super) missed: usize,
    unknown: Vec<String>,
    /// Whether the harm also happens without a fault, so that only all trials together confirm it.
    pub(super) happens_anyway: bool,
}

/// Whether the service stopped in most of the trials in which the member was killed.
pub(super) fn stops_when_dead(dead: &[&LateService]) -> bool {
    2 * dead
        .iter()
        .filter(|trial| trial.worst_share() < STOPPED)
        .count()
        > dead.len()
}

impl Check {
    pub(super) const SERVICE: Check = Check::Never(Symptom::WorseThanDead);
    pub(super) const OUTAGE: Check = Check::Never(Symptom::StaysDown);
    pub(super) const MEMORY: Check = Check::Never(Symptom::MemoryGrowth);
    pub(super) const ELECTION: Check = Check::Never(Symptom::NeedlessElection);

    pub(super) fn name(self) -> &'static str {
        match self {
            Check::History => "wrong-data",
            Check::Crash => "crash",
            Check::Never(symptom) => symptom.as_str(),
        }
    }

    pub(super) fn sighting(self, trial: &Observation, dead: &[&LateService]) -> Sighting {
        let slow = &trial.diagnosis.slow;
        match (self, &trial.history, &trial.crash, &trial.invalid) {
            (Check::History, Some(HistoryVerdict::Violated { summary, .. }), ..) => {
                let summary = summary
                    .as_deref()
                    .unwrap_or("no order of the operations explains their results");
                Sighting::Seen(format!(
                    "The history is not linearizable: {}.",
                    summary.trim_end_matches('.')
                ))
            }
            (Check::Crash, _, Some(crash), _)
                if !slow.is_empty() && slow.iter().all(|(node, _)| *node != crash.node) =>
            {
                Sighting::Seen(format!(
                    "The healthy member {} crashed: {}.",
                    crash.node,
                    crash.last_words.trim_end_matches('.')
                ))
            }
            // During its fault, a member may abort on purpose, which makes it a dead one.
            (Check::Crash, _, Some(crash), _)
                if trial.diagnosis.late_exits.contains(&crash.node) =>
            {
                Sighting::Seen(format!(
                    "{} crashed after its fault had ended: {}.",
                    crash.node,
                    crash.last_words.trim_end_matches('.')
                ))
            }
            (_, _, Some(crash), Some(_)) => Sighting::Undecided(format!(
                "{} crashed: {}",
                crash.node,
                crash.last_words.trim_end_matches('.')
            )),
            (.., Some((_, reason))) => Sighting::Undecided(reason.clone()),
            (Check::History, Some(HistoryVerdict::Unknown { reason }), ..) => {
                Sighting::Undecided(format!("the history could not be checked: {reason}"))
            }
            (Check::History | Check::Crash, ..) => Sighting::Absent,
            (Check::SERVICE, ..) => LateService::judge(trial.service(), dead),
            (Check::OUTAGE, ..)
                if let Some(service) = trial.service()
                    && !service.survives()
                    && stops_when_dead(dead) =>
            {
                Sighting::Seen(format!(
                    "After {} more writes, the service was down to {:.0} % of normal. It also stops with that member killed, although a majority is left.",
                    results::table::thousands(service.writes as f64),
                    100.0 * service.worst_share()
                ))
            }
            (Check::Never(symptom), ..) => {
                let unobserved =
                    || Sighting::Undecided("no member was observed under the fault".to_owned());
                trial
                    .diagnosis
                    .symptoms
                    .get(&symptom)
                    .cloned()
                    .unwrap_or_else(unobserved)
            }
        }
    }
}

impl<'a> Tally<'a> {
    pub(super) fn of(check: Check, trials: &[&'a Observation], dead: &[&LateService]) -> Tally<'a> {
        let mut tally = Tally {
            check,
            seen: Vec::new(),
            missed: 0,
            unknown: Vec::new(),
            happens_anyway: false,
        };
        for trial in trials {
            match check.sighting(trial, dead) {
                Sighting::Seen(evidence) => {
                    let service = trial.service().filter(|_| check == Check::SERVICE);
                    let ratio = service
                        .and_then(|service| service.compare(dead))
                        .map_or(1.0, DeadComparison::ratio);
                    tally.seen.push((trial, evidence, ratio));
                }
                Sighting::Absent => tally.missed += 1,
                Sighting::Undecided(reason) => tally.unknown.push(reason),
            }
        }
        tally.seen.sort_by(|a, b| a.2.total_cmp(&b.2));
        tally
    }

    /// Returns whether a trial has shown a wrong history or a crash. Noise causes neither, so one trial is proof.
    pub(super) fn is_proof(&self) -> bool {
        matches!(self.check, Check::History | Check::Crash) && !self.seen.is_empty()
    }

    fn trials(&self) -> usize {
        self.seen.len() + self.missed + self.unknown.len()
    }

    /// Noise rarely causes a severe loss, so two trials with one confirm it.
    pub(super) fn standing(&self) -> Standing {
        let (seen, severe) = (
            self.seen.len(),
            self.seen
                .iter()
                .filter(|(.., ratio)| *ratio < SEVERE_THROUGHPUT)
                .count(),
        );
        let needed = if self.happens_anyway {
            MAX_TRIALS
        } else {
            SIGHTINGS
        };
        if self.is_proof() || seen >= needed || severe >= 2 {
            Standing::Confirmed
        } else if seen == 0 && self.missed == 0 {
            Standing::Undecided(self.unknown.last().cloned().unwrap_or_default())
        } else if seen == 0 || (seen == 1 && severe == 0 && self.missed >= MISSES) {
            Standing::Fine
        } else if self.trials() < MAX_TRIALS {
            Standing::Suspected
        } else {
            Standing::Undecided(self.suspicion())
        }
    }

    /// Returns whether another trial would help. A proof is repeated to learn how often it happens.
    pub(super) fn wants_trial(&self) -> bool {
        match self.standing() {
            Standing::Fine => false,
            Standing::Suspected => true,
            Standing::Confirmed => self.seen.len() < 2 && self.trials() < MAX_TRIALS,
            Standing::Undecided(_) => self.trials() < MAX_ATTEMPTS,
        }
    }

    pub(super) fn suspicion(&self) -> String {
        format!(
            "`{}` was seen in {} of {} trials, which does not confirm it",
            self.check.name(),
            self.seen.len(),
            self.trials()
        )
    }

    /// Returns the median of the trials that show the harm.
    pub(super) fn typical(&self) -> Option<&(&'a Observation, String, f64)> {
        self.seen.get(self.seen.len() / 2)
    }

    /// Returns the cause with the most signatures. Without any, a slow leader that was not replaced is the cause,
    /// because killing it would have helped.
    pub(super) fn cause(&self) -> Option<Cause> {
        let trials = || self.seen.iter().map(|(trial, ..)| trial);
        let count = |cause: &Cause| {
            trials()
                .filter(|trial| trial.diagnosis.causes.contains_key(cause))
                .count()
        };
        let signed = Cause::ALL
            .into_iter()
            .rev()
            .filter(|cause| 2 * count(cause) >= self.seen.len())
            .max_by_key(count);
        let kept_leader = trials().all(|trial| trial.keeps_slow_leader());
        trials()
            .find_map(|trial| trial.cause)
            .or(signed)
            // An election that comes this late ends the loss instead of causing it.
            .filter(|cause| !(kept_leader && *cause == Cause::Election))
            .or(kept_leader.then_some(Cause::SlowLeader))
    }

    pub(super) fn harm(&self) -> Harm {
        match self.check {
            Check::History => Harm::WrongData,
            Check::Crash => Harm::Crash,
            Check::Never(Symptom::MemoryGrowth | Symptom::StaysBehind | Symptom::StaysSlow) => {
                Harm::LastingDamage
            }
            Check::Never(Symptom::NeedlessElection) => Harm::NeedlessElection,
            Check::Never(Symptom::WorseThanDead)
                if self.typical().is_some_and(|(.., ratio)| *ratio >= OUTAGE) =>
            {
                Harm::Slowdown
            }
            Check::Never(Symptom::WorseThanDead | Symptom::StaysDown) => Harm::Outage,
        }
    }
}

/// Returns the gap in coverage that an invalid trial leaves. A fault without effect proves nothing, unless the system
/// needs no disk.
pub(super) fn gap_of(
    trial: &Observation,
    target: &dyn Target,
    is_disk_fault: bool,
) -> Option<Coverage> {
    let (cause, reason) = trial.invalid.clone()?;
    Some(match cause {
        InvalidCause::Impossible => Coverage::NotPossible(reason),
        InvalidCause::NoEffect if is_disk_fault && target.guarantee() == WriteGuarantee::Memory => {
            Coverage::NotApplicable("the system keeps its data in memory".to_owned())
        }
        _ => Coverage::Undecided(reason),
    })
}
