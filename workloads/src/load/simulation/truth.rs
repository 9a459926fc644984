//! The objectives of a seed with their true answers, which come from the system's hidden state alone.

use evidence::Symptom;
use rand::prelude::*;

use super::scenario::Scenario;
use super::system::{Scope, Trouble};
use super::trial::{Objective, Trials};

/// A difference can be told if this many requests that could show it are due within it, in each trial.
const TELLING_REQUESTS: f64 = 10.0;

/// The length of the recovery phase in seconds, which must outlast its bound by 5 s.
const PLANNED_RECOVERY: f64 = 10.0;

#[derive(Debug)]
pub(super) struct Question {
    pub(super) objective: Objective,
    pub(super) holds: bool,
    /// Whether the trials have enough requests and enough time to tell the truth from the bound.
    pub(super) can_be_told: bool,
}

impl Question {
    pub(super) fn all(scenario: &Scenario, trials: &Trials, random: &mut StdRng) -> Vec<Question> {
        let truth = Truth(scenario);
        if scenario.system.trouble == Trouble::Forget {
            return vec![truth.linearizable()];
        }
        let all = [
            truth.outage(random),
            truth.recovery(random),
            truth.max(trials.slowest, random),
            truth.stays_slow(),
            truth.stays_down(),
        ];
        all.into_iter().flatten().collect()
    }
}

struct Truth<'a>(&'a Scenario);

/// Draws a bound that lies a factor of 1.1 to 2 below the `least` or above the `most` that is true. Also returns whether it holds.
fn bound([least, most]: [f64; 2], random: &mut StdRng) -> Option<(f64, bool)> {
    let factor = random.random_range(1.1..2.0);
    if least > 0.0 && (most.is_infinite() || random.random()) {
        Some((least.min(8.0) / factor, false))
    } else {
        most.is_finite().then_some((most * factor, true))
    }
}

impl Truth<'_> {
    fn length(&self) -> f64 {
        self.0.system.episode.end - self.0.system.episode.start
    }

    /// Whether the episode leaves some kind of request without any service.
    fn is_total(&self) -> bool {
        let system = &self.0.system;
        matches!(system.scope, Scope::All | Scope::Kind(_))
            && !matches!(system.trouble, Trouble::Slow(_))
    }

    fn has_enough_requests(&self, seconds: f64) -> bool {
        self.0.rate * self.0.affected_share() * seconds >= TELLING_REQUESTS
    }

    /// To clear a system takes requests of every kind, and to accuse it only those that the episode affects.
    fn can_tell(&self, holds: bool, seconds: f64) -> bool {
        let writes = self.0.workload.write.fraction();
        let rarest = if writes < 1.0 {
            writes.min(1.0 - writes)
        } else {
            1.0
        };
        self.has_enough_requests(seconds)
            && (!holds || self.0.rate * rarest * seconds >= TELLING_REQUESTS)
    }

    /// For how long after the episode its requests can keep clients waiting.
    fn aftermath(&self) -> f64 {
        let system = &self.0.system;
        match system.trouble {
            _ if self.length() == 0.0 => system.slowest(),
            Trouble::Swallow => self.0.workload.timeout.as_secs_f64(),
            Trouble::Slow(factor) => factor * system.slowest(),
            _ => system.slowest(),
        }
    }

    /// Whether a part of the system that is down is an outage is a matter of opinion, so both answers count as true.
    fn outage(&self, random: &mut StdRng) -> Option<Question> {
        let (system, fault) = (&self.0.system, &self.0.fault);
        let is_under_fault = system.episode.end > fault.start;
        let (least, most) = match system.trouble {
            Trouble::Slow(_) => (0.0, self.aftermath()),
            _ if self.is_total() && is_under_fault => {
                (self.length(), self.length() + system.slowest())
            }
            _ => (0.0, self.length() + self.aftermath()),
        };
        // Shorter outages are no question that a user has.
        let (bound, holds) = bound([least, most.max(0.1)], random)?;
        let seen = self.0.end() - system.episode.start;
        let can_be_told = if holds {
            // Where a part of the system is slow or down, the truth itself is uncertain by that much.
            self.has_enough_requests(bound - most)
                && seen > bound
                && bound > 2.0 * self.aftermath().min(most - least)
        } else {
            self.has_enough_requests(least.min(seen) - bound)
        };
        Some(Question {
            objective: Objective::AtMost("outage", bound),
            holds,
            can_be_told,
        })
    }

    fn recovery(&self, random: &mut StdRng) -> Option<Question> {
        self.0.phases.get(2)?;
        let least = (self.0.system.episode.end - self.0.fault.end).max(0.0);
        let most = (self.0.system.episode.end + self.aftermath() - self.0.fault.end).max(0.0);
        let (bound, holds) = bound([least, most.max(1.0)], random)?;
        let distance = if holds {
            bound - most
        } else {
            least.min(PLANNED_RECOVERY) - bound
        };
        (bound <= PLANNED_RECOVERY - 5.0).then(|| Question {
            objective: Objective::AtMost("recovery", bound),
            holds,
            can_be_told: self.can_tell(holds, distance),
        })
    }

    fn max(&self, slowest: [f64; 2], random: &mut StdRng) -> Option<Question> {
        let (bound, holds) = bound(slowest, random)?;
        let seen = self.0.end() - self.0.system.episode.start;
        Some(Question {
            objective: Objective::AtMost("max", bound),
            holds,
            can_be_told: self.has_enough_requests(self.length().min(seen).max(f64::from(holds)))
                && (holds || seen > bound),
        })
    }

    fn stays_slow(&self) -> Option<Question> {
        self.0.phases.get(2)?;
        let end = self.0.system.episode.end;
        let holds = end + self.aftermath() < self.0.end() - 3.0;
        (holds || end.is_infinite()).then(|| Question {
            objective: Objective::Never(Symptom::StaysSlow),
            holds,
            can_be_told: self.can_tell(holds, 3.0),
        })
    }

    fn stays_down(&self) -> Option<Question> {
        let (episode, fault) = (&self.0.system.episode, &self.0.fault);
        let middle = f64::midpoint(fault.start, fault.end);
        let holds = self.length() == 0.0 || episode.end + self.aftermath() < middle;
        let is_down = self.is_total() && episode.start < middle && episode.end >= fault.end;
        (holds || is_down).then(|| Question {
            objective: Objective::Never(Symptom::StaysDown),
            holds,
            can_be_told: self.can_tell(holds, 1.0),
        })
    }

    /// depbench writes ten keys a second for this purpose, whatever the load is.
    fn linearizable(&self) -> Question {
        let holds = self.length() == 0.0;
        Question {
            objective: Objective::Linearizable,
            holds,
            can_be_told: holds
                || 10.0 * self.0.affected_share() * self.length() >= TELLING_REQUESTS,
        }
    }
}
