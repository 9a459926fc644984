//! The log that a replica would recover after a crash, read from its disk without asking the replica.

use bytes::{Buf, Bytes};
use depfast::disk::frame::{Content, HEAD, Head, aligned};
use depfast::sim::Sim;
use depfast::wire::Wire;
use depfast_copilot::ReplicaId;
use depfast_copilot::core::{Index, PerPilot, Record, ViewState};
use depfast_copilot::roster::Roster;
use kv::wal::FIRST;

use super::model::Model;

/// A frame of a checkpoint that is shorter than this is its last.
const CHECKPOINT_FRAME: usize = 1 << 20;

/// The flushed part of one replica's log.
pub(crate) struct DurableLog {
    pub(crate) model: Model,
    pub(crate) roster: Option<Roster>,
    /// Identifies the file that is being read.
    salt: u64,
    next: u64,
    /// Whether the next frame may continue a checkpoint.
    is_in_checkpoint: bool,
}

impl DurableLog {
    pub(crate) fn new(id: ReplicaId) -> Self {
        Self {
            model: Model::new(id),
            roster: None,
            salt: 0,
            next: FIRST,
            is_in_checkpoint: false,
        }
    }

    /// Reads the frames that were flushed since the last call.
    pub(crate) fn refresh(&mut self, sim: &Sim) {
        let id = self.model.id;
        sim.inspect_durable(id, |name, file| {
            if name != "copilot.log" {
                return;
            }
            let salt = (&file[8..]).get_u64_le();
            let replaced = (salt != self.salt).then(|| {
                std::mem::replace(
                    self,
                    Self {
                        salt,
                        ..Self::new(id)
                    },
                )
            });
            while let Some((body, next)) = frame(file, salt, self.next) {
                self.next = next;
                self.replay(body);
            }
            if let Some(old) = replaced.filter(|old| old.incarnation() == self.incarnation()) {
                self.model.succeed(old.model);
            }
        });
    }

    /// How many bytes of the file are used.
    pub(crate) const fn length(&self) -> u64 {
        self.next
    }

    /// Identifies the log. It outlasts a compaction, but not the loss of the disk.
    pub(crate) fn incarnation(&self) -> Option<u64> {
        self.roster.as_ref().map(|roster| roster.own.id)
    }

    fn replay(&mut self, mut body: Bytes) {
        // The records of a checkpoint are not in the order in which they were made, and none is about a view.
        let (mut is_checkpoint, is_full) = (self.is_in_checkpoint, body.len() >= CHECKPOINT_FRAME);
        while let Some(mut part) = <Bytes as Wire>::take(&mut body) {
            match part.get_u8() {
                1 => {
                    let record = self.model.complete(Record::decode(part).unwrap());
                    is_checkpoint &=
                        !matches!(record, Record::ViewPromised(..) | Record::ViewEntered(..));
                    if !is_checkpoint {
                        self.model.check(&record);
                    }
                    self.model.apply(record);
                }
                2 => {
                    is_checkpoint = true;
                    let (views, executed) = header(part);
                    self.model.restore(&views, &executed);
                }
                4 => self.roster = Roster::decode(part),
                _store => {}
            }
        }
        self.is_in_checkpoint = is_checkpoint && is_full;
    }
}

/// The views and the executed entries of a checkpoint or a snapshot.
pub(crate) fn header(mut bytes: Bytes) -> (PerPilot<ViewState>, PerPilot<Index>) {
    Wire::take(&mut bytes).unwrap()
}

/// Returns the body of the frame at `place` and the position of the next frame, or `None` unless the frame is intact.
pub(crate) fn frame(file: &[u8], salt: u64, place: u64) -> Option<(Bytes, u64)> {
    let bytes = file.get(place as usize..)?;
    let Content::Records { length, digest } = Head::decode(bytes, salt, place)?.content else {
        return None;
    };
    let end = HEAD + length as usize;
    let body = bytes.get(HEAD..end)?;
    (crc32fast::hash(body) == digest)
        .then(|| (Bytes::copy_from_slice(body), aligned(place + end as u64)))
}
