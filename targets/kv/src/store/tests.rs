use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::command::{KeyList, SessionId, SetCondition, SetReply};

fn apply(store: &mut Store, command: &Command<'_>) -> String {
    let (mut entry, mut reply) = (BytesMut::new(), BytesMut::new());
    command.encode(&mut entry);
    let is_copy = command.stamp.is_some_and(|stamp| store.has_executed(stamp));
    assert_eq!(store.apply(&entry, &mut reply) == Applied::Copy, is_copy);
    String::from_utf8(reply.to_vec()).unwrap()
}

fn plain(store: &mut Store, op: Op<'_>) -> String {
    apply(store, &Command::plain(op))
}

fn ask(store: &Store, query: &Query) -> String {
    let mut reply = BytesMut::new();
    store.query(query, &mut reply);
    String::from_utf8(reply.to_vec()).unwrap()
}

const fn key(name: &'static str) -> Bytes {
    Bytes::from_static(name.as_bytes())
}

const fn set<'a>(key: &'a [u8], value: &'a [u8]) -> Op<'a> {
    Op::Set { key, value }
}

fn stamp(session: u64, seq: u64, below: u64) -> Stamp {
    Stamp {
        session: SessionId(session),
        generation: None,
        seq,
        below,
    }
}

fn open(store: &mut Store, session: u64, generation: Option<u64>) -> String {
    let command = Command {
        stamp: Some(Stamp::opening(SessionId(session))),
        op: Op::Open { generation },
    };
    apply(store, &command)
}

fn add(store: &mut Store, stamp: Stamp) -> String {
    let op = Op::Add { key: b"n", by: 1 };
    let stamp = Some(stamp);
    apply(store, &Command { stamp, op })
}

#[test]
fn every_operation_does_what_redis_does() {
    let get = |name| Op::Ask(Query::Get(key(name)));
    let get_many = |names: [_; 2]| Op::Ask(Query::GetMany(names.map(key).into()));
    let length = Op::Ask(Query::Length(key("k")));
    let exists = Op::Ask(Query::Exists(vec![key("k"), key("k"), key("x")]));
    let count = Op::Ask(Query::Count);
    let append = Op::Append {
        key: b"k",
        value: b"!",
    };
    let add = |key, by| Op::Add { key, by };
    let set_if = |condition, answer| Op::SetIf {
        key: b"s",
        value: b"v",
        condition,
        answer,
    };
    let set_many = |condition| Op::SetMany {
        pairs: KeyList::Listed(&[b"k", b"1", b"m", b"2"]),
        condition,
    };
    let mut store = Store::default();
    for (op, reply) in [
        (get("k"), "$-1\r\n"),
        (set(b"k", b"one"), "+OK\r\n"),
        (get("k"), "$3\r\none\r\n"),
        (append, ":4\r\n"),
        (length, ":4\r\n"),
        (add(b"n", -2), ":-2\r\n"),
        (
            add(b"n", i64::MIN),
            "-ERR increment or decrement would overflow\r\n",
        ),
        (
            add(b"k", 1),
            "-ERR value is not an integer or out of range\r\n",
        ),
        (get_many(["n", "x"]), "*2\r\n$2\r\n-2\r\n$-1\r\n"),
        (exists, ":2\r\n"),
        (count.clone(), ":2\r\n"),
        (set_if(SetCondition::Present, SetReply::Done), "$-1\r\n"),
        (set_if(SetCondition::Absent, SetReply::Count), ":1\r\n"),
        (set_if(SetCondition::Absent, SetReply::Count), ":0\r\n"),
        (set_if(SetCondition::Always, SetReply::Old), "$1\r\nv\r\n"),
        (Op::Take(b"s"), "$1\r\nv\r\n"),
        (Op::Take(b"s"), "$-1\r\n"),
        (set_many(SetCondition::Absent), ":0\r\n"),
        (set_many(SetCondition::Always), "+OK\r\n"),
        (get_many(["k", "m"]), "*2\r\n$1\r\n1\r\n$1\r\n2\r\n"),
        (Op::Del(KeyList::Listed(&[b"k", b"k", b"x"])), ":1\r\n"),
        (count.clone(), ":2\r\n"),
        (Op::Clear, "+OK\r\n"),
        (count, ":0\r\n"),
    ] {
        assert_eq!(plain(&mut store, op.clone()), reply, "{op:?}");
    }
    assert!(store.is_empty());
}

