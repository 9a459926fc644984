//! A quantity that can be read from any cell. A headline quotes it, and the table has a row for it.

use evidence::{Comparison, Metric, Ratio, Selection};
use records::Ops;
use verdict::{CellAnalysis, ExpectationResult};
use vocab::ids::Phase;

use crate::answer::change::number;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Measure {
    pub(super) metric: Metric,
    pub(super) ops: Ops,
    pub(super) phase: Phase,
    /// Whether the value itself is meant, and not its ratio to the baseline.
    pub(super) is_absolute: bool,
}

impl Measure {
    /// Measures all requests together, as a ratio wherever that has a meaning.
    pub(super) fn of(metric: Metric, phase: Phase) -> Measure {
        Measure {
            is_absolute: metric.is_always_absolute() || phase == Phase::Baseline,
            metric,
            ops: Ops::All,
            phase,
        }
    }

    /// Returns what has decided the verdict on a bound.
    pub(super) fn judged(result: &ExpectationResult) -> Measure {
        Measure {
            metric: result.expectation.of.clone(),
            ops: result.ops,
            phase: result.expectation.during,
            is_absolute: result.expectation.is_absolute(),
        }
    }

    pub(super) fn read(&self, cell: &CellAnalysis) -> Option<Ratio> {
        let comparison = cell.comparison(self.phase);
        if self.is_absolute {
            comparison.absolute().ratio(&self.metric, self.ops)
        } else {
            comparison.ratio(&self.metric, self.ops)
        }
    }

    /// Whether the trials show that two cells differ in this measure.
    pub(super) fn tells_apart(&self, a: &CellAnalysis, b: &CellAnalysis) -> bool {
        // The interval of a share never reaches zero, so it would set one burst of errors apart from none.
        if self.metric == Metric::Errors {
            return [[a, b], [b, a]].into_iter().any(|cells| {
                let [own, other] = cells.map(|cell| Selection::Phase(cell, self.phase));
                let excess = Comparison::of(own, other).failures(self.ops).excess(0.0);
                excess.is_some_and(|(low, _)| low > 0.0)
            });
        }
        // Without faults, the table also divides one cell by the other.
        let equal = Ratio {
            interval: Some((1.0, 1.0)),
            ..Ratio::single(1.0)
        };
        let between =
            (self.phase == Phase::Baseline).then(|| a.ratio_to(b, &self.metric, self.phase));
        let pairs = [
            self.read(a).zip(self.read(b)),
            between.flatten().zip(Some(equal)),
        ];
        pairs.into_iter().flatten().any(|(a, b)| a.is_apart_from(b))
    }

    /// Formats a value with its unit, or a ratio as a bare number.
    pub(super) fn show(&self, value: f64) -> String {
        if self.is_absolute {
            self.metric.show(value)
        } else {
            number(value)
        }
    }

    /// The name in a table. Measures with the same title share their row.
    pub(super) fn title(&self) -> String {
        let name = match (&self.metric, self.phase) {
            (Metric::Recovery, _) => self.metric.in_words(),
            (metric, Phase::Recovery) => format!("{metric} afterwards"),
            (metric, _) => metric.to_string(),
        };
        match self.ops {
            Ops::All => name,
            kind => format!("{kind} {name}"),
        }
    }

    /// The name in a sentence.
    pub(super) fn noun(&self) -> String {
        match self.metric {
            Metric::Recovery => "recovery time".to_owned(),
            Metric::Errors => "error rate".to_owned(),
            _ => self.metric.in_words(),
        }
    }
}

/// Appends the measures that have no row yet.
pub(super) fn add_new(all: &mut Vec<Measure>, more: impl IntoIterator<Item = Measure>) {
    for measure in more {
        if all.iter().all(|known| known.title() != measure.title()) {
            all.push(measure);
        }
    }
}
