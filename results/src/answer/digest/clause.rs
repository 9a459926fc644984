//! The forms in which a headline speaks of one cell. Each is made from that cell alone, and lists the measures that it quotes.

use evidence::{Metric, Ratio, Symptom};
use records::Ops;
use verdict::{BoundVerdict, CellAnalysis};
use vocab::ids::Phase;

use super::harm::{client_shortage, outage_afterwards, suffered, too_few_clients};
use super::measure::Measure;
use super::subject::Subject;
use crate::answer::change::{in_brief, with_size};

/// Healthy systems have gaps of up to this many milliseconds between their answers, so such an outage is no finding of its own.
const BRIEF_OUTAGE_MS: f64 = 250.0;

/// The place of a clause in its headline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// There is no other clause, so there is room for an interval and for a second fact.
    Only,
    /// The clause has to name its subject.
    Beside,
    /// The clause before has named the subject.
    Following,
}

pub(super) struct Clause {
    pub(super) words: String,
    /// What the table must show.
    pub(super) quoted: Vec<Measure>,
    /// Whether a later clause can refer to the subject with "that" or "it".
    pub(super) names_subject: bool,
}

impl Clause {
    /// Describes a cell, which it calls `system`. The `measure` is that of the subject, if it has one.
    pub(super) fn of(
        subject: &Subject<'_>,
        measure: Option<&Measure>,
        (cell, system): (&CellAnalysis, &str),
        place: Place,
    ) -> Clause {
        let clause = |words, names_subject| Clause {
            words,
            quoted: Vec::from_iter(measure.cloned()),
            names_subject,
        };
        let verdict = subject.verdict(cell);
        if let Some(crashes) = cell.crashes() {
            return clause(format!("{system} {crashes}"), false);
        }
        let Some(measure) = measure else {
            let verdict = verdict.unwrap_or(BoundVerdict::Undecided);
            return clause(judged(subject, verdict, system, place), true);
        };
        // Too few clients say nothing about the system, unless more of them could not have changed the finding.
        let is_open = verdict.map_or(measure.metric != Metric::Outage, |verdict| {
            verdict == BoundVerdict::Undecided
        });
        if let Some(shortage) = client_shortage(cell).filter(|_| is_open) {
            return clause(too_few_clients(shortage, system), false);
        }
        let is_endless = measure
            .read(cell)
            .is_some_and(|found| found.estimate.is_infinite());
        if measure.metric == Metric::Recovery && is_endless {
            let words = format!("{system} had not recovered when the load ended");
            return clause(words, false);
        }
        let mut clause = clause(named(measure, system, place), true);
        clause.add_value(cell, measure, verdict, place);
        if place == Place::Only && is_endless {
            clause.add_errors(cell, measure);
        } else if place == Place::Only && *measure == Measure::of(Metric::Outage, Phase::Fault) {
            clause.add_to_outage(subject, cell, measure);
        }
        // The mean of the other trials would read like the whole result.
        if let Some(found) = measure
            .read(cell)
            .filter(|found| found.unserved > 0 && found.estimate.is_normal())
        {
            let Ratio {
                unserved, count, ..
            } = found;
            let verb = if unserved == 1 { "was" } else { "were" };
            let remark = format!(" ({unserved} of its {count} trials {verb} not served)");
            clause.words += &remark;
        }
        clause
    }

    /// Appends what a measure was.
    fn add_value(
        &mut self,
        cell: &CellAnalysis,
        measure: &Measure,
        verdict: Option<BoundVerdict>,
        place: Place,
    ) {
        let words = match measure.read(cell) {
            None if measure.is_absolute => "could not be measured".to_owned(),
            None => "could not be compared with its baseline".to_owned(),
            Some(found) if found.estimate.is_infinite() => {
                format!("was too high to measure{}", afterwards(measure))
            }
            Some(found) => value(measure, found, verdict, place),
        };
        self.words.extend([" ", &words]);
    }

