//! Peers that come and go, in both environments.

use bytes::Bytes;
use depfast::sim::Sim;
use depfast::{Env, RpcError, real};

use crate::support::{ONE, TWO, call, endpoint, free_addresses, join_at, run_on};

/// A new node calls an existing member that does not know it yet. It is then added as a peer, and removed again.
async fn add_and_remove_peer(env: Env, old_address: String, new_address: String) {
    let (old_id, new_id) = (ONE, TWO);
    let old = join_at(&env, endpoint(old_id, &old_address, &[])).await;
    let known = [(old_id, old_address.as_str())];
    let new = join_at(&env, endpoint(new_id, &new_address, &known)).await;
    let hello = Bytes::from_static(b"hello");
    let greeted = Ok(hello.clone());
    assert_eq!(call(&env, &new, old_id, &hello).await, greeted);
    let not_a_peer = || old.call(new_id, 1, Vec::new()).error();
    assert_eq!(not_a_peer(), Some(RpcError::Disconnected));

    old.add_peer(new_id, &new_address);
    assert_eq!(old.peers(), [new_id]);
    assert_eq!(call(&env, &old, new_id, &hello).await, greeted);

    let unanswered = old.call(new_id, 1, Vec::new());
    old.add_peer(new_id, &new_address);
    assert_eq!(unanswered.error(), None, "it is a peer already");
    old.remove_peer(new_id);
    assert_eq!(unanswered.wait("echo").await, Err(RpcError::Disconnected));
    assert_eq!(not_a_peer(), Some(RpcError::Disconnected));
    assert!(old.peers().is_empty());
    assert_eq!(call(&env, &new, old_id, &hello).await, greeted);
}

#[test]
fn peers_are_added_and_removed_over_tcp() {
    let [old, new] = free_addresses();
    let directory = tempfile::tempdir().unwrap();
    let options = real::Options::new(directory.path());
    real::run(options, |env| add_and_remove_peer(env, old, new)).unwrap();
}

#[test]
fn peers_are_added_and_removed_in_simulation() {
    let sim = Sim::new(1);
    // Both join from one node, which the network knows by both names.
    sim.start(TWO, |env| async move { env.terminated().await });
    let (old, new) = ("old:1".to_owned(), "new:1".to_owned());
    run_on(&sim, ONE, |env| add_and_remove_peer(env, old, new));
}
