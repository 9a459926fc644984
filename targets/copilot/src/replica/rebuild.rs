//! Copilot's part of [rebuilding a group](kv::rebuild).
//!
//! Each log is first executed as far as its replica could have done alone. All replicas make the same changes in the same order, so
//! the store that is furthest ahead contains the others. `entries` then settles and orders the rest of both logs.

mod entries;
mod gaps;

use std::collections::BTreeSet;
use std::io;

use depfast::Env;
use kv::Store;
use kv::owner::{Owner, Protocol};
use kv::rebuild::{Logs, Merge, Salvage, Source};

use super::header::{LastChange, SnapshotHeader};
use super::start::restore;
use crate::config::Config;
use crate::core::{Acceptor, ReplicaId};
use crate::machine::StateMachine;
use crate::roster::Roster;
use crate::wal::{Checkpoint, LogOwner, read_log, write_first_log};
use crate::wire::Wire;
use entries::Rest;

/// A log whose decided beginning is executed.
pub struct OldLog {
    core: Acceptor,
    /// This is empty if the directory is too old to tell.
    members: BTreeSet<ReplicaId>,
    header: SnapshotHeader,
    machine: StateMachine,
}

/// The entries of all logs so far, and the store that is furthest ahead.
#[derive(Default)]
pub struct OldLogs {
    cores: Vec<(Acceptor, BTreeSet<ReplicaId>)>,
    ahead: Option<(SnapshotHeader, StateMachine)>,
}

impl Merge for OldLogs {
    type Log = OldLog;

    async fn read(env: Env) -> io::Result<(Source, OldLog)> {
        let disk = env.disk().read_only();
        let (recovered, is_cut_short) = read_log(&disk).await?;
        // An owner file that cannot be read must not keep the data from being saved.
        let file = Owner::read(&disk, Protocol::Copilot)
            .await
            .unwrap_or_default();
        let owner = recovered.owner.clone().or_else(|| {
            let (id, members) = file.map(|file| (file.id(), file.members().clone()))?;
            Some(LogOwner {
                id,
                members: members.into_keys().collect(),
            })
        });
        let roster = recovered
            .roster
            .unwrap_or_else(|| Roster::new(0, false, false));
        let mut core = old_core(owner.as_ref(), &roster);
        let (mut machine, mut last_change) = restore(&mut core, recovered.state)?;
        // A pilot that has never met a peer has only proposals that nobody received. It may be one that had lost its log.
        if !roster.own.has_id() || !roster.peers.is_empty() {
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
        let source = Source {
            id: owner.as_ref().map(|owner| owner.id),
            log: roster.own,
            peer_logs: Logs::from_iter(roster.peers),
            is_empty: Rest::new(&[&core], None).entries() == 0,
            is_cut_short,
            is_learner: !roster.is_voter,
        };
        let log = OldLog {
            members: owner.into_iter().flat_map(|owner| owner.members).collect(),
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
        self.cores.push((log.core, log.members));
    }

    fn finish(self, voters: &[Option<ReplicaId>]) -> Salvage {
        let cores = Vec::from_iter(self.cores.iter().map(|(core, _)| core));
        let counted = || {
            voters
                .iter()
                .zip(&self.cores)
                .filter_map(|(id, log)| Some(((*id)?, log)))
        };
        let any = counted().map(|(_, log)| log).chain(&self.cores).next();
        let mut salvage = Salvage {
            members: any.map(|(_, members)| members.clone()).unwrap_or_default(),
            present: counted().map(|(id, _)| id).collect(),
            ..Salvage::default()
        };
        let majority = Vec::from_iter(counted().map(|(_, (core, _))| core));
        let rest = Rest::new(&cores, salvage.is_complete().then_some(&majority));
        let mut machine = self.ahead.map(|(_, machine)| machine).unwrap_or_default();
        let (certain, uncertain) = rest.in_order();
        for batch in certain {
            machine.execute(batch, |_, _, _| {});
        }
        salvage.store = gaps::execute(machine, &uncertain);
        (salvage.entries, salvage.gaps) = (rest.entries(), rest.gaps());
        salvage
    }
}

/// Replaying a log does not depend on its members, so any will do if they are unknown.
fn old_core(owner: Option<&LogOwner>, roster: &Roster) -> Acceptor {
    let unknown = LogOwner {
        id: ReplicaId(1),
        members: (1..=5).map(ReplicaId).collect(),
    };
    let fits = |owner: &&LogOwner| {
        owner.members.len() == 5 || (owner.members.len() > 2 && !roster.is_three_of_five)
    };
    let owner = owner.filter(fits).unwrap_or(&unknown);
    Acceptor::new(owner.id, &owner.members, false)
        .with_fast_quorum(Roster::setting(roster.is_three_of_five))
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
    let (owner, mut peers) = (LogOwner::of(config), Vec::from_iter(logs.clone()));
    let core = Acceptor::new(config.id, &owner.members, false).with_fast_quorum(config.fast_quorum);
    peers.retain(|(peer, _)| *peer != config.id);
    let checkpoint = Checkpoint {
        head: SnapshotHeader::first(&core).encode(),
        store: store.snapshot(),
        roster: Roster {
            own: logs[&config.id],
            is_voter: true,
            peers,
            is_three_of_five: core.quorums().needs_validation(),
        },
        records: Vec::new(),
    };
    write_first_log(env, config.log_bytes, &owner, checkpoint).await
}
