//! Compares two selections of samples. Whatever is judged, said or drawn about a ratio starts here.
//!
//! The selections alone determine the method, so the same samples give the same ratio, whichever command asks:
//!
//! | the subject and its reference | the method |
//! |---|---|
//! | a phase and its baseline | the quotient of their geometric means over the trials (`contrast`) |
//! | two cells of one run, such as a candidate and its reference | that quotient over the trials with the same number |
//! | the effects of the faults on two cells | the quotient of their ratios to their own baselines |
//! | two runs | Welch's interval |

mod absolute;
mod contrast;
mod flattery;
mod selection;

pub(crate) use contrast::Contrast;
pub use selection::Selection;
pub(crate) use selection::value;

use records::{InvalidCause, Ops};
use vocab::ids::Phase;

use crate::cell::CellEvidence;
use crate::crashes::Crashes;
use crate::failures::{FailureCount, Failures};
use crate::metric::Metric;
use crate::ratio::{Looks, Mean, Ratio};
use crate::stored::{MetricSamples, welch};
use crate::summary::judged_operations;
use crate::trial::TrialAnalysis;

/// The evidence of how a subject differs from its reference.
#[derive(Debug, Clone, Copy)]
pub struct Comparison<'a> {
    subject: Selection<'a>,
    reference: Selection<'a>,
    /// Whether the subject's own values take the place of its ratios.
    is_absolute: bool,
    /// Whether each side is first divided by its own baseline.
    is_relative: bool,
}

impl<'a> Comparison<'a> {
    /// The label that tells a candidate from its reference.
    pub const SIDE: &'static str = "side";

