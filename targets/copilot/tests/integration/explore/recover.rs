//! The steps of a takeover.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::deliver::{Arrived, Message};
use super::steps::{Answer, Steps};
use super::{Place, World};
use depfast_copilot::core::*;

/// The Prepare round of a takeover. It has no owner, because the recovering replica answers like any other, and another
/// replica could draw the same conclusion from that answer.
#[derive(Clone, Hash)]
pub(super) struct PrepareRound {
    pub(super) place: Place,
    pub(super) ballot: Ballot,
    /// The report that each replica made with its promise.
    pub(super) reports: BTreeMap<ReplicaId, PrepareReport>,
    /// The proposal that is being validated, if the reports of a majority have left a doubt.
    pub(super) doubt: Option<Doubt>,
    /// The answers to that validation.
    pub(super) conflicts: BTreeMap<ReplicaId, Conflicts>,
}

impl PrepareRound {
    pub(super) fn new(place: Place, view: View, round: u32) -> Self {
        let proposer = ReplicaId(u32::MAX);
        Self {
            place,
            ballot: Ballot {
                view,
                round,
                proposer,
            },
            reports: BTreeMap::new(),
            doubt: None,
            conflicts: BTreeMap::new(),
        }
    }
}

impl Steps<'_> {
    /// Makes a choice from the reports of each majority. A choice that follows from more reports also follows from a
    /// majority of them.
    pub(super) fn recover(&self, position: usize, out: &mut Vec<World>) {
        let PrepareRound { place, ballot, .. } = *self.world.prepare_rounds[position];
        let quorums = self.world.quorums();
        let Some(fast_round) = self.world.fast_round_at(place) else {
            return;
        };
        let part = |report: &PrepareReport| fast_round.part_of_report(report, self.scope);
        for reports in self.gather(quorums.majority(), |id| self.reports(position, id), part) {
            if reports.len() < quorums.majority() {
                continue;
            }
            let told = reports
                .iter()
                .map(|answer| (answer.after.at(), answer.told.clone()));
            let told = Vec::from_iter(told);
            let mut world = self.world.with(reports.iter().map(|report| &report.after));
            if let Some(doubt) = doubt(quorums, &told) {
                let round = Rc::make_mut(&mut world.prepare_rounds[position]);
                // From now on it matters only who has reported.
                round.reports = told
                    .iter()
                    .map(|report| (report.0, PrepareReport::default()))
                    .collect();
                round.doubt = Some(doubt);
            } else {
                world.prepare_rounds.remove(position);
                world.begin_to_accept(place, ballot, (self.rules.choose)(quorums, &told));
            }
            out.push(world);
        }
    }

    /// Returns the report that a replica has made, or those that it may make.
    fn reports(&self, position: usize, of: ReplicaId) -> Vec<Answer<PrepareReport>> {
        if let Some(told) = self.world.prepare_rounds[position].reports.get(&of) {
            let after = Arrived::nothing(&self.world.replicas[of.0 as usize]);
            let told = told.clone();
            return vec![Answer { after, told }];
        }
        let reported = self.arriving(Message::Question(position), of).into_iter();
        let answer = |after: Arrived| {
            let told = after.reports.get(&position)?.clone();
            Some(Answer { after, told })
        };
        reported.filter_map(answer).collect()
    }
}
