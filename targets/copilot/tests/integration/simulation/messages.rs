//! The rules for each message, checked as it is sent: what an answer promises is on disk, and each step has its quorum.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use depfast::sim::{SentMessage, Sim};
use depfast::wire::Wire;
use depfast_copilot::batch::{Batch, ClientId};
use depfast_copilot::core::{
    AcceptReply, Ballot, Choice, Commit, Conflicts, FastReply, Index, PilotRole, PrepareReport,
    Rejection, View,
};
use depfast_copilot::message::{
    ACCEPT, Accept, BRIEF_ACCEPT, BriefAccept, DECIDED, Decided, FAST_ACCEPT, FastAccept, LEARN,
    Learn, PREPARE, Prepare, RECALL, SNAPSHOT, SUBMIT, SnapshotPiece, SnapshotRequest, VALIDATE,
    VIEW, Validate, ViewRequest,
};
use depfast_copilot::{Durability, FastQuorum, ReplicaId};

use super::cluster::Cluster;
use super::durable::{DurableLog, header};
use super::execution;
use super::order::Decisions;
use super::quorums::{Evidence, Place};
use super::replacement::LostDisks;

pub(crate) struct MessageRules {
    sim: Sim,
    lost_disks: LostDisks,
    evidence: Evidence,
    /// The requests, by their caller and their number.
    requests: BTreeMap<(ReplicaId, u64), Bytes>,
    /// Every decision that has left a replica.
    pub(crate) decisions: Decisions,
    /// The entries that were known to be final when a snapshot included them.
    in_snapshots: BTreeSet<Place>,
    /// The proposals that write each value.
    writes: BTreeMap<u64, Vec<(Place, View)>>,
    /// The proposals that hold each command of a plain client.
    commands: BTreeMap<(ClientId, u64), Vec<(Place, View)>>,
    /// The latest view in which each member has answered, and the log that it had then.
    answered: BTreeMap<(ReplicaId, PilotRole), (View, Option<u64>)>,
    /// The views that have begun.
    views: BTreeSet<(PilotRole, View)>,
}

/// From now on, panics in the step that sends a wrong message.
pub(crate) fn check_messages(cluster: &Cluster) -> Rc<RefCell<MessageRules>> {
    let with_disk = cluster
        .ids
        .iter()
        .filter(|_| cluster.setup.durability == Durability::Fsync);
    let rules = Rc::new(RefCell::new(MessageRules {
        sim: cluster.sim.clone(),
        lost_disks: cluster.setup.lost_disks.clone(),
        evidence: Evidence {
            members: cluster.ids.len(),
            is_three_of_five: cluster.setup.fast_quorum == FastQuorum::Majority,
            disks: with_disk.map(|id| (*id, DurableLog::new(*id))).collect(),
            ..Evidence::default()
        },
        requests: BTreeMap::new(),
        decisions: Decisions::default(),
        in_snapshots: BTreeSet::new(),
        writes: BTreeMap::new(),
        commands: BTreeMap::new(),
        answered: BTreeMap::new(),
        views: BTreeSet::new(),
    }));
    let observer = Rc::clone(&rules);
    cluster.on_send(move |message| observer.borrow_mut().check(message));
    rules
}

impl MessageRules {
    /// Compares the running replicas with their disks and with the messages so far.
    pub(crate) fn check_replicas(&mut self, cluster: &Cluster) {
        for (id, copilot) in cluster.running() {
            self.refresh(id);
            for role in PilotRole::BOTH {
                if let Some(view) = copilot.serves(role) {
                    self.check_view(role, view);
                }
            }
            copilot.inspect(|core, machine| {
                execution::check(core, machine, &self.decisions, &self.evidence);
                if let Some(disk) = self.evidence.disks.get(&id)
                    && copilot.is_durable()
                    && !core.has_unlogged_changes()
                {
                    disk.model.compare(core);
                }
            });
        }
    }

    /// A write is acknowledged only when no crash can undo its entry.
    pub(crate) fn check_acknowledged(&mut self, value: u64) {
        let proposals = self.writes.get(&value).cloned().unwrap_or_default();
        assert!(
            self.is_any_final(&proposals),
            "durability: the write of {value} is acknowledged, but a crash could undo it"
        );
    }

    /// Checks that no crash can undo the commands that a group reports as executed.
    fn check_submission(&mut self, from: ReplicaId, body: Bytes) {
        for group in Batch::checked(body)
            .unwrap()
            .groups()
            .filter(|group| group.acked > 0)
        {
            let last = (group.client, group.acked - 1);
            let proposals = self.commands.get(&last).cloned().unwrap_or_default();
            assert!(
                self.is_any_final(&proposals),
                "durability: {from} reports {last:?} as executed, but a crash could undo that"
            );
        }
    }

