use results::stats::{BoundVerdict, CellAnalysis, CellDiagnosis, CellPhase, MedianRange, Ratio};
use results::table::{UNKNOWN, failed, remark, significant};
use results::{Analysis, Metric};

use crate::figure::CellLabel;

/// The column headings for [`Row::numbers`].
pub(super) const NUMBERS: [&str; 8] = [
    "operations/s",
    "p50 (ms)",
    "p99 (ms)",
    "p99 by second",
    "p99 by time",
    "p99.9 (ms)",
    "throughput vs baseline",
    "p99 vs baseline",
];

/// A line of the summary.
pub(super) struct Row {
    pub(super) cell: String,
    pub(super) phase: String,
    pub(super) errors: String,
    pub(super) numbers: [Number; NUMBERS.len()],
}

/// A formatted value, and the spread that is shown below it.
#[derive(Default)]
pub(super) struct Number {
    pub(super) value: String,
    pub(super) spread: String,
}

pub(super) fn rows(analysis: &Analysis, labels: &[CellLabel]) -> Vec<Row> {
    let mut rows = Vec::new();
    for (cell, label) in analysis.cells.iter().zip(labels) {
        let name = label.line();
        rows.extend(cell.crashes().map(|crashes| Row {
            cell: name.clone(),
            phase: crashes.to_string(),
            errors: String::new(),
            numbers: Default::default(),
        }));
        for shown in results::table::rows(cell) {
            rows.push(row(name.clone(), cell, shown));
        }
    }
    rows
}

fn row(name: String, cell: &CellAnalysis, phase: &CellPhase) -> Row {
    let ratio = |metric| {
        let ratio = cell.ratio(&metric, phase.phase)?;
        let mut number = of_ratio(ratio);
        number.spread += &remark(cell, &metric, &ratio);
        Some(number)
    };
    let level = |metric| cell.shown_value(&metric, phase.phase);
    let of_latency = |metric, spread: Option<MedianRange>| match level(metric).zip(spread) {
        Some((value, spread)) => of_spread(value, spread, latency),
        None => Number {
            value: UNKNOWN.to_owned(),
            ..Number::default()
        },
    };
    Row {
        cell: name,
        phase: phase.phase.to_string(),
        errors: failed(phase.errors, phase.dropped),
        numbers: [
            of_spread(
                level(Metric::Throughput).unwrap_or_default(),
                phase.rps,
                |rps| Metric::Throughput.show(rps).replace("/s", ""),
            ),
            match (phase.of_all, phase.mean) {
                (None, Some(_)) => as_mean(of_latency(Metric::Mean, phase.mean)),
                (all, _) => of_latency(Metric::P50, all.map(|all| all.p50)),
            },
            of_latency(Metric::P99, phase.of_all.map(|all| all.p99)),
            Number {
                spread: level(Metric::P99P95)
                    .map(|ms| format!("p95 {}", latency(ms)))
                    .unwrap_or_default(),
                ..of_latency(Metric::P99Median, phase.tail.map(|tail| tail.median))
            },
            of_latency(
                Metric::P99TimeWeighted,
                phase.tail.map(|tail| tail.time_weighted),
            ),
            of_latency(Metric::Percentile(99_900), phase.of_all.map(|all| all.p999)),
            ratio(Metric::Throughput).unwrap_or_default(),
            match phase.of_all {
                None => ratio(Metric::Mean).map(as_mean),
                Some(_) => ratio(Metric::P99),
            }
            .unwrap_or_default(),
        ],
    }
}

/// Marks a mean that is shown in place of a percentile that the load program does not report.
fn as_mean(mut number: Number) -> Number {
    number.value.push_str(" (mean)");
    number
}

/// Formats a latency in milliseconds. An infinite latency means that the request was not served.
pub(super) fn latency(milliseconds: f64) -> String {
    if milliseconds.is_finite() {
        significant(milliseconds)
    } else {
        NOT_SERVED.to_owned()
    }
}

const NOT_SERVED: &str = "not served";

fn of_spread(value: f64, spread: MedianRange, show: fn(f64) -> String) -> Number {
    let (least, most) = (show(spread.min), show(spread.max));
    Number {
        value: show(value),
        spread: match spread.count {
            0 | 1 => String::new(),
            // Both ends are infinite.
            _ if spread.min.is_infinite() => String::new(),
            _ => format!("{least}–{most}"),
        },
    }
}

