//! Messages that are encoded through serde, both valid and malformed.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::rc::Rc;

use bytes::Bytes;
use depfast::rpc::CallError;
use depfast::sim::Sim;
use depfast::wire::{Serde, Wire};
use depfast::{NodeId, Rng};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::support::{ONE, SECOND, TWO, join, run_on, start_echo};

/// A type that can contain itself through each of serde's containers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Tree {
    Leaf,
    Boxed(Box<Tree>),
    Pair(i8, Box<Tree>),
    Named { next: Option<Box<Tree>> },
    List(Vec<Tree>),
    Map(BTreeMap<String, Tree>),
    Record(Box<Record>),
    Plain(NodeId, IpAddr, char, f64, i128),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Record {
    inner: (Newtype, bool),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Newtype(Tree);

const WRAPPERS: [fn(Tree) -> Tree; 6] = [
    |tree| Tree::Boxed(tree.into()),
    |tree| Tree::Pair(-1, tree.into()),
    |tree| Tree::Named {
        next: Some(tree.into()),
    },
    |tree| Tree::List(vec![tree, Tree::Named { next: None }]),
    |tree| Tree::Map([("clé".into(), tree)].into()),
    |tree| {
        Tree::Record(Box::new(Record {
            inner: (Newtype(tree), true),
        }))
    },
];

fn sample() -> Tree {
    let plain = Tree::Plain(TWO, [127, 0, 0, 1].into(), 'µ', 0.5, i128::MIN);
    WRAPPERS.iter().fold(plain, |tree, wrap| wrap(tree))
}

fn round_trips<T: Wire + PartialEq>(value: T) -> bool {
    T::decode(value.encode()) == Some(value)
}

/// Decodes `body` behind a correct header.
fn decode<T: Serialize + DeserializeOwned>(body: &[u8]) -> Option<T> {
    let message = [&[1], &Bytes::copy_from_slice(body).encode()[..]].concat();
    Serde::decode(message.into()).map(|Serde(value)| value)
}

#[test]
fn the_encoding_is_fixed() {
    let bytes = Serde((300_u32, "a".to_owned())).encode();
    assert_eq!(bytes[..], [1, 4, 0, 0, 0, 0xac, 2, 1, b'a']);
}

#[test]
fn values_mix_with_other_wire_types() {
    assert!(round_trips((Serde(sample()), 7_u64, vec![Serde(()); 2])));
    assert!(round_trips(Err::<(), _>(Serde(Tree::Leaf))));
    assert!(round_trips(Err::<(), _>(Serde(()))));
}

#[test]
fn missing_and_surplus_bytes_are_refused() {
    let bytes = Serde(sample()).encode();
    for end in 0..bytes.len() {
        assert_eq!(Serde::<Tree>::decode(bytes.slice(..end)), None);
    }
    let body = &bytes[5..];
    for end in 0..body.len() {
        assert_eq!(decode::<Tree>(&body[..end]), None);
    }
    assert_eq!(decode(body), Some(sample()));
    assert_eq!(decode::<Tree>(&[body, &[0]].concat()), None);
}

#[test]
fn damaged_bytes_cause_no_panic() {
    let (intact, mut rng) = (Serde(sample()).encode(), Rng::new(1));
    for _ in 0..20_000 {
        let mut bytes = intact.to_vec();
        for _ in 0..rng.below(1..4) {
            bytes[rng.below(0..intact.len() as u64) as usize] = rng.next_u64() as u8;
        }
        Serde::<Tree>::decode(bytes.into());
    }
}

#[test]
fn nesting_is_limited() {
    let nest = |wrap: fn(Tree) -> Tree, times| (0..times).fold(Tree::Leaf, |tree, _| wrap(tree));
    assert!(round_trips(Serde(nest(WRAPPERS[0], 127))));
    for wrap in WRAPPERS {
        assert!(round_trips(Serde(nest(wrap, 30))));
        assert!(!round_trips(Serde(nest(wrap, 128))));
    }
    assert_eq!(decode::<Tree>(&vec![1; 1 << 20]), None);
}

#[test]
fn false_lengths_are_refused_and_true_ones_are_not() {
    let endless = &Serde(u64::MAX).encode()[5..];
    assert_eq!(decode::<String>(endless), None);
    assert_eq!(decode::<Vec<u64>>(endless), None);
    assert_eq!(decode::<Vec<()>>(endless), None);
    assert_eq!(decode::<BTreeMap<(), ()>>(endless), None);
    assert!(round_trips(Serde(vec![(); 1000])));
    assert!(round_trips(Serde(vec![(1_u8, (), ()); 100_000])));
}

#[test]
#[should_panic(expected = "Flat cannot be encoded")]
fn a_type_that_the_format_does_not_support_is_named() {
    #[derive(Default, Serialize, Deserialize)]
    struct Flat {
        #[serde(flatten)]
        rest: BTreeMap<String, u8>,
    }
    Serde(Flat::default()).encode();
}

depfast::service! {
    trait Copier, stub CopierStub {
        1 => fn copy(tree: Serde<Tree>, times: u32) -> Serde<Vec<Tree>>;
    }
}

struct Faithful;

impl Copier for Faithful {
    async fn copy(&self, _: NodeId, Serde(tree): Serde<Tree>, times: u32) -> Serde<Vec<Tree>> {
        Serde(vec![tree; times as usize])
    }
}

#[test]
fn a_service_ignores_a_malformed_call_and_answers_the_next() {
    let sim = Sim::new(1);
    sim.start(TWO, |env| async move {
        let rpc = join(&env, TWO, &[ONE]).await;
        Rc::new(Faithful).serve(&rpc);
        env.terminated().await;
    });
    run_on(&sim, ONE, |env| async move {
        let rpc = join(&env, ONE, &[TWO]).await;
        let malformed = rpc.call(TWO, 1, vec![(Serde(99_u8), 2_u32).encode()]);
        let answer = env.within("patience", SECOND, malformed.wait("copy"));
        assert_eq!(answer.await, None);
        let call = CopierStub::new(&rpc).copy(Serde(sample()), 2).call(TWO);
        assert_eq!(call.wait("copy").await, Ok(Serde(vec![sample(); 2])));
    });
}

#[test]
fn an_answer_of_another_type_is_unreadable() {
    let sim = Sim::new(1);
    start_echo(&sim, TWO, ONE);
    run_on(&sim, ONE, |env| async move {
        let rpc = join(&env, ONE, &[TWO]).await;
        let call = CopierStub::new(&rpc).copy(Serde(sample()), 2).call(TWO);
        assert_eq!(call.wait("copy").await, Err(CallError::Unreadable));
    });
}
