//! The configuration of a replica: members, timing, durability, limits.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

pub use kv::wal::DISK_BACKLOG;
pub use kv::{ClientLimits, Durability, MemberEndpoints};

pub use crate::storage::SEGMENT_BYTES;
use crate::types::ReplicaId;

/// With a shorter timeout, one late heartbeat would depose a healthy leader.
const MIN_HEARTBEATS_PER_TIMEOUT: u32 = 3;

/// One replica and its group.
#[derive(Clone, Debug)]
pub struct Config {
    /// This replica's number, which must be a key of `members`.
    pub id: ReplicaId,
    /// All members of a new group, this one included. A replica that restarts takes the members from its log, and
    /// only their addresses from here.
    pub members: BTreeMap<ReplicaId, MemberEndpoints>,
    /// The address on which to listen for peers. The default is the one in `members`.
    pub peer_listen: Option<String>,
    /// The address on which to listen for clients. The default is the one in `members`.
    pub client_listen: Option<String>,
    /// The limits on client requests and connections.
    pub limits: ClientLimits,
    /// The directory for this replica's log. No other replica may use it.
    pub data_dir: PathBuf,
    /// Whether a write is flushed to disk before it is acknowledged.
    pub durability: Durability,
    /// Election timeout and heartbeat.
    pub timing: Timing,
    /// How many bytes of the log are kept in memory as well as in the file; older entries are read back when a peer
    /// lacks them. Without a file everything is kept.
    pub log_memory: usize,
    /// How many bytes may wait for the replica's own disk. Beyond that it appends no entries until the disk catches up.
    pub disk_backlog: u64,
    /// A snapshot is taken whenever the log has grown by this many bytes, or by the size of the previous snapshot if
    /// that is larger. The log is kept back to the previous snapshot.
    pub snapshot_bytes: u64,
    /// The size of a log segment. At least two segments take up disk space.
    pub segment_bytes: u64,
    /// The maximum bytes of entries in one message to a peer, unless a single batch is larger.
    pub message_bytes: usize,
    /// How many bytes may wait for one peer in the RPC layer.
    pub queue_bytes: usize,
    /// How many sessions may be open. It must be the same on all replicas, throughout the life of their logs.
    pub max_sessions: usize,
    /// The method that ensures that reads are up to date.
    pub reads: Reads,
    /// Whether a slow leader transfers its leadership to a follower that would be faster.
    pub mitigation: bool,
    /// Whether this replica joins a running group. It then belongs to no group until a leader adds it.
    pub joins: bool,
    /// A deliberate protocol violation, for tests.
    #[cfg(feature = "mutations")]
    pub mutation: Option<crate::Mutation>,
}

/// A reasonable [`Config::log_memory`]: some seconds of full load.
pub const LOG_MEMORY: usize = 32 << 20;
/// A reasonable [`Config::snapshot_bytes`]: log and spare files together stay under 256 MiB.
pub const SNAPSHOT_BYTES: u64 = 64 << 20;
/// The default of [`Config::message_bytes`].
pub const MESSAGE_BYTES: usize = 1 << 20;
/// The default of [`Config::queue_bytes`]. A peer that lags gets nothing new until it answers, so this only has to hold a
/// window of messages.
pub const QUEUE_BYTES: usize = 16 << 20;

/// The method that ensures that reads are up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reads {
    /// A majority has answered the leader since the read arrived (read index).
    #[default]
    Quorum,
    /// A read is also served if a majority has answered the leader within nine tenths of the shortest election timeout,
    /// so that no other leader can have been elected. This is safe only if the *rates* of the members' clocks differ by
    /// less than a tenth. Their offsets do not matter.
    Lease,
}

impl fmt::Display for Reads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Quorum => "quorum",
            Self::Lease => "lease",
        })
    }
}

impl FromStr for Reads {
    type Err = ConfigError;

    fn from_str(text: &str) -> Result<Self, ConfigError> {
        match text {
            "quorum" => Ok(Self::Quorum),
            "lease" => Ok(Self::Lease),
            other => Err(ConfigError::Reads(other.to_owned())),
        }
    }
}

/// Election timeout and heartbeat.
///
/// The defaults are for machines where a process may be off the CPU for tens of milliseconds: a leader is missed only
/// after many heartbeats in a row. A slow follower does not depose the leader, because replicas that receive
/// heartbeats refuse its pre-vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timing {
    /// A follower that receives nothing from a leader for a random time in this range starts an election.
    pub election_timeout: Range<Duration>,
    /// How often an idle leader sends heartbeats.
    pub heartbeat: Duration,
}