    fn is_any_final(&mut self, proposals: &[(Place, View)]) -> bool {
        for disk in self.evidence.disks.values_mut() {
            disk.refresh(&self.sim);
        }
        proposals.iter().any(|(place, view)| {
            self.final_choices(*place)
                .any(|choice| origin(choice) == Some(*view))
        })
    }

    fn final_choices(&self, place: Place) -> impl Iterator<Item = &Choice> {
        self.decisions[place.0]
            .get(&place.1)
            .into_iter()
            .chain(self.evidence.chosen(place))
    }

    fn refresh(&mut self, id: ReplicaId) {
        if let Some(disk) = self.evidence.disks.get_mut(&id) {
            disk.refresh(&self.sim);
        }
    }

    fn check(&mut self, message: &SentMessage) {
        let (from, method) = (message.from, message.method);
        if method == SUBMIT {
            return self.check_submission(from, message.body.clone());
        }
        if !matches!(
            method,
            FAST_ACCEPT
                | ACCEPT
                | BRIEF_ACCEPT
                | PREPARE
                | VALIDATE
                | DECIDED
                | LEARN
                | RECALL
                | VIEW
                | SNAPSHOT
        ) {
            return;
        }
        self.refresh(from);
        if message.is_answer {
            let request = self.requests.get(&(message.to, message.call)).cloned();
            let request =
                request.expect("replacement: nobody answers a member that has lost its log");
            let _refused = self.check_answer(message, request);
            return;
        }
        // A replica that has lost its disk acts as a new member until a peer stops it.
        if self.lost_disks.is_lost(from) {
            return;
        }
        let body = message.body.clone();
        // The other copies of a broadcast say nothing new.
        let previous = self.requests.get(&(from, message.call.saturating_sub(1)));
        let is_copy = previous == Some(&body);
        self.requests.insert((from, message.call), body.clone());
        match method {
            _ if is_copy => {}
            FAST_ACCEPT => self.check_proposal(from, Wire::decode(body).unwrap()),
            ACCEPT | BRIEF_ACCEPT => self.check_accept(from, &self.whole_accept(method, body)),
            DECIDED => self.check_decided(from, Wire::decode(body).unwrap()),
            _ => {}
        }
    }

    fn check_view(&mut self, role: PilotRole, view: View) {
        assert!(
            !self.views.insert((role, view)) || self.evidence.may_begin(role, view),
            "quorum: no majority has promised that {view} of the {role} may begin there"
        );
    }

    fn check_proposal(
        &mut self,
        from: ReplicaId,
        FastAccept {
            role,
            index,
            value,
            dep,
            ..
        }: FastAccept,
    ) {
        let (place, view) = ((role, index), value.origin);
        self.check_view(role, view);
        let is_logged =
            |index| index >= view.start && self.evidence.has_voted(from, (role, index), view);
        assert!(
            from == view.pilot && (is_logged(index) || is_logged(index.previous())),
            "durability: {from} proposes {place:?} in {view}, but would not know that after a crash"
        );
        for command in value
            .batch
            .groups()
            .flat_map(|group| group.commands().unwrap())
        {
            self.commands
                .entry((command.client, command.seq))
                .or_default()
                .push((place, view));
            if let Some(written) = testkit::sim::value_of(command.op) {
                self.writes.entry(written).or_default().push((place, view));
            }
        }
        let choice = Choice {
            value: Some(value),
            dep,
        };
        let earlier = self
            .evidence
            .attempt(place, Ballot::initial(view))
            .proposal
            .replace(choice.clone());
        assert!(
            earlier.is_none_or(|earlier| earlier == choice),
            "{place:?} is proposed twice in {view}"
        );
    }

    /// Reads a request to accept. A brief one stands for the batch that was proposed in its view.
    fn whole_accept(&self, method: u8, body: Bytes) -> Accept {
        if method == ACCEPT {
            return Wire::decode(body).unwrap();
        }
        let brief = BriefAccept::decode(body).unwrap();
        let attempts = &self.evidence.attempts[&(brief.role, brief.index)];
        let proposal = attempts[&Ballot::initial(brief.choice.origin)]
            .proposal
            .clone();
        brief.with(Choice {
            dep: brief.choice.dep,
            ..proposal.unwrap()
        })
    }

    fn check_accept(&mut self, from: ReplicaId, request: &Accept) {
        let (place, ballot, choice) = (
            (request.role, request.index),
            request.ballot,
            &request.choice,
        );
        match self
            .evidence
            .attempt(place, ballot)
            .to_accept
            .replace(choice.clone())
        {
            Some(earlier) => assert!(earlier == *choice, "{place:?} has two choices at {ballot}"),
            None => assert!(
                from == ballot.proposer && self.evidence.may_ask_to_accept(place, ballot, choice),
                "quorum: {from} has no grounds for its choice for {place:?} at {ballot}: {:?}",
                self.evidence.attempts[&place][&ballot]
            ),
        }
    }

