//! How long a replica refuses to vote after it has answered a leader. A [lease](crate::Reads::Lease) rests on that promise.
//!
//! A leader with leases asks for a promise in each request. The follower grants at most its own shortest election timeout, for
//! which it refuses to vote anyway. A restart may shorten that timeout while the leader still relies on the old one. So the
//! [manifest](crate::manifest) holds the longest promise that may be in force, before any answer grants it, and a restarted
//! replica takes part in no election for that long. The logged value is lowered only when such a promise has run out.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast::{Env, Instant, ValueEvent};

use crate::manifest::Manifest;
use crate::message::nanos;
use crate::replica::Raft;

pub(crate) struct Promise {
    /// The length that the manifest holds.
    logged: ValueEvent<Duration>,
    /// When the last promise of that length ends, and when all have ended.
    logged_until: Cell<Instant>,
    until: Cell<Instant>,
    /// The promises of earlier processes end here.
    pub(crate) inherited_until: Instant,
}

impl Promise {
    /// Takes over the promises of earlier processes.
    pub(crate) fn inherit(env: &Env, manifest: &Manifest) -> Self {
        let inherited = Duration::from_nanos(manifest.promise);
        let until = env.now() + inherited;
        Self {
            logged: ValueEvent::new(env, inherited),
            logged_until: Cell::new(until),
            until: Cell::new(until),
            inherited_until: until,
        }
    }
}

impl Raft {
    /// Makes the promise that a leader has `asked` for, and returns its length.
    pub(crate) fn make_promise(&self, asked: Option<Duration>) -> Duration {
        let longest = self.timing.election_timeout.start;
        let Some(length) = asked else {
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
            self.update_manifest(|manifest| manifest.promise = nanos(length));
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
