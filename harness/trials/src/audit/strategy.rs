//! The audit as a strategy of the trial engine.

use std::sync::Arc;
use std::time::Duration;

use experiment::Cell;
use vocab::ids::TrialId;

use super::assessment::{Assessment, Purpose};
use super::catalogue::Catalogue;
use super::evidence::Evidence;
use super::progress::Progress;
use super::subject::Subject;
use crate::engine::{Batch, Outcomes, Step, Strategy};
use crate::plan::{PlannedTrial, ShuffleRng};

/// Without a time limit, milder severities are only tried while the audit is shorter than this.
const DEFAULT_SEARCH_TIME: Duration = Duration::from_secs(14 * 60);

pub(super) struct AuditStrategy<'a> {
    pub(super) subject: &'a Subject,
    pub(super) catalogue: &'a Catalogue,
    /// The time limit for all trials together.
    pub(super) within: Option<Duration>,
    /// The progress printer, which has no effect on the steps.
    pub(super) progress: Option<Progress>,
}

impl AuditStrategy<'_> {
    /// The most urgent cell that is wanted, unless its trial would exceed the time limit.
    pub(super) fn choose(&self, evidence: &Evidence) -> Option<Cell> {
        let assessment = Assessment::of(self.subject, self.catalogue, evidence);
        let spent = evidence.time_spent();
        let overhead = evidence
            .overhead()
            .unwrap_or(self.subject.target().overhead().duration());
        let estimate = |cell: &Cell| cell.phases.total().duration() + overhead;
        let fits = |(purpose, cell): &&(Purpose, Cell)| {
            let limit = self
                .within
                .or((*purpose == Purpose::FindMildest).then_some(DEFAULT_SEARCH_TIME));
            limit.is_none_or(|limit| spent + estimate(cell) <= limit)
        };
        let next = assessment.wanted.first().filter(fits);
        if let (Some(progress), Some((purpose, cell))) = (&self.progress, next) {
            let open: Duration = assessment
                .wanted
                .iter()
                .filter(fits)
                .map(|(_, cell)| estimate(cell))
                .sum();
            let left = self
                .within
                .map_or(open, |limit| open.min(limit.saturating_sub(spent)));
            progress.show_invalid(evidence);
            progress.show(&assessment.audit, *purpose, cell, left);
        }
        next.map(|(_, cell)| cell.clone())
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
        let cell = self.choose(&evidence)?;
        if !outcomes.possible.contains_key(&cell.id) {
            return Some(Step::Check(Box::new(cell)));
        }
        // The trial of an impossible cell only records the reason.
        let number = evidence
            .trials(&cell.id)
            .last()
            .map_or(1, |last| last.number + 1);
        let trial = PlannedTrial {
            id: TrialId {
                cell: cell.id.clone(),
                number,
            },
            order: outcomes.complete.len() + 1,
            cell: Arc::new(cell),
            seed: ShuffleRng::new(self.subject.experiment.spec.seed ^ u64::from(number)).draw(),
            workload: None,
        };
        Some(Step::Trials(Batch {
            groups: vec![vec![trial]],
            time_left: None,
        }))
    }
}
