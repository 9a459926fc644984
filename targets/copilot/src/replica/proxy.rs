//! The requests of the clients that are connected to this replica.
//!
//! The replica sends every command to both pilots, and answers when it has executed the command itself. A read is sent as an
//! empty command, and answered from the store when that command is executed.
//!
//! Groups with pipelined requests are executed only in order (`executed.rs`), so after a loss all unanswered groups are sent
//! again, as in go-back-N.
//!
//! Each group tells the replicas below which number they may treat its sender's commands as executed. That is a promise, like a
//! reply, so it covers only executions that no crash can undo. A pilot executes its fast commit while it still flushes it. If it
//! said so and then crashed, a recovery could turn that entry into a no-op, and the command's copy in the other log would be
//! skipped although later commands of its pipeline take effect. A number that lags is harmless: replicas only forget less.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use bytes::{Bytes, BytesMut};
use kv::{Query, Refusal, Store, Ticket};

use super::Copilot;
use super::sessions::SessionRequests;
use super::state::CopilotState;
use crate::batch::{Batch, BatchCommand, ClientId, GroupBuilder};
use crate::core::{Entry, Log, PilotRole, ReplicaId};
use crate::executed::WINDOW;
use crate::machine::{STAMPED, StateMachine};
use crate::message::SUBMIT;
use crate::mutation::Mutation;

/// The maximum number of a pilot's undecided entries. This is half a second's worth, and more than a slow pilot has.
const MAX_UNDECIDED_ENTRIES: u64 = 1 << 10;
/// The limit on the bytes of a pilot's undecided entries.
const MAX_UNDECIDED_BYTES: usize = 64 << 20;
/// The maximum number of unanswered commands. More are refused.
const MAX_IN_FLIGHT_COMMANDS: u64 = WINDOW / 2;
/// The limit on the bytes of those commands, which are kept so that they can be sent again.
const MAX_IN_FLIGHT_BYTES: usize = 128 << 20;
/// The longest pause between two repetitions, as a multiple of the retry interval.
const MAX_BACKOFF: u64 = 16;
/// The size up to which repeated groups are joined into one message.
const MAX_REPEATED_BYTES: usize = 64 << 10;

/// The commands of the connected clients.
pub(crate) struct Proxy {
    client: ClientId,
    /// The number of the oldest command that is not answered.
    pub(super) low: u64,
    /// The requests from `low` on, with `None` for each answered one.
    waiting: VecDeque<Option<ProxyRequest>>,
    /// No crash can undo the execution of the commands below this number.
    pub(super) acked: u64,
    /// Commands that are not sent yet.
    gathered: GroupBuilder,
    /// Groups that were sent and are not all executed.
    sent: VecDeque<ForwardedRequest>,
    sent_bytes: usize,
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
    group: Bytes,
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
            sent_bytes: 0,
            repeated_below: 0,
            sessions: SessionRequests::new(client.0),
        }
    }

    /// Whether commands that this replica has sent to both pilots are still unanswered.
    pub(super) fn has_forwarded(&self) -> bool {
        !self.sent.is_empty()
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
        while let Some(sent) = self.sent.pop_front_if(|sent| sent.end <= self.low) {
            self.sent_bytes -= sent.group.len();
        }
    }
}

