//! Converts the directory of any release up to 0.6.0 at its first start. No other module knows their formats.
//!
//! Their frames and chunks are those of today, so nothing large is copied. But their files name no log, and what the
//! [manifest](crate::manifest) holds is spread over [small files](description).
//!
//! # Why a crash at any write is safe
//!
//! The conversion first only adds: a frame with the manifest, the last record of the snapshot, and a new header for each segment in
//! the unused middle of its first page. Each is durable before the next begins. None touches what the old directory needs, so as
//! long as all old headers are intact, a restart does all this again. It finds the manifest if that was logged, and so keeps its ID.
//!
//! The first write to an old header decides the conversion. From then on every release refuses the directory, because it cannot
//! read that segment. A restart only moves the remaining new headers into place, even over a torn one, and removes the small files.
//!
//! # Why no mixture is converted
//!
//! A directory counts as old only if none of its files has today's format. Otherwise the ordinary start refuses its old files,
//! because they name no log. Old files cannot show whether they belong to each other, so they are taken on trust.

mod description;

use std::io;

use bytes::{Buf, Bytes};
use depfast::disk::Flush;
use depfast::handshake::Incarnation;
use depfast::wire::Wire;
use depfast::{Disk, Env};
use kv::wal::{self, FIRST, FrameBuilder, Sidecar};

use crate::config::Config;
use crate::manifest::Manifest;
use crate::storage::snapshot::{self, RECORD_HEAD, SnapshotRecord};
use crate::storage::wal::recovery::{END, Evidence, ScannedSegments, recover};
use crate::storage::wal::segment::{
    Segment, SegmentHeader, name, number, read_header, write_header,
};
use crate::storage::{
    DamageKind, LogPlace, LogStart, Lsn, PREFIX, Recovered, SnapshotReader, Summary,
};
use crate::types::ReplicaId;
use description::{Description, OLD_FILES};

const OLD_MAGIC: &[u8; 8] = b"DFRAFT\x00\x01";
const OLD_HEADER: usize = 32;
/// Where a segment's new header waits. No disk writes it in one sector with the old one.
const WAITING: usize = 2048;

/// Gives the environment's directory today's format, if it has an earlier one or its conversion was interrupted.
pub(crate) async fn convert(env: &Env, config: &Config) -> io::Result<()> {
    let disk = env.disk();
    let files = disk.list().wait("convert").await?;
    let mut pages = first_pages(&disk, &files).await?;
    if is_old(&pages) && !files.is_empty() {
        prepare(env, config).await?;
        pages = first_pages(&disk, &disk.list().wait("convert").await?).await?;
    }
    if !pages
        .iter()
        .all(|(number, page)| new_header(page, *number).is_some())
    {
        // The ordinary start says what is wrong.
        return Ok(());
    }
    for (number, page) in &pages {
        if let (None, Some(header)) = (read_header(page, *number), new_header(page, *number)) {
            write(
                &disk,
                &name(*number),
                0,
                vec![write_header(*number, header)],
            )
            .await?;
        }
    }
    for file in files
        .iter()
        .filter(|file| OLD_FILES.contains(&file.as_str()))
    {
        disk.remove(file).wait("convert").await?;
    }
    Ok(())
}

/// Adds all that today's format needs to an old directory, which stays valid.
async fn prepare(env: &Env, config: &Config) -> io::Result<()> {
    let disk = env.disk();
    let reader = SnapshotReader::open(&disk).await?;
    let noted = noted_end(&disk).await?;
    let found = read_old(&disk, reader.as_ref(), noted).await?;
    let mut recovered = found.recovered;
    let last = recovered.log.last();
    recovered.continue_from(start_of(reader.as_ref()))?;
    let described = Description::read(&disk, &recovered).await?;
    let manifest = described
        .into_manifest(env, config, &recovered, reader.as_ref())
        .await?;
    let Some((oldest, active)) = found.segments else {
        return Ok(());
    };
    let snapshot_end = match &reader {
        Some(reader) => Some(end_of(reader).await?),
        None => None,
    };

    for file in found.unused {
        disk.remove(&file).wait("convert").await?;
    }
    let summary = Summary {
        hard_state: recovered.hard_state,
        last,
        manifest: manifest.encode(),
    };
    if summary.manifest != recovered.manifest {
        append(&active, &summary).await?;
    }
    // The snapshot is older than the conversion, so it shows nothing about the end of the log.
    let (log, durable) = (manifest.log.id, Lsn::default());
    if let Some(end) = snapshot_end {
        let record = SnapshotRecord::Place(LogPlace { log, durable }).encode(end);
        write(&disk, snapshot::NAME, end, vec![record]).await?;
    }
    let names = Vec::from_iter((oldest..=active.number).map(name));
    for (number, page) in first_pages(&disk, &names).await? {
        let old = old_header(&page, number).ok_or(DamageKind::Header { file: name(number) })?;
        let header = write_header(number, SegmentHeader { log, ..old });
        write(&disk, &name(number), WAITING as u64, vec![header]).await?;
    }
    disk.remove(END).wait("convert").await
}

/// All that a directory holds, in any format.
pub(crate) struct Directory {
    pub(crate) snapshot: Option<SnapshotReader>,
    /// The log, with all its entries in memory.
    pub(crate) recovered: Recovered,
    /// Whether the log is known to have been longer, as a copy that was made while its replica ran often is.
    pub(crate) is_cut_short: bool,
    pub(crate) log: Incarnation,
    pub(crate) peer_logs: Vec<(ReplicaId, Incarnation)>,
}

