//! Reading the segments at the start of a replica.

use std::io;

use bytes::Bytes;
use depfast::disk::frame::{Content, HEAD};
use depfast::{Disk, File};
use kv::wal::{DamageKind, FIRST, FrameReader};

use super::segment::{LastFrame, LogPlace, Lsn, Segment, SegmentHeader, name, number};
use crate::storage::record::PREFIX;
use crate::storage::snapshot::NAME as SNAPSHOT;
use crate::storage::{Record, Recovered, SnapshotReader};

/// The temporary name of a segment that is being created.
pub(super) const UNFINISHED: &str = "segment.unfinished";
/// The file that notes how far the log is durable.
pub(crate) const END: &str = "raft.end";

/// Finds the header in the first page of the segment with this number.
pub(crate) type ReadHeader = fn(&[u8], u64) -> Option<SegmentHeader>;

/// What the other files of a directory say about its log.
#[derive(Default)]
pub(crate) struct Evidence {
    /// Whether there is a snapshot, so that the first segments may have been removed.
    pub(crate) has_snapshot: bool,
    /// The files that name a log, each with the number of that log.
    pub(crate) named: Vec<(String, u64)>,
    /// How far the log is known to have been durable.
    pub(crate) durable: Lsn,
}

impl Evidence {
    /// Collects what the snapshot and the file [`END`] say. The default stands for a missing file.
    pub(crate) async fn of(snapshot: Option<&SnapshotReader>, noted: LogPlace) -> io::Result<Self> {
        let mut places = Vec::from_iter((noted != LogPlace::default()).then_some((END, noted)));
        if let Some(snapshot) = snapshot {
            places.insert(0, (SNAPSHOT, snapshot.place().await?));
        }
        let durable = places.iter().map(|(_, place)| place.durable).max();
        Ok(Self {
            has_snapshot: snapshot.is_some(),
            named: Vec::from_iter(
                places
                    .iter()
                    .map(|(file, place)| ((*file).into(), place.log)),
            ),
            durable: durable.unwrap_or_default(),
        })
    }
}

pub(crate) struct ScannedSegments {
    pub(crate) recovered: Recovered,
    /// The number that names the log, or `None` if there are no segments yet.
    pub(crate) log: Option<u64>,
    /// The number of the oldest segment and the segment to append to, or `None` if there are no segments yet.
    pub(crate) segments: Option<(u64, Segment)>,
    /// Whether the last frame needs no proof.
    pub(crate) is_proven: bool,
    /// The files that must be removed before the log goes on, in this order.
    pub(crate) unused: Vec<String>,
}

/// Reads all segments, and changes none. They must agree with the evidence and with each other.
pub(crate) async fn recover(
    disk: &Disk,
    log_memory: usize,
    evidence: &Evidence,
    read_header: ReadHeader,
) -> io::Result<ScannedSegments> {
    let durable = evidence.durable;
    let mut unused = disk.list().wait("list log").await?;
    let numbers = Vec::from_iter(unused.iter().filter_map(|file| number(file)));
    unused.retain(|file| file == UNFINISHED);
    let oldest = match (numbers.first(), evidence.has_snapshot) {
        (Some(oldest), true) => *oldest,
        (Some(1), false) => 1,
        (None, false) if durable == Lsn::default() => 1,
        // Without a snapshot nothing was ever removed; with one there is at least a segment.
        (Some(_), false) => return Err(DamageKind::NoBeginning { segment: name(1) }.into()),
        (None, _) => return Err(missing(durable.segment().max(1)).into()),
    };
    let mut scan = Scan::new(oldest, log_memory, evidence.named.clone());
    let mut active = None;
    for (number, expected) in numbers.iter().zip(oldest..) {
        if *number != expected {
            return Err(missing(expected).into());
        }
        // Opening flushes the data that a killed process left unflushed, because the recovered state relies on it.
        let file = disk.open(&name(*number)).wait("open log").await?;
        let segment = scan.segment(*number, file, read_header).await?;
        if active.is_none() || scan.is_last_frame_in(*number) {
            active = Some(segment);
        }
    }
    if let Some(active) = &active {
        scan.refuse_lost_end(active.number, &numbers)?;
        if scan.end < durable {
            return Err(scan.broken().into());
        }
        // These segments are unused, but may hold a torn frame. The newest goes first, and each removal is durable
        // before the next begins. A crash in between thus leaves no gap in the numbers, which the next start would take
        // for damage.
        let later = numbers
            .iter()
            .rev()
            .filter(|number| **number > active.number);
        unused.extend(later.map(|number| name(*number)));
    }
    Ok(ScannedSegments {
        recovered: scan.recovered,
        log: scan.named.first().map(|(_, log)| *log),
        segments: active.map(|active| (oldest, active)),
        is_proven: scan.is_proven,
        unused,
    })
}

fn missing(segment: u64) -> DamageKind {
    let file = name(segment);
    DamageKind::Missing { file }
}

fn changed(place: Lsn) -> DamageKind {
    let (file, offset) = (name(place.segment()), place.offset());
    DamageKind::Changed { file, offset }
}

/// The state of a scan over the frames.
struct Scan {
    recovered: Recovered,
    log_memory: usize,
    /// The files so far, each with the log that it names.
    named: Vec<(String, u64)>,
    /// The position of the last frame. It is zero before the log's first frame, and `None` if the frame was in a
    /// removed segment.
    last: Option<Lsn>,
    /// Where the next frame should be.
    end: Lsn,
    /// Whether the last frame has no records.
    is_proven: bool,
    /// The latest segment that is marked as having a successor.
    sealed: Option<u64>,
}

