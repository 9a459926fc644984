//! A store as a sequence of chunks.
//!
//! ```text
//! head  = 'H', version u32, clock u64
//! open  = 'S', (id u64, generation u64, used u64, below u64, slots u32, slot…)…
//! slot  = 0 open | 1 ok | 2 answered, string | 3 long
//! keys  = 'K', (key string, value string)…
//! end   = 'E', sessions u64, keys u64
//! ```
//!
//! Keys are sorted within each shard, so equal stores produce equal bytes regardless of their history. Chunks have no
//! checksum; the code that stores or sends them adds one.

use std::iter;
use std::rc::Rc;

use bytes::{BufMut, Bytes, BytesMut};

use super::Store;
use super::map::Map;
use super::sessions::{CommandSlot, Session, Sessions, WINDOW};
use super::shard::Shard;
use crate::command::SessionId;
use crate::command::wire::{put_string, take_string, take_u32, take_u64};

const VERSION: u32 = 1;
/// The target size of a chunk. A chunk ends with the record that exceeds it.
pub(super) const CHUNK: usize = 64 << 10;

const HEAD: u8 = b'H';
const OPEN: u8 = b'S';
const KEYS: u8 = b'K';
const END: u8 = b'E';

/// An iterator over the chunks of a point-in-time copy of a store. Each step is short, and data is released once it has
/// been yielded.
pub struct Snapshot(Box<dyn Iterator<Item = Bytes>>);

impl Snapshot {
    pub(super) fn new(sessions: Sessions, map: Map, limit: usize) -> Self {
        let (mut head, mut end) = (BytesMut::new(), BytesMut::new());
        head.put_u8(HEAD);
        head.put_u32_le(VERSION);
        head.put_u64_le(sessions.clock);
        end.put_u8(END);
        end.put_u64_le(sessions.len() as u64);
        end.put_u64_le(map.len() as u64);
        let mut open = Vec::from_iter(sessions.open);
        open.sort_unstable_by_key(|(id, _)| *id);
        let open = chunks(OPEN, limit, open.into_iter(), |out, (id, session)| {
            put_session(out, id, &session);
        });
        let keys = map.into_shards().flat_map(sorted_keys);
        let keys = chunks(KEYS, limit, keys, |out, (shard, key)| {
            put_string(out, &key);
            put_string(out, shard.get(&key).unwrap_or_default());
        });
        let middle = open.chain(keys);
        let whole = iter::once(head.freeze()).chain(middle);
        Self(Box::new(whole.chain(iter::once(end.freeze()))))
    }
}

impl Iterator for Snapshot {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        self.0.next()
    }
}

/// Encodes all items into chunks of the given kind.
fn chunks<T>(
    kind: u8,
    limit: usize,
    mut items: impl Iterator<Item = T>,
    put: impl Fn(&mut BytesMut, T),
) -> impl Iterator<Item = Bytes> {
    iter::from_fn(move || {
        let mut chunk = BytesMut::new();
        chunk.put_u8(kind);
        while chunk.len() < limit.clamp(2, CHUNK)
            && let Some(item) = items.next()
        {
            put(&mut chunk, item);
        }
        (chunk.len() > 1).then(|| chunk.freeze())
    })
}

fn sorted_keys(shard: Shard) -> impl Iterator<Item = (Rc<Shard>, Box<[u8]>)> {
    let shard = Rc::new(shard);
    let mut keys: Vec<Box<[u8]>> = shard.pairs().map(|(key, _)| Box::from(key)).collect();
    keys.sort_unstable();
    keys.into_iter().map(move |key| (Rc::clone(&shard), key))
}

/// An error in restoring a store from chunks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadSnapshot {
    /// The first chunk is missing or out of order.
    #[error("the snapshot does not begin with a header")]
    NoHead,
    /// The snapshot was written by a later version.
    #[error("the snapshot has format {0}, and this program reads format {VERSION}")]
    Version(u32),
    /// A chunk is malformed.
    #[error("chunk {0} of the snapshot is damaged")]
    Damaged(u64),
    /// The last chunk is missing, or others before it are.
    #[error("the snapshot is not complete")]
    Incomplete,
}