    /// Compares two selections.
    pub fn of(subject: Selection<'a>, reference: Selection<'a>) -> Comparison<'a> {
        Comparison {
            subject,
            reference,
            is_absolute: false,
            is_relative: false,
        }
    }

    /// Returns a comparison whose ratios are the values of the subject, in the unit of each metric.
    #[must_use]
    pub fn absolute(self) -> Comparison<'a> {
        Comparison {
            is_absolute: true,
            ..self
        }
    }

    /// Returns a comparison of what the faults did to two cells.
    #[must_use]
    pub fn relative(self) -> Comparison<'a> {
        Comparison {
            is_relative: true,
            ..self
        }
    }

    /// Whether [`Comparison::ratio`] returns absolute values.
    pub fn is_absolute(self) -> bool {
        self.is_absolute
    }

    /// Returns the ratio of the subject to the reference. For [`Metric::Errors`], it is the subject's share of failed requests.
    pub fn ratio(self, metric: &Metric, ops: Ops) -> Option<Ratio> {
        if let (Selection::Phase(own, phase), Selection::Phase(other, _)) =
            (self.subject, self.reference)
            && self.is_relative
            && *metric != Metric::Errors
        {
            let [own, other] = [own, other].map(|cell| cell.comparison(phase).ratio(metric, ops));
            return own?.over(other?);
        }
        let mut ratio = self.as_loaded(metric, ops)?;
        let best = self.with_enough_clients(metric, ops);
        ratio.doubts.few_clients = best
            .filter(|best| metric.worse(*best, ratio.estimate) == ratio.estimate)
            .map(|best| (best.min(ratio.estimate), best.max(ratio.estimate)));
        let cell = self
            .own_cell()
            .filter(|_| self.subject.phase() > Phase::Baseline);
        ratio.doubts.mild_fault = cell.and_then(CellEvidence::negligible_loss).map(|_| {
            if metric.more_is_better() {
                (0.0, ratio.estimate)
            } else {
                (ratio.estimate, f64::INFINITY)
            }
        });
        Some(ratio)
    }

    /// Returns the best ratio that more clients could bring about, if they were too few.
    fn with_enough_clients(self, metric: &Metric, ops: Ops) -> Option<f64> {
        let shortage = self.own_cell()?.client_shortage(self.subject.phase())?;
        let best = shortage.best(metric, ops)?;
        if self.is_absolute || *metric == Metric::Errors {
            return Some(best);
        }
        Some(best / self.values(metric, ops)[1]?)
    }

    fn as_loaded(self, metric: &Metric, ops: Ops) -> Option<Ratio> {
        if self.is_absolute && *metric != Metric::Errors {
            return self.level(metric, ops);
        }
        let sides = [self.subject, self.reference];
        let ratio = match (sides.map(|side| side.stored(metric, ops)), self.own_cell()) {
            ([Some(after), Some(before)], _) => {
                welch::ratio(before, after, self.looks()).map(|mut ratio| {
                    // What flatters both runs alike cancels.
                    let harm = after
                        .reservation
                        .map(|harm| harm / before.reservation.unwrap_or(1.0));
                    ratio.doubts.unsteady_baseline =
                        harm.and_then(|harm| ratio.worsened(harm, metric));
                    ratio
                })
            }
            _ if *metric == Metric::Errors => {
                Ratio::of_failures(&self.subject.not_served(ops)?, self.looks())
            }
            (_, Some(cell)) => self.to_own_baseline(cell, metric, ops),
            // The cells of a run come in random order, so noise cannot favour either.
            (_, None) => Ratio::of_pairs(&self.pairs(metric, ops), metric, self.looks()),
        };
        Some(ratio?.based_on(sides.map(|side| side.requests(metric, ops)), metric))
    }

    /// Returns the values of the subject and of the reference, whose quotient is the ratio.
    pub fn values(self, metric: &Metric, ops: Ops) -> [Option<f64>; 2] {
        let pairs = match self.own_cell() {
            Some(cell) => Contrast::of(cell, self.subject.phase(), metric, ops).values(),
            None => self.pairs(metric, ops),
        };
        let row = Mean::of(metric).row(&pairs);
        [(0, self.subject), (1, self.reference)].map(|(index, side)| {
            match side.stored(metric, ops) {
                Some(samples) => samples.centre(),
                None => Some(row?[index]),
            }
        })
    }

    /// Returns the failed requests of both sides.
    ///
    /// A baseline with very many failures makes its trial invalid. If the other side was valid, the set-up is not to blame, so
    /// those failures count. Otherwise the worst candidates would escape the verdict.
    pub fn failures(self, ops: Ops) -> Failures {
        let trials = match [self.subject, self.reference] {
            [
                Selection::Phase(subject, phase),
                Selection::Phase(reference, other_phase),
            ] => {
                let counts = subject.trials.iter().filter_map(|trial| {
                    let other = same_number(reference.trials.iter(), trial)?;
                    let counts = match [trial, other].map(|trial| trial.record.invalid_cause()) {
                        [None, None] => true,
                        [None, Some(InvalidCause::Unhealthy)]
                        | [Some(InvalidCause::Unhealthy), None] => phase == Phase::Baseline,
                        _ => false,
                    };
                    let own = FailureCount::of(trial.comparable(phase, ops)?).filter(|_| counts);
                    own.zip(FailureCount::of(other.comparable(other_phase, ops)?))
                });
                counts.unzip().into()
            }
            sides => sides.map(|side| match side {
                Selection::Stored { cell, phase, .. } => cell.failures(phase, ops).to_vec(),
                Selection::Phase(..) | Selection::Line(..) => Vec::new(),
            }),
        };
        Failures {
            trials,
            looks: self.looks(),
        }
    }

    /// Returns the crashes of the subject and of the reference. A run that has stopped crashing is compared with the surviving
    /// trials of the earlier run, because that can only be to its disadvantage.
    pub fn crashes(self) -> [Option<Crashes>; 2] {
        match (self.subject.crashes(), self.reference) {
            (None, Selection::Stored { .. }) => [None, None],
            (own, reference) => [own, reference.crashes()],
        }
    }

    /// Returns all operations together, and then each kind of a mix that is frequent enough to be judged by itself.
    pub fn kinds(self) -> Vec<Ops> {
        match self.reference {
            Selection::Phase(cell, phase) => {
                let trials = cell.valid_trials().count().max(1) as u64;
                let kinds = cell.phases.iter().filter(|summary| summary.phase == phase);
                judged_operations(kinds.map(|summary| (summary.ops, summary.n / trials)))
            }
            _ => vec![Ops::All],
        }
    }

    /// The cell, if it is compared with its own baseline.
    fn own_cell(self) -> Option<&'a CellEvidence> {
        match (self.subject, self.reference) {
            (Selection::Phase(cell, _), Selection::Phase(other, Phase::Baseline))
                if std::ptr::eq(cell, other) =>
            {
                Some(cell)
            }
            _ => None,
        }
    }

    fn looks(self) -> Looks {
        Looks::of(self.subject.is_sequential() || self.reference.is_sequential())
    }

    /// Returns a pair for each number of a trial that is valid on both sides. Its values are NaN if it cannot be compared.
    fn pairs(self, metric: &Metric, ops: Ops) -> Vec<[f64; 2]> {
        let references = self.reference.trials(metric, ops);
        // Only a candidate may be better than a reference that served nothing.
        let is_candidate = self.subject.side() != self.reference.side();
        let trials = self.subject.trials(metric, ops).into_iter();
        let pairs = trials.filter_map(|(number, own)| match own.zip(*references.get(&number)?) {
            Some((own, other)) if is_candidate || other.0.is_normal() => Some([own.0, other.0]),
            // A pair that lacks only one kind of operation had no such request, so it hides nothing.
            None if ops != Ops::All => None,
            _ => Some([f64::NAN; 2]),
        });
        pairs.collect()
    }

    fn to_own_baseline(self, cell: &CellEvidence, metric: &Metric, ops: Ops) -> Option<Ratio> {
        if self.subject.phase() <= Phase::Baseline || matches!(metric, Metric::Trace(_)) {
            return None;
        }
        Contrast::of(cell, self.subject.phase(), metric, ops).ratio(self.looks())
    }
}

