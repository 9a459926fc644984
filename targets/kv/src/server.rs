//! The set-up that every replica's process needs: member addresses, durability, the client port and shutdown.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;
use std::io;
use std::rc::Rc;
use std::str::FromStr;

use depfast::handshake::Identity;
use depfast::{Env, NodeId, OrEvent, Outcome, ValueEvent, real};

use crate::front::{ClientLimits, FrontEnd};
use crate::owner::{Owner, Protocol};
use crate::replica::Replica;

/// The two addresses of a member: one for its peers and one for clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberEndpoints {
    /// The address for peers, as `host:port`.
    pub peer: String,
    /// The address for clients, as `host:port`.
    pub client: String,
}

impl MemberEndpoints {
    /// Returns `None` unless both addresses have the form `host:port`.
    pub fn parse(peer: &str, client: &str) -> Option<Self> {
        /// DNS allows no longer name.
        const MAX_HOST_BYTES: usize = 255;
        let is_address = |address: &str| {
            address.rsplit_once(':').is_some_and(|(host, port)| {
                (1..=MAX_HOST_BYTES).contains(&host.len())
                    && port.len() <= "65535".len()
                    && port.parse::<u16>().is_ok()
            })
        };
        (is_address(peer) && is_address(client)).then(|| Self {
            peer: peer.to_owned(),
            client: client.to_owned(),
        })
    }
}

/// Whether a write is flushed to disk before it is acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Durability {
    /// An acknowledged write is on the stable storage of a majority.
    #[default]
    Fsync,
    /// An acknowledged write is in the memory of a majority, as in the papers. A replica that restarts has lost
    /// everything, its votes included, so it must not rejoin a running group.
    Memory,
}

/// The error for an unknown durability setting.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown durability `{0}` (known: fsync, memory)")]
pub struct UnknownDurability(String);

impl fmt::Display for Durability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Fsync => "fsync",
            Self::Memory => "memory",
        })
    }
}

impl FromStr for Durability {
    type Err = UnknownDurability;

    fn from_str(text: &str) -> Result<Self, UnknownDurability> {
        match text {
            "fsync" => Ok(Self::Fsync),
            "memory" => Ok(Self::Memory),
            other => Err(UnknownDurability(other.to_owned())),
        }
    }
}

/// Why a replica does not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum ServeError<C: Error + 'static> {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] C),
    /// The data directory belongs to another replica, the log cannot be read, or an address is not available.
    #[error("failed to start replica {id}")]
    Start {
        /// The replica that failed to start.
        id: NodeId,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// The log cannot be written. Acknowledged writes are on a majority, and the replica recovers when it is restarted.
    #[error("replica stopped because its log could not be made durable")]
    Log(#[source] Rc<io::Error>),
}

/// Runs `main` on this thread, as the only process in its data directory. An in-memory replica does not use the
/// directory, and does not lock it.
///
/// # Errors
///
/// Fails if another process uses the directory, or if the system denies a required resource.
pub fn run_process<T: 'static, F: Future<Output = T> + 'static>(
    options: real::Options,
    durability: Durability,
    main: impl FnOnce(Env) -> F,
) -> io::Result<T> {
    if durability == Durability::Fsync {
        // Threads may still be writing when `main` has returned, so the lock must last as long as the process.
        std::mem::forget(real::DirectoryLock::acquire(&options.data_dir)?);
    }
    real::run(options, main)
}

/// Checks that a replica may start, before it changes anything. Returns the owner that is to be recorded in its data directory,
/// unless the replica keeps nothing there.
///
/// The address for clients is tried first, because a running replica of a version that does not lock its directory shows
/// itself only by that address.
///
/// # Errors
///
/// Fails if the address is not available, or if [`Owner::check`] fails.
pub async fn admit(
    env: &Env,
    claimant: Owner,
    durability: Durability,
    listen: Option<&str>,
) -> io::Result<Option<Owner>> {
    let address = client_address(claimant.id(), claimant.members(), listen);
    let listener = env.listen(address).await.map_err(|error| {
        let text = format!("cannot listen for clients at {address}: {error}");
        io::Error::new(error.kind(), text)
    })?;
    drop(listener);
    match durability {
        Durability::Fsync => claimant.check(env).await.map(Some),
        Durability::Memory => Ok(None),
    }
}

/// The bits of a log's ID that come from the address at which it began.
pub const ADDRESS_BITS: u64 = 0xff_ffff << 40;

/// Makes the ID of a log that begins at the peer address `address`.
pub fn log_id(address: &str, number: u64) -> u64 {
    let place = u64::from(crc32fast::hash(address.as_bytes())) << 32;
    (place & ADDRESS_BITS) | (number & !ADDRESS_BITS) | 1
}

/// Begins a replica's identity for the handshake. Stores with different limits on sessions would diverge, and a write is not
/// durable if one member of its majority has it only in memory.
pub fn identity(
    protocol: Protocol,
    version: u32,
    max_sessions: usize,
    durability: Durability,
) -> Identity {
    let mut identity = Identity::new(&protocol.to_string(), version);
    identity.settings.extend([
        ("the limit on sessions".into(), max_sessions.to_string()),
        ("`--durability`".into(), durability.to_string()),
    ]);
    identity
}

fn client_address<'a>(
    id: NodeId,
    members: &'a BTreeMap<NodeId, MemberEndpoints>,
    listen: Option<&'a str>,
) -> &'a str {
    let own = members.get(&id).map(|member| member.client.as_str());
    listen.or(own).unwrap_or_default()
}

/// Starts to serve a replica's clients at `listen`, or by default at its client address in `members`.
///
/// # Errors
///
/// Fails if the address is not available.
pub async fn serve_clients(
    env: &Env,
    replica: Rc<dyn Replica>,
    id: NodeId,
    members: &BTreeMap<NodeId, MemberEndpoints>,
    listen: Option<&str>,
    limits: ClientLimits,
) -> io::Result<()> {
    let listen = client_address(id, members, listen);
    let front = FrontEnd {
        env: env.clone(),
        replica,
        addresses: members
            .iter()
            .map(|(id, member)| (*id, member.client.clone()))
            .collect(),
        limits,
    };
    front.serve(listen).await
}

/// Suspends the coroutine until the process is asked to stop and `before_exit` is over, or until the replica fails.
///
/// # Errors
///
/// Returns the error with which the replica failed.
pub async fn until_shutdown(
    env: &Env,
    before_exit: impl Future<Output = ()> + 'static,
    failure: &ValueEvent<Option<Rc<io::Error>>>,
) -> Result<(), Rc<io::Error>> {
    let stopped = ValueEvent::new(env, false);
    let (terminated, stopping) = (env.clone(), stopped.clone());
    env.spawn(async move {
        terminated.terminated().await;
        before_exit.await;
        stopping.set(true);
    });
    let end = OrEvent::new(env)
        .or(stopped.equals(true))
        .or(failure.when(Option::is_some));
    // A default timeout, which is for debugging, must not end the process.
    while end.wait("end").await == Outcome::Timeout {}
    failure.with(Option::clone).map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durability_round_trips_as_text() {
        for durability in [Durability::Fsync, Durability::Memory] {
            assert_eq!(durability.to_string().parse(), Ok(durability));
        }
        let unknown = "sometimes".parse::<Durability>().unwrap_err();
        assert!(unknown.to_string().contains("fsync, memory"));
    }
}