/// A store that is being read from the chunks of a [`Snapshot`], in their order.
#[derive(Debug, Default)]
pub struct Restoring {
    store: Store,
    chunks: u64,
    whole: bool,
}

impl Restoring {
    /// Adds the next chunk.
    ///
    /// # Errors
    ///
    /// Fails if the chunk is damaged or out of order. No further chunks can be added after that.
    pub fn take(&mut self, chunk: &[u8]) -> Result<(), BadSnapshot> {
        let damaged = BadSnapshot::Damaged(self.chunks);
        let (kind, body) = chunk.split_first().ok_or(damaged)?;
        if (*kind == HEAD) != (self.chunks == 0) {
            return Err(BadSnapshot::NoHead);
        }
        if self.whole {
            return Err(damaged);
        }
        match *kind {
            HEAD => self.head(body)?,
            OPEN => self.sessions(body).ok_or(damaged)?,
            KEYS => self.keys(body).ok_or(damaged)?,
            END => self.end(body).ok_or(damaged)?,
            _ => return Err(damaged),
        }
        self.chunks += 1;
        Ok(())
    }

    /// Returns the store after all chunks have been added.
    ///
    /// # Errors
    ///
    /// Fails if chunks of the snapshot are missing.
    pub fn finish(self) -> Result<Store, BadSnapshot> {
        self.whole
            .then_some(self.store)
            .ok_or(BadSnapshot::Incomplete)
    }

    fn head(&mut self, mut body: &[u8]) -> Result<(), BadSnapshot> {
        let version = take_u32(&mut body).ok_or(BadSnapshot::NoHead)?;
        if version != VERSION {
            return Err(BadSnapshot::Version(version));
        }
        self.store.sessions.clock = take_u64(&mut body).ok_or(BadSnapshot::NoHead)?;
        Ok(())
    }

    fn sessions(&mut self, mut body: &[u8]) -> Option<()> {
        let sessions = &mut self.store.sessions;
        while !body.is_empty() {
            let (id, session) = take_session(&mut body)?;
            sessions.bytes += session.bytes;
            sessions.open.insert(id, Rc::new(session));
        }
        Some(())
    }

    fn keys(&mut self, mut body: &[u8]) -> Option<()> {
        while !body.is_empty() {
            let key = take_string(&mut body)?;
            self.store.map.set(key, take_string(&mut body)?);
        }
        Some(())
    }

    fn end(&mut self, mut body: &[u8]) -> Option<()> {
        let counts = (take_u64(&mut body)?, take_u64(&mut body)?);
        self.whole = counts == (self.store.sessions() as u64, self.store.len() as u64);
        self.whole.then_some(())
    }
}

fn put_session(out: &mut BytesMut, id: SessionId, session: &Session) {
    for number in [id.0, session.generation, session.used, session.below] {
        out.put_u64_le(number);
    }
    out.put_u32_le(session.window.len() as u32);
    for slot in &session.window {
        match slot {
            CommandSlot::Open => out.put_u8(0),
            CommandSlot::Ok => out.put_u8(1),
            CommandSlot::Answered(answer) => {
                out.put_u8(2);
                put_string(out, answer);
            }
            CommandSlot::Long => out.put_u8(3),
        }
    }
}

fn take_session(bytes: &mut &[u8]) -> Option<(SessionId, Session)> {
    let id = SessionId(take_u64(bytes)?);
    let mut session = Session {
        generation: take_u64(bytes)?,
        used: take_u64(bytes)?,
        below: take_u64(bytes)?,
        ..Session::default()
    };
    let slots = take_u32(bytes)?;
    (u64::from(slots) <= WINDOW).then_some(())?;
    for _ in 0..slots {
        let slot = match bytes.split_off_first()? {
            0 => CommandSlot::Open,
            1 => CommandSlot::Ok,
            2 => CommandSlot::Answered(take_string(bytes)?.into()),
            3 => CommandSlot::Long,
            _ => return None,
        };
        session.bytes += slot.bytes();
        session.window.push_back(slot);
    }
    Some((id, session))
}
