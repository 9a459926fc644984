//! Tests on a real disk that damage is rejected with its location, and that a torn last write is accepted.

use std::io;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::disk::Flush;
use depfast::disk::frame::{HEAD, aligned};
use depfast::{Env, File, real};
use kv::wal::FIRST;

use super::file::{HEADER, LogFile, Position, rename_into_place};
use super::piece::{self, FramePart};
use super::{Damage, DamageKind, NAME, Wal, recovery};
use crate::batch::{BatchBuilder, BatchCommand, ClientId};
use crate::config::Durability;
use crate::core::{Index, PilotRole, Record, ReplicaId, Value, View, Vote};

/// The smallest step by which a file is extended.
const STEP: u64 = 64 << 10;
const FRAMES: usize = 4;

fn on_disk<F: Future<Output = ()> + 'static>(test: impl FnOnce(Env) -> F + 'static) {
    let directory = tempfile::tempdir().unwrap();
    real::run(real::Options::new(directory.path()), test).unwrap();
}

/// Returns a record whose operation has `bytes` bytes.
fn record(index: usize, bytes: usize) -> Record {
    let mut batch = BatchBuilder::default();
    batch.push(BatchCommand {
        client: ClientId(1),
        seq: 1,
        acked: 0,
        op: &vec![7; bytes],
    });
    let index = Index(index as u64);
    let origin = View {
        number: 0,
        pilot: ReplicaId(1),
        start: Index::ZERO,
    };
    let value = Value {
        origin,
        batch: batch.take(usize::MAX),
    };
    let vote = Vote {
        value,
        proposed: index,
        dep: index,
    };
    Record::Voted(PilotRole::Pilot, index, vote)
}

fn body(pieces: impl IntoIterator<Item = FramePart>) -> Bytes {
    let mut body = BytesMut::new();
    for piece in pieces {
        piece::put(&piece, &mut body);
    }
    body.freeze()
}

fn body_of(record: Record) -> Bytes {
    body([FramePart::Change(record)])
}

async fn open(env: &Env) -> File {
    env.disk().open(NAME).wait("open").await.unwrap()
}

/// Returns the contents of the log file.
async fn content(env: &Env) -> Bytes {
    open(env).await.read(0, 1 << 20).wait("read").await.unwrap()
}

async fn replace(env: &Env, content: &[u8]) {
    let file = open(env).await;
    let length = content.len() as u64;
    file.truncate(length).wait("cut").await.unwrap();
    let written = file.write(0, vec![Bytes::copy_from_slice(content)], Flush::No);
    written.wait("write").await.unwrap();
}

/// Replaces the log file and reads it: how many records there are, and whether damage to the last frame would show.
async fn read(env: &Env, content: &[u8]) -> Result<(usize, bool), DamageKind> {
    replace(env, content).await;
    match recovery::read(&env.disk()).await {
        Ok(found) => {
            let found = found.unwrap();
            Ok((found.recovered.records.len(), found.is_proven))
        }
        Err(error) => {
            assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{error}");
            Err(error.downcast().expect("damage"))
        }
    }
}

fn no_header() -> Result<(usize, bool), DamageKind> {
    let file = NAME.into();
    Err(DamageKind::Header { file })
}

/// Writes frames of one record each. Returns their end offsets, and the file's contents after the last frame was
/// proven.
async fn written(env: &Env) -> (Vec<u64>, Vec<u8>) {
    let (wal, _) = Wal::open(env, Durability::Fsync, 0).await.unwrap();
    let file = wal.current.borrow().clone().unwrap();
    let mut ends = Vec::new();
    for index in 1..=FRAMES {
        wal.append(&[record(index, 10 + index)]);
        wal.flushed("test").await;
        ends.push(file.end());
    }
    let proven = async {
        while file.end() == ends[FRAMES - 1] {
            env.timeout("proof", Duration::from_millis(20)).await;
        }
    };
    let patience = Duration::from_secs(60);
    env.within("a minute", patience, proven)
        .await
        .expect("in time");
    (ends, content(env).await.to_vec())
}

#[test]
fn every_flipped_bit_is_refused_or_harmless() {
    on_disk(|env| async move {
        let (ends, good) = written(&env).await;
        assert_eq!(read(&env, &good).await, Ok((FRAMES, true)));
        let last = ends[FRAMES - 1];
        let proof = aligned(last)..aligned(last) + HEAD as u64;
        for place in (0..HEADER as u64).chain(FIRST..proof.end + 64) {
            let mut bad = good.clone();
            bad[place as usize] ^= 1 << (place % 8);
            let found = read(&env, &bad).await;
            let is_between = ends
                .iter()
                .any(|end| (*end..aligned(*end)).contains(&place));
            if place < FIRST {
                assert_eq!(found, no_header(), "{place}");
            } else if place >= last || is_between {
                let is_proven = !proof.contains(&place);
                assert_eq!(found, Ok((FRAMES, is_proven)), "{place}");
            } else {
                let Err(DamageKind::Changed { offset, .. }) = found else {
                    panic!("{place}: {found:?}");
                };
                assert!(offset <= place && place < offset + 200, "{place}: {offset}");
            }
        }
    });
}