impl Scan {
    fn new(oldest: u64, log_memory: usize, named: Vec<(String, u64)>) -> Self {
        Self {
            recovered: Recovered::default(),
            log_memory,
            named,
            last: (oldest == 1).then_some(Lsn::default()),
            end: Lsn::new(oldest, FIRST),
            is_proven: true,
            sealed: None,
        }
    }

    /// Replays a segment, and returns it ready for appending.
    async fn segment(
        &mut self,
        number: u64,
        file: File,
        read_header: ReadHeader,
    ) -> io::Result<Segment> {
        let mut reader = FrameReader::new(file, Lsn::new(number, 0).0);
        let (file, found) = (name(number), reader.length());
        let Some(header) = read_header(reader.ahead(FIRST as usize).await?, number) else {
            return Err(DamageKind::Header { file }.into());
        };
        let SegmentHeader { log, salt, length } = header;
        if let Some((stranger, _)) = self.named.iter().find(|(_, named)| *named != log) {
            let (file, other) = (stranger.clone(), file);
            return Err(DamageKind::Foreign { file, other }.into());
        }
        self.named.push((file.clone(), log));
        if found < length {
            let cut = DamageKind::Cut {
                file,
                found,
                length,
            };
            return Err(cut.into());
        }
        let mut place = Lsn::new(number, FIRST);
        while let Some(next) = self.frame(&mut reader, salt, place).await? {
            place = next;
        }
        if self.sealed != Some(number) && reader.has_frame_after(salt, place.0).await? {
            return Err(changed(place).into());
        }
        Ok(Segment {
            number,
            file: reader.into_file(),
            salt,
            initialized: place.offset(),
            last: LastFrame {
                place: self.last.unwrap_or_default(),
                end: self.end,
            },
        })
    }

    /// Replays the frame at `place`, and returns the position of the next one. Returns `None` if the frame is missing
    /// or torn.
    async fn frame(
        &mut self,
        reader: &mut FrameReader,
        salt: u64,
        place: Lsn,
    ) -> io::Result<Option<Lsn>> {
        let Some((head, body)) = reader.frame(salt, place.0).await? else {
            return Ok(None);
        };
        if self.last.is_some_and(|last| last.0 != head.previous) {
            return Err(self.broken().into());
        }
        let Content::Records { digest, .. } = head.content else {
            self.sealed = Some(place.segment());
            return Ok(None);
        };
        let Some(records) = read_records(body, digest) else {
            return Ok(None);
        };
        self.is_proven = records.is_empty();
        let mut at = place.plus(HEAD);
        for (record, length) in records {
            at = at.plus(length);
            self.recovered.take(record, at, self.log_memory);
        }
        self.last = Some(place);
        self.end = at.aligned();
        Ok(Some(self.end))
    }

    fn is_last_frame_in(&self, segment: u64) -> bool {
        self.last.is_some_and(|last| last.segment() == segment)
    }

    /// Returns the damage to report when the successor of the last valid frame is missing.
    fn broken(&self) -> DamageKind {
        let full = self.sealed.filter(|sealed| *sealed == self.end.segment());
        changed(full.map_or(self.end, |full| Lsn::new(full + 1, FIRST)))
    }

    /// Refuses the log if more must have followed the last frame, which lies in the segment `active`.
    fn refuse_lost_end(&self, active: u64, numbers: &[u64]) -> Result<(), DamageKind> {
        // Older segments were removed only after something here was durable.
        if self.last.is_none() {
            return Err(changed(self.end));
        }
        match self.sealed {
            Some(sealed) if sealed >= active => Err(if numbers.contains(&(sealed + 1)) {
                self.broken()
            } else {
                missing(sealed + 1)
            }),
            _ => Ok(()),
        }
    }
}

/// Returns the records of a frame with their lengths, or `None` if they are corrupt. The digest covers their prefixes,
/// which hold the checksums of their contents.
fn read_records(mut body: Bytes, digest: u32) -> Option<Vec<(Record, usize)>> {
    let (mut records, mut found) = (Vec::new(), crc32fast::Hasher::new());
    while !body.is_empty() {
        found.update(body.get(..PREFIX)?);
        let length = body.len();
        let record = Record::take(&mut body)?;
        records.push((record, length - body.len()));
    }
    (found.finalize() == digest).then_some(records)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::HardState;
    use crate::types::Term;

    #[test]
    fn rejects_the_records_of_another_frame() {
        let state = |term| HardState {
            term: Term(term),
            voted_for: None,
        };
        let body = |terms: &[u64]| -> Bytes {
            let records: Vec<_> = terms.iter().map(|term| state(*term).encode()).collect();
            records.concat().into()
        };
        let prefixes = [1, 2].map(|term| state(term).encode().slice(..PREFIX));
        let digest = crc32fast::hash(&prefixes.concat());
        let record = |term| (Record::HardState(state(term)), PREFIX + 13);
        let expected = vec![record(1), record(2)];
        assert_eq!(read_records(body(&[1, 2]), digest), Some(expected));
        for other in [&[1][..], &[1, 3], &[2, 1]] {
            assert_eq!(read_records(body(other), digest), None, "{other:?}");
        }
    }
}
