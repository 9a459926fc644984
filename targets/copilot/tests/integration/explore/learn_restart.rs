//! Replicas learn decisions, and restart.

use std::rc::Rc;

use super::event::Event;
use super::steps::Steps;
use super::{Place, Scope, World};
use depfast_copilot::core::*;

impl Steps<'_> {
    /// A replica learns of a decision.
    pub(super) fn learn(&self, out: &mut Vec<World>) {
        for (place @ (role, index), choice) in &self.world.chosen {
            for id in self.world.ids() {
                for arrived in self.before(Event::Commit(*place), id) {
                    let commit = Commit {
                        choice: choice.clone(),
                        dep_seen: None,
                    };
                    let mut world = self.world.with([arrived]);
                    world.learners += 1;
                    if world.at(id).commit(*role, *index, commit) {
                        out.push(world);
                    }
                }
            }
        }
    }

    /// Restarts any replica. Its answers are durable, but the decisions that it has learned may be lost.
    pub(super) fn restart(&self, out: &mut Vec<World>) {
        for me in self.world.ids() {
            let own = PilotRole::BOTH
                .into_iter()
                .find(|role| *role as u32 == me.0);
            for arrived in self.before(Event::Restart, me) {
                let mut world = self.world.with([arrived]);
                world.restarts += 1;
                let mut outcomes = match own {
                    Some(role) => self.restart_pilot(world, role),
                    None => vec![world],
                };
                if self.world.learners > 0 {
                    let was_told = |record: &Record| matches!(record, Record::Committed(of, ..) if Some(*of) != own);
                    let mut forgetful = outcomes.clone();
                    forgetful
                        .iter_mut()
                        .for_each(|world| world.forget(self.scope, me, was_told));
                    outcomes.append(&mut forgetful);
                }
                for world in outcomes {
                    world.restart_successor(me, out);
                    out.push(world);
                }
            }
        }
    }

    /// A restarted pilot abandons all its rounds. Its last proposal need not be on its disk, as long as it has
    /// concluded nothing from the votes.
    fn restart_pilot(&self, mut world: World, role: PilotRole) -> Vec<World> {
        let last = self
            .world
            .fast_rounds
            .iter()
            .rfind(|round| round.place.0 == role);
        let unflushed = last.filter(|round| !round.over).map(|round| round.place.1);
        world.proposed[role as usize] = u64::MAX;
        for fast_round in &mut world.fast_rounds {
            Rc::make_mut(fast_round).over |= fast_round.place.0 == role;
        }
        if self.rules.forgets_mark {
            let is_own =
                |record: &Record| matches!(record, Record::Committed(of, ..) if *of == role);
            world.forget(self.scope, ReplicaId(role as u32), is_own);
        }
        let lost = unflushed.map(|index| self.with_lost_proposal(&world, (role, index)));
        lost.into_iter().chain([world]).collect()
    }

    fn with_lost_proposal(&self, world: &World, (role, index): Place) -> World {
        let (mut world, me) = (world.clone(), ReplicaId(role as u32));
        if self.rules.has_no_placeholder {
            world.forget(
                self.scope,
                me,
                |record| matches!(record, Record::Voted(of, at, _) if (*of, *at) == (role, index)),
            );
        } else {
            let placeholder = Record::Voted(role, index, Vote::placeholder(me));
            world.at(me).replay(placeholder);
        }
        world
    }
}

impl World {
    /// The restarted replica was the successor of a pilot, and puts its placeholder on any entry that it has missed.
    ///
    /// Views are not explored. The later view is modelled as a promise, with which the replica rejects the earlier
    /// pilot but no takeover.
    fn restart_successor(&self, me: ReplicaId, out: &mut Vec<Self>) {
        for fast_round in &self.fast_rounds {
            let (role, index) = fast_round.place;
            let entry = self.replicas[me.0 as usize].log(role).get(index);
            if fast_round.vote.value.origin.pilot == me
                || entry.is_some_and(|entry| *entry != Entry::default())
            {
                continue;
            }
            let ballot = Ballot {
                round: 1,
                proposer: me,
                ..fast_round.vote.ballot()
            };
            let mut world = self.clone();
            let successor = world.at(me);
            successor.replay(Record::Voted(role, index, Vote::placeholder(me)));
            successor.replay(Record::Promised(role, index, ballot));
            out.push(world);
        }
    }

    /// Restarts a replica without the records for which `is_lost` holds.
    fn forget(&mut self, scope: &Scope, id: ReplicaId, is_lost: impl Fn(&Record) -> bool) {
        let before = std::mem::replace(self.at(id), scope.replica(id));
        for record in before.records_after_executed() {
            if !is_lost(&record) {
                self.at(id).replay(record);
            }
        }
    }
}
