//! Tries other forms of a scenario that was fine. The first form that is not fine takes its place, under the same name.

use results::audit::{Coverage, ScenarioResult};
use vocab::ids::CellId;

use super::{Assessment, Placement, Purpose, checks};
use crate::audit::profile::Profile;
use crate::plan::ShuffleRng;

/// With this many variations of a scenario, the factors of a range of one to five lie about a quarter apart.
const MAX_VARIATIONS: usize = 8;
/// Steps of the golden ratio cover a range evenly, however early they stop.
const GOLDEN_STEP: f64 = 0.618_034;
/// The number of bisection steps towards the most severe fault that a leader outlasts.
const SOFTENING_STEPS: usize = 2;

fn is_fine(result: &ScenarioResult) -> bool {
    result.findings.is_empty() && result.coverage == Coverage::Complete
}

impl Assessment<'_> {
    /// A fault that gets the leader replaced says nothing about a milder one that leaves it in place, so that is tried too.
    pub(super) fn soften(
        &mut self,
        result: ScenarioResult,
        placement: Placement<'_>,
        profile: &Profile,
    ) -> ScenarioResult {
        if !is_fine(&result) || !self.has_replaced_leader(&result.id) {
            return result;
        }
        let (mut kept, mut replaced) = (0.0, 1.0);
        for _ in 0..SOFTENING_STEPS {
            let severity = f64::midpoint(kept, replaced);
            let id = format!("softened-{}-{severity}", result.id);
            let scenario = self.scenario(placement, profile, &id).ok();
            let Some(scenario) = scenario.and_then(|scenario| scenario.softened(severity)) else {
                break;
            };
            let softened = self.examine(result.clone(), Ok(scenario));
            if !is_fine(&softened) {
                return softened;
            } else if self.has_replaced_leader(&id) {
                replaced = severity;
            } else {
                kept = severity;
            }
        }
        result
    }

    fn has_replaced_leader(&self, cell: &str) -> bool {
        let mut trials = self.evidence.trials(&CellId::new(cell)).iter();
        trials.any(|trial| trial.hit_leader() && trial.leader_changed_after.is_some())
    }

    /// Tries a scenario that was fine with other times.
    pub(super) fn vary(
        &mut self,
        mut result: ScenarioResult,
        placement: Placement<'_>,
        profile: &Profile,
    ) -> ScenarioResult {
        let Some([from, to]) = placement.template.vary.filter(|_| is_fine(&result)) else {
            return result;
        };
        let start =
            ShuffleRng::new(self.subject.experiment.spec.seed).draw() as f64 / u64::MAX as f64;
        let mut profile = profile.clone();
        for number in 1..=MAX_VARIATIONS {
            profile.stretch =
                from * (to / from).powf((start + GOLDEN_STEP * number as f64).fract());
            let Ok(scenario) = self.scenario(
                placement,
                &profile,
                &format!("varied-{}-{number}", result.id),
            ) else {
                continue;
            };
            let trials = self.evidence.trials(&scenario.cell.id);
            if trials.is_empty() {
                self.want(Purpose::Vary(number), scenario.cell, scenario.is_light);
            } else if checks::has_suspect(&scenario, trials) {
                let varied = self.examine(result.clone(), Ok(scenario));
                if !is_fine(&varied) {
                    return varied;
                }
                result.variations += 1;
            } else if trials[0].invalid.is_none() {
                result.variations += 1;
            }
        }
        result
    }
}
