//! The requests of the clients that are connected to this replica.
//!
//! The replica sends every command to both pilots, and answers when it has executed the command itself. A read is sent as an
//! empty command, and answered from the store when that command is executed.
//!
//! Groups with pipelined requests are executed only in order (`executed.rs`), so after a loss all unanswered groups are sent
//! again, as in go-back-N. `repeat.rs` finds other losses. The front end bounds the unanswered requests, so none is refused here.
//!
//! Each group tells the replicas below which number they may treat its sender's commands as executed. That is a promise, like a
//! reply, so it covers only executions that no crash can undo. A pilot executes its fast commit while it still flushes it. If it
//! said so and then crashed, a recovery could turn that entry into a no-op, and the command's copy in the other log would be
//! skipped although later commands of its pipeline take effect. A number that lags is harmless: replicas only forget less.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use bytes::{Bytes, BytesMut};
use depfast::Instant;
use kv::{Query, Refusal, Store, Ticket};

use super::Copilot;
use super::repeat::SentGroup;
use super::sessions::SessionRequests;
use super::state::CopilotState;
use crate::batch::{Batch, BatchCommand, ClientId, GroupBuilder, GroupName};
use crate::core::{PerPilot, PilotRole};
use crate::executed::WINDOW;
use crate::machine::{STAMPED, StateMachine};
use crate::message::SUBMIT;
use crate::mutation::Mutation;

/// The maximum number of commands in a group, so that several groups fit into the [`WINDOW`].
const MAX_GROUP_COMMANDS: u64 = WINDOW / 4;

/// The commands of the connected clients.
pub(crate) struct Proxy {
    client: ClientId,
    /// The number of the oldest command that is not answered.
    pub(super) low: u64,
    /// The requests from `low` on, with `None` for each answered one.
    waiting: VecDeque<Option<ProxyRequest>>,
    /// No crash can undo the execution of the commands below this number.
    acked: u64,
    /// Commands that are not sent yet.
    gathered: GroupBuilder,
    /// Groups that were sent and are not all executed.
    sent: VecDeque<ForwardedRequest>,
    /// Groups that wait until they fit into the [`WINDOW`]. An earlier command that was lost would otherwise count as executed.
    held: VecDeque<ForwardedRequest>,
    /// When groups were last sent again to each pilot.
    pub(super) repeated_at: PerPilot<Instant>,
    /// The commands below this number were repeated because a group was skipped.
    repeated_below: u64,
    pub(super) sessions: SessionRequests,
}

/// A client's request that waits for its command to be executed.
pub(crate) enum ProxyRequest {
    Write(Ticket),
    Read(Query, Ticket),
}

struct ForwardedRequest {
    end: u64,
    group: SentGroup,
}

/// Answers that are sent when no crash can undo the execution so far.
#[derive(Default)]
pub(crate) struct Results {
    bytes: BytesMut,
    tickets: Vec<(Ticket, usize)>,
}

impl Results {
    pub(super) fn add(&mut self, ticket: Ticket, write: impl FnOnce(&mut BytesMut)) {
        write(&mut self.bytes);
        self.tickets.push((ticket, self.bytes.len()));
    }

    pub(crate) fn send(&mut self) {
        let mut start = 0;
        for (ticket, end) in self.tickets.drain(..) {
            ticket.answer(|out| out.extend_from_slice(&self.bytes[start..end]));
            start = end;
        }
        self.bytes.clear();
    }
}

impl Proxy {
    pub(crate) fn new(client: ClientId) -> Self {
        Self {
            client,
            low: 0,
            acked: 0,
            waiting: VecDeque::new(),
            gathered: GroupBuilder::default(),
            sent: VecDeque::new(),
            held: VecDeque::new(),
            repeated_at: PerPilot::default(),
            repeated_below: 0,
            sessions: SessionRequests::new(client.0),
        }
    }

    /// Whether commands that this replica has sent to both pilots are still unanswered.
    pub(super) fn has_forwarded(&self) -> bool {
        !self.sent.is_empty()
    }

    /// The groups of plain clients that were sent and are not all executed.
    pub(super) fn sent_groups(&self) -> impl Iterator<Item = &SentGroup> {
        self.sent.iter().map(|sent| &sent.group)
    }

    /// The numbers of the oldest unanswered groups of plain clients and of sessions.
    pub(super) fn oldest_groups(&self) -> [Option<u64>; 2] {
        let plain = self.sent.front().map(|sent| sent.end);
        [plain, self.sessions.oldest_group()]
    }

    fn next(&self) -> u64 {
        self.low + self.waiting.len() as u64
    }

    /// Answers a command of this replica's clients.
    pub(crate) fn executed(
        &mut self,
        store: &Store,
        command: BatchCommand<'_>,
        result: &[u8],
        results: &mut Results,
    ) {
        if command.client == STAMPED {
            return self.sessions.executed(store, command.op, result, results);
        }
        if command.client != self.client {
            return;
        }
        let place = command.seq.checked_sub(self.low).map(usize::try_from);
        let Some(Ok(place)) = place else { return };
        match self.waiting.get_mut(place).and_then(Option::take) {
            Some(ProxyRequest::Write(ticket)) => {
                results.add(ticket, |out| out.extend_from_slice(result));
            }
            Some(ProxyRequest::Read(query, ticket)) => {
                results.add(ticket, |out| store.query(&query, out));
            }
            None => return,
        }
        self.advance();
    }
}

