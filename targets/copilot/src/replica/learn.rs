//! Catching up on missed decisions.

use std::rc::Rc;

use bytes::Bytes;
use depfast::Responder;

use super::Copilot;
use super::fetch::IncomingSnapshot;
use super::snapshot::RESUME_WITHIN;
use super::source::Source;
use crate::core::{Entry, Index, PerPilot, PilotRole, Rejection, ReplicaId};
use crate::message::{Decided, Decisions, LEARN, Learn, RECALL};
use crate::wire::Wire;

/// How many decisions without their batches make one answer, which is more than a window of large entries.
const MAX_RECALLED: usize = 256;

impl Copilot {
    /// Asks for decisions that a peer has known for a while and that this replica lacks.
    pub(crate) async fn learn_forever(self: Rc<Self>) {
        let mut partial: Option<IncomingSnapshot> = None;
        loop {
            let has_work = |(): &()| partial.is_some() || self.is_behind();
            self.peers_ahead.wait("missing decisions", has_work).await;
            let before = self.committed();
            self.env
                .timeout("decisions on their way", self.timing.heartbeat / 2)
                .await;
            partial.take_if(|snapshot| self.env.now().since(snapshot.last_piece) >= RESUME_WITHIN);
            let is_stuck = |role| {
                self.committed()[role] == before[role] && !self.peers_ahead_in(role).is_empty()
            };
            if PilotRole::BOTH.into_iter().any(is_stuck) {
                self.catch_up(&mut partial).await;
            }
        }
    }

    fn committed(&self) -> PerPilot<Index> {
        let state = self.state.borrow();
        PerPilot::new(|role| state.core.log(role).committed())
    }

    pub(super) fn is_behind(&self) -> bool {
        PilotRole::BOTH
            .into_iter()
            .any(|role| !self.peers_ahead_in(role).is_empty())
    }

    /// The peers that know the first decision that this replica lacks.
    pub(super) fn peers_ahead_in(&self, role: PilotRole) -> Vec<ReplicaId> {
        let state = self.state.borrow();
        let own = state.core.log(role).committed();
        let ahead = state
            .peers
            .iter()
            .filter(|(_, peer)| peer.committed[role] > own);
        ahead.map(|(peer, _)| *peer).collect()
    }

    /// Fetches decisions of both logs in turn, because neither can be executed without the other.
    async fn catch_up(&self, partial: &mut Option<IncomingSnapshot>) {
        let mut sources = PerPilot::<Option<Source>>::default();
        for role in PilotRole::BOTH.into_iter().cycle() {
            if self.is_backlogged() || !self.is_behind() {
                return;
            }
            let ahead = self.peers_ahead_in(role);
            if ahead.is_empty() {
                continue;
            }
            let source = match sources[role]
                .take()
                .filter(|source| ahead.contains(&source.peer))
            {
                None => self.fastest_of(&ahead).await,
                known => known,
            };
            let Some(mut source) = source else {
                for peer in ahead {
                    self.forget_progress(role, peer);
                }
                continue;
            };
            if self.recall(role, &mut source).await {
                sources[role] = Some(source);
                continue;
            }
            let from = self.committed()[role].next();
            let question = Learn { role, from }.encode();
            let answer = self
                .ask_source(&mut source, LEARN, question, "lesson")
                .await;
            match answer.and_then(Result::<Decisions, Rejection>::decode) {
                Some(Ok(decisions)) if !decisions.is_empty() => {
                    for (index, commit) in (from.0..).map(Index).zip(decisions) {
                        self.learn_decision(&mut self.state.borrow_mut(), role, index, commit);
                    }
                    if !self.has_better_source(role, &mut source).await {
                        sources[role] = Some(source);
                    }
                }
                // The decision has arrived in another way during the wait.
                Some(_) if self.committed()[role] >= from => sources[role] = Some(source),
                Some(Err(_)) => match self.fetch_snapshot(role, source, partial).await {
                    // Only the sender of the snapshot has kept all decisions since.
                    Some(sender) => sources = PerPilot::new(|_| Some(sender)),
                    None => self.forget_progress(role, source.peer),
                },
                _ => self.forget_progress(role, source.peer),
            }
        }
    }

    /// Asks for decisions without their batches, if this replica holds a large one for the first undecided entry. Under load, its
    /// announcement often just waits behind later proposals. Returns whether that entry is decided now.
    async fn recall(&self, role: PilotRole, source: &mut Source) -> bool {
        let from = self.committed()[role].next();
        let held = self.inspect(|core, _| core.log(role).get(from).map_or(0, Entry::bytes));
        if held <= self.sizes.small_bytes {
            return false;
        }
        self.env.mark("decisions asked for in brief");
        let question = Learn { role, from }.encode();
        let answer = self.ask_source(source, RECALL, question, "lesson").await;
        for decided in answer.and_then(Vec::<Decided>::decode).unwrap_or_default() {
            self.on_decided(source.peer, decided);
        }
        self.committed()[role] >= from
    }

    pub(super) fn on_recall(&self, Learn { role, from }: Learn, respond: Responder) {
        let answer = self.inspect(|core, _| {
            let known = from.previous().until(core.log(role).committed());
            let decided = |index| Some(Decided::of(role, index, core.decision(role, index)?));
            Vec::from_iter(known.map_while(decided).take(MAX_RECALLED))
        });
        self.report_decisions(respond, answer.encode());
    }

    /// Assumes that a peer knows no more than this replica, until its next heartbeat.
    fn forget_progress(&self, role: PilotRole, peer: ReplicaId) {
        let mut state = self.state.borrow_mut();
        state.peers.entry(peer).or_default().committed[role] = Index::ZERO;
    }

    pub(crate) fn on_learn(&self, peer: ReplicaId, question: Learn, respond: Responder) {
        if let Some(sent) = self.state.borrow_mut().snapshots.get_mut(&peer) {
            sent.note_learning(self.env.now());
        }
        let Learn { role, from } = question;
        let answer = self.inspect(|core, _| {
            let log = core.log(role);
            if from <= log.base() {
                return Err(Rejection::Forgotten(log.base()));
            }
            let mut bytes = 0;
            let known = from.previous().until(log.committed());
            let decisions = known.map_while(|index| core.decision(role, index).cloned());
            let decisions = decisions.take_while(|commit| {
                let batch = commit.choice.value.as_ref().map(|value| &value.batch);
                let before = bytes;
                bytes += 64 + batch.map_or(0, |batch| batch.bytes().len());
                before < self.sizes.piece_bytes
            });
            Ok(Decisions::from_iter(decisions))
        });
        self.report_decisions(respond, answer.encode());
    }

    /// Sends an answer that reports only decisions. Like the announcement of a decision, it need not wait for the flush of
    /// votes, but only until no crash can change what is decided.
    pub(super) fn report_decisions(&self, respond: Responder, answer: Bytes) {
        if self.are_decisions_safe() {
            return respond.send(vec![answer]);
        }
        self.promises
            .send(self.state.borrow().decisions_safe_at, respond, answer);
    }
}