fn of_ratio(ratio: Ratio) -> Number {
    let number = |value: f64| {
        if value.is_finite() {
            format!("{value:.2}")
        } else {
            "∞".to_owned()
        }
    };
    let spread = match ratio.interval {
        _ if ratio.range.0.is_infinite() => String::new(),
        Some((low, high)) => format!("[{}, {}]", number(low), number(high)),
        None => String::new(),
    };
    Number {
        value: if ratio.estimate.is_finite() {
            format!("{}×", number(ratio.estimate))
        } else {
            NOT_SERVED.to_owned()
        },
        spread,
    }
}

/// An expectation of a cell and its result.
pub(super) struct ExpectationRow {
    pub(super) cell: String,
    pub(super) expectation: String,
    pub(super) found: Number,
    pub(super) verdict: &'static str,
    /// The CSS class of the verdict.
    pub(super) class: &'static str,
}

pub(super) fn expectations(analysis: &Analysis, labels: &[CellLabel]) -> Vec<ExpectationRow> {
    let text = |value| Number {
        value,
        ..Number::default()
    };
    let mut judged = Vec::new();
    for (cell, label) in analysis.cells.iter().zip(labels) {
        for result in &cell.expectations {
            let found = match result.crashes() {
                Some(crashes) => text(crashes.to_string()),
                None => match result.ratio {
                    Some(level) if result.expectation.is_absolute() => {
                        text(level.show_as(&result.expectation.of))
                    }
                    ratio => ratio.map_or(text("–".to_owned()), of_ratio),
                },
            };
            judged.push((
                result.verdict,
                label.line(),
                result.expectation.to_string(),
                found,
            ));
        }
        for result in &cell.absences {
            judged.push((
                result.verdict,
                label.line(),
                result.expectation.to_string(),
                text(result.found.clone()),
            ));
        }
    }
    judged.sort_by_key(|(verdict, ..)| std::cmp::Reverse(*verdict));
    let row = |(verdict, cell, expectation, found)| {
        let (verdict, class) = match verdict {
            BoundVerdict::Inside => ("holds", "good"),
            BoundVerdict::Outside => ("broken", "bad"),
            BoundVerdict::Undecided => ("undecided", "muted"),
        };
        ExpectationRow {
            cell,
            expectation,
            found,
            verdict,
            class,
        }
    };
    judged.into_iter().map(row).collect()
}

/// Returns the diagnoses of the cells, starting with those that found harm or symptoms. Those that do not fit on the
/// page are still in `verdict.json`.
pub(super) fn causes<'a>(
    analysis: &'a Analysis,
    labels: &[CellLabel],
) -> Vec<(String, CellDiagnosis<'a>)> {
    const MAX_CELLS: usize = 40;
    let cells = analysis.cells.iter().zip(labels);
    let mut all =
        Vec::from_iter(cells.filter_map(|(cell, label)| Some((label.line(), cell.diagnosis()?))));
    all.sort_by_key(|(_, found)| !found.hurt && found.symptoms.is_empty());
    all.truncate(MAX_CELLS);
    all
}

pub(super) fn reasons(analysis: &Analysis, labels: &[CellLabel]) -> Vec<(String, String)> {
    let cells = analysis.cells.iter().zip(labels);
    cells
        .flat_map(|(cell, label)| {
            let name = move |trials: String| format!("{}, {trials}", label.line());
            let reasons = cell.invalid_by_reason().into_iter();
            let crashes = cell.trials.iter().filter_map(|trial| {
                let (number, crash) = (trial.record.setup.id.number, trial.record.crash.as_ref()?);
                let reason = format!("the member on {} crashed: {}", crash.node, crash.last_words);
                Some((format!("trial {number}"), reason))
            });
            crashes
                .chain(reasons)
                .map(move |(trials, reason)| (name(trials), reason))
        })
        .collect()
}

pub(super) fn histories(analysis: &Analysis, labels: &[CellLabel]) -> Vec<(String, String)> {
    let cells = analysis.cells.iter().zip(labels);
    let rows = cells.flat_map(|(cell, label)| {
        cell.doubtful_histories().map(move |(trial, verdict)| {
            (
                format!("{}, trial {trial}", label.line()),
                format!("history {verdict}"),
            )
        })
    });
    rows.collect()
}