impl Proxy {
    /// Answers the requests that were executed in a received snapshot. The results of writes are unknown, and reads can be
    /// answered now, unless they would see a later write of their own connection.
    pub(crate) fn answer_after_snapshot(&mut self, machine: &StateMachine) {
        let (client, low) = (self.client, self.low);
        let mut later_writers = BTreeSet::new();
        for (place, request) in self.waiting.iter_mut().enumerate().rev() {
            let seq = low + place as u64;
            if !machine.executed_commands.is_executed(client, seq) {
                continue;
            }
            match request.take() {
                Some(ProxyRequest::Write(ticket)) => {
                    later_writers.insert(ticket.connection_id());
                    ticket.refuse(Refusal::Unknown);
                }
                Some(ProxyRequest::Read(_, ticket))
                    if later_writers.contains(&ticket.connection_id()) =>
                {
                    ticket.refuse(Refusal::Unknown);
                }
                Some(ProxyRequest::Read(query, ticket)) => {
                    ticket.answer(|out| machine.store.query(&query, out));
                }
                None => {}
            }
        }
        self.advance();
        self.sessions.answer_from(&machine.store);
    }

    /// Whether a batch that was just executed shows a new loss. The groups that were in flight behind a lost one are all
    /// skipped, and only the first of them counts.
    pub(super) fn detects_loss(&mut self, batch: &Batch) -> bool {
        let is_new = !self.sent.is_empty()
            && self.low >= self.repeated_below
            && batch.groups().any(|group| {
                group.is_ordered && group.client == self.client && group.first >= self.low
            });
        if is_new {
            self.repeated_below = self.next();
        }
        is_new
    }

    fn advance(&mut self) {
        while self
            .waiting
            .pop_front_if(|request| request.is_none())
            .is_some()
        {
            self.low += 1;
        }
        while self
            .sent
            .pop_front_if(|sent| sent.end <= self.low)
            .is_some()
        {}
    }
}

impl Copilot {
    /// Submits a command to the pilots. It is answered when this replica executes it.
    pub(crate) fn order(&self, request: ProxyRequest, write: impl FnOnce(&mut BytesMut)) {
        let mut state = self.state.borrow_mut();
        let gathered = &state.proxy.gathered;
        if gathered.size() > self.sizes.group_bytes
            || u64::from(gathered.count()) >= MAX_GROUP_COMMANDS
        {
            self.submit_gathered(&mut state);
        }
        let proxy = &mut state.proxy;
        let (ProxyRequest::Write(ticket) | ProxyRequest::Read(_, ticket)) = &request;
        if !ticket.is_next() && !self.mutates(Mutation::UnorderedGroups) {
            proxy.gathered.set_ordered();
        }
        proxy.gathered.push(write);
        proxy.waiting.push_back(Some(request));
        if proxy.gathered.count() == 1 {
            self.commands_waiting.set(());
        }
    }

    /// Sends the commands of clients to both pilots, in groups.
    pub(crate) async fn submit_forever(self: Rc<Self>) {
        loop {
            self.commands_waiting
                .wait("clients' commands", |()| {
                    let proxy = &self.state.borrow().proxy;
                    proxy.gathered.count() + proxy.sessions.gathered.count() > 0
                })
                .await;
            self.submit_gathered(&mut self.state.borrow_mut());
        }
    }

    fn submit_gathered(&self, state: &mut CopilotState) {
        // Session commands go first, because a plain read may follow a write of a session on the same connection.
        self.submit_stamped(state);
        let proxy = &mut state.proxy;
        if proxy.gathered.count() == 0 {
            return;
        }
        let gathered = std::mem::take(&mut proxy.gathered);
        let end = proxy.next();
        let first = end - u64::from(gathered.count());
        let acked = if self.mutates(Mutation::AcknowledgeBeforeFlush) {
            proxy.low
        } else {
            proxy.acked
        };
        let client = proxy.client;
        let group = SentGroup {
            name: GroupName { client, first },
            bytes: gathered.finish(client, acked, first),
        };
        proxy.held.push_back(ForwardedRequest { end, group });
        self.submit_held(state);
    }

    fn submit_held(&self, state: &mut CopilotState) {
        let limit = state.proxy.acked + WINDOW;
        while let Some(next) = state.proxy.held.pop_front_if(|next| next.end <= limit) {
            for role in PilotRole::BOTH {
                self.submit_to(state, role, &next.group.bytes);
            }
            state.proxy.sent.push_back(next);
        }
    }

    /// Notes that no crash can undo the execution of the commands below a number.
    pub(super) fn acknowledge(&self, below: u64) {
        let state = &mut *self.state.borrow_mut();
        state.proxy.acked = state.proxy.acked.max(below);
        self.submit_held(state);
    }

    /// Sends groups to the pilot of a role.
    pub(super) fn submit_to(&self, state: &mut CopilotState, role: PilotRole, groups: &Bytes) {
        match state.core.view_state(role).current.pilot {
            pilot if pilot == self.me => self.enqueue(state, role, groups),
            pilot => self.cast(pilot, SUBMIT, groups.clone()),
        }
    }
}
