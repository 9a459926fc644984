//! Judges expectations and comparisons by the trials so far, and derives how many trials are needed.

mod claims;
mod whole_trials;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use experiment::{Cell, Experiment};
use results::stats::{BoundVerdict, CellAnalysis};
use results::{Analysis, Blocks, CandidateComparison, ExpectEntry, Goal, StoppingRule};
use vocab::ids::CellId;

/// The measurements that are still needed.
#[derive(Debug, Default)]
pub(crate) struct Standing {
    /// How many trials each cell must have, as far as is known now.
    pub(super) wanted: BTreeMap<CellId, u32>,
    /// How long the cells that need more trials may still take.
    pub(super) time_left: Duration,
}

/// The number of trials that run regardless of `measure.total`, because fewer rarely decide anything.
const MIN_TRIALS: u32 = 3;

impl Standing {
    /// Returns how many trials these cells must have. `spent` is the time that all trials of the run have taken.
    fn ask(
        &mut self,
        cells: &[&CellAnalysis],
        least: u32,
        mut rule: StoppingRule,
        is_reached: bool,
        spent: Duration,
    ) -> u32 {
        let blocks = Blocks::of(cells);
        if let Some(total) = rule.total.filter(|_| blocks.count() >= MIN_TRIALS) {
            let left = total.duration().saturating_sub(spent);
            rule.longest = rule.longest.min((blocks.took() + left).into());
        }
        let wanted = blocks.wanted(least, rule, is_reached);
        if wanted > blocks.count() {
            self.time_left += rule.longest.duration().saturating_sub(blocks.took());
        }
        wanted
    }
}

/// Judges an analysis by its experiment.
pub(crate) fn judge(analysis: &mut Analysis, experiment: &Experiment) -> Standing {
    let mut references = BTreeSet::new();
    for cell in &experiment.cells {
        if let Some(dead) = &cell.dead_reference {
            analysis.compare_with_dead(&cell.id, dead);
            references.insert(dead);
        }
    }
    analysis.expect(&Vec::from_iter(experiment.spec.expected_ratios()));
    analysis.expect_absences(&Vec::from_iter(
        experiment
            .spec
            .expect
            .iter()
            .filter_map(ExpectEntry::absence),
    ));
    // The file's expectations apply to its own faults, not to the added reference cells.
    for cell in analysis
        .cells
        .iter_mut()
        .filter(|cell| references.contains(&cell.id))
    {
        cell.expectations.clear();
        cell.absences.clear();
    }
    let by_id: BTreeMap<&CellId, &CellAnalysis> =
        analysis.cells.iter().map(|cell| (&cell.id, cell)).collect();
    let least = experiment.spec.trials.get();
    let (mut standing, mut comparisons) = (Standing::default(), Vec::new());
    let trials = analysis.cells.iter().flat_map(|cell| &cell.trials);
    let spent: Duration = trials.map(|trial| trial.record.time_spent()).sum();
    // Paired windows report their own undecided results, so the whole trials that would replace them are optional.
    let mut optional = 0;
    for group in experiment.groups() {
        let cells = group.iter().map(|cell| by_id.get(&cell.id).copied());
        let cells = cells.collect::<Option<Vec<_>>>().unwrap_or_default();
        let comparison = compare(experiment, group[0], &cells);
        let mut wanted = least;
        let rule = experiment.adds_trials(group[0]).filter(|rule| {
            let is_open = |cell: &&CellAnalysis| !cell.expectations.is_empty();
            let is_asked = cells.is_empty() || comparison.is_some() || cells.iter().any(is_open);
            is_asked || matches!(rule.until, Goal::Precision(_))
        });
        if let Some(rule) = rule {
            let reach = || cells.iter().all(|cell| cell.reaches(rule.until));
            let is_reached = match (&comparison, rule.until) {
                (None, _) => reach(),
                (Some(comparison), Goal::Decided | Goal::Claims) => {
                    comparison.reaches(rule.until) && reach()
                }
                (Some(comparison), Goal::Precision(_)) => comparison.reaches(rule.until),
            };
            let is_reached = is_reached
                && (rule.until != Goal::Decided
                    || has_failed(&cells, comparison.as_ref())
                    || Blocks::of(&cells).suffice_to_pass());
            wanted = standing.ask(&cells, least, rule, is_reached, spent);
        }
        if let (Some(rule), [found]) = (group[0].measure, &cells[..]) {
            let (trials, time_left) = whole_trials::wanted(group[0], found, rule, least, spent);
            (wanted, standing.time_left) = (trials, standing.time_left + time_left);
            optional += usize::from(!time_left.is_zero());
        }
        let ids = group.iter().map(|cell| cell.id.clone());
        standing.wanted.extend(ids.map(|id| (id, wanted)));
        comparisons.extend(comparison);
    }
    if let Some(rule) = experiment
        .spec
        .measure
        .filter(|rule| rule.until == Goal::Claims)
    {
        // A repeated trial can move a peak to another cell. The trials that the earlier cell got still belong to the
        // run.
        for trial in analysis.cells.iter().flat_map(|cell| &cell.trials) {
            let id = &trial.record.setup.id;
            if let Some(count) = standing.wanted.get_mut(&id.cell) {
                *count = id.number.max(*count);
            }
        }
        for set in claims::compared_cells(analysis, experiment) {
            let cells = Vec::from_iter(set.cells.iter().map(|id| by_id[id]));
            let wanted = standing.ask(&cells, least, rule, set.is_decided, spent);
            for id in set.cells {
                standing
                    .wanted
                    .entry(id)
                    .and_modify(|count| *count = wanted.max(*count));
            }
        }
    }
    if let Some(total) = experiment.spec.measure.and_then(|rule| rule.total) {
        standing.time_left = standing
            .time_left
            .min(total.duration().saturating_sub(spent));
    }
    analysis.comparisons = comparisons;
    analysis.planned = Some(
        standing
            .wanted
            .values()
            .map(|count| *count as usize)
            .sum::<usize>()
            - optional,
    );
    standing
}

fn has_failed(cells: &[&CellAnalysis], comparison: Option<&CandidateComparison>) -> bool {
    let expected = cells
        .iter()
        .flat_map(|cell| &cell.expectations)
        .map(|result| result.verdict);
    let compared = comparison.map(|comparison| comparison.outcome().verdict());
    BoundVerdict::of_all(expected.chain(compared)) == BoundVerdict::Outside
}

fn compare(
    experiment: &Experiment,
    reference: &Cell,
    cells: &[&CellAnalysis],
) -> Option<CandidateComparison> {
    let spec = experiment.spec.compare.as_ref()?;
    let mut comparison = CandidateComparison::of(
        reference.name_of_both_sides(),
        cells.try_into().ok()?,
        &spec.judged(reference),
        &spec.judged_by_kind(reference),
        spec.tolerance,
    );
    if spec.metrics.is_empty() {
        comparison.judge_doubled_latencies();
    }
    Some(comparison)
}
