//! A client connection. Its requests are executed as their replies and the replica's backlog have room.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use depfast::{Stream, ValueEvent};
use resp::{Request, RequestParser, RespVersion, encode};

use super::attachment::Attachment;
use super::commands::{self, AfterRequest};
use super::input::Input;
use super::replies::Replies;
use super::ticket::Cost;
use super::{FrontEnd, FrontShared, Ticket};
use crate::command::SessionId;

/// A client that takes no reply for so long, while no more can be read ahead, is taken to wait for the server.
const STALL: Duration = Duration::from_secs(10);
/// A whole pipeline of values below this size fits into the room for unread replies.
const LONG_REQUEST: usize = 4 << 10;

pub(super) struct Connection {
    pub(super) id: i64,
    stream: Stream,
    shared: Rc<FrontShared>,
    pub(super) protocol: Cell<RespVersion>,
    /// The session to which this connection's `DF.DO` commands belong.
    pub(super) session: Cell<Attachment>,
    pub(super) name: RefCell<Bytes>,
    /// Whether the client has sent `MULTI`, and has not ended that transaction yet.
    pub(super) in_transaction: Cell<bool>,
    replies: RefCell<Replies>,
    /// The turn of the latest long request, and the greatest length of those before it that were unanswered then.
    long_request: Cell<(u64, usize)>,
    /// Whether the connection is in the flusher's list, or waits for the client to read.
    flushing: Cell<bool>,
    /// Wakes the reading coroutine after replies were sent, or could not be.
    progress: ValueEvent<()>,
}

/// The client sends more than can be read ahead, and reads nothing.
struct Overflow;

/// Serves a new client in the background.
pub(super) fn start(shared: &Rc<FrontShared>, stream: Stream) {
    let id = shared.accepted.get() + 1;
    shared.accepted.set(id);
    let connection = Rc::new(Connection {
        id,
        stream,
        shared: Rc::clone(shared),
        protocol: Cell::default(),
        session: Cell::default(),
        name: RefCell::default(),
        in_transaction: Cell::new(false),
        replies: RefCell::default(),
        long_request: Cell::default(),
        flushing: Cell::new(false),
        progress: ValueEvent::new(&shared.front.env, ()),
    });
    let count = shared.connections.get();
    if count >= shared.front.limits.connections {
        let _the_client_sees_the_end = connection
            .stream
            .try_write(b"-ERR max number of clients reached\r\n");
        connection.stream.close();
        return;
    }
    shared.connections.set(count + 1);
    shared.front.env.spawn(async move {
        let mut input = Input::new(connection.stream.clone(), &connection.shared);
        let _broken_or_ended = connection.serve(&mut input).await;
        let is_done = || connection.replies.borrow().are_all_sent();
        while let Err(Overflow) = connection.wait("last answers", &mut input, is_done).await {
            input.discard();
        }
        connection.stream.close();
        let connections = &connection.shared.connections;
        connections.set(connections.get() - 1);
    });
}

impl Connection {
    pub(super) fn front(&self) -> &FrontEnd {
        &self.shared.front
    }

    /// Restores the connection's initial state.
    pub(super) fn reset(&self) {
        self.protocol.take();
        self.session.take();
        self.name.take();
        self.in_transaction.take();
    }

    async fn serve(self: &Rc<Self>, input: &mut Input) -> io::Result<()> {
        let FrontEnd { env, limits, .. } = self.front();
        let mut buffer = BytesMut::new();
        let mut parser = RequestParser::new(limits.wire());
        loop {
            if input.ahead_bytes() > 0 {
                if self.replies.borrow().is_broken() {
                    return Ok(());
                }
                // What was read ahead is there without a wait, and may take seconds to go through.
                env.yield_now().await;
            }
            if input.read(&mut buffer).await? == 0 {
                return Ok(());
            }
            loop {
                let request = match parser.next(&buffer) {
                    Ok(Some(request)) => request,
                    Ok(None) => break,
                    Err(_) if self.replies.borrow().is_refusing() => return Ok(()),
                    Err(malformed) => {
                        let text = limits.explain(malformed);
                        self.ticket(b"").answer(|out| encode::error(out, &text));
                        return Ok(());
                    }
                };
                if request.arg_count() > 0 {
                    if self.admit(&request, input).await.is_err() {
                        self.replies.borrow_mut().refuse();
                        self.flush_soon();
                    } else if commands::serve(self, &request) == AfterRequest::Close {
                        return Ok(());
                    }
                }
                let length = request.length();
                buffer.advance(length);
                input.leave_place();
            }
        }
    }

    /// Waits until a request may be executed.
    async fn admit(&self, request: &Request<'_>, input: &mut Input) -> Result<(), Overflow> {
        if self.replies.borrow().is_refusing() {
            return Err(Overflow);
        }
        let has_room = || self.replies.borrow().has_room(&self.front().limits);
        if !has_room() {
            self.wait("pipeline room", input, has_room).await?;
        }
        let is_attached = || !matches!(self.session.get(), Attachment::Opening(..));
        if !is_attached() && commands::needs_session(request) {
            self.wait("session", input, is_attached).await?;
        }
        let backlog = &self.shared.backlog;
        if !backlog.admits(request.length()) && commands::needs_replica(request) {
            backlog.wait_for(request.length()).await;
        }
        Ok(())
    }

