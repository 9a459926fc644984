//! Whether the ratios of a cell leave out the seconds that other work disturbed.

use vocab::ids::Phase;

use crate::cell::CellEvidence;
use crate::rule::Rule;
use crate::trial::TrialAnalysis;

/// If faults meet this many times more disturbance than the time without them, they may be its cause.
const SUSPECT_FACTOR: f64 = 2.0;

impl CellEvidence {
    /// Whether the ratios of a phase rest on its quiet seconds alone. Only controls show how much disturbance comes without a fault
    /// at that point of a trial.
    pub fn leaves_out_disturbances(&self, phase: Phase) -> bool {
        let faulty = Vec::from_iter(self.valid_trials().map(|trial| (trial, phase)));
        let healthy = Vec::from_iter(self.without_faults());
        let [in_faults, otherwise] = [&faulty, &healthy].map(|phases| disturbed_share(phases));
        let are_mostly_kept = |phases: &Vec<(&TrialAnalysis, Phase)>| {
            let lost = phases
                .iter()
                .filter(|(trial, phase)| trial.is_disturbed_throughout(*phase));
            2 * lost.count() < phases.len()
        };
        Rule::QuietSeconds.applies()
            && !self.controls.is_empty()
            && in_faults + otherwise > 0.0
            && (in_faults <= SUSPECT_FACTOR * otherwise || !Rule::SuspectDisturbance.applies())
            && [&faulty, &healthy].into_iter().all(are_mostly_kept)
    }
}

fn disturbed_share(phases: &[(&TrialAnalysis, Phase)]) -> f64 {
    let are_quiet = Vec::from_iter(phases.iter().flat_map(|(trial, phase)| {
        let slots = trial.timeline.total.during(*phase).into_iter();
        slots.map(|slot| slot.left_out.is_none())
    }));
    are_quiet.iter().filter(|is_quiet| !**is_quiet).count() as f64 / are_quiet.len().max(1) as f64
}