    /// Appends the share of the requests that were not served, if some were counted.
    fn add_errors(&mut self, cell: &CellAnalysis, measure: &Measure) {
        let errors = Measure {
            ops: measure.ops,
            ..Measure::of(Metric::Errors, measure.phase)
        };
        if let Some(share) = errors.read(cell).filter(|share| share.estimate > 0.0) {
            let share = errors.show(share.estimate);
            self.words += &[", because ", &share, " of the requests were not served"].concat();
            self.quoted.push(errors);
        }
    }

    /// Appends the fact without which the length of an outage would make the fault look milder than it was.
    fn add_to_outage(&mut self, subject: &Subject<'_>, cell: &CellAnalysis, measure: &Measure) {
        let is_brief = |found: Ratio| found.estimate < BRIEF_OUTAGE_MS;
        let result = subject.judged(cell);
        if let Some((ms, _)) = result.and_then(|result| outage_afterwards(cell, result)) {
            let later = Measure::of(Metric::Outage, Phase::Recovery);
            self.words += &[" during the fault, but ", &later.show(ms), " afterwards"].concat();
            self.quoted.push(later);
        } else if cell.symptom(Symptom::StaysDown).is_some() {
            self.words += ", and it was not back when the fault ended";
        } else if let Some(harm) =
            suffered(cell).filter(|_| result.is_none() && measure.read(cell).is_some_and(is_brief))
        {
            self.words += &[", but its ", &harm.noun()].concat();
            self.add_value(cell, &harm, None, Place::Beside);
            self.quoted.push(harm);
        }
    }
}

/// The form of an objective that has no number.
fn judged(subject: &Subject<'_>, verdict: BoundVerdict, system: &str, place: Place) -> String {
    let Subject::Absence(absence) = subject else {
        return match verdict {
            BoundVerdict::Inside => format!("the sampled answers of {system} were linearizable"),
            BoundVerdict::Undecided => {
                format!("it is undecided whether the answers of {system} were linearizable")
            }
            BoundVerdict::Outside => format!("{system} gave answers that are not linearizable"),
        };
    };
    let did = match verdict {
        BoundVerdict::Inside => "met",
        BoundVerdict::Undecided => "was not shown to meet",
        BoundVerdict::Outside => "broke",
    };
    match place {
        Place::Following => format!("{system} {did} it"),
        _ => format!("{system} {did} the objective that {}", absence.in_words()),
    }
}

/// Names a measure of a system, as in `the p99 of etcd for read requests`.
fn named(measure: &Measure, system: &str, place: Place) -> String {
    let name = match place {
        Place::Following => format!("that of {system}"),
        _ => format!("the {} of {system}", measure.noun()),
    };
    match measure.ops {
        Ops::All => name,
        kind => format!("{name} for {kind} requests"),
    }
}

/// A ratio of which nothing was expected is put into words. If a bound is undecided, its interval says why.
fn value(measure: &Measure, found: Ratio, verdict: Option<BoundVerdict>, place: Place) -> String {
    let is_open = place == Place::Only && verdict == Some(BoundVerdict::Undecided);
    let amount = match found.interval.filter(|_| is_open) {
        _ if verdict.is_none() && !measure.is_absolute && place == Place::Only => {
            return with_size(found);
        }
        _ if verdict.is_none() && !measure.is_absolute => return in_brief(found),
        Some((0.0, f64::INFINITY)) => return "was not measured precisely enough".to_owned(),
        Some((low, f64::INFINITY)) => format!("at least {}", measure.show(low)),
        Some((low, high)) => format!("between {} and {}", measure.show(low), measure.show(high)),
        None => measure.show(found.estimate),
    };
    let base = if measure.is_absolute {
        ""
    } else {
        " times normal"
    };
    format!("was {amount}{base}{}", afterwards(measure))
}

fn afterwards(measure: &Measure) -> &'static str {
    match measure.phase {
        Phase::Recovery if measure.metric != Metric::Recovery => " afterwards",
        _ => "",
    }
}
