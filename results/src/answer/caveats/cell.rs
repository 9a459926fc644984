//! Describes the caveats that accompany the results of a cell.

use std::collections::BTreeMap;

use evidence::{CellEvidence, InterferenceSource, PhaseSummary};
use records::{Ops, Topic};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::units::Span;

/// The share of a phase that must be left out before it is mentioned.
const MIN_REPORTED_PART: f64 = 0.1;

/// The second in which a fault begins or ends is often left out, and needs no mention.
const USUAL_LEFT_OUT: Span = Span::seconds(1);

/// Shorter gaps are normal: a program that prints a line every second leaves up to a second unreported at each end of a phase.
const MIN_REPORTED_HOLE: Span = Span::seconds(2);

const UNWATCHED_CHILDREN: &str = "a member had child processes whose crash would not have been \
                                  noticed; depbench sees that as root, or for a limited number of \
                                  processes from Linux 6.15 on";

/// All but the warm-up.
const JUDGED_PHASES: [Phase; 3] = [Phase::Baseline, Phase::Fault, Phase::Recovery];

/// The phases in which no client or no operation of some kind was served, throughout or for a while.
pub fn outages(cell: &CellEvidence) -> Vec<String> {
    let mut partial: BTreeMap<_, Vec<f64>> = BTreeMap::new();
    for (key, length) in cell
        .valid_trials()
        .flat_map(|trial| trial.timeline.partial_outages())
    {
        partial.entry(key).or_default().push(length.as_secs_f64());
    }
    let partial = partial.into_iter().map(|((phase, ops), lengths)| {
        let longest = lengths.iter().copied().fold(0.0, f64::max);
        let what = format!("no {ops} succeeded for {longest:.1} s of the {phase} phase");
        in_trials(what, lengths.len(), cell.valid_trials().count())
    });
    total_outages(cell).into_iter().chain(partial).collect()
}

fn total_outages(cell: &CellEvidence) -> Vec<String> {
    remarks(cell, |phase, trials| {
        let down = trials
            .iter()
            .filter(|summary| summary.downtime > Span::ZERO);
        let down: Vec<_> = down.collect();
        let longest = down
            .iter()
            .map(|summary| summary.downtime)
            .max()?
            .as_secs_f64();
        let whole = down.iter().all(|summary| summary.left_out == Span::ZERO);
        let what = if down.iter().all(|summary| summary.n == 0) {
            let when = match whole {
                true => "",
                false if down.iter().all(|summary| summary.faulty) => {
                    " while its faults were active"
                }
                false => " once the faults were cleared",
            };
            format!("no client was served in the {phase} phase{when}")
        } else if whole
            && down
                .iter()
                .all(|summary| summary.downtime_at_end == summary.downtime)
        {
            format!("no client was served in the last {longest:.1} s of the {phase} phase")
        } else {
            format!("no client was served for {longest:.1} s of the {phase} phase")
        };
        Some((what, down.len()))
    })
}

/// Describes the data that the load program does not report. Returns `None` for depbench's own clients.
pub fn unreported(cell: &CellEvidence) -> Option<String> {
    let phases = || cell.phases.iter().filter(|summary| summary.ops == Ops::All);
    // depbench's own clients always report the number of dropped requests.
    phases().find(|summary| summary.dropped.is_none())?;
    let failures = if phases().any(|summary| summary.errors.is_none()) {
        "whether requests failed"
    } else {
        "why requests failed"
    };
    let percentiles = phases().any(|summary| summary.latency.is_none() && summary.n > 0);
    let percentiles = percentiles.then_some("the percentiles of a phase");
    let since = "whether latency counts from the moment a request was due";
    let unreported_items = [Some(failures), percentiles, Some(since)].into_iter();
    let unreported_items: Vec<_> = unreported_items.flatten().collect();
    Some(format!(
        "the load program does not report {}",
        unreported_items.join(", ")
    ))
}

