//! The commands of clients with sessions. These clients ask both pilots themselves, and may repeat a command anywhere.

use std::time::Duration;

use bytes::BytesMut;
use depfast::Instant;
use foldhash::fast::FixedState;
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use kv::{Op, Refusal, SessionId, Stamp, Store, Ticket};

use super::Copilot;
use super::proxy::Results;
use super::state::CopilotState;
use crate::batch::GroupBuilder;
use crate::core::PilotRole;
use crate::machine::STAMPED;

/// A command that was neither repeated nor executed for this long may be lost, because a deposed pilot does not forward its
/// commands. It gets an answer all the same, so that the connection of a client that is gone can end.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// The requests that wait for the result of a session's command.
///
/// Copies of a command may differ in what their client had acknowledged when it sent them, and only one of them is
/// executed. So requests are found by the command's name.
pub(crate) struct SessionRequests {
    waiting: HashMap<Name, WaitingCommand, FixedState>,
    /// Commands that are not queued or sent yet.
    pub(super) gathered: GroupBuilder,
    gathered_since: Instant,
}

/// Identifies a command. For a request to open a session, the generation is the one that it expects.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Name {
    session: SessionId,
    seq: u64,
    generation: Option<u64>,
}

struct WaitingCommand {
    stamp: Stamp,
    ticket: Ticket,
    /// The tickets of later requests for the same command.
    repeats: Vec<Ticket>,
    /// The time of the latest request for the command.
    asked: Instant,
}

impl Name {
    /// Decodes more than the stamp only where that is part of the name.
    fn of_entry(entry: &[u8]) -> Option<Self> {
        let stamp = kv::Command::stamp_of(entry)?;
        if stamp == Stamp::opening(stamp.session) {
            return Some(Self::of(&kv::Command::decode(entry)?, stamp));
        }
        Some(Self {
            session: stamp.session,
            seq: stamp.seq,
            generation: stamp.generation,
        })
    }

    fn of(command: &kv::Command<'_>, stamp: Stamp) -> Self {
        Self {
            session: stamp.session,
            seq: stamp.seq,
            generation: match command.op {
                Op::Open { generation } => generation,
                _ => stamp.generation,
            },
        }
    }
}

impl WaitingCommand {
    fn tickets(self) -> impl Iterator<Item = Ticket> {
        std::iter::once(self.ticket).chain(self.repeats)
    }
}

impl SessionRequests {
    /// Clients must not know `seed`, or they could choose names that collide.
    pub(super) fn new(seed: u64) -> Self {
        Self {
            waiting: HashMap::with_hasher(FixedState::with_seed(seed)),
            gathered: GroupBuilder::default(),
            gathered_since: Instant::default(),
        }
    }

    fn add(&mut self, command: &kv::Command<'_>, stamp: Stamp, ticket: Ticket) {
        let asked = self.gathered_since;
        self.gathered.push(|out| command.encode(out));
        match self.waiting.entry(Name::of(command, stamp)) {
            Entry::Occupied(mut known) => {
                known.get_mut().repeats.push(ticket);
                known.get_mut().asked = asked;
            }
            Entry::Vacant(new) => {
                new.insert(WaitingCommand {
                    stamp,
                    ticket,
                    repeats: Vec::new(),
                    asked,
                });
            }
        }
    }

    /// Answers the requests for a command that was executed: just now, or earlier if `result` is empty.
    pub(super) fn executed(
        &mut self,
        store: &Store,
        op: &[u8],
        result: &[u8],
        results: &mut Results,
    ) {
        if self.waiting.is_empty() {
            return;
        }
        let name = Name::of_entry(op);
        let Some(found) = name.and_then(|name| self.waiting.remove(&name)) else {
            return;
        };
        let stamp = found.stamp;
        for ticket in found.tickets() {
            results.add(ticket, |out| match result {
                [] => store.reply_to_copy(stamp, out),
                _ => out.extend_from_slice(result),
            });
        }
    }

    /// Answers the requests that were executed in a received store. Whether a session was opened there is unknown, and so is
    /// what a closed session had executed.
    pub(crate) fn answer_from(&mut self, store: &Store) {
        for (_, found) in self
            .waiting
            .extract_if(|_, command| store.has_executed(command.stamp))
        {
            let stamp = found.stamp;
            found
                .tickets()
                .for_each(|ticket| ticket.answer(|out| store.reply_to_copy(stamp, out)));
        }
        for (_, found) in self.waiting.extract_if(|name, command| {
            command.stamp == Stamp::opening(name.session) || store.is_settled(command.stamp)
        }) {
            found
                .tickets()
                .for_each(|ticket| ticket.refuse(Refusal::Unknown));
        }
    }

    /// Removes the requests that have waited for too long.
    pub(crate) fn give_up(&mut self, now: Instant) -> Vec<Ticket> {
        let late = self
            .waiting
            .extract_if(|_, command| now.since(command.asked) > COMMAND_TIMEOUT);
        late.flat_map(|(_, waiting)| waiting.tickets()).collect()
    }
}

impl Copilot {
    /// Orders a command of a session.
    pub(crate) fn order_stamped(&self, command: &kv::Command<'_>, stamp: Stamp, ticket: Ticket) {
        if self.state.borrow().machine.store.is_settled(stamp) {
            return self.answer_executed(stamp, ticket);
        }
        let mut state = self.state.borrow_mut();
        if state.proxy.sessions.gathered.size() > self.sizes.group_bytes {
            self.submit_stamped(&mut state);
        }
        let sessions = &mut state.proxy.sessions;
        if sessions.gathered.count() == 0 {
            sessions.gathered_since = self.env.now();
            self.commands_waiting.set(());
        }
        sessions.add(command, stamp, ticket);
    }

    /// A pilot proposes the gathered commands in its own log only, because their clients ask the other pilot too.
    pub(super) fn submit_stamped(&self, state: &mut CopilotState) {
        if state.proxy.sessions.gathered.count() == 0 {
            return;
        }
        let group = std::mem::take(&mut state.proxy.sessions.gathered).finish(STAMPED, 0, 0);
        if PilotRole::BOTH
            .into_iter()
            .any(|role| state.pilots[role].is_some())
        {
            for role in PilotRole::BOTH {
                self.enqueue(state, role, &group);
            }
        } else {
            self.submit(state, &group);
        }
    }

    /// Answers a command that was executed before or never will be, as soon as no crash can undo that.
    fn answer_executed(&self, stamp: Stamp, ticket: Ticket) {
        let state = self.state.borrow();
        let reply = |out: &mut BytesMut| state.machine.store.reply_to_copy(stamp, out);
        if self.wal.durable().get() >= state.decisions_safe_at {
            return ticket.answer(reply);
        }
        let (mut answer, safe) = (BytesMut::new(), self.decisions_safe());
        reply(&mut answer);
        self.env.spawn(async move {
            safe.await;
            ticket.answer(|out| out.extend_from_slice(&answer));
        });
    }
}
