//! Client sessions, which record executed commands and their replies so that a repeated command takes effect only once.
//!
//! Duplicates can arrive late and in any order: a client that lost its connection sends a command again, and Copilot orders
//! each command in two logs. A session therefore tracks every command in a window that begins after the replies that the
//! client has acknowledged. If a command is evicted, because the client acknowledges nothing or too many sessions are open,
//! its duplicates are refused and never executed.
//!
//! Sessions are replicated state, so eviction depends only on the order of the commands. A duplicate changes nothing.
//!
//! A closed session can be opened again under the same ID, even by a late duplicate of the command that first opened it. The
//! new session knows nothing of the old one's commands, so a stamp names the generation that it belongs to. Generations come
//! from a clock that only advances. Once the clock has reached a generation that is not open, it will never be open, and its
//! commands are refused for good.

use std::collections::VecDeque;
use std::rc::Rc;

use bytes::BytesMut;
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use resp::encode;

use super::Applied;
use super::apply::REPLY_TOO_LONG;
use crate::command::{SessionId, Stamp};

/// The number of commands that a session remembers. Older ones are evicted as if they had been acknowledged.
pub const WINDOW: u64 = 1024;
/// The maximum bytes of replies that a session keeps besides the last one. Older replies are evicted.
const MAX_SESSION_BYTES: usize = 2 << 20;
/// The maximum length of a cached reply. If a reply is longer, duplicates of its command are refused.
const MAX_ANSWER_BYTES: usize = 2 << 20;
/// The maximum number of open sessions. Opening another one closes the least recently used.
pub const MAX_SESSIONS: usize = 10_000;
/// The maximum bytes of replies in all sessions together. Beyond it, the least recently used sessions are closed.
const MAX_TOTAL_BYTES: usize = 64 << 20;

const GONE: &str =
    "NOSESSION this session is not open, or no longer: open another one under a new number";
const STALE: &str =
    "STALE this command has taken effect or never will, and its answer is no longer kept";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Sessions {
    pub(super) max_open: usize,
    /// The iteration order differs from replica to replica, so nothing may depend on it.
    pub(super) open: HashMap<SessionId, Rc<Session>, RandomState>,
    /// A logical clock that counts the commands of all sessions, and determines their age.
    pub(super) clock: u64,
    /// The total size of the cached replies in bytes.
    pub(super) bytes: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Session {
    /// The logical time at which the session was opened, which distinguishes sessions with the same ID.
    pub(super) generation: u64,
    /// The logical time at which the session was last used.
    pub(super) used: u64,
    /// The first sequence number of the window.
    pub(super) below: u64,
    pub(super) window: VecDeque<CommandSlot>,
    /// The total size of the cached replies in bytes.
    pub(super) bytes: usize,
}

/// The state of one command in a session's window.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum CommandSlot {
    /// The command has not been executed.
    #[default]
    Open,
    /// The command was executed, and its reply was `+OK`.
    Ok,
    /// The command was executed, and this was its reply.
    Answered(Box<[u8]>),
    /// The command was executed, but its reply was too long to keep.
    Long,
}

/// Whether a command is to be executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SessionCheck<'a> {
    New,
    /// The command was executed, and this was its reply.
    Copy(&'a [u8]),
    /// The command's session is not open.
    Gone,
    /// The client has acknowledged the reply, or the command was evicted as if it had.
    Stale,
}

impl SessionCheck<'_> {
    /// Appends the reply to a command that is not new.
    pub(super) fn reply(self, out: &mut BytesMut) {
        match self {
            Self::New => {}
            Self::Copy(answer) => out.extend_from_slice(answer),
            Self::Gone => encode::error(out, GONE),
            Self::Stale => encode::error(out, STALE),
        }
    }
}

impl Default for Sessions {
    fn default() -> Self {
        Self {
            max_open: MAX_SESSIONS,
            open: HashMap::default(),
            clock: 0,
            bytes: 0,
        }
    }
}