/// Reads a directory of any release, also in the middle of its conversion, and changes nothing.
pub(crate) async fn read_directory(disk: &Disk) -> io::Result<Directory> {
    let snapshot = SnapshotReader::open(disk).await?;
    let is_old = is_old(&first_pages(disk, &disk.list().wait("list log").await?).await?);
    let (found, noted) = if is_old {
        let found = read_old(disk, snapshot.as_ref(), Lsn::default()).await?;
        (found, noted_end(disk).await?)
    } else {
        let noted = Sidecar::read(disk, END).await?.unwrap_or_default();
        let mut evidence = Evidence::of(snapshot.as_ref(), noted).await?;
        let noted = std::mem::take(&mut evidence.durable);
        (
            recover(disk, usize::MAX, &evidence, new_header).await?,
            noted,
        )
    };
    let mut recovered = found.recovered;
    recovered.continue_from(start_of(snapshot.as_ref()))?;
    let logs = if is_old {
        Description::read(disk, &recovered).await?.logs()
    } else {
        Manifest::of(&recovered)?.map(|manifest| (manifest.log, manifest.peer_logs))
    };
    let (log, peer_logs) = logs.unwrap_or_default();
    Ok(Directory {
        snapshot,
        recovered,
        is_cut_short: (found.segments).is_none_or(|(_, active)| active.last.end < noted),
        log,
        peer_logs,
    })
}

/// Reads a whole old log, which is known to have been durable up to `durable`.
async fn read_old(
    disk: &Disk,
    snapshot: Option<&SnapshotReader>,
    durable: Lsn,
) -> io::Result<ScannedSegments> {
    let evidence = Evidence {
        has_snapshot: snapshot.is_some(),
        named: Vec::new(),
        durable,
    };
    let found = recover(disk, usize::MAX, &evidence, old_header).await?;
    let mut later = Sidecar::<LogPlace>::read(disk, END).await?;
    if let Some(snapshot) = snapshot {
        // A place without a position is the work of an interrupted conversion.
        let place = snapshot.place().await.ok();
        later = later.or(place.filter(|place| place.durable != Lsn::default()));
    }
    match (later, &found.segments) {
        (None, _) => Ok(found),
        (Some(_), Some((oldest, _))) => Err(DamageKind::Outdated {
            file: name(*oldest),
        }
        .into()),
        (Some(place), None) => {
            let file = name(place.durable.segment());
            Err(DamageKind::Missing { file }.into())
        }
    }
}

async fn noted_end(disk: &Disk) -> io::Result<Lsn> {
    Ok(Sidecar::read(disk, END).await?.unwrap_or_default())
}

fn start_of(snapshot: Option<&SnapshotReader>) -> LogStart {
    snapshot.map_or_else(LogStart::default, |reader| reader.meta().log_start())
}

/// Checks a whole snapshot, and returns the offset after its end marker.
async fn end_of(snapshot: &SnapshotReader) -> io::Result<u64> {
    let mut offset = snapshot.first();
    while let Some(chunk) = snapshot.chunk_at(offset).await? {
        offset = chunk.next;
    }
    Ok(offset + RECORD_HEAD as u64)
}

/// Returns the number and the first page of each segment among `files`.
async fn first_pages(disk: &Disk, files: &[String]) -> io::Result<Vec<(u64, Bytes)>> {
    let mut pages = Vec::new();
    for number in files.iter().filter_map(|file| number(file)) {
        let file = disk.open_existing(&name(number)).wait("open log").await?;
        pages.push((number, file.read(0, FIRST as usize).wait("read log").await?));
    }
    Ok(pages)
}

fn is_old(pages: &[(u64, Bytes)]) -> bool {
    let is_undecided = |(number, page): &(u64, Bytes)| {
        old_header(page, *number).is_some() || new_header(page, *number).is_none()
    };
    pages.iter().all(is_undecided)
}

fn old_header(page: &[u8], expected: u64) -> Option<SegmentHeader> {
    let mut fields = wal::read_header(page, OLD_HEADER, OLD_MAGIC)?;
    let number = fields.try_get_u64_le().ok()?;
    let salt = fields.try_get_u64_le().ok()?;
    let length = fields.try_get_u32_le().ok()?.into();
    (number == expected).then_some(SegmentHeader {
        log: 0,
        salt,
        length,
    })
}

/// Finds today's header, whether or not it has been moved into place.
fn new_header(page: &[u8], number: u64) -> Option<SegmentHeader> {
    read_header(page, number).or_else(|| read_header(page.get(WAITING..)?, number))
}

/// Appends a frame to the last one of a log. The file grows if it must.
async fn append(active: &Segment, summary: &Summary) -> io::Result<()> {
    let place = active.last.end;
    let mut frame = FrameBuilder::new(place.0, active.last.place.0);
    frame.push(summary.encode(), PREFIX);
    let parts = frame.into_parts(active.salt)?;
    let written = active.file.write(place.offset(), parts, Flush::Data);
    written.wait("convert").await
}

async fn write(disk: &Disk, name: &str, offset: u64, parts: Vec<Bytes>) -> io::Result<()> {
    let file = disk.open_existing(name).wait("convert").await?;
    file.write(offset, parts, Flush::Data).wait("convert").await
}