    fn check_decided(&mut self, from: ReplicaId, decided: Decided) {
        let Decided {
            role,
            index,
            dep,
            dep_seen,
            ..
        } = decided;
        let place = (role, index);
        let choice = self
            .final_choices(place)
            .find(|choice| (origin(choice), choice.dep) == (decided.origin, dep));
        let Some(choice) = choice.cloned() else {
            panic!(
                "quorum: {from} announces {decided:?}, which is not final: {:?}",
                self.evidence.attempts.get(&place)
            );
        };
        if let Some(view) = dep_seen {
            let own = self
                .evidence
                .on_disk(from, role.other(), |log| log.has_seen(view, dep));
            assert!(
                self.evidence.is_seen((role.other(), dep), view, own),
                "quorum: no majority has seen the dependency of {decided:?}"
            );
        }
        self.check_decision(from, place, &choice);
    }

    fn check_decision(&mut self, from: ReplicaId, place: Place, choice: &Choice) {
        assert!(
            self.final_choices(place).any(|chosen| chosen == choice),
            "quorum: {from} passes on a decision on {place:?} that is not final"
        );
        let known = self.decisions[place.0]
            .entry(place.1)
            .or_insert_with(|| choice.clone());
        assert!(
            known == choice,
            "agreement: {place:?} is {known:?}, but {from} says {choice:?}"
        );
    }

    /// Returns `None` if the request was refused.
    fn check_answer(&mut self, answer: &SentMessage, request: Bytes) -> Option<()> {
        let (id, body) = (answer.from, answer.body.clone());
        match answer.method {
            FAST_ACCEPT => {
                let FastAccept {
                    role,
                    index,
                    value,
                    dep,
                    dep_view,
                } = Wire::decode(request).unwrap();
                let (place, view) = ((role, index), value.origin);
                let reply: FastReply = self.granted(answer, place, view)?;
                let is_logged = self.evidence.on_disk(id, role, |log| {
                    log.holds(index, view, |entry| {
                        entry
                            .vote
                            .iter()
                            .any(|vote| (vote.value.origin, vote.dep) == (view, reply.dep))
                    })
                });
                assert!(
                    is_logged,
                    "durability: the vote of {id} on {place:?} is not on its disk"
                );
                self.evidence
                    .attempt(place, Ballot::initial(view))
                    .votes
                    .insert(id, reply.dep);
                if reply.dep_seen {
                    self.check_seen(id, (role.other(), dep), dep_view);
                }
            }
            BRIEF_ACCEPT if body.is_empty() => {}
            method @ (ACCEPT | BRIEF_ACCEPT) => {
                let Accept {
                    role,
                    index,
                    ballot,
                    choice,
                    dep_view,
                } = self.whole_accept(method, request);
                let place = (role, index);
                let reply: AcceptReply = self.granted(answer, place, ballot.view)?;
                assert!(
                    self.evidence.has_accepted(id, place, ballot),
                    "durability: the acceptance of {place:?} by {id} is not on its disk"
                );
                self.evidence.attempt(place, ballot).acceptors.insert(id);
                if reply.dep_seen {
                    self.check_seen(id, (role.other(), choice.dep), dep_view);
                }
            }
            PREPARE => {
                let Prepare {
                    role,
                    index,
                    ballot,
                } = Wire::decode(request).unwrap();
                let report = self.granted(answer, (role, index), ballot.view)?;
                self.check_report(id, (role, index), ballot, report);
            }
            VALIDATE => self.check_fence(answer, Wire::decode(request).unwrap())?,
            VIEW => {
                let ViewRequest { role, number, .. } =
                    ViewRequest::decode(request).filter(|request| !request.trial)?;
                let view = View {
                    number,
                    pilot: answer.to,
                    start: reply(body).ok()?,
                };
                assert!(
                    self.evidence.has_promised_view(id, role, view),
                    "durability: the disk of {id} does not back its promise of {view} of the {role}"
                );
                self.check_voter(id);
                self.evidence
                    .starts
                    .entry((role, view.name()))
                    .or_default()
                    .entry(id)
                    .or_insert(view.start);
            }
            RECALL => {
                for decided in Vec::<Decided>::decode(body).unwrap() {
                    // The replica that has decided has answered for the rest.
                    self.check_decided(
                        id,
                        Decided {
                            dep_seen: None,
                            ..decided
                        },
                    );
                }
            }
            LEARN => {
                let Learn { role, from } = Wire::decode(request).unwrap();
                for (index, commit) in (from.0..).zip(reply::<Vec<Commit>>(body).ok()?) {
                    self.check_decision(id, (role, Index(index)), &commit.choice);
                }
            }
            _ => {
                SnapshotRequest::decode(request).filter(|request| request.piece == 0)?;
                self.check_snapshot(
                    id,
                    Option::<SnapshotPiece>::decode(body)
                        .unwrap()?
                        .chunks
                        .pop()?,
                );
            }
        }
        Some(())
    }

