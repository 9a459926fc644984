//! Copilot's part of [rebuilding a group](kv::rebuild).
//!
//! Each log is first executed as far as its replica could have done alone. All replicas make the same changes in the same order, so
//! the store that is furthest ahead contains the others. `entries` orders the rest of both logs, and `commands` executes it.
//!
//! # Why a further directory costs no committed entry
//!
//! Each entry gets the choice with the latest ballot that any log holds. If it was committed, no later ballot has another one. So a
//! log that holds a committed entry puts its commands into the result, whatever the other logs say or lack.
//!
//! One directory may show that the group has dropped a proposal which another one still holds. Its commands are left out and
//! counted. Their sender may have crashed long ago, and they would then undo later writes and deletions. If they were acknowledged
//! after all, that was through another entry, which no directory has.

mod commands;
mod entries;

use std::io;

use depfast::Env;
use kv::Store;
use kv::owner::{Owner, Protocol};
use kv::rebuild::{Logs, Merge, Salvage, Source};

use super::header::{LastChange, SnapshotHeader};
use super::start::restore;
use crate::config::Config;
use crate::core::{Acceptor, Index, PilotRole, ReplicaId};
use crate::machine::StateMachine;
use crate::roster::{Incarnation, LogOwner, Roster};
use crate::wal::{read_log, write_log};
use crate::wire::Wire;
use commands::Pending;
use entries::{Rest, unexecuted};

/// A log whose decided beginning is executed.
pub struct OldLog {
    core: Acceptor,
    header: SnapshotHeader,
    machine: StateMachine,
}

/// The entries of all logs so far, and the store that is furthest ahead.
#[derive(Default)]
pub struct OldLogs {
    cores: Vec<Acceptor>,
    ahead: Option<(SnapshotHeader, StateMachine)>,
}

impl Merge for OldLogs {
    type Log = OldLog;

    async fn read(env: Env) -> io::Result<(Source, OldLog)> {
        let disk = env.disk().read_only();
        // Replaying a log does not depend on its members, and five of them fit either fast quorum.
        let members = Vec::from_iter((1..=5).map(ReplicaId));
        let anybody = LogOwner {
            id: members[0],
            members: members.clone(),
        };
        let unknown = Roster::new(anybody, 0, false, false);
        let (recovered, is_cut_short) = read_log(&disk, &unknown).await?;
        let roster = recovered.roster.unwrap_or(unknown);
        let mut core = Acceptor::new(roster.owner.id, &members, false)
            .with_fast_quorum(Roster::setting(roster.is_three_of_five));
        let (mut machine, mut last_change) = restore(&mut core, recovered.state)?;
        // A pilot that has never met a peer has only proposals that nobody received. It may be one that had lost its log.
        if roster.has_met_peers {
            recovered
                .records
                .into_iter()
                .for_each(|record| core.replay(record));
        }
        while let Some((role, index)) =
            core.next_ready(|_, _, batch| machine.is_batch_executed(batch))
        {
            let (decision, applied) = (core.decision(role, index), machine.applied);
            if let Some(value) = decision.and_then(|commit| commit.choice.value.as_ref()) {
                machine.execute(&value.batch, |_, _, _| {});
            }
            if machine.applied > applied {
                last_change = LastChange::at(role, index);
            }
            core.executed(role, index);
        }
        let has_executed = PilotRole::BOTH
            .into_iter()
            .any(|role| core.log(role).executed() > Index::ZERO);
        let source = Source {
            // The ID of a converted log says nothing about its group until its replica has met a peer again.
            log: if roster.peers.is_empty() {
                Incarnation::default()
            } else {
                roster.own
            },
            peer_logs: Logs::from_iter(roster.peers),
            is_empty: !has_executed && unexecuted(&core).next().is_none(),
            is_cut_short,
        };
        let log = OldLog {
            header: SnapshotHeader::new(&core, &machine, &last_change),
            core,
            machine,
        };
        Ok((source, log))
    }

    fn add(&mut self, log: OldLog) {
        if self
            .ahead
            .as_ref()
            .is_none_or(|(header, _)| log.header.is_ahead_of(header))
        {
            self.ahead = Some((log.header, log.machine));
        }
        self.cores.push(log.core);
    }

    fn finish(self) -> Salvage {
        let machine = self.ahead.map(|(_, machine)| machine).unwrap_or_default();
        let rest = Rest::new(&self.cores);
        let all = Vec::from_iter(self.cores.iter().flat_map(unexecuted));
        let mut pending = Pending::new(&machine, &all);
        let mut store = machine.store;
        pending.execute(&rest.in_order(), &mut store);
        Salvage {
            store,
            entries: rest.entries(),
            gaps: rest.gaps(),
            dropped: pending.count(),
            ..Salvage::default()
        }
    }
}

/// Makes the environment's empty directory that of a member whose group begins with `store`.
///
/// # Errors
///
/// Fails on a disk error.
pub async fn found(env: &Env, config: &Config, store: &Store, logs: &Logs) -> io::Result<()> {
    // A directory with this file is refused until it has its log.
    Owner::new(Protocol::Copilot, config.id, &config.members, false)
        .write(env)
        .await?;
    let owner = LogOwner::new(config.id, &config.members);
    let core = Acceptor::new(config.id, &owner.members, false).with_fast_quorum(config.fast_quorum);
    let mut peers = Vec::from_iter(logs.clone());
    peers.retain(|(peer, _)| *peer != config.id);
    let roster = Roster {
        owner,
        own: logs[&config.id],
        is_voter: true,
        peers,
        has_met_peers: true,
        is_three_of_five: core.quorums().needs_validation(),
    };
    let state = (SnapshotHeader::first(&core).encode(), store.snapshot());
    write_log(env, config.log_bytes, Some(state), Some(roster), Vec::new()).await
}
