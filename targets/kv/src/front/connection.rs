//! A client connection. Requests are read as they arrive, and replies are sent in the same order.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use bytes::{Buf, Bytes, BytesMut};
use depfast::{Stream, ValueEvent};
use resp::{RequestParser, RespVersion, encode};

use super::attachment::Attachment;
use super::commands::{self, AfterRequest};
use super::{FrontEnd, FrontShared, Ticket};
use crate::command::SessionId;

/// Requests are read in pieces of this size; a larger one grows its buffer.
const READ_SIZE: usize = 16 << 10;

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
    issued: Cell<u64>,
    answers: RefCell<ReplyQueue>,
    /// Whether the connection is in the flusher's list, or waits for the client to read.
    flushing: Cell<bool>,
    /// The reading coroutine waits on this event while the connection is at its limits.
    room: ValueEvent<()>,
    full: Cell<bool>,
}

#[derive(Default)]
struct ReplyQueue {
    out: BytesMut,
    /// The number of the request whose reply must be sent next.
    next: u64,
    /// Replies that were ready before those of earlier requests.
    early: BTreeMap<u64, Bytes>,
    early_bytes: usize,
    /// Whether the client was disconnected for leaving too much unread. Its replies are then discarded.
    dropped: bool,
}

/// The result of an attempt to send the pending replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FlushOutcome {
    AllThereIs,
    Partly,
}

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
        issued: Cell::new(0),
        answers: RefCell::default(),
        flushing: Cell::new(false),
        room: ValueEvent::new(&shared.front.env, ()),
        full: Cell::new(false),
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
        let _broken_or_ended = connection.serve().await;
        connection.all_answered().await;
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

    async fn serve(self: &Rc<Self>) -> io::Result<()> {
        let mut buffer = BytesMut::with_capacity(READ_SIZE);
        let mut parser = RequestParser::new(self.shared.front.limits.wire());
        loop {
            if self.stream.read(&mut buffer).await? == 0 {
                return Ok(());
            }
            loop {
                self.wait_for_room().await;
                let request = match parser.next(&buffer) {
                    Ok(Some(request)) => request,
                    Ok(None) => break,
                    Err(malformed) => {
                        let text = self.shared.front.limits.explain(malformed);
                        self.ticket(b"").answer(|out| encode::error(out, &text));
                        return Ok(());
                    }
                };
                if self.is_opening() && commands::needs_session(&request) {
                    self.wait_for_session().await;
                }
                let length = request.length();
                if request.arg_count() > 0 && commands::serve(self, &request) == AfterRequest::Close
                {
                    return Ok(());
                }
                buffer.advance(length);
            }
            if buffer.is_empty() {
                buffer.clear();
            }
            buffer.reserve(READ_SIZE / 4);
        }
    }

    /// Issues the ticket for the next request, whose first key is `key`.
    pub(super) fn ticket(self: &Rc<Self>, key: &[u8]) -> Ticket {
        let turn = self.issued.get();
        self.issued.set(turn + 1);
        Ticket {
            connection: Rc::downgrade(self),
            turn,
            slot: resp::slot(key),
            protocol: self.protocol.get(),
        }
    }

    /// Returns the number of the request that must be answered next.
    pub(super) fn turn(&self) -> u64 {
        self.answers.borrow().next
    }

    /// Appends a reply, or holds it back until all earlier replies are ready.
    pub(super) fn answer(this: &Rc<Self>, turn: u64, write: impl FnOnce(&mut BytesMut)) {
        let write = |out: &mut BytesMut| {
            let start = out.len();
            write(out);
            if let Attachment::Opening(session, opening) = this.session.get()
                && turn == opening
            {
                this.session
                    .set(Attachment::from_reply(session, &out[start..]));
            }
        };
        let mut answers = this.answers.borrow_mut();
        let ReplyQueue {
            out,
            next,
            early,
            early_bytes,
            dropped,
        } = &mut *answers;
        if turn == *next {
            write(out);
            *next += 1;
            while let Some(answer) = early.remove(next) {
                out.extend_from_slice(&answer);
                *early_bytes -= answer.len();
                *next += 1;
            }
        } else {
            let mut answer = BytesMut::new();
            write(&mut answer);
            *early_bytes += answer.len();
            early.insert(turn, answer.freeze());
        }
        if out.len() + *early_bytes > this.shared.front.limits.answer_bytes {
            *dropped = true;
            this.stream.close();
        }
        if *dropped {
            out.clear();
            early.values_mut().for_each(Bytes::clear);
            *early_bytes = 0;
        }
        drop(answers);
        if !this.flushing.replace(true) {
            this.shared.flusher.add(this);
        }
    }

    /// Sends the pending replies. If the socket is full, a coroutine sends the rest when the client reads.
    pub(super) fn flush(self: &Rc<Self>) {
        if self.send_some() == FlushOutcome::Partly {
            let this = Rc::clone(self);
            self.shared.front.env.spawn(async move {
                while this.stream.writable().await.is_ok()
                    && this.send_some() == FlushOutcome::Partly
                {}
                this.answers.borrow_mut().out.clear();
                this.flushed();
            });
        } else {
            self.flushed();
        }
    }

    /// Sends as much as the socket accepts. The replies for a broken connection are discarded.
    fn send_some(&self) -> FlushOutcome {
        let mut answers = self.answers.borrow_mut();
        while !answers.out.is_empty() {
            match self.stream.try_write(&answers.out) {
                Ok(sent) => answers.out.advance(sent),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    return FlushOutcome::Partly;
                }
                Err(_broken) => break,
            }
        }
        answers.out.clear();
        FlushOutcome::AllThereIs
    }

    fn flushed(&self) {
        self.flushing.set(false);
        if self.full.get() {
            self.room.set(());
        }
    }

    /// Whether the client must receive replies before more of its requests are read.
    fn is_full(&self) -> bool {
        let limits = &self.shared.front.limits;
        let answers = self.answers.borrow();
        self.issued.get() - answers.next >= limits.pipeline
            || answers.out.len() >= limits.unread_bytes
    }

    async fn wait_for_room(&self) {
        if self.is_full() {
            self.full.set(true);
            self.room.wait("pipeline room", |()| !self.is_full()).await;
            self.full.set(false);
        }
    }

    /// Attaches the connection to the generation that the reply to its latest request will name.
    pub(super) fn attach_on_reply(&self, session: SessionId) {
        self.session
            .set(Attachment::Opening(session, self.issued.get() - 1));
    }

    fn is_opening(&self) -> bool {
        matches!(self.session.get(), Attachment::Opening(..))
    }

    async fn wait_for_session(&self) {
        self.full.set(true);
        self.room.wait("session", |()| !self.is_opening()).await;
        self.full.set(false);
    }

    async fn all_answered(&self) {
        self.full.set(true);
        let done = |(): &()| {
            let answers = self.answers.borrow();
            self.issued.get() == answers.next && answers.out.is_empty()
        };
        self.room.wait("last answers", done).await;
    }
}