    fn check_fence(&mut self, answer: &SentMessage, request: Validate) -> Option<()> {
        let (id, place, ballot) = (answer.from, (request.role, request.index), request.ballot);
        self.granted::<Conflicts>(answer, place, ballot.view)?;
        assert!(
            self.evidence.has_fence(id, place, ballot.view, request.dep),
            "durability: the fence of {id} at {place:?} is not on its disk"
        );
        self.evidence.attempt(place, ballot).validators.insert(id);
        Some(())
    }

    /// The reply to a request about an entry, unless it is a refusal.
    fn granted<T: Wire>(&mut self, answer: &SentMessage, place: Place, view: View) -> Option<T> {
        let reply = reply(answer.body.clone());
        match &reply {
            Ok(_) => {
                self.check_voter(answer.from);
                self.check_replacement(answer.from, place.0, view);
            }
            Err(Rejection::Committed(commit)) => {
                self.check_decision(answer.from, place, &commit.choice);
            }
            Err(_) => {}
        }
        reply.ok()
    }

    fn check_voter(&self, id: ReplicaId) {
        let disk = self.evidence.disks.get(&id);
        assert!(
            disk.is_none_or(|disk| disk.roster.iter().any(|roster| roster.is_voter)),
            "replacement: {id} answers before it is a voter"
        );
    }

    /// A member with a new log answers only in later views than with the lost one, and knows all decisions before one of them.
    fn check_replacement(&mut self, id: ReplicaId, role: PilotRole, view: View) {
        let log = self
            .evidence
            .disks
            .get(&id)
            .and_then(DurableLog::incarnation);
        let Some((before, lost)) = self.answered.insert((id, role), (view, log)) else {
            return;
        };
        assert!(
            view >= before,
            "promise: {id} answers in {view} after {before}"
        );
        if lost != log {
            let later = self
                .evidence
                .starts
                .range((role, before.name())..=(role, view.name()));
            let starts = later
                .filter(|((_, name), _)| *name > before.name())
                .flat_map(|(_, starts)| starts.values());
            let start = starts.min().unwrap_or(&view.start);
            let is_caught_up = self.evidence.on_disk(id, role, |log| {
                Index::ZERO
                    .until(start.previous())
                    .all(|index| log.is_decided(index))
            });
            assert!(
                view > before && is_caught_up,
                "replacement: {id} answers in {view}, but has forgotten its answers in {before}"
            );
        }
    }

    fn check_seen(&mut self, id: ReplicaId, (role, index): Place, view: View) {
        assert!(
            self.evidence
                .on_disk(id, role, |log| log.has_seen(view, index)),
            "durability: {id} claims to have seen {role} {index} in {view}"
        );
        let seen = self
            .evidence
            .seen
            .entry((role, view))
            .or_default()
            .entry(id)
            .or_default();
        *seen = index.max(*seen);
    }

    fn check_report(&mut self, id: ReplicaId, place: Place, ballot: Ballot, report: PrepareReport) {
        assert!(
            self.evidence.has_promised(id, place, ballot),
            "durability: the promise of {id} on {place:?} is not on its disk"
        );
        // A late copy of the request may find the choice of its own ballot.
        let is_true = report.accepted.iter().any(|accepted| accepted.0 == ballot)
            || self.evidence.on_disk(id, place.0, |log| {
                log.reports
                    .get(&(place.1, ballot))
                    .is_none_or(|expected| *expected == report)
            });
        assert!(
            is_true,
            "{id} reports {report:?} of {place:?}, unlike its disk"
        );
        self.evidence
            .attempt(place, ballot)
            .reports
            .entry(id)
            .or_insert(report);
    }

    fn check_snapshot(&mut self, id: ReplicaId, head: Bytes) {
        let (_, executed) = header(head);
        for role in PilotRole::BOTH {
            for place in Index::ZERO
                .until(executed[role])
                .rev()
                .map(|index| (role, index))
            {
                if !self.in_snapshots.insert(place) {
                    break;
                }
                assert!(
                    self.final_choices(place).next().is_some(),
                    "quorum: the snapshot of {id} includes {place:?}, which is not final"
                );
            }
        }
    }
}

fn reply<T: Wire>(body: Bytes) -> Result<T, Rejection> {
    Wire::decode(body).unwrap()
}

fn origin(choice: &Choice) -> Option<View> {
    choice.value.as_ref().map(|value| value.origin)
}