impl Copilot {
    /// Submits a command to the pilots. It is answered when this replica executes it.
    pub(crate) fn order(&self, request: ProxyRequest, write: impl FnOnce(&mut BytesMut)) {
        let mut state = self.state.borrow_mut();
        let proxy = &mut state.proxy;
        if proxy.waiting.len() as u64 >= MAX_IN_FLIGHT_COMMANDS
            || proxy.sent_bytes >= MAX_IN_FLIGHT_BYTES
        {
            let (ProxyRequest::Write(ticket) | ProxyRequest::Read(_, ticket)) = request;
            drop(state);
            ticket.refuse(Refusal::Busy);
            return;
        }
        if proxy.gathered.size() > self.sizes.group_bytes {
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
        let group = gathered.finish(proxy.client, acked, first);
        proxy.sent_bytes += group.len();
        proxy.sent.push_back(ForwardedRequest {
            end,
            group: group.clone(),
        });
        self.submit(state, &group);
    }

    /// Repeats commands that were not executed in time, because their pilot may have failed, and all commands when a role has
    /// a new pilot. Clients with sessions repeat their commands themselves.
    pub(crate) async fn repeat_forever(self: Rc<Self>) {
        let views =
            |state: &CopilotState| PilotRole::BOTH.map(|role| state.core.view_state(role).current);
        let mut known = views(&self.state.borrow());
        let (mut oldest, mut stalled_for) = (None, 0_u64);
        loop {
            self.env.timeout("retry", self.timing.retry).await;
            let now = self.env.now();
            let mut state = self.state.borrow_mut();
            let before = std::mem::replace(&mut known, views(&state));
            let first = state.proxy.sent.front().map(|sent| sent.end);
            let is_stalled = std::mem::replace(&mut oldest, first) == first && known == before;
            stalled_for = if is_stalled { stalled_for + 1 } else { 0 };
            // The pause doubles, up to a limit.
            if known != before
                || stalled_for.is_power_of_two()
                || (is_stalled && stalled_for.is_multiple_of(MAX_BACKOFF))
            {
                self.repeat_unanswered(&mut state);
            }
            let given_up = state.proxy.sessions.give_up(now);
            drop(state);
            for ticket in given_up {
                ticket.refuse(Refusal::Unknown);
            }
        }
    }

    /// Sends all unanswered groups again. Small ones share a message, so that they cannot overtake each other.
    pub(super) fn repeat_unanswered(&self, state: &mut CopilotState) {
        let groups = Vec::from_iter(state.proxy.sent.iter().map(|sent| sent.group.clone()));
        let mut rest = &groups[..];
        while !rest.is_empty() {
            let mut bytes = 0;
            let fitting = rest.iter().take_while(|group| {
                bytes += group.len();
                bytes <= MAX_REPEATED_BYTES
            });
            let (message, later) = rest.split_at(fitting.count().max(1));
            match message {
                [group] => self.submit(state, group),
                several => self.submit(state, &several.concat().into()),
            }
            rest = later;
        }
    }

    pub(super) fn submit(&self, state: &mut CopilotState, group: &Bytes) {
        let mut told: Option<ReplicaId> = None;
        for role in PilotRole::BOTH {
            let pilot = state.core.view_state(role).current.pilot;
            if pilot == self.me {
                self.enqueue(state, role, group);
            } else if told != Some(pilot) {
                told = Some(pilot);
                self.cast(pilot, SUBMIT, group.clone());
            }
        }
    }

    /// Queues the commands of another replica's clients.
    pub(crate) fn on_submit(&self, group: Bytes) {
        let Some(batch) = Batch::checked(group) else {
            return;
        };
        let mut state = self.state.borrow_mut();
        for role in PilotRole::BOTH {
            self.enqueue(&mut state, role, batch.bytes());
        }
    }

    /// Queues commands to be proposed, if this replica is a pilot. A pilot with too many undecided entries or a backlogged
    /// disk drops them, and they are sent again later.
    pub(super) fn enqueue(&self, state: &mut CopilotState, role: PilotRole, groups: &[u8]) {
        if let Some(pilot) = &mut state.pilots[role]
            && !self.is_backlogged()
            && has_room(state.core.log(role))
        {
            let was_empty = pilot.queue.is_empty();
            pilot.queue.extend(groups);
            if was_empty {
                pilot.queued_since = self.env.now();
                self.work[role].set(());
            }
        }
    }

    /// Proposes the unexecuted groups of a batch whose entry became a no-op.
    pub(crate) fn propose_again(&self, state: &mut CopilotState, role: PilotRole, lost: &Batch) {
        for group in lost.groups() {
            if !state.machine.is_group_executed(&group) {
                self.enqueue(state, role, group.bytes);
            }
        }
    }
}

/// Whether a pilot with this log may propose more.
fn has_room(log: &Log) -> bool {
    let open = log.known().0.saturating_sub(log.committed().0);
    let size = |entry: &Entry| {
        let vote = entry.vote.as_ref();
        vote.map_or(0, |vote| vote.value.batch.bytes().len())
    };
    open < MAX_UNDECIDED_ENTRIES && log.open().map(size).sum::<usize>() < MAX_UNDECIDED_BYTES
}
