//! What a log says about itself: whose it is, how its group began, which logs it has met, and what it has promised.
//!
//! # Why any mixture of files is refused or harmless
//!
//! Everything on which safety rests is in the log, and an answer waits until the log is durable. The segments, the snapshot and
//! `raft.end` all [name their log](crate::storage::LogPlace), so a file of another member or group is refused. Among the files of
//! one log:
//!
//! - A missing or older segment breaks the chain of frames, or ends before the position that the snapshot or `raft.end` names.
//!   [`kv::wal`] has the limit of that check.
//! - The log names the snapshot that it needs, in the record with which it restarts and in the [summary](crate::storage::Summary)
//!   that begins each segment. It is refused without one that reaches so far, and any other one holds committed entries.
//! - An older `raft.end` only notices less, and `raft.owner` only adds a check of the addresses.
//!
//! What remains is a log that ends early beside no file that knows better. That is an earlier copy of the whole directory.
//!
//! # Why a command must agree with the log
//!
//! A replica follows the members of its log. If it ignored other ones in its command, then new replicas with the same command could
//! form a majority of that list without it, and both groups would have a leader. So the command must name members that the log has
//! had, and `--join` needs a log that began with it. A command that was accepted stays so until another one is, whatever members
//! the group has by then, so that a replica can always be restarted as it ran.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use depfast::Env;
use depfast::handshake::Incarnation;
use depfast::wire::{Wire, fields};
use kv::owner::NotTheOwner;

use crate::config::{Config, MemberEndpoints};
use crate::identity::new_log;
use crate::membership::{self, Membership};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::storage::Recovered;
use crate::types::ReplicaId;

pub(crate) type Members = BTreeMap<ReplicaId, MemberEndpoints>;

/// The identity of a log.
#[derive(Clone)]
pub(crate) struct Manifest {
    pub(crate) id: ReplicaId,
    /// The members before the first entry, in the encoding of a change. A replica that has joined has none.
    founders: Bytes,
    /// Whether the log began with the data of an earlier group.
    pub(crate) is_rebuilt: bool,
    pub(crate) log: Incarnation,
    pub(crate) peer_logs: Vec<(ReplicaId, Incarnation)>,
    /// The longest [promise](crate::promise) that may still be in force, in nanoseconds.
    pub(crate) promise: u64,
    /// The members in the last command without `--join` that the log has accepted.
    pub(crate) commanded: Vec<ReplicaId>,
}

fields!(Manifest: id, founders, is_rebuilt, log, peer_logs, promise, commanded);

impl Manifest {
    /// The manifest of a log that has no ID yet.
    pub(crate) fn new(id: ReplicaId, founders: &Members) -> Self {
        Self {
            id,
            founders: membership::to_bytes(founders),
            is_rebuilt: false,
            log: Incarnation::default(),
            peer_logs: Vec::new(),
            promise: 0,
            commanded: Vec::new(),
        }
    }

    /// Returns the manifest of a log, unless that is new.
    pub(crate) fn of(recovered: &Recovered) -> io::Result<Option<Self>> {
        if recovered.manifest.is_empty() {
            return Ok(None);
        }
        let unreadable = || {
            io::Error::new(
                io::ErrorKind::InvalidData,
                "this version cannot read whose log this is",
            )
        };
        Self::decode(recovered.manifest.clone())
            .map(Some)
            .ok_or_else(unreadable)
    }

    /// Returns the manifest with which a replica starts. Only for a new log do the options say how the replica begins.
    pub(crate) fn at_start(env: &Env, config: &Config, recovered: &Recovered) -> io::Result<Self> {
        let Some(mut manifest) = Self::of(recovered)? else {
            let founders = (!config.joins).then(|| config.members.clone());
            return Ok(Self {
                log: new_log(env, config),
                ..Self::new(config.id, &founders.unwrap_or_default())
            });
        };
        if manifest.id != config.id {
            return Err(NotTheOwner::Member(manifest.id.0).into());
        }
        let mut founders = manifest.founders();
        for (id, member) in &mut founders {
            *member = config.members.get(id).unwrap_or(member).clone();
        }
        manifest.founders = membership::to_bytes(&founders);
        Ok(manifest)
    }

    /// Notes the members that the command names, unless they contradict the log.
    pub(crate) fn obey(&mut self, config: &Config, logged: &Membership) -> Result<(), NotTheOwner> {
        let ids = |members: &Members| Vec::from_iter(members.keys().copied());
        let (commanded, founders) = (ids(&config.members), ids(&self.founders()));
        if config.mutates(Mutation::IgnoreCommand) || (config.joins && founders.is_empty()) {
            Ok(())
        } else if config.joins {
            Err(NotTheOwner::Founder)
        } else if commanded == founders
            || commanded == self.commanded
            || logged.has_group(&commanded)
        {
            self.commanded = commanded;
            Ok(())
        } else if logged.is_voter(self.id) {
            Err(NotTheOwner::Members(ids(logged.group())))
        } else if founders.is_empty() {
            Err(NotTheOwner::Joining)
        } else {
            Err(NotTheOwner::Members(founders))
        }
    }

    /// The same manifest for a replica that has joined its group.
    pub(crate) fn without_founders(self) -> Self {
        let founders = membership::to_bytes(&Members::new());
        Self { founders, ..self }
    }

    pub(crate) fn founders(&self) -> Members {
        membership::decode(&self.founders).unwrap_or_default()
    }
}

impl Raft {
    /// Changes the manifest. Every later answer waits until the change is durable.
    pub(crate) fn update_manifest(&self, change: impl FnOnce(&mut Manifest)) {
        let mut manifest = self.manifest.borrow_mut();
        change(&mut manifest);
        self.wal.set_manifest(manifest.encode());
    }
}
