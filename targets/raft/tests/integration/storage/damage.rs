//! Tests on a real disk that damage is rejected with its location, and that a torn last write is accepted.
//!
//! A log that has been idle for a moment ends in a frame that proves that the previous frame was durable.

use std::fs;
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use depfast::real;
use depfast_raft::Durability;
use depfast_raft::storage::{Damage, DamageKind, HardState, Wal, WalOptions};
use depfast_raft::{LogIndex, Term};
use kv::wal::Sidecar;

use super::model::{StoredLog, batch};

/// Where the frames of a segment begin.
const FIRST: u64 = 4096;
/// The length of a segment's header.
const HEADER: u64 = 40;
/// The length of a frame header, and the alignment of frames.
const HEAD: u64 = 32;
const ALIGNMENT: u64 = 8;

/// The dimensions of a test log.
#[derive(Clone, Copy)]
struct Shape {
    segment_bytes: u64,
    batches: u64,
    batch_bytes: usize,
}

/// Two batches to a segment.
const LARGE: Shape = Shape {
    segment_bytes: 8 << 10,
    batches: 12,
    batch_bytes: 1500,
};
/// A log so small that damage to every byte can be tested.
const SMALL: Shape = Shape {
    segment_bytes: FIRST + 400,
    batches: 4,
    batch_bytes: 50,
};

impl Shape {
    fn options(self) -> WalOptions {
        WalOptions {
            durability: Durability::Fsync,
            log_memory: usize::MAX,
            segment_bytes: self.segment_bytes,
        }
    }
}

/// Writes batches, each in a frame of its own, over several segments. Returns the end position of each.
fn write(directory: &Path, shape: Shape) -> Vec<u64> {
    let ends = real::run(real::Options::new(directory), move |env| async move {
        let (wal, recovered) = Wal::open(&env, &shape.options(), None).await.unwrap();
        let mut log = recovered.log;
        let mut ends = Vec::new();
        for index in 1..=shape.batches {
            let batch = batch(1, index, &[(1, vec![index as u8; shape.batch_bytes])]);
            let end = wal.append(&batch);
            log.append(batch, end);
            wal.durable().wait("durable", |now| *now >= end).await;
            ends.push(end.0);
        }
        // An idle log grows only by the frame that proves its last one.
        let last = wal.end();
        let proof = wal.durable().wait("proof", |now| *now > last);
        env.within("a minute", Duration::from_secs(60), proof)
            .await
            .expect("in time");
        while Sidecar::read(&env.disk(), "raft.end").await.unwrap() != Some(wal.place()) {
            env.timeout("noted end", Duration::from_millis(20)).await;
        }
        // The seal of a full segment and the next segment are written in the background.
        env.timeout("upkeep", Duration::from_millis(300)).await;
        ends
    });
    ends.unwrap()
}

/// Opens the log, and returns the number of entries or the damage that was found.
fn open(directory: &Path, shape: Shape) -> Result<usize, DamageKind> {
    let opened = real::run(real::Options::new(directory), move |env| async move {
        let (_, recovered) = Wal::open(&env, &shape.options(), None).await?;
        Ok(StoredLog::of(&recovered).entries)
    });
    let result: io::Result<_> = opened.unwrap();
    match result {
        Ok(entries) => {
            for (entry, index) in entries.iter().zip(1..) {
                assert_eq!(
                    entry.1,
                    vec![index; shape.batch_bytes],
                    "nothing is invented"
                );
            }
            Ok(entries.len())
        }
        Err(error) => {
            assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{error}");
            let damage = error.into_inner().unwrap().downcast::<Damage>().unwrap();
            assert!(damage.to_string().contains("add it again"));
            Err(damage.what)
        }
    }
}

