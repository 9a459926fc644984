//! Copilot's part of [rebuilding a group](kv::rebuild).

use std::io;

use depfast::Env;
use kv::Store;
use kv::owner::{Owner, Protocol};
use kv::rebuild::{NewLogs, Salvage};

use super::header::SnapshotHeader;
use super::start::restore;
use crate::config::{Config, Durability};
use crate::core::{Acceptor, Choice, Commit, Entry, PilotRole, Record};
use crate::roster::Roster;
use crate::wal::{Checkpoint, Wal};
use crate::wire::Wire;

fn new_core(config: &Config) -> Acceptor {
    let members = Vec::from_iter(config.members.keys().copied());
    Acceptor::new(config.id, &members, false).with_fast_quorum(config.fast_quorum)
}

/// The decision that an entry most likely had, if the log lacks the real one.
fn likely_choice(entry: &Entry) -> Option<Choice> {
    let voted = entry
        .vote
        .as_ref()
        .map(|vote| (vote.ballot(), vote.proposal()));
    let choices = voted.into_iter().chain(entry.accepted.clone());
    let (_, choice) = choices.max_by_key(|(ballot, _)| *ballot)?;
    entry.commit.is_none().then_some(choice)
}

/// Executes the log in the environment's directory, up to the first entry that it lacks. The configuration is that of any
/// member of the new group.
///
/// # Errors
///
/// Fails if the log cannot be read or is damaged.
pub async fn salvage(env: &Env, config: &Config) -> io::Result<Salvage> {
    let (_, recovered) = Wal::open(env, Durability::Fsync, config.log_bytes).await?;
    let mut core = new_core(config);
    let (mut machine, _) = restore(&mut core, recovered.state)?;
    machine.store.set_max_sessions(config.sizes.sessions);
    for record in recovered.records {
        core.replay(record);
    }
    // Decisions are logged late, so the last acknowledged writes are often only votes.
    for role in PilotRole::BOTH {
        for index in core.log(role).executed().until(core.log(role).last()) {
            if let Some(choice) = core.log(role).get(index).and_then(likely_choice) {
                let dep_seen = None;
                core.replay(Record::Committed(role, index, Commit { choice, dep_seen }));
            }
        }
    }
    while let Some((role, index)) = core.next_ready(|_, _, _| false) {
        let decision = core.decision(role, index);
        if let Some(value) = decision.and_then(|commit| commit.choice.value.as_ref()) {
            machine.execute(&value.batch, |_, _, _| {});
        }
        core.executed(role, index);
    }
    let (mut entries, mut stranded) = (0, 0);
    for role in PilotRole::BOTH {
        let log = core.log(role);
        let rest = log.executed().until(log.last());
        let values = rest.filter_map(|index| core.decision(role, index)?.choice.value.as_ref());
        entries += log.executed().0;
        stranded += values
            .filter(|value| !machine.is_batch_executed(&value.batch))
            .count() as u64;
    }
    Ok(Salvage {
        store: machine.store,
        entries,
        stranded,
    })
}

/// Makes the environment's empty directory that of a member whose group begins with `store`.
///
/// # Errors
///
/// Fails on a disk error.
pub async fn found(env: &Env, config: &Config, store: &Store, logs: &NewLogs) -> io::Result<()> {
    let (wal, _) = Wal::open(env, Durability::Fsync, config.log_bytes).await?;
    let (core, mut peers) = (new_core(config), Vec::from_iter(logs.clone()));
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
    wal.write_first_state(checkpoint).await?;
    let owner = Owner::new(Protocol::Copilot, config.id, &config.members, false);
    owner.write(env).await
}
