//! What a log says about itself: whose it is, how its group began, which logs it has met, and what it has promised.
//!
//! # Why any one file may be missing or older
//!
//! Everything on which safety rests is in the log, and an answer waits until the log is durable. The other files are evidence
//! *about* the log, or copies for earlier versions:
//!
//! - Without `raft.owner` or `raft.identity`, the manifest gives the replica its ID, its founders and its known logs. The
//!   command line can only change their addresses. It holds the promise too, of which `raft.promise` is a copy.
//! - The log names the snapshot that it needs, in the record with which it restarts and in the [summary](crate::storage::Summary)
//!   that begins each segment. It is refused without one that reaches so far.
//! - A missing or older segment breaks the chain of frames, or ends before the position in `raft.end`. [`kv::wal`] has the limit
//!   of that check.
//! - `raft.end` is needed only if the log is damaged too.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use depfast::handshake::Incarnation;
use depfast::wire::{Wire, fields};
use kv::owner::{NotTheOwner, Owner};

use crate::config::{Config, MemberEndpoints};
use crate::membership;
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::storage::{Recovered, SnapshotMeta};
use crate::types::ReplicaId;

type Members = BTreeMap<ReplicaId, MemberEndpoints>;

/// The identity of a log. Later versions may append fields.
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
}

fields!(Manifest: id, founders, is_rebuilt, log, peer_logs, promise);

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
        }
    }

    /// Returns the manifest of a log, unless that is new or only version 0.5.0 or earlier has written it.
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
        Self::take(&mut recovered.manifest.clone())
            .map(Some)
            .ok_or_else(unreadable)
    }

    /// Returns the manifest with which a replica starts. Only for a log without one do the owner and the options say how the
    /// replica began.
    pub(crate) fn at_start(
        config: &Config,
        owner: Option<&Owner>,
        recovered: &Recovered,
        snapshot: Option<&SnapshotMeta>,
    ) -> io::Result<Self> {
        let given = owner.map_or(&config.members, Owner::members);
        let logged = Self::of(recovered)?.filter(|_| !config.mutates(Mutation::IgnoreManifest));
        let Some(mut manifest) = logged else {
            let has_joined = owner.map_or(config.joins, |owner| owner.has_joined(config.joins));
            // Replaying the changes up to a snapshot leads to its members from anywhere, so those serve as well.
            let known = snapshot.and_then(|meta| membership::decode(&meta.configuration));
            let founders = known.or_else(|| (!has_joined).then(|| given.clone()));
            return Ok(Self::new(config.id, &founders.unwrap_or_default()));
        };
        if manifest.id != config.id {
            return Err(NotTheOwner::Member(manifest.id.0).into());
        }
        let mut founders = manifest.founders();
        for (id, member) in &mut founders {
            *member = given.get(id).unwrap_or(member).clone();
        }
        manifest.founders = membership::to_bytes(&founders);
        Ok(manifest)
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