#[test]
fn a_stamped_command_takes_effect_once_despite_reordered_duplicates() {
    let mut store = Store::default();
    assert_eq!(open(&mut store, 7, None), ":1\r\n");
    assert_eq!(open(&mut store, 7, None), ":1\r\n", "it is open already");
    // 3 overtakes 1 and 2, as it may in Copilot's other log.
    for (seq, answer) in [
        (3, ":1\r\n"),
        (1, ":2\r\n"),
        (3, ":1\r\n"),
        (2, ":3\r\n"),
        (1, ":2\r\n"),
        (1, ":2\r\n"),
    ] {
        assert_eq!(add(&mut store, stamp(7, seq, 1)), answer);
    }
    assert!(store.has_executed(stamp(7, 2, 0)) && !store.has_executed(stamp(7, 4, 0)));
    let reply = |store: &Store, seq| {
        let mut reply = BytesMut::new();
        store.reply_to_copy(stamp(7, seq, 0), &mut reply);
        store.has_executed(stamp(7, seq, 0)).then(|| reply.freeze())
    };
    assert_eq!(reply(&store, 2).as_deref(), Some(&b":3\r\n"[..]));
    assert_eq!(reply(&store, 4), None);
    assert!(!store.has_executed(Stamp::opening(SessionId(7))));
    // Duplicates change nothing at all.
    let before: Vec<_> = store.snapshot().collect();
    add(&mut store, stamp(7, 3, 3));
    assert!(store.snapshot().eq(before));
    // Once acknowledged, an answer is forgotten, and a late copy still does nothing.
    assert_eq!(add(&mut store, stamp(7, 4, 4)), ":4\r\n");
    assert!(add(&mut store, stamp(7, 2, 1)).starts_with("-STALE "));
    assert!(store.has_executed(stamp(7, 2, 0)));
    assert!(reply(&store, 2).is_some_and(|reply| reply.starts_with(b"-STALE ")));
    assert_eq!(ask(&store, &Query::Get(key("n"))), "$1\r\n4\r\n");
}

#[test]
fn sessions_are_bounded_and_evicted_ones_are_recognized() {
    let mut store = Store::default();
    assert!(add(&mut store, stamp(1, 1, 0)).starts_with("-NOSESSION "));
    open(&mut store, 1, None);
    // A client that acknowledges nothing loses old answers, but its duplicates are still not executed.
    for seq in 1..=2 * WINDOW {
        add(&mut store, stamp(1, seq, 0));
    }
    assert!(add(&mut store, stamp(1, 1, 0)).starts_with("-STALE "));
    assert_eq!(
        add(&mut store, stamp(1, WINDOW + 2, 0)),
        format!(":{}\r\n", WINDOW + 2)
    );

    for other in 2..=10_001 {
        open(&mut store, other, None);
    }
    assert_eq!(store.sessions(), 10_000);
    assert!(add(&mut store, stamp(1, 5000, 0)).starts_with("-NOSESSION "));
    assert!(open(&mut store, 1, Some(1)).starts_with("-NOSESSION "));
    let again = open(&mut store, 1, None);
    assert_ne!(again, ":1\r\n", "a new session shows as such");
}

#[test]
fn a_reopened_session_refuses_only_stamps_that_name_an_earlier_generation() {
    let mut store = Store::default();
    store.set_max_sessions(1);
    let bound = Stamp {
        generation: Some(1),
        ..stamp(7, 1, 0)
    };
    assert!(!store.is_settled(bound), "its session may still be opened");
    open(&mut store, 7, None);
    assert_eq!(add(&mut store, bound), ":1\r\n");
    assert!(store.is_settled(bound) && !store.is_settled(stamp(7, 1, 0)));
    for session in [8, 7] {
        open(&mut store, session, None);
        let before = store.digest();
        assert!(store.is_settled(bound));
        assert!(add(&mut store, bound).starts_with("-NOSESSION "));
        assert_eq!(store.digest(), before);
    }
    // Logs of released versions have such stamps, and must replay to what their clients were told.
    assert_eq!(add(&mut store, stamp(7, 1, 0)), ":2\r\n");
}

#[test]
fn cached_replies_take_bounded_memory() {
    let mut store = Store::default();
    let long = vec![b'x'; 1 << 20];
    plain(&mut store, set(b"long", &long));
    for session in 1..=40 {
        open(&mut store, session, None);
        for seq in 1..=4 {
            let stamp = Some(stamp(session, seq, 0));
            let op = Op::Ask(Query::Get(key("long")));
            store.perform(&Command { stamp, op }, &mut BytesMut::new());
        }
    }
    assert!(store.sessions.bytes <= 64 << 20);
    assert!(
        store.sessions() < 40 && store.sessions() > 15,
        "{}",
        store.sessions()
    );
    assert!(add(&mut store, stamp(40, 5, 5)).starts_with(':'));
}

