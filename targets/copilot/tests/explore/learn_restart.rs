//! Replicas learn decisions, and restart.

use std::rc::Rc;

use super::event::Event;
use super::steps::Steps;
use super::{Place, World};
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

    /// A pilot restarts: it goes on with none of its attempts. What it answered is on its disk; its last proposal need not be,
    /// as long as it has concluded nothing from the votes.
    pub(super) fn restart(&self, out: &mut Vec<World>) {
        for role in PilotRole::BOTH {
            let me = ReplicaId(role as u32);
            let last = self.world.fast_rounds.iter().rfind(|it| it.place.0 == role);
            let unflushed = last.filter(|it| !it.over).map(|it| it.place.1);
            for arrived in self.before(Event::Restart, me) {
                let mut world = self.world.with([arrived]);
                world.restarts += 1;
                world.proposed[role as usize] = u64::MAX;
                for fast_round in &mut world.fast_rounds {
                    Rc::make_mut(fast_round).over |= fast_round.place.0 == role;
                }
                if self.rules.forgets_mark {
                    world.forget(
                        me,
                        |it| matches!(it, Record::Committed(of, ..) if *of == role),
                    );
                }
                out.extend(unflushed.map(|index| self.with_lost_proposal(&world, (role, index))));
                out.push(world);
            }
        }
    }

    fn with_lost_proposal(&self, world: &World, (role, index): Place) -> World {
        let (mut world, me) = (world.clone(), ReplicaId(role as u32));
        if self.rules.has_no_placeholder {
            world.forget(
                me,
                |it| matches!(it, Record::Voted(of, at, _) if (*of, *at) == (role, index)),
            );
        } else {
            let placeholder = Record::Voted(role, index, Vote::placeholder(me));
            world.at(me).replay(placeholder);
        }
        world
    }
}

impl World {
    /// Has a replica start again without some of its records.
    fn forget(&mut self, id: ReplicaId, is_lost: impl Fn(&Record) -> bool) {
        let members: Vec<_> = self.ids().collect();
        let before = std::mem::replace(self.at(id), Acceptor::new(id, &members, false));
        for record in before.records_after_executed() {
            if !is_lost(&record) {
                self.at(id).replay(record);
            }
        }
    }
}
