use bytes::Bytes;
use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

fn survives(command: &Command<'_>) -> bool {
    let mut entry = BytesMut::new();
    command.encode(&mut entry);
    Command::decode(&entry).as_ref() == Some(command)
}

fn stamps() -> impl Strategy<Value = Option<Stamp>> {
    proptest::option::of(any::<(u64, Option<u64>, u64, u64)>().prop_map(
        |(session, generation, seq, below)| Stamp {
            generation,
            session: SessionId(session),
            seq,
            below: below.min(seq),
        },
    ))
}

/// Logs of released servers hold these bytes.
#[test]
fn entry_encoding_is_stable() {
    let (key, value, condition) = (&b"k"[..], &b"v"[..], SetCondition::Absent);
    let (owned, pairs) = (Bytes::from_static(b"k"), KeyList::Listed(&[b"k", b"v"]));
    let both = vec![owned.clone(), Bytes::from_static(b"v")];
    let set_if = Op::SetIf {
        key,
        value,
        condition,
        answer: SetReply::Old,
    };
    let stamp = Stamp {
        session: SessionId(7),
        generation: None,
        seq: 300,
        below: 299,
    };
    let mut stamped = Command::plain(Op::Clear);
    stamped.stamp = Some(stamp);
    let open = |generation| Op::Open { generation };
    for (command, bytes) in [
        (Op::Set { key, value }, &b"\x01\x01\0\0\0kv"[..]),
        (Op::Del(pairs), b"\x02\x01\0\0\0k\x01\0\0\0v"),
        (set_if, b"\x03\x01\x02\x01\0\0\0kv"),
        (
            Op::SetMany { pairs, condition },
            b"\x04\x01\x01\0\0\0k\x01\0\0\0v",
        ),
        (Op::Add { key, by: 2 }, b"\x05\x02\0\0\0\0\0\0\0k"),
        (Op::Append { key, value }, b"\x06\x01\0\0\0kv"),
        (Op::Take(key), b"\x07k"),
        (Op::Clear, b"\x08"),
        (open(None), b"\x09"),
        (open(Some(5)), b"\x09\x05\0\0\0\0\0\0\0"),
        (Op::Ask(Query::Get(owned.clone())), b"\x10k"),
        (
            Op::Ask(Query::GetMany(both.clone())),
            b"\x11\x01\0\0\0k\x01\0\0\0v",
        ),
        (Op::Ask(Query::Exists(both)), b"\x12\x01\0\0\0k\x01\0\0\0v"),
        (Op::Ask(Query::Length(owned)), b"\x13k"),
        (Op::Ask(Query::Count), b"\x14"),
    ]
    .map(|(op, bytes)| (Command::plain(op), bytes))
    .into_iter()
    .chain([(stamped, &b"\x88\x07\0\0\0\0\0\0\0\xac\x02\x01"[..])])
    {
        let mut entry = BytesMut::new();
        command.encode(&mut entry);
        assert_eq!(entry, bytes, "{command:?}");
        assert_eq!(Command::decode(bytes), Some(command));
    }
}

proptest! {
    #[test]
    fn every_operation_round_trips(stamp in stamps(), key: Vec<u8>, value: Vec<u8>, number: i64) {
        let (key, value) = (&key[..], &value[..]);
        let owned = Bytes::copy_from_slice(key);
        let both = vec![owned.clone(), Bytes::copy_from_slice(value)];
        let listed = [key, value];
        let keys = KeyList::Listed(&listed);
        let condition = SetCondition::Absent;
        for op in [
            Op::Set { key, value },
            Op::SetIf { key, value, condition, answer: SetReply::Old },
            Op::SetMany { pairs: keys, condition },
            Op::Del(keys),
            Op::Take(key),
            Op::Add { key, by: number },
            Op::Append { key, value },
            Op::Clear,
            Op::Open { generation: None },
            Op::Open { generation: Some(number.unsigned_abs()) },
            Op::Ask(Query::Get(owned.clone())),
            Op::Ask(Query::GetMany(both.clone())),
            Op::Ask(Query::Exists(both.clone())),
            Op::Ask(Query::Length(owned.clone())),
            Op::Ask(Query::Count),
        ] {
            let command = Command { stamp, op };
            prop_assert!(survives(&command), "{:?}", command);
        }
    }

    #[test]
    fn key_lists_round_trip(keys in vec(any::<Vec<u8>>(), 0..20)) {
        let listed: Vec<_> = keys.iter().map(Vec::as_slice).collect();
        let op = Op::Del(KeyList::Listed(&listed));
        prop_assert!(survives(&Command::plain(op)));
    }

    #[test]
    fn any_bytes_are_read_without_panic(entry: Vec<u8>) {
        let _maybe = Command::decode(&entry);
    }
}
