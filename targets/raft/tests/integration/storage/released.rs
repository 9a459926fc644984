//! The format on disk is that of released servers: a log and a snapshot are read, and a log is continued, byte for byte.
//!
//! The files in `released` were computed from the description of the format, not by this code.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::disk::Flush;
use depfast::sim::Sim;
use depfast::{Env, NodeId};
use depfast_raft::storage::{HardState, SnapshotMeta, Snapshots, Wal, WalOptions};
use depfast_raft::{Durability, LogIndex, Term};
use kv::{Query, Restoring};

use super::model::{StoredLog, batch};

/// A log of two segments. The first holds a vote and a batch, each in a frame, and a seal; the second repeats the vote
/// for another batch, and ends in a frame that proves that.
const SEGMENTS: [(&str, &[u8]); 2] = [
    ("0000000001.log", include_bytes!("released/0000000001.log")),
    ("0000000002.log", include_bytes!("released/0000000002.log")),
];
const SNAPSHOT: &[u8] = include_bytes!("released/snapshot");

const OPTIONS: WalOptions = WalOptions {
    durability: Durability::Fsync,
    log_memory: usize::MAX,
    segment_bytes: 4096 + 512,
};
const VOTE: HardState = HardState {
    term: Term(3),
    voted_for: Some(NodeId(2)),
};
/// Where the second frame of a segment begins if the first holds a vote only.
const AFTER_VOTE: usize = 4096 + 56;

async fn write(env: &Env, name: &str, content: &[u8]) {
    let file = env.disk().open(name).wait("open").await.unwrap();
    let written = file.write(0, vec![Bytes::copy_from_slice(content)], Flush::Data);
    written.wait("write").await.unwrap();
}

async fn read(env: &Env, name: &str) -> Bytes {
    let file = env.disk().open(name).wait("open").await.unwrap();
    file.read(0, 1 << 20).wait("read").await.unwrap()
}

/// Runs on a simulated disk, where nothing takes long enough that a log writes a proof.
fn on_disk<F: Future<Output = ()> + 'static>(test: impl FnOnce(Env) -> F + 'static) {
    let (sim, is_done) = (Sim::new(1), Rc::new(Cell::new(false)));
    let done = Rc::clone(&is_done);
    sim.start(NodeId(1), |env| async move {
        test(env).await;
        done.set(true);
    });
    assert!(sim.run_until(Duration::from_secs(1), || is_done.get()));
}

#[test]
fn files_of_the_released_format_are_read() {
    on_disk(|env| async move {
        for (name, content) in SEGMENTS {
            write(&env, name, content).await;
        }
        write(&env, "snapshot", SNAPSHOT).await;
        let snapshots = Snapshots::open(&env, Durability::Fsync).await.unwrap();
        let meta = SnapshotMeta {
            index: LogIndex(1),
            term: Term(3),
            configuration: Bytes::from_static(b"members"),
        };
        assert_eq!(snapshots.latest().as_ref(), Some(&meta));
        let (mut restoring, reader) = (Restoring::default(), snapshots.reader().unwrap());
        let mut place = reader.first();
        while let Some(chunk) = reader.chunk_at(place).await.unwrap() {
            restoring.take(&chunk.bytes).unwrap();
            place = chunk.next;
        }
        let (store, mut value) = (restoring.finish().unwrap(), BytesMut::new());
        store.query(&Query::Get(Bytes::from_static(b"key")), &mut value);
        assert_eq!(value, "$5\r\nvalue\r\n");

        let (_, found) = Wal::open(&env, &OPTIONS, Some(&meta)).await.unwrap();
        let expected = StoredLog {
            hard_state: VOTE,
            start: meta.log_start(),
            entries: vec![(3, b"two".to_vec()), (3, vec![b'3'; 300])],
        };
        assert_eq!(StoredLog::of(&found), expected);
    });
}

#[test]
fn a_log_is_continued_in_the_released_format() {
    on_disk(|env| async move {
        let [(first, sealed), (second, last)] = SEGMENTS;
        let mut begun = sealed.to_vec();
        begun[AFTER_VOTE..].fill(0);
        write(&env, first, &begun).await;
        let (wal, found) = Wal::open(&env, &OPTIONS, None).await.unwrap();
        assert_eq!(found.hard_state, VOTE);
        let short = [(3, b"one".to_vec()), (3, b"two".to_vec())];
        for batch in [batch(3, 1, &short), batch(3, 3, &[(3, vec![b'3'; 300])])] {
            let end = wal.append(&batch);
            wal.durable().wait("durable", |now| *now >= end).await;
        }
        // The seal is written in the background.
        env.timeout("seal", Duration::from_millis(20)).await;
        assert!(read(&env, first).await == sealed, "not a byte differs");
        // The segment's salt, from byte 16 on, is random and enters the checksums of the frame headers.
        let found = read(&env, second).await;
        for same in [0..16, 24..28, 4096..4096 + 16] {
            assert_eq!(found[same.clone()], last[same.clone()], "{same:?}");
        }
        // The vote is followed by the last index, within the same record, and the released version ignores those eight bytes.
        let (vote, entries) = (4096 + 32 + 8, 4096 + 32 + 21);
        assert_eq!(found[vote..entries], last[vote..entries]);
        assert_eq!(found[entries..entries + 8], 2_u64.to_le_bytes());
        assert_eq!(found[entries + 8..][..333], last[entries..][..333]);
    });
}
