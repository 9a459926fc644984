//! How long a replica refuses to vote after it has answered a leader. A [lease](crate::Reads::Lease) rests on that promise.
//!
//! A leader with leases asks for a promise in each request. The follower grants at most its own shortest election timeout, for
//! which it refuses to vote anyway. A restart may shorten that timeout while the leader still relies on the old one. So the
//! [manifest](crate::manifest) holds the longest promise that may be in force, before any answer grants it, and a restarted
//! replica takes part in no election for that long. The logged value is lowered only when such a promise has run out.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::{Env, Instant, ValueEvent};
use kv::wal::Sidecar;

use crate::manifest::Manifest;
use crate::message::LEASE_VERSION;
use crate::replica::Raft;
use crate::types::ReplicaId;

/// The file in which version 0.5.0 keeps its promise. It stays a copy of the logged one, for a downgrade.
pub(crate) const FILE: &str = "raft.promise";

pub(crate) struct Promise {
    /// The length that the manifest holds.
    logged: ValueEvent<Duration>,
    /// When the last promise of that length ends, and when all have ended.
    logged_until: Cell<Instant>,
    until: Cell<Instant>,
    /// The promises of earlier processes end here.
    pub(crate) inherited_until: Instant,
    copy: Sidecar<u64>,
}

impl Promise {
    /// Takes over the promises of earlier processes. The manifest then holds those of version 0.5.0 too.
    pub(crate) async fn inherit(
        env: &Env,
        manifest: &mut Manifest,
        is_persistent: bool,
    ) -> io::Result<Self> {
        let copy = if is_persistent {
            Sidecar::open(env, FILE).await?
        } else {
            Sidecar::in_memory(env)
        };
        manifest.promise = manifest.promise.max(copy.get());
        copy.set(manifest.promise);
        let inherited = Duration::from_nanos(manifest.promise);
        let until = env.now() + inherited;
        Ok(Self {
            logged: ValueEvent::new(env, inherited),
            logged_until: Cell::new(until),
            until: Cell::new(until),
            inherited_until: until,
            copy,
        })
    }
}

impl Raft {
    /// Makes the promise that a leader has `asked` for, and returns its length. Earlier versions cannot ask, and may need one.
    pub(crate) fn make_promise(&self, leader: ReplicaId, asked: Option<Duration>) -> Duration {
        let longest = self.timing.election_timeout.start;
        let can_ask = self.rpc.handshake().version_of(leader) >= Some(LEASE_VERSION);
        let Some(length) = asked.or((!can_ask).then_some(longest)) else {
            return Duration::ZERO;
        };
        let (promise, length) = (&self.promise, length.min(longest));
        let until = self.env.now() + length;
        promise.until.set(promise.until.get().max(until));
        if length >= promise.logged.get() {
            self.log_promise(length, until);
        }
        length
    }

    fn log_promise(&self, length: Duration, until: Instant) {
        self.promise.logged_until.set(until);
        if self.promise.logged.get() != length {
            self.promise.logged.set(length);
            let nanos = u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
            self.update_manifest(|manifest| manifest.promise = nanos);
            self.promise.copy.set(nanos);
        }
    }

    /// Tells the operator if an earlier promise keeps this replica out of elections for longer than its options suggest.
    pub(crate) fn announce_inherited_promise(&self) {
        let left = self.promise.inherited_until.since(self.env.now());
        if left > self.timing.election_timeout.start {
            let text = format!(
                "member {} takes part in no election for the next {:.1} s. It ran with a longer `--election-timeout` before, and a leader's lease may still rest on its promise not to vote for that long. Let it run, because a restart begins the wait again",
                self.me.0,
                left.as_secs_f64()
            );
            self.env.warn_once(&text, &text);
        }
    }

    pub(crate) async fn expire_promises_forever(self: Rc<Self>) {
        let promise = &self.promise;
        loop {
            promise
                .logged
                .wait("a promise", |length| !length.is_zero())
                .await;
            self.env
                .timeout_at("end of a promise", promise.logged_until.get())
                .await;
            let (now, until) = (self.env.now(), promise.until.get());
            if now >= promise.logged_until.get() {
                self.log_promise(until.since(now), until);
            }
        }
    }
}
