use clap::Args;
use raft::{Config, Reads, ReplicaId, Timing};
use vocab::units::{Bytes, Span};

use super::{CliError, ReplicaArgs, announce, expect_distinct, limits, members};

/// Runs a replica of DepFast-Raft. Clients connect to it with the Redis protocol.
#[derive(Debug, Args)]
#[command(after_help = "\
Example, one replica alone, and a client:
  depbench serve raft --id 1 --member 1=127.0.0.1:7000,127.0.0.1:6379 --data /tmp/r1
  redis-cli set k v

Example, the first of three:
  depbench serve raft --id 1 --data /tmp/r1 --member 1=127.0.0.1:7001,127.0.0.1:6381 \\
    --member 2=127.0.0.1:7002,127.0.0.1:6382 --member 3=127.0.0.1:7003,127.0.0.1:6383")]
pub(super) struct RaftArgs {
    #[command(flatten)]
    replica: ReplicaArgs,
    /// A follower starts an election if it has not heard from a leader for a random time between this value and twice this value.
    #[arg(long, value_name = "TIME", default_value_t = Span::from(Timing::default().election_timeout.start))]
    election_timeout: Span,
    /// The interval between the heartbeats of an idle leader.
    #[arg(long, value_name = "TIME", default_value_t = Span::from(Timing::default().heartbeat))]
    heartbeat: Span,
    /// How much of the log is cached in memory. Older entries are read from disk when a peer needs them.
    #[arg(long, value_name = "SIZE", default_value_t = Bytes(raft::config::LOG_MEMORY as u64))]
    log_memory: Bytes,
    /// How the leader ensures that a read is up to date. With `quorum`, it first hears from a majority. With `lease`, a recent
    /// reply from a majority is enough, which requires clock rates that differ by less than 10 %.
    #[arg(long, default_value = "quorum")]
    reads: Reads,
    /// Whether a slow leader hands its leadership to a follower that has shown that it would be faster.
    #[arg(long, value_name = "BOOL", default_value_t = false, action = clap::ArgAction::Set)]
    mitigation: bool,
    /// Join an existing group: wait until its leader adds this replica (`DF.MEMBER ADD`).
    #[arg(long)]
    join: bool,
}

impl RaftArgs {
    pub(super) fn serve(self) -> Result<(), CliError> {
        expect_distinct(&self.replica.members)?;
        let config = self.config();
        let members = config.members.len();
        announce("depfast-raft", config.id, members, &config.data_dir);
        Ok(raft::serve(config)?)
    }

    pub(super) fn config(self) -> Config {
        let replica = self.replica;
        Config {
            peer_listen: replica.peer_listen,
            client_listen: replica.client_listen,
            limits: limits(),
            durability: replica.durability,
            timing: Timing::new(self.election_timeout.duration(), self.heartbeat.duration()),
            log_memory: self.log_memory.as_usize(),
            reads: self.reads,
            mitigation: self.mitigation,
            joins: self.join,
            ..Config::new(
                ReplicaId(replica.id),
                members(replica.members),
                replica.data,
            )
        }
    }
}
