//! How long a replica refuses to vote after it has answered a leader. A [lease](crate::Reads::Lease) rests on that promise.
//!
//! The promise is the replica's shortest election timeout, and each reply tells it to the leader. A restart may shorten the
//! timeout while the leader still relies on the old one. So a replica promises no more than the file `raft.promise` holds, and
//! after a start it takes part in no election for that long. Only then does it lower the value in the file.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::{Env, Instant};
use kv::wal::Sidecar;

use crate::config::{Config, Durability};

pub(crate) struct Promise {
    length: Rc<Cell<Duration>>,
    /// The promises of earlier processes end here.
    pub(crate) inherited_until: Instant,
}

impl Promise {
    pub(crate) async fn open(env: &Env, config: &Config) -> io::Result<Self> {
        let file: Sidecar<u64> = match config.durability {
            Durability::Fsync => Sidecar::open(env, "raft.promise").await?,
            Durability::Memory => Sidecar::in_memory(env),
        };
        let inherited = Duration::from_nanos(file.get());
        let (wanted, inherited_until) =
            (config.timing.election_timeout.start, env.now() + inherited);
        let length = Rc::new(Cell::new(wanted.min(inherited)));
        let (promised, timer) = (Rc::clone(&length), env.clone());
        // The file is written in the background, so that a replica with a full disk still starts.
        env.spawn(async move {
            if wanted < inherited {
                timer.timeout_at("earlier promises", inherited_until).await;
            }
            let nanos = u64::try_from(wanted.as_nanos()).unwrap_or(u64::MAX);
            file.set(nanos);
            file.flushed(|stored| *stored == nanos).await;
            promised.set(wanted);
        });
        Ok(Self {
            length,
            inherited_until,
        })
    }

    pub(crate) fn length(&self) -> Duration {
        self.length.get()
    }
}