fn copy(from: &Path, to: &Path) {
    for entry in fs::read_dir(to).unwrap() {
        fs::remove_file(entry.unwrap().path()).unwrap();
    }
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

fn segments(directory: &Path) -> Vec<String> {
    let names = fs::read_dir(directory).unwrap();
    let mut names: Vec<_> = names
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

fn file(segment: u64) -> String {
    format!("{segment:010}.log")
}

/// An intact log, and a directory for corrupted copies of it.
struct Scene {
    shape: Shape,
    good: tempfile::TempDir,
    bad: tempfile::TempDir,
    ends: Vec<u64>,
}

impl Scene {
    fn new(shape: Shape) -> Self {
        let (good, bad) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let ends = write(good.path(), shape);
        let scene = Self {
            shape,
            good,
            bad,
            ends,
        };
        assert_eq!(scene.open_corrupted(|_| {}), Ok(scene.all()));
        assert!(scene.active() > 1, "there are several segments");
        scene
    }

    fn all(&self) -> usize {
        self.ends.len()
    }

    fn open_corrupted(&self, spoil: impl FnOnce(&Path)) -> Result<usize, DamageKind> {
        copy(self.good.path(), self.bad.path());
        spoil(self.bad.path());
        open(self.bad.path(), self.shape)
    }

    fn changed(
        &self,
        segment: u64,
        change: impl FnOnce(&mut Vec<u8>),
    ) -> Result<usize, DamageKind> {
        self.open_corrupted(|directory| {
            let path = directory.join(file(segment));
            let mut bytes = fs::read(&path).unwrap();
            change(&mut bytes);
            fs::write(path, bytes).unwrap();
        })
    }

    fn flip(&self, segment: u64, offset: u64) -> Result<usize, DamageKind> {
        self.changed(segment, |bytes| {
            bytes[usize::try_from(offset).unwrap()] ^= 1 << (offset % 8);
        })
    }

    fn cut(&self, segment: u64, length: u64) -> Result<usize, DamageKind> {
        self.changed(segment, |bytes| {
            bytes.truncate(usize::try_from(length).unwrap());
        })
    }

    /// The segment with the last batch.
    fn active(&self) -> u64 {
        self.ends.last().unwrap() >> 32
    }

    /// Where frames end in a segment.
    fn ends_in(&self, segment: u64) -> impl DoubleEndedIterator<Item = u64> + Clone {
        let ends = self.ends.iter().filter(move |end| **end >> 32 == segment);
        ends.map(|end| end & 0xffff_ffff)
    }
}

#[test]
fn every_flipped_bit_is_refused_or_harmless() {
    let scene = Scene::new(SMALL);
    for segment in 1..=scene.active() {
        let ends = scene.ends_in(segment);
        let last = ends.clone().next_back().unwrap();
        let header = 0..HEADER;
        for offset in header.chain(FIRST..last) {
            let found = scene.flip(segment, offset);
            if offset < FIRST {
                let file = file(segment);
                assert_eq!(
                    found,
                    Err(DamageKind::Header { file }),
                    "{segment}:{offset}"
                );
                continue;
            }
            let mut gaps = ends.clone();
            if gaps.any(|end| (end..end.next_multiple_of(ALIGNMENT)).contains(&offset)) {
                assert_eq!(found, Ok(scene.all()), "between frames: {segment}:{offset}");
                continue;
            }
            let Err(DamageKind::Changed {
                file: at,
                offset: place,
            }) = found
            else {
                panic!("{segment}:{offset}: {found:?}");
            };
            assert_eq!(at, file(segment));
            assert!(
                place <= offset && offset < place + 200,
                "{place}, not {offset}"
            );
        }
        // The proof of the last frame is part of the noted end. A seal is not needed, and neither is unwritten space.
        let proof = last.next_multiple_of(ALIGNMENT);
        for offset in last..scene.shape.segment_bytes {
            let mut expected = Ok(scene.all());
            if segment == scene.active() && (proof..proof + HEAD).contains(&offset) {
                expected = Err(DamageKind::Changed {
                    file: file(segment),
                    offset: proof,
                });
            }
            assert_eq!(scene.flip(segment, offset), expected, "{segment}:{offset}");
        }
    }
}

#[test]
fn a_missing_or_shortened_segment_is_refused() {
    let scene = Scene::new(SMALL);
    for segment in 1..=scene.active() {
        let missing = scene.open_corrupted(|directory| {
            fs::remove_file(directory.join(file(segment))).unwrap();
        });
        let expected = match segment {
            1 => DamageKind::NoBeginning { segment: file(1) },
            _ => DamageKind::Missing {
                file: file(segment),
            },
        };
        assert_eq!(missing, Err(expected), "{segment}");
        for length in (0..HEADER)
            .chain([FIRST - 1])
            .chain(FIRST..scene.shape.segment_bytes)
        {
            let file = file(segment);
            let expected = if length < HEADER {
                DamageKind::Header { file }
            } else {
                let (found, length) = (length, scene.shape.segment_bytes);
                DamageKind::Cut {
                    file,
                    found,
                    length,
                }
            };
            assert_eq!(scene.cut(segment, length), Err(expected));
        }
    }
    // All segments from a certain one on are missing.
    let scene = Scene::new(LARGE);
    let missing = scene.open_corrupted(|directory| {
        for name in segments(directory) {
            if name >= file(3) {
                fs::remove_file(directory.join(name)).unwrap();
            }
        }
    });
    assert_eq!(missing, Err(DamageKind::Missing { file: file(3) }));
}

#[test]
fn rejects_the_zeroed_end_of_an_idle_log() {
    let scene = Scene::new(LARGE);
    let last = scene.ends_in(scene.active()).next_back().unwrap();
    for from in [last - 1, last - 800, FIRST + HEAD, FIRST] {
        let found = scene.changed(scene.active(), |bytes| bytes[from as usize..].fill(0));
        assert!(
            matches!(found, Err(DamageKind::Changed { offset, .. }) if offset <= from),
            "{from}: {found:?}"
        );
    }
}

#[test]
fn a_torn_end_is_cut_and_written_over() {
    let scene = Scene::new(LARGE);
    let shape = scene.shape;
    let kept = shape.batches - 1;
    // The process died before the last write was done: pages of it are missing, its head is there, and nothing follows.
    let last = usize::try_from(scene.ends.last().unwrap() & 0xffff_ffff).unwrap();
    fs::remove_file(scene.good.path().join("raft.end")).unwrap();
    let torn = scene.changed(scene.active(), |bytes| bytes[last - 800..].fill(0));
    assert_eq!(torn, Ok(kept as usize));
    for life in 1..4u64 {
        let directory = real::Options::new(scene.bad.path());
        let found = real::run(directory, move |env| async move {
            let (wal, recovered) = Wal::open(&env, &shape.options(), None).await.unwrap();
            let found = StoredLog::of(&recovered);
            let state = HardState {
                term: Term(life),
                voted_for: None,
            };
            let end = wal.append_hard_state(&state);
            wal.durable().wait("durable", |now| *now >= end).await;
            Rc::new(found)
        });
        let found = found.unwrap();
        assert_eq!(found.hard_state.term, Term(life - 1));
        assert_eq!(found.last(), kept);
        assert_eq!(found.start.after, LogIndex::ZERO);
    }
}