#[test]
fn a_file_that_was_cut_is_refused() {
    on_disk(|env| async move {
        let (ends, good) = written(&env).await;
        let last = ends[FRAMES - 1];
        for length in (0..HEADER as u64).chain(FIRST - 1..last + 80).rev() {
            let found = read(&env, &good[..length as usize]).await;
            if length < HEADER as u64 {
                assert_eq!(found, no_header(), "{length}");
            } else {
                let cut = DamageKind::Cut {
                    file: NAME.into(),
                    found: length,
                    length: STEP,
                };
                assert_eq!(found, Err(cut), "{length}");
            }
        }
    });
}

/// Truncation to a valid file length is detected, wherever the last remaining frame ends.
#[test]
fn a_file_cut_between_frames_is_refused() {
    on_disk(|env| async move {
        let least = body_of(record(1, 0)).len();
        for gap in 0..2 * HEAD {
            let file = LogFile::begin(&env, 0, None).await.unwrap();
            let room = usize::try_from(STEP - FIRST).unwrap() - HEAD - least - gap;
            file.append(&[body_of(record(1, room))], "test")
                .await
                .unwrap();
            assert_eq!(file.end(), STEP - gap as u64);
            file.append(&[body_of(record(2, 5))], "test").await.unwrap();
            rename_into_place(&env).await.unwrap();
            let content = content(&env).await;
            assert_eq!(content.len() as u64, 2 * STEP, "{gap}");
            assert_eq!(read(&env, &content).await, Ok((2, false)), "{gap}");
            let found = read(&env, &content[..content.len() / 2]).await;
            assert!(
                matches!(found, Err(DamageKind::Cut { .. })),
                "{gap}: {found:?}"
            );
        }
    });
}

#[test]
fn a_torn_last_frame_is_forgotten_and_written_over() {
    on_disk(|env| async move {
        let file = LogFile::begin(&env, 0, None).await.unwrap();
        file.append(&[body_of(record(1, 30))], "test")
            .await
            .unwrap();
        let end = file.end();
        file.append(&[body_of(record(2, 300))], "test")
            .await
            .unwrap();
        let last = aligned(end)..file.end();
        rename_into_place(&env).await.unwrap();
        let good = content(&env).await;
        for place in last {
            let mut torn = good.to_vec();
            torn[place as usize] ^= 1 << (place % 8);
            assert_eq!(read(&env, &torn).await, Ok((1, false)), "{place}");
        }
        // The head of the torn frame is still there, and its body is not.
        let (wal, found) = Wal::open(&env, Durability::Fsync, 0).await.unwrap();
        assert_eq!(found.records.len(), 1);
        wal.append(&[record(2, 40)]);
        wal.flushed("test").await;
        let found = recovery::read(&env.disk()).await.unwrap().unwrap();
        assert_eq!(
            found.recovered.records,
            [record(1, 30), record(2, 40)],
            "and nothing of the torn one"
        );
    });
}

#[test]
fn an_idle_log_whose_end_was_erased_is_refused() {
    on_disk(|env| async move {
        let (ends, mut bytes) = written(&env).await;
        let noted = async || {
            kv::wal::Sidecar::<Position>::open(&env, "copilot.end")
                .await
                .unwrap()
                .get()
                .end
        };
        while noted().await < ends[FRAMES - 1] {
            env.timeout("idle log", Duration::from_millis(20)).await;
        }
        bytes[ends[1] as usize..].fill(0);
        replace(&env, &bytes).await;
        let opened = Wal::open(&env, Durability::Fsync, 0).await;
        let damage: Damage = opened.err().unwrap().downcast().unwrap();
        assert!(
            matches!(damage.what, DamageKind::Changed { .. }),
            "{damage}"
        );
    });
}

#[test]
fn a_start_removes_an_unfinished_compaction() {
    on_disk(|env| async move {
        LogFile::begin(&env, 0, None).await.unwrap();
        rename_into_place(&env).await.unwrap();
        LogFile::begin(&env, 0, None).await.unwrap();
        Wal::open(&env, Durability::Fsync, 0).await.unwrap();
        assert_eq!(env.disk().list().wait("list").await.unwrap(), [NAME]);
    });
}

#[test]
fn rejects_a_file_that_is_not_a_log() {
    on_disk(|env| async move {
        assert_eq!(read(&env, &[1; 100]).await, no_header());
        let file = LogFile::begin(&env, 0, None).await.unwrap();
        let body = Bytes::from_static(b"\xff\xff\xff\xff");
        file.append(&[body], "test").await.unwrap();
        rename_into_place(&env).await.unwrap();
        let opened = Wal::open(&env, Durability::Fsync, 0).await;
        let damage: Damage = opened.err().unwrap().downcast().unwrap();
        let Damage { what, remedy } = &damage;
        assert!(what.to_string().contains("cannot read"), "{what}");
        let text = damage.to_string();
        assert!(
            text.contains("must not start") && text.contains(remedy),
            "{text}"
        );
    });
}
