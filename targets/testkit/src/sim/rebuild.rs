//! Rebuilds from the disks of a simulation, without disturbing it.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::disk::Flush;
use depfast::sim::Sim;
use depfast::{Env, NodeId, Rng};
use history::Operation;
use kv::rebuild::{Merge, Salvage, Survivors};
use kv::{Query, Store};
use vocab::time::TrialTime;

use super::client::History;
use crate::expect_linearizable;

/// Runs a process on a node until it ends.
pub(super) fn run_process<T: 'static>(
    sim: &Sim,
    node: NodeId,
    main: impl AsyncFnOnce(Env) -> T + 'static,
) -> T {
    let result = Rc::new(Cell::new(None));
    let returned = Rc::clone(&result);
    sim.start(
        node,
        |env| async move { returned.set(Some(main(env).await)) },
    );
    sim.run_until(Duration::from_secs(60), || !sim.is_up(node));
    result.take().expect("the process ends")
}

/// Returns the number that a store holds under a key.
pub fn stored_number(store: &Store, key: &str) -> Option<u64> {
    let mut reply = BytesMut::new();
    store.query(&Query::Get(Bytes::from(key.to_owned())), &mut reply);
    std::str::from_utf8(&reply)
        .ok()?
        .lines()
        .nth(1)?
        .parse()
        .ok()
}

/// Merges what the nodes would keep if they all lost their power now.
///
/// # Errors
///
/// Fails if a directory is refused.
pub fn salvage<M: Merge>(sim: &Sim, nodes: &[NodeId]) -> Result<Salvage, String> {
    let mut survivors = Survivors::<M>::default();
    for node in nodes {
        let mut files = Vec::new();
        sim.inspect_durable(*node, |name, bytes| {
            files.push((name.to_owned(), Bytes::copy_from_slice(bytes)));
        });
        let read = run_process(&Sim::new(0), *node, async |env| {
            for (name, bytes) in files {
                let file = env.disk().open(&name).wait("copy").await?;
                file.write(0, vec![bytes], Flush::No).wait("copy").await?;
            }
            M::read(env).await
        });
        survivors.add(read.map_err(|error| format!("rebuild: {node} is refused: {error}"))?);
    }
    survivors
        .finish()
        .map_err(|groups| format!("rebuild: {groups:?} among {nodes:?}"))
}

/// Rebuilds from a random set of the nodes. If that is said to keep every acknowledged write, reading the result must continue
/// the history. Returns whether it was.
///
/// # Errors
///
/// Returns the violation.
pub fn check_rebuild<M: Merge>(
    sim: &Sim,
    nodes: &[NodeId],
    history: &History,
    keys: u64,
    rng: &mut Rng,
) -> Result<bool, String> {
    let mut nodes = nodes.to_vec();
    nodes.retain(|node| {
        let mut has_log = false;
        sim.inspect_durable(*node, |name, _| has_log |= name.ends_with(".log"));
        has_log
    });
    // The smallest majority leaves the most open.
    let size = nodes.len() / 2 + usize::from(rng.chance(0.8));
    while nodes.len() > size {
        nodes.swap_remove(rng.below(0..nodes.len() as u64) as usize);
    }
    let salvage = salvage::<M>(sim, &nodes)?;
    if salvage.is_complete() {
        let now = TrialTime::from_nanos(sim.now().as_nanos().cast_signed() + 1);
        let read = |key: u64| {
            Operation::read(0, key, stored_number(&salvage.store, &key.to_string())).took(now, now)
        };
        let operations = Vec::from_iter(
            history
                .borrow()
                .values()
                .copied()
                .chain((0..keys).map(read)),
        );
        expect_linearizable(&operations).map_err(|why| format!("rebuild from {nodes:?}: {why}"))?;
    }
    Ok(salvage.is_complete())
}
