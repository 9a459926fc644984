use std::collections::BTreeMap;

use results::stats::{MedianRange, Ops, Quantiles, Recovery, TrialAnalysis, TrialData};
use results::table::{UNKNOWN, failed, significant, thousands};
use results::{ProbeMoment, ProbeReading, TrialOutcome};
use vocab::units::Span;

use super::journal::Journal;
use super::summary::latency;
use crate::files::WrittenFigure;

/// A trial as the page shows it.
pub(crate) struct DrawnTrial {
    pub(super) title: String,
    /// The outcome of the trial in one word.
    pub(super) outcome: TrialOutcome,
    pub(super) invalid: Option<String>,
    /// The timeline, and the graph of waits.
    pub(crate) pictures: Vec<WrittenFigure>,
    /// The timeline, if it is shown at the top of the page. It is then omitted from `pictures`.
    pub(crate) opening: Option<WrittenFigure>,
    /// The events and log lines, if the page shows the trial.
    pub(crate) journal: Option<Journal>,
    /// The details, or `None` if the page only links to the trial's figures.
    pub(super) details: Option<Details>,
}

/// The settings and results of a trial.
pub(super) struct Details {
    pub(super) began: String,
    pub(super) seed: u64,
    pub(super) facts: Vec<(&'static str, String)>,
    pub(super) phases: Vec<PhaseRow>,
    pub(super) probes: Vec<ProbeRow>,
}

/// The column headings for [`PhaseRow::latency`].
pub(super) const LATENCY: [&str; 6] = [
    "mean of served (ms)",
    "p50 (ms)",
    "p90 (ms)",
    "p99 (ms)",
    "p99.9 (ms)",
    "slowest served (ms)",
];

pub(super) struct PhaseRow {
    pub(super) phase: String,
    pub(super) ops: String,
    pub(super) n: String,
    pub(super) errors: String,
    pub(super) rps: String,
    pub(super) latency: [String; LATENCY.len()],
}

/// The column headings for [`ProbeRow::values`].
pub(super) const MOMENTS: [&str; 3] = ["before", "during", "after"];

pub(super) struct ProbeRow {
    pub(super) name: String,
    pub(super) values: [String; MOMENTS.len()],
    pub(super) unit: String,
}

const OUTAGES_SHOWN: usize = 10;

impl DrawnTrial {
    pub(crate) fn new(
        title: String,
        data: &TrialData,
        analysis: &TrialAnalysis,
        pictures: Vec<WrittenFigure>,
    ) -> DrawnTrial {
        DrawnTrial {
            title,
            outcome: analysis.record.outcome(),
            invalid: analysis.record.validity().reason().map(str::to_owned),
            pictures,
            opening: None,
            journal: None,
            details: Some(Details {
                began: data.record.began.to_string(),
                seed: data.record.setup.seed,
                facts: facts(analysis),
                phases: phases(analysis),
                probes: probes(&data.probes),
            }),
        }
    }

    /// Drops the details, and keeps only links to the trial's figures.
    pub(crate) fn leave_out_details(&mut self) {
        self.details = None;
        for picture in &mut self.pictures {
            picture.svg = None;
        }
    }

    pub(crate) fn is_valid(&self) -> bool {
        self.invalid.is_none()
    }
}

fn facts(trial: &TrialAnalysis) -> Vec<(&'static str, String)> {
    let effects = &trial.effects;
    let seconds = |span: Span| format!("{:.2} s", span.as_secs_f64());
    let mut facts = Vec::new();
    if let Some(crash) = &trial.record.crash {
        facts.push(("its log says", crash.last_words.clone()));
    }
    for reason in &trial.record.earlier_attempts {
        facts.push(("an earlier attempt", reason.clone()));
    }
    if let Some(verdict) = &trial.record.history {
        facts.push(("history", verdict.to_string()));
    }
    if let Some(lost) = effects.degradation {
        facts.push((
            "throughput lost to the fault",
            format!("{:.1} %", lost * 100.0),
        ));
    }
    match effects.recovery {
        Recovery::After(span) => facts.push(("recovery time", seconds(span))),
        Recovery::NotWithin(span) => {
            facts.push(("recovery time", format!("more than {}", seconds(span))));
        }
        Recovery::Unknown => {}
    }
    if !effects.unavailable.is_empty() {
        let windows = effects.unavailable.iter().take(OUTAGES_SHOWN);
        let mut windows: Vec<String> = windows
            .map(|window| format!("{} from {} s", seconds(window.length), window.start))
            .collect();
        if let more @ 1.. = effects.unavailable.len() - windows.len() {
            windows.push(format!("and {more} more times"));
        }
        facts.push(("unavailable", windows.join(", ")));
    }
    if effects.leader_changes > 0 {
        facts.push(("leader changes", effects.leader_changes.to_string()));
    }
    if let Some(span) = effects.time_to_leader_change {
        facts.push(("first leader change after the fault", seconds(span)));
    }
    let share = (trial.healthy.paused[0] * 100.0).round();
    if share > 0.0 {
        facts.push((
            "CPU budget",
            format!("a healthy server used all of it for {share} % of the baseline"),
        ));
    }
    facts
}

fn phases(trial: &TrialAnalysis) -> Vec<PhaseRow> {
    let mixed = trial.phases.iter().any(|phase| phase.ops != Ops::All);
    let row = |phase: &results::stats::PhaseSummary| PhaseRow {
        phase: phase.phase.to_string(),
        ops: if mixed {
            phase.ops.to_string()
        } else {
            String::new()
        },
        n: thousands(phase.n as f64),
        errors: failed(phase.errors, phase.dropped),
        rps: thousands(phase.rps),
        latency: {
            let of_all = |pick: fn(Quantiles) -> f64| phase.of_all.map(pick);
            let slowest = phase.max.or((phase.n == 0).then_some(f64::INFINITY));
            [
                phase.mean.or((phase.n == 0).then_some(f64::INFINITY)),
                of_all(|all| all.p50),
                of_all(|all| all.p90),
                of_all(|all| all.p99),
                of_all(|all| all.p999),
                slowest,
            ]
            .map(|known| known.map_or_else(|| UNKNOWN.to_owned(), latency))
        },
    };
    trial.phases.iter().map(row).collect()
}

/// One row for each probe of a fault on a node; several readings of a moment are shown by their median.
fn probes(readings: &[ProbeReading]) -> Vec<ProbeRow> {
    let mut rows: BTreeMap<(String, String), BTreeMap<ProbeMoment, Vec<f64>>> = BTreeMap::new();
    for reading in readings {
        let name = format!("{} on {}: {}", reading.fault, reading.node, reading.probe);
        let moments = rows.entry((name, reading.unit.clone())).or_default();
        moments
            .entry(reading.moment)
            .or_default()
            .push(reading.value);
    }
    let show = |values: Option<&Vec<f64>>| {
        let median = values.and_then(|values| MedianRange::of(values.iter().copied()));
        median.map_or_else(|| "–".to_owned(), |spread| significant(spread.median))
    };
    rows.into_iter()
        .map(|((name, unit), moments)| ProbeRow {
            name,
            values: [ProbeMoment::Before, ProbeMoment::During, ProbeMoment::After]
                .map(|moment| show(moments.get(&moment))),
            unit,
        })
        .collect()
}