impl Timing {
    /// Creates a timing whose election timeout ranges from `timeout` to twice that.
    pub fn new(timeout: Duration, heartbeat: Duration) -> Self {
        Self {
            election_timeout: timeout..timeout * 2,
            heartbeat,
        }
    }
}

impl Default for Timing {
    fn default() -> Self {
        Self::new(Duration::from_millis(500), Duration::from_millis(50))
    }
}

/// Why a configuration is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The replica is not in its own group.
    #[error("{0} is not among the members. Give it a `--member` option too")]
    NotAMember(ReplicaId),
    /// The log uses this ID to say that there is no vote, so a vote for that member would be forgotten.
    #[error("the ID {} is reserved. Give the member another one", u32::MAX)]
    ReservedId,
    /// The heartbeat interval and the election timeout are inconsistent.
    #[error(
        "the election timeout ({timeout:?}) must be at least three heartbeats of {heartbeat:?}, the heartbeat must not be zero, and the range of timeouts must not be empty"
    )]
    Timing {
        /// The shortest election timeout.
        timeout: Duration,
        /// The configured interval between heartbeats.
        heartbeat: Duration,
    },
    /// The read mode is unknown.
    #[error("unknown kind of reads `{0}` (known: quorum, lease)")]
    Reads(String),
}

impl Config {
    /// Creates the default configuration: a durable log, the default timing, quorum reads and no mitigation.
    pub fn new(
        id: ReplicaId,
        members: BTreeMap<ReplicaId, MemberEndpoints>,
        data_dir: PathBuf,
    ) -> Self {
        Self {
            id,
            members,
            peer_listen: None,
            client_listen: None,
            limits: ClientLimits::default(),
            data_dir,
            durability: Durability::default(),
            timing: Timing::default(),
            log_memory: LOG_MEMORY,
            disk_backlog: DISK_BACKLOG,
            snapshot_bytes: SNAPSHOT_BYTES,
            segment_bytes: SEGMENT_BYTES,
            message_bytes: MESSAGE_BYTES,
            queue_bytes: QUEUE_BYTES,
            max_sessions: kv::store::MAX_SESSIONS,
            reads: Reads::default(),
            mitigation: false,
            joins: false,
            #[cfg(feature = "mutations")]
            mutation: None,
        }
    }

    /// Checks that the members and the timeouts are consistent.
    ///
    /// # Errors
    ///
    /// Returns the first problem that is found.
    pub fn validate(&self) -> Result<(), ConfigError> {
        if !self.members.contains_key(&self.id) {
            return Err(ConfigError::NotAMember(self.id));
        }
        if self.members.contains_key(&ReplicaId(u32::MAX)) {
            return Err(ConfigError::ReservedId);
        }
        let Timing {
            election_timeout,
            heartbeat,
        } = &self.timing;
        if election_timeout.is_empty()
            || heartbeat.is_zero()
            || election_timeout.start < *heartbeat * MIN_HEARTBEATS_PER_TIMEOUT
        {
            return Err(ConfigError::Timing {
                timeout: election_timeout.start,
                heartbeat: *heartbeat,
            });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let member = MemberEndpoints {
            peer: "a:1".into(),
            client: "a:2".into(),
        };
        let members = BTreeMap::from([(ReplicaId(1), member)]);
        Config::new(ReplicaId(1), members, PathBuf::new())
    }

    #[test]
    fn accepts_the_defaults_and_rejects_invalid_settings() {
        assert_eq!(config().validate(), Ok(()));
        assert_eq!(
            Config {
                id: ReplicaId(2),
                ..config()
            }
            .validate(),
            Err(ConfigError::NotAMember(ReplicaId(2)))
        );
        let mut reserved = config();
        let member = reserved.members[&reserved.id].clone();
        reserved.members.insert(ReplicaId(u32::MAX), member);
        assert_eq!(reserved.validate(), Err(ConfigError::ReservedId));
        let hasty = Timing::new(Duration::from_millis(100), Duration::from_millis(50));
        assert!(
            Config {
                timing: hasty,
                ..config()
            }
            .validate()
            .is_err()
        );
        assert_eq!("lease".parse(), Ok(Reads::Lease));
        assert!("stale".parse::<Reads>().is_err());
    }
}