impl Sessions {
    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    /// Opens a session unless it is already open, and returns its generation.
    pub(super) fn open(
        &mut self,
        id: SessionId,
        generation: Option<u64>,
    ) -> Result<u64, &'static str> {
        match (self.open.get(&id), generation) {
            (Some(session), None) => Ok(session.generation),
            (Some(session), Some(generation)) if session.generation == generation => Ok(generation),
            (_, Some(_)) => Err(GONE),
            (None, None) => {
                while self.open.len() >= self.max_open {
                    self.close_oldest();
                }
                self.clock += 1;
                let session = Session {
                    generation: self.clock,
                    used: self.clock,
                    ..Session::default()
                };
                self.open.insert(id, Rc::new(session));
                Ok(self.clock)
            }
        }
    }

    #[inline]
    pub(super) fn look_up(&self, stamp: Stamp) -> SessionCheck<'_> {
        self.open
            .get(&stamp.session)
            .filter(|session| session.owns(stamp))
            .map_or(SessionCheck::Gone, |session| session.look_up(stamp.seq))
    }

    /// Calls `execute` for a new command, which also acknowledges earlier ones. Any other command is answered without
    /// execution.
    pub(super) fn once(
        &mut self,
        stamp: Stamp,
        reply: &mut BytesMut,
        execute: impl FnOnce(&mut BytesMut),
    ) -> Applied {
        let session = self.open.get_mut(&stamp.session);
        let Some(session) = session.filter(|session| session.owns(stamp)) else {
            SessionCheck::Gone.reply(reply);
            return Applied::Refused;
        };
        match session.look_up(stamp.seq) {
            SessionCheck::New => {}
            known => {
                known.reply(reply);
                return Applied::Copy;
            }
        }
        self.clock += 1;
        let session = Rc::make_mut(session);
        session.used = self.clock;
        let (before, start) = (session.bytes, reply.len());
        let oldest = stamp.seq.saturating_sub(WINDOW - 1);
        session.forget_below(stamp.below.min(stamp.seq).max(oldest));
        execute(reply);
        session.note(stamp.seq, &reply[start..]);
        self.bytes = self.bytes - before + session.bytes;
        while self.bytes > MAX_TOTAL_BYTES && self.open.len() > 1 {
            self.close_oldest();
        }
        Applied::New
    }

    /// Closes the least recently used session.
    fn close_oldest(&mut self) {
        let oldest = self
            .open
            .iter()
            .min_by_key(|(id, session)| (session.used, **id));
        if let Some(id) = oldest.map(|(id, _)| *id)
            && let Some(session) = self.open.remove(&id)
        {
            self.bytes -= session.bytes;
        }
    }
}

impl Session {
    #[inline]
    fn owns(&self, stamp: Stamp) -> bool {
        stamp
            .generation
            .is_none_or(|named| named == self.generation)
    }

    #[inline]
    fn look_up(&self, seq: u64) -> SessionCheck<'_> {
        let Some(ahead) = seq.checked_sub(self.below) else {
            return SessionCheck::Stale;
        };
        match self
            .window
            .get(usize::try_from(ahead).unwrap_or(usize::MAX))
        {
            None | Some(CommandSlot::Open) => SessionCheck::New,
            Some(CommandSlot::Ok) => SessionCheck::Copy(b"+OK\r\n"),
            Some(CommandSlot::Answered(answer)) => SessionCheck::Copy(answer),
            Some(CommandSlot::Long) => SessionCheck::Stale,
        }
    }

    /// Moves the start of the window forward.
    fn forget_below(&mut self, below: u64) {
        while self.below < below {
            let Some(slot) = self.window.pop_front() else {
                self.below = below;
                break;
            };
            self.below += 1;
            self.bytes -= slot.bytes();
        }
    }

    fn note(&mut self, seq: u64, answer: &[u8]) {
        let slot = match answer {
            b"+OK\r\n" => CommandSlot::Ok,
            // Sessions are replicated state, which must not depend on the limit for replies.
            REPLY_TOO_LONG => CommandSlot::Long,
            long if long.len() > MAX_ANSWER_BYTES => CommandSlot::Long,
            other => CommandSlot::Answered(other.into()),
        };
        let others = self.bytes;
        self.bytes += slot.bytes();
        let place = usize::try_from(seq - self.below).expect("admitted within the window");
        while place >= self.window.len() {
            self.window.push_back(CommandSlot::Open);
        }
        self.window[place] = slot;
        if others > MAX_SESSION_BYTES {
            self.forget_below(seq);
        }
    }
}

impl CommandSlot {
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Open | Self::Ok | Self::Long => 0,
            Self::Answered(answer) => answer.len(),
        }
    }
}