fn same_number<'a>(
    mut trials: impl Iterator<Item = &'a TrialAnalysis>,
    trial: &TrialAnalysis,
) -> Option<&'a TrialAnalysis> {
    trials.find(|other| other.record.setup.id.number == trial.record.setup.id.number)
}

impl CellEvidence {
    /// Compares a phase with the time without faults.
    pub fn comparison(&self, phase: Phase) -> Comparison<'_> {
        Comparison::of(
            Selection::Phase(self, phase),
            Selection::Phase(self, Phase::Baseline),
        )
    }

    /// Returns a ratio of [`CellEvidence::comparison`] for all operations together.
    pub fn ratio(&self, metric: &Metric, phase: Phase) -> Option<Ratio> {
        self.comparison(phase).ratio(metric, Ops::All)
    }

    /// Divides a metric by that of `reference` in the same phase. Returns `None` if a trial crashed or could not be compared,
    /// because the others alone would flatter its cell.
    pub fn ratio_to(
        &self,
        reference: &CellEvidence,
        metric: &Metric,
        phase: Phase,
    ) -> Option<Ratio> {
        let comparison = Comparison::of(
            Selection::Phase(self, phase),
            Selection::Phase(reference, phase),
        );
        let mut ratio = comparison.ratio(metric, Ops::All)?;
        let cells = [reference, self];
        // The ratio stands beside the values of both cells, so it must rest on all of their trials.
        if cells
            .iter()
            .any(|cell| cell.valid_trials().count() > ratio.count + ratio.not_compared)
            || ratio.unserved > 0
        {
            let [before, after] =
                cells.map(|cell| MetricSamples::of(cell, metric, None, phase, false));
            let (before, after) = before.zip(after)?;
            let single = Ratio::single(after.centre()? / before.centre()?);
            ratio = Ratio {
                not_compared: ratio.not_compared,
                ..welch::ratio(&before, &after, comparison.looks()).unwrap_or(single)
            };
        }
        (ratio.not_compared == 0 && comparison.crashes() == [None, None]).then_some(ratio)
    }
}
