//! The commands of clients with sessions. These clients ask both pilots themselves, and may repeat a command anywhere.
//!
//! A replica still sees each command through by itself. A client's repetition would wait behind the first request, on its connection
//! or for the front end's budget. So a repetition of a command that waits here adds only its ticket.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::{Bytes, BytesMut};
use foldhash::fast::FixedState;
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use kv::{Op, Refusal, SessionId, Stamp, Store, Ticket};

use super::Copilot;
use super::proxy::Results;
use super::repeat::SentGroup;
use super::state::CopilotState;
use crate::batch::{GroupBuilder, GroupName};
use crate::core::PilotRole;
use crate::machine::STAMPED;

/// The requests that wait for the result of a session's command.
///
/// Copies of a command may differ in what their client had acknowledged when it sent them, and only one of them is
/// executed. So requests are found by the command's name.
pub(crate) struct SessionRequests {
    waiting: HashMap<Name, WaitingCommand, FixedState>,
    /// Commands that are not queued or sent yet.
    pub(super) gathered: GroupBuilder,
    /// The group that they will form.
    next_group: Rc<StampedGroup>,
}

/// A group of commands of sessions. It is kept for as long as one of them waits.
struct StampedGroup {
    /// Names the group. Each replica counts from a random number.
    number: u64,
    /// This is set when the group is complete.
    bytes: OnceCell<Bytes>,
}

impl StampedGroup {
    fn new(number: u64) -> Rc<Self> {
        let bytes = OnceCell::new();
        Rc::new(Self { number, bytes })
    }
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
    group: Rc<StampedGroup>,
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
            next_group: StampedGroup::new(seed >> 1),
        }
    }

    fn add(&mut self, command: &kv::Command<'_>, stamp: Stamp, ticket: Ticket) {
        match self.waiting.entry(Name::of(command, stamp)) {
            Entry::Occupied(mut known) => known.get_mut().repeats.push(ticket),
            Entry::Vacant(new) => {
                self.gathered.push(|out| command.encode(out));
                new.insert(WaitingCommand {
                    stamp,
                    ticket,
                    repeats: Vec::new(),
                    group: Rc::clone(&self.next_group),
                });
            }
        }
    }

    fn finish_group(&mut self) -> Bytes {
        let next = StampedGroup::new(self.next_group.number + 1);
        let group = std::mem::replace(&mut self.next_group, next);
        let bytes = std::mem::take(&mut self.gathered).finish(STAMPED, 0, group.number);
        group.bytes.get_or_init(|| bytes).clone()
    }

    /// The number of the oldest group with a command that waits.
    pub(super) fn oldest_group(&self) -> Option<u64> {
        self.waiting
            .values()
            .map(|command| command.group.number)
            .min()
    }

    /// The complete groups with a command that waits, from the oldest on.
    pub(super) fn sent_groups(&self) -> Vec<SentGroup> {
        let groups = self.waiting.values().map(|command| &*command.group);
        let complete = groups.filter_map(|group| Some((group.number, group.bytes.get()?)));
        let sent = |(first, bytes): (u64, &Bytes)| SentGroup {
            name: GroupName {
                client: STAMPED,
                first,
            },
            bytes: bytes.clone(),
        };
        BTreeMap::from_iter(complete)
            .into_iter()
            .map(sent)
            .collect()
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
}

impl CopilotState {
    /// Whether this replica submits the commands of sessions for a role's log. A pilot proposes them in its own log only, because
    /// their clients ask the other pilot too.
    pub(super) fn takes_sessions(&self, role: PilotRole) -> bool {
        self.pilots[role].is_some() || self.pilots[role.other()].is_none()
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
            self.commands_waiting.set(());
        }
        sessions.add(command, stamp, ticket);
    }

    pub(super) fn submit_stamped(&self, state: &mut CopilotState) {
        if state.proxy.sessions.gathered.count() == 0 {
            return;
        }
        let group = state.proxy.sessions.finish_group();
        for role in PilotRole::BOTH {
            if state.takes_sessions(role) {
                self.submit_to(state, role, &group);
            }
        }
    }

    /// Answers the commands that their sessions have left behind. No pilot proposes those any more.
    pub(super) fn answer_settled(&self) {
        let settled = {
            let CopilotState { proxy, machine, .. } = &mut *self.state.borrow_mut();
            let waiting = &mut proxy.sessions.waiting;
            Vec::from_iter(waiting.extract_if(|_, command| machine.store.is_settled(command.stamp)))
        };
        for (_, command) in settled {
            let stamp = command.stamp;
            for ticket in command.tickets() {
                self.answer_executed(stamp, ticket);
            }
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
