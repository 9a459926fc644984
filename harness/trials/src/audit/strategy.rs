//! The audit as a strategy of the trial engine.

use std::sync::Arc;
use std::time::Duration;

use experiment::Cell;
use vocab::ids::TrialId;

use super::assessment::{Assessment, Wanted};
use super::catalogue::Catalogue;
use super::evidence::Evidence;
use super::lanes::Lanes;
use super::progress::Progress;
use super::subject::Subject;
use crate::engine::{Batch, Outcomes, Step, Strategy};
use crate::plan::{PlannedTrial, ShuffleRng};

/// Without a time limit, optional trials only run while the audit is shorter than this.
const MAX_DEFAULT_TIME: Duration = Duration::from_secs(7 * 60);
/// An audit of a few scenarios should be quick, so it gets only this time and [`TIME_PER_SCENARIO`] for each.
const BASE_TIME: Duration = Duration::from_secs(150);
const TIME_PER_SCENARIO: Duration = Duration::from_secs(15);

pub(super) struct AuditStrategy<'a> {
    pub(super) subject: &'a Subject,
    pub(super) catalogue: &'a Catalogue,
    /// The time limit for all trials together.
    pub(super) within: Option<Duration>,
    pub(super) lanes: Lanes,
    /// The progress printer, which has no effect on the steps.
    pub(super) progress: Option<Progress>,
}

impl AuditStrategy<'_> {
    /// The most urgent cell that is wanted and those that can run beside it, unless they would exceed the time limit.
    pub(super) fn choose(&self, evidence: &Evidence) -> Vec<Cell> {
        let assessment = Assessment::of(self.subject, self.catalogue, evidence);
        let spent = evidence.time_spent();
        let overhead = evidence
            .overhead()
            .unwrap_or(self.subject.target().overhead().duration());
        let estimate = |cell: &Cell| cell.phases.total().duration() + overhead;
        let limit = |wanted: &Wanted| {
            self.within
                .or(wanted.purpose.is_optional().then_some(self.spare_until()))
        };
        let fits = |wanted: &&Wanted| {
            limit(wanted).is_none_or(|limit| spent + estimate(&wanted.cell) <= limit)
        };
        let Some(first) = assessment.wanted.first().filter(fits) else {
            return Vec::new();
        };
        let lanes = self.lanes.count(assessment.healthy, evidence);
        let open = || assessment.wanted.iter().filter(fits);
        let next = if first.is_shared {
            Vec::from_iter(open().filter(|wanted| wanted.is_shared).take(lanes))
        } else {
            vec![first]
        };
        if let Some(progress) = &self.progress {
            let end = open().fold(spent, |end, wanted| {
                let sharing = if wanted.is_shared { lanes as u32 } else { 1 };
                let later = end + estimate(&wanted.cell) / sharing;
                limit(wanted).map_or(later, |limit| later.min(limit).max(end))
            });
            progress.show_invalid(evidence);
            progress.show(&assessment.audit, &next, end.saturating_sub(spent));
        }
        next.into_iter().map(|wanted| wanted.cell.clone()).collect()
    }

    /// How long the audit may get by optional trials, if it has no time limit.
    fn spare_until(&self) -> Duration {
        let scenarios: usize = self
            .catalogue
            .scenarios
            .iter()
            .map(|template| template.roles.len())
            .sum();
        MAX_DEFAULT_TIME.min(BASE_TIME + TIME_PER_SCENARIO * scenarios as u32)
    }
}

impl Strategy for AuditStrategy<'_> {
    fn next(&self, outcomes: &Outcomes) -> Option<Step> {
        // The results get their directory once the cluster is up.
        if outcomes.possible.is_empty() {
            return Some(Step::Check(Box::new(self.subject.cell().clone())));
        }
        let Some(evidence) = outcomes.analysis().map(Evidence::of) else {
            return Some(Step::Judge);
        };
        let cells = Some(self.choose(&evidence)).filter(|cells| !cells.is_empty())?;
        if let Some(cell) = cells
            .iter()
            .find(|cell| !outcomes.possible.contains_key(&cell.id))
        {
            return Some(Step::Check(Box::new(cell.clone())));
        }
        // The trial of an impossible cell only records the reason.
        let trials = cells
            .into_iter()
            .zip(outcomes.complete.len() + 1..)
            .map(|(cell, order)| {
                let number = evidence
                    .trials(&cell.id)
                    .last()
                    .map_or(1, |last| last.number + 1);
                PlannedTrial {
                    id: TrialId {
                        cell: cell.id.clone(),
                        number,
                    },
                    order,
                    cell: Arc::new(cell),
                    seed: ShuffleRng::new(self.subject.experiment.spec.seed ^ u64::from(number))
                        .draw(),
                    workload: None,
                }
            });
        Some(Step::Trials(Batch {
            groups: vec![trials.collect()],
            time_left: None,
        }))
    }
}