    /// Waits for a condition on the replies. It reads ahead while they wait for the client, which may be busy sending.
    async fn wait(
        &self,
        label: &'static str,
        input: &mut Input,
        is_met: impl Fn() -> bool,
    ) -> Result<(), Overflow> {
        let FrontEnd { env, limits, .. } = self.front();
        let is_blocked = || self.replies.borrow().is_blocked();
        let sent = || self.replies.borrow().sent();
        input.leave_place();
        while !is_met() {
            if input.has_ended() {
                self.progress.wait(label, |()| is_met()).await;
            } else if !is_blocked() {
                let is_news = |(): &()| is_met() || is_blocked();
                self.progress.wait(label, is_news).await;
            } else {
                let before = sent();
                let is_news = |(): &()| is_met() || sent() > before || !is_blocked();
                let news = self.progress.wait(label, is_news);
                if input.ahead_bytes() < limits.read_ahead_bytes {
                    either(news, input.read_ahead()).await;
                } else {
                    let news = env.within("stalled client", STALL, news).await;
                    news.ok_or(Overflow)?;
                }
            }
        }
        Ok(())
    }

    /// Issues the ticket for the next request, whose first key is `key`.
    pub(super) fn ticket(self: &Rc<Self>, key: &[u8]) -> Ticket {
        Ticket {
            connection: Rc::downgrade(self),
            turn: self.replies.borrow_mut().issue(),
            cost: Cost::default(),
            slot: resp::slot(key),
            protocol: self.protocol.get(),
        }
    }

    /// Counts a request of `length` bytes that goes to the replica, and whose reply has the values of `keys`.
    pub(super) fn charge<'a>(
        &self,
        ticket: &mut Ticket,
        length: usize,
        keys: impl Iterator<Item = &'a [u8]>,
    ) {
        let mut replies = self.replies.borrow_mut();
        // An unanswered write may still make a value longer.
        let (turn, longest) = self.long_request.get();
        let longest = if turn < replies.next() { 0 } else { longest };
        if length >= LONG_REQUEST {
            self.long_request.set((ticket.turn, longest.max(length)));
        }
        // One reply always has room, so a client without a pipeline costs no look-up.
        let mut reply = 0;
        if ticket.turn > replies.next() {
            let replica = &self.front().replica;
            reply = keys.map(|key| replica.value_bytes(key).max(longest)).sum();
        }
        replies.expect(reply);
        self.shared.backlog.add(length);
        ticket.cost = Cost {
            request: length,
            reply,
        };
    }

    /// Returns the number of the request that must be answered next.
    pub(super) fn turn(&self) -> u64 {
        self.replies.borrow().next()
    }

    /// Takes the reply to the request with this turn.
    pub(super) fn answer(
        self: &Rc<Self>,
        turn: u64,
        cost: Cost,
        write: impl FnOnce(&mut BytesMut),
    ) {
        let mut replies = self.replies.borrow_mut();
        replies.put(turn, cost.reply, |out| {
            let start = out.len();
            write(out);
            if let Attachment::Opening(session, opening) = self.session.get()
                && turn == opening
            {
                self.session
                    .set(Attachment::from_reply(session, &out[start..]));
            }
        });
        if replies.bytes() > self.front().limits.answer_bytes {
            replies.discard();
            self.stream.close();
        }
        drop(replies);
        if cost.request > 0 {
            self.shared.backlog.remove(cost.request);
        }
        self.flush_soon();
    }

    fn flush_soon(self: &Rc<Self>) {
        if !self.flushing.replace(true) {
            self.shared.flusher.add(self);
        }
    }

    /// Sends the pending replies. If the socket is full, a coroutine sends the rest when the client reads.
    pub(super) fn flush(self: &Rc<Self>) {
        if self.send() {
            return;
        }
        let this = Rc::clone(self);
        self.front().env.spawn(async move {
            loop {
                if this.stream.writable().await.is_err() {
                    this.replies.borrow_mut().discard();
                }
                if this.send() {
                    return;
                }
            }
        });
    }

    /// Sends as much as the socket accepts. Returns whether that was everything.
    fn send(&self) -> bool {
        let mut replies = self.replies.borrow_mut();
        replies.send(&self.stream, &self.front().limits);
        self.flushing.set(replies.is_blocked());
        self.progress.set(());
        !replies.is_blocked()
    }

    /// Attaches the connection to the generation that the reply to its latest request will name.
    pub(super) fn attach_on_reply(&self, session: SessionId) {
        let latest = self.replies.borrow().issued() - 1;
        self.session.set(Attachment::Opening(session, latest));
    }
}

/// Waits until one of two futures is ready.
async fn either(first: impl Future<Output = ()>, second: impl Future<Output = ()>) {
    let (mut first, mut second) = (pin!(first), pin!(second));
    poll_fn(|cx| match first.as_mut().poll(cx) {
        Poll::Ready(()) => Poll::Ready(()),
        Poll::Pending => second.as_mut().poll(cx),
    })
    .await;
}
