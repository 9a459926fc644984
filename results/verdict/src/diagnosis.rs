//! Combines the signatures of single trials into the diagnosis of a cell.

use evidence::{Cause, Metric, NOTICEABLE_SPEED, Symptom, TrialAnalysis};
use serde::Serialize;
use vocab::ids::{NodeName, Phase};

use crate::bound::{Bound, BoundVerdict};
use crate::cell::CellAnalysis;
use crate::sightings::{Repeated, observed_trials, repeated, symptom};

/// The ratios beyond which a fault has hurt. The first applies if the interval or all trials agree, and the second to a
/// single trial. A single trial needs at least twice the harm, because nothing else guards it against noise. The p99
/// depends on few requests, so it gets the widest margins.
const HURT_THRESHOLDS: [(Metric, f64, f64); 4] = [
    (Metric::Throughput, NOTICEABLE_SPEED, 0.7),
    (Metric::Mean, 1.5, 3.0),
    (Metric::P50, 1.5, 2.0),
    (Metric::P99, 2.0, 5.0),
];

const MAY_BE_NOISE: &str =
    "the loss was too brief or too uneven to tell from noise; run more trials";

/// Whether the clients of a cell were worse off with the fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    Negligible,
    MayBeNoise,
    Certain,
}

/// The causes and symptoms that were found in a cell.
#[derive(Debug, Clone, Serialize)]
pub struct CellDiagnosis<'a> {
    /// Whether the clients clearly suffered. If not, no cause is looked for.
    pub hurt: bool,
    /// The likely causes.
    pub causes: Vec<Repeated<Cause>>,
    /// Why no cause is named although the numbers got worse.
    pub unknown: Option<String>,
    /// The symptoms that most trials show.
    pub symptoms: Vec<Repeated<Symptom>>,
    /// The trial that the evidence of the causes is from.
    #[serde(skip)]
    pub example: &'a TrialAnalysis,
}

impl CellAnalysis {
    /// Diagnoses the cell. Returns `None` if no member was observed under a fault.
    pub fn diagnosis(&self) -> Option<CellDiagnosis<'_>> {
        let trials = observed_trials(self);
        let valid = Vec::from_iter(trials.iter().copied().filter(|trial| trial.is_valid()));
        let loss = self.loss();
        let hurt = loss == Loss::Certain;
        let mut causes =
            Vec::from_iter(Cause::ALL.into_iter().filter(|_| hurt).filter_map(|cause| {
                repeated(cause, &valid, |diagnosis| {
                    diagnosis.causes.get(&cause).cloned()
                })
            }));
        // A shared disk or CPU makes healthy members pause. But their own extra work also slows the shared hardware, so
        // any other cause takes precedence.
        if hurt
            && causes
                .iter()
                .all(|cause| cause.name == Cause::NoSpareMember)
            && !self.not_local().is_empty()
        {
            causes.clear();
            let evidence =
                "the set-up, in which the fault also slowed the healthy nodes.".to_owned();
            causes.push(Repeated {
                name: Cause::SharedMachine,
                trials: valid.len(),
                of: valid.len(),
                evidence,
            });
        }
        // The slow member can differ between trials, so the causes quote one trial that shows as many of them as possible.
        let lacking = |trial: &TrialAnalysis| {
            let shown = &trial.diagnosis.causes;
            Vec::from_iter(causes.iter().map(|cause| !shown.contains_key(&cause.name)))
        };
        let best = valid.iter().min_by_key(|trial| lacking(trial));
        let example = best.filter(|_| !causes.is_empty()).or(trials.first())?;
        for (place, cause) in causes.iter_mut().enumerate() {
            let which = if place == 0 { "The" } else { "Another" };
            let own = example.diagnosis.causes.get(&cause.name);
            cause.evidence = format!("{which} likely cause is {}", own.unwrap_or(&cause.evidence));
        }
        let unknown = (hurt && causes.is_empty()).then(|| {
            let blind = valid.iter().find_map(|trial| trial.diagnosis.blind.clone());
            blind.unwrap_or_else(|| {
                "the report shows what each member did, but that fits no cause that depbench knows".to_owned()
            })
        });
        let unknown =
            unknown.or_else(|| (loss == Loss::MayBeNoise).then(|| MAY_BE_NOISE.to_owned()));
        let symptoms = Symptom::ALL
            .into_iter()
            .filter_map(|symptom| self.symptom(symptom))
            .collect();
        Some(CellDiagnosis {
            hurt,
            causes,
            unknown,
            symptoms,
            example,
        })
    }

    /// The symptom, if most trials have it.
    pub fn symptom(&self, name: Symptom) -> Option<Repeated<Symptom>> {
        symptom(self, name)
    }

    fn loss(&self) -> Loss {
        if self.symptom(Symptom::StaysDown).is_some() {
            return Loss::Certain;
        }
        let is_worse = |metric: &Metric, value: f64, bound: f64| {
            if metric.more_is_better() {
                value < bound
            } else {
                value > bound
            }
        };
        let broken = self
            .expectations
            .iter()
            .filter(|result| result.verdict == BoundVerdict::Outside && result.crashes().is_none());
        let broken = broken.filter(|result| {
            result.expectation.during == Phase::Fault && result.missed_without_faults.is_none()
        });
        let broken = broken.map(|result| (result.expectation.of.clone(), 1.0, 1.0));
        let losses =
            HURT_THRESHOLDS
                .into_iter()
                .chain(broken)
                .filter_map(|(metric, agreed, alone)| {
                    let ratio = self.ratio(&metric, Phase::Fault)?;
                    let is_sure = Bound::no_worse(&metric, Some(0.0)).judge(Some(ratio))
                        == BoundVerdict::Outside
                        && is_worse(&metric, ratio.estimate, agreed);
                    let bound = if ratio.count > 1 { agreed } else { alone };
                    let is_large = is_worse(&metric, ratio.range.0, bound)
                        && is_worse(&metric, ratio.range.1, bound);
                    let clear = self
                        .valid_trials()
                        .filter(|trial| trial.diagnosis.beyond_noise.contains(&metric));
                    if is_sure || (is_large && 2 * clear.count() > self.valid_trials().count()) {
                        Some(Loss::Certain)
                    } else {
                        is_large.then_some(Loss::MayBeNoise)
                    }
                });
        losses.max().unwrap_or(Loss::Negligible)
    }
}

impl CellDiagnosis<'_> {
    /// The only slow member, if the cause itself says that this member is the slow one.
    pub fn introduced_member(&self) -> Option<&NodeName> {
        match (self.causes.first()?.name, &self.example.diagnosis.slow[..]) {
            (Cause::SlowLeader | Cause::WaitsForSlowMember, [(node, _)]) => Some(node),
            _ => None,
        }
    }

    /// Describes the causes and symptoms. The result is empty if the fault did no harm.
    pub fn sentences(&self) -> Vec<String> {
        let causes = self.causes.iter().map(Repeated::text);
        let unknown = self
            .unknown
            .iter()
            .map(|reason| format!("The cause is unknown: {reason}."));
        causes
            .chain(unknown)
            .chain(self.symptoms.iter().map(Repeated::text))
            .collect()
    }
}