#[test]
fn a_snapshot_is_unaffected_by_later_writes() {
    let mut store = Store::default();
    for number in 0..20_000_u32 {
        let name = number.to_string();
        plain(&mut store, set(name.as_bytes(), name.as_bytes()));
    }
    let mut snapshot = store.snapshot();
    let mut restoring = Restoring::default();
    for number in 0..20_000_u32 {
        if number % 1000 == 0
            && let Some(chunk) = snapshot.next()
        {
            restoring.take(&chunk).unwrap();
        }
        plain(&mut store, set(number.to_string().as_bytes(), b"later"));
    }
    plain(&mut store, Op::Clear);
    for chunk in snapshot {
        assert!(chunk.len() < 80 << 10);
        restoring.take(&chunk).unwrap();
    }
    let restored = restoring.finish().unwrap();
    assert_eq!(restored.len(), 20_000);
    assert_eq!(ask(&restored, &Query::Get(key("19999"))), "$5\r\n19999\r\n");
}

#[test]
fn damaged_snapshots_are_refused() {
    let mut store = Store::default();
    open(&mut store, 1, None);
    add(&mut store, stamp(1, 1, 0));
    let chunks: Vec<_> = store.snapshot().collect();
    assert_eq!(chunks.len(), 4);
    for left_out in 0..chunks.len() {
        let mut restoring = Restoring::default();
        let (before, after) = (&chunks[..left_out], &chunks[left_out + 1..]);
        let taken = before
            .iter()
            .chain(after)
            .try_for_each(|chunk| restoring.take(chunk));
        let is_refused = taken.is_err() || restoring.finish().is_err();
        assert!(is_refused, "without {left_out}");
    }
    for (place, chunk) in chunks.iter().enumerate() {
        for length in 0..chunk.len() {
            let mut restoring = Restoring::default();
            for before in &chunks[..place] {
                restoring.take(before).unwrap();
            }
            let is_refused =
                restoring.take(&chunk[..length]).is_err() || restoring.finish().is_err();
            assert!(is_refused, "chunk {place} cut at {length}");
        }
    }
    let mut later = chunks[0].to_vec();
    later[1] = 9;
    assert_eq!(
        Restoring::default().take(&later),
        Err(BadSnapshot::Version(9))
    );
}

fn operations() -> impl Strategy<Value = (u8, u8, u64, u64, u64)> {
    (0..6_u8, 0..8_u8, 1..4_u64, 0..12_u64, 0..12_u64)
}

fn perform(store: &mut Store, (kind, name, session, seq, below): (u8, u8, u64, u64, u64)) -> Bytes {
    let name = [b'a' + name];
    let op = match kind {
        0 => Op::Open { generation: None },
        1 => Op::Add { key: &name, by: 1 },
        2 => Op::Append {
            key: &name,
            value: b"1",
        },
        3 => Op::Del(KeyList::Listed(&[b"a", b"b"])),
        4 => Op::Ask(Query::Get(Bytes::copy_from_slice(&name))),
        _ => set(&name, b"5"),
    };
    let stamp = (kind == 0 || seq > 3).then(|| stamp(session, seq, below.min(seq)));
    let mut reply = BytesMut::new();
    store.perform(&Command { stamp, op }, &mut reply);
    reply.freeze()
}

#[test]
fn a_reply_beyond_the_limit_is_refused_before_it_is_built() {
    let mut store = Store::default();
    plain(&mut store, set(b"long", &vec![b'x'; VALUE_BYTES]));
    let many = |count| Query::GetMany(vec![key("long"); count]);
    assert!(ask(&store, &many(32)).starts_with("*32\r\n$1048576\r\n"));
    let mut reply = BytesMut::new();
    store.query(&many(33), &mut reply);
    assert!(reply.starts_with(b"-ERR the values of a reply") && reply.capacity() < 1000);

    // The session ends up as after any reply that is too long to keep, so old logs replay to the same state.
    let after = |count| {
        let mut store = Store::default();
        plain(&mut store, set(b"long", &vec![b'x'; VALUE_BYTES]));
        open(&mut store, 7, None);
        let (stamp, op) = (Some(stamp(7, 1, 0)), Op::Ask(many(count)));
        apply(&mut store, &Command { stamp, op });
        store.digest()
    };
    assert_eq!(after(8000), after(3));
}

proptest! {
    #[test]
    fn a_restored_store_behaves_like_the_original(
        before in proptest::collection::vec(operations(), 0..60),
        after in proptest::collection::vec(operations(), 0..60),
    ) {
        let mut store = Store::default();
        for operation in before {
            perform(&mut store, operation);
        }
        let mut restoring = Restoring::default();
        for chunk in store.snapshot() {
            restoring.take(&chunk).unwrap();
        }
        let mut restored = restoring.finish().unwrap();
        prop_assert!(restored.snapshot().eq(store.snapshot()));
        for operation in after {
            prop_assert_eq!(perform(&mut restored, operation), perform(&mut store, operation));
        }
        prop_assert!(restored.snapshot().eq(store.snapshot()));
    }

    #[test]
    fn restoring_arbitrary_chunks_does_not_panic(chunks: Vec<Vec<u8>>) {
        let mut restoring = Restoring::default();
        let _result = chunks.iter().try_for_each(|chunk| restoring.take(chunk));
    }
}