/// Returns the reasons why results are partial or not compared, as pairs of a short topic and a full text. They
/// include data that a load program does not report, faults that were not active as planned, and interference on
/// the machines.
pub fn caveats(cell: &CellEvidence) -> Vec<(Topic, String)> {
    let incomparable = remarks(cell, |phase, trials| {
        let count = trials.iter().filter(|summary| !summary.comparable).count();
        // With depbench's own clients, only their restarts leave gaps between intervals.
        let lacked_clients = |summary: &&PhaseSummary| {
            summary.dropped.is_some() && summary.without_intervals > summary.covered
        };
        let reason = if trials.iter().any(lacked_clients) {
            "depbench was restarting its clients for most of it"
        } else {
            "it has no second in which its faults were active as planned"
        };
        let what = format!("the {phase} phase is not compared with the baseline, because {reason}");
        (count > 0).then_some((what, count))
    });
    let partly = remarks(cell, |phase, trials| {
        let takes_turns = cell.valid_trials().any(|trial| trial.record.takes_turns);
        if phase == Phase::Fault && takes_turns {
            // Turns have their own line.
            return None;
        }
        let whole =
            |summary: &PhaseSummary| summary.covered.as_secs_f64() + summary.left_out.as_secs_f64();
        let partly = trials
            .iter()
            .filter(|summary| summary.left_out > USUAL_LEFT_OUT)
            .filter(|summary| summary.left_out.as_secs_f64() > whole(summary) * MIN_REPORTED_PART);
        let partly: Vec<_> = partly.collect();
        let most = partly.iter().max_by_key(|summary| summary.left_out)?;
        let when = if most.faulty {
            "were active"
        } else {
            "were cleared"
        };
        let what = format!(
            "the results of the {phase} phase cover only the {:.1} of {:.1} s in which the \
             faults {when}",
            most.covered.as_secs_f64(),
            whole(most),
        );
        Some((what, partly.len()))
    });
    let unreported_items = unreported(cell).into_iter().collect();
    let unwatched = cell
        .valid_trials()
        .any(|trial| trial.record.unwatched_children);
    let topics = [
        (
            Topic::UnwatchedChildren,
            Vec::from_iter(unwatched.then(|| UNWATCHED_CHILDREN.to_owned())),
        ),
        (Topic::RepeatedTrials, repetitions(cell)),
        (Topic::Unreported, [unreported_items, holes(cell)].concat()),
        (
            Topic::ExcludedTime,
            [incomparable, partly, without_clients(cell)].concat(),
        ),
        (Topic::Interference, interference_notes(cell)),
    ];
    let caveats = topics
        .into_iter()
        .flat_map(|(topic, all)| all.into_iter().map(move |caveat| (topic, caveat)));
    caveats.collect()
}

/// The trials that needed several attempts, and why.
pub fn repetitions(cell: &CellEvidence) -> Vec<String> {
    let records = cell.trials.iter().map(|trial| &trial.record);
    let repeated = records.filter(|record| !record.earlier_attempts.is_empty());
    repeated
        .map(|record| {
            let mut reasons = record.earlier_attempts.clone();
            reasons.dedup();
            format!(
                "trial {} took {} attempts, because a cluster broke before any fault: {}",
                record.setup.id.number,
                record.attempts(),
                reasons.join("; then ")
            )
        })
        .collect()
}

/// Describes the parts of phases that are excluded because the load program reported them together with another phase.
fn holes(cell: &CellEvidence) -> Vec<String> {
    remarks(cell, |phase, trials| {
        let of_programs = trials.iter().filter(|summary| summary.dropped.is_none());
        let holes = of_programs.map(|summary| summary.without_intervals);
        let holes: Vec<Span> = holes.filter(|hole| *hole >= MIN_REPORTED_HOLE).collect();
        let what = format!(
            "there is no data for {:.1} s of the {phase} phase, because the status lines of \
             the load program were too far apart",
            holes.iter().max()?.as_secs_f64()
        );
        Some((what, holes.len()))
    })
}

fn without_clients(cell: &CellEvidence) -> Vec<String> {
    let lost = cell
        .valid_trials()
        .map(|trial| trial.effects.without_clients);
    let lost = Vec::from_iter(lost.filter(|time| *time > Span::ZERO));
    Vec::from_iter(lost.iter().max().map(|longest| {
        let what = format!(
            "{:.1} s count neither for nor against the system, because depbench was \
             restarting its clients",
            longest.as_secs_f64()
        );
        in_trials(what, lost.len(), cell.valid_trials().count())
    }))
}

/// Interference on the machines by phase.
fn interference_notes(cell: &CellEvidence) -> Vec<String> {
    let all = cell.valid_trials().count();
    let mut notes = Vec::new();
    for phase in JUDGED_PHASES {
        let name = match phase {
            Phase::Baseline => "baseline".to_owned(),
            other => format!("{other} phase"),
        };
        for source in InterferenceSource::ALL {
            let trials = cell.valid_trials();
            let shares = trials.filter_map(|trial| trial.interference.share(phase, source));
            if let Some(shares) = MedianRange::of(shares) {
                let share = shares.median * 100.0;
                let what = format!("{source} for {share:.0} % of the {name}");
                notes.push(in_trials(what, shares.count, all));
            }
        }
    }
    notes
}

/// Calls `remark` for each phase except the warm-up, and adds the number of affected trials to its text unless all
/// are affected.
fn remarks(
    cell: &CellEvidence,
    remark: impl Fn(Phase, &[&PhaseSummary]) -> Option<(String, usize)>,
) -> Vec<String> {
    let said = JUDGED_PHASES.into_iter().filter_map(|phase| {
        let trials = cell.valid_trials();
        let trials: Vec<_> = trials
            .filter_map(|trial| trial.phase(phase, Ops::All))
            .collect();
        let (what, count) = remark(phase, &trials)?;
        Some(in_trials(what, count, trials.len()))
    });
    said.collect()
}

fn in_trials(what: String, count: usize, all: usize) -> String {
    if count == all {
        what
    } else {
        format!("{what}, in {count} of {all} trials")
    }
}
