//! Rebuilds from the disks of a simulation, without disturbing it.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::disk::Flush;
use depfast::sim::Sim;
use depfast::{Env, NodeId, Rng};
use history::{Input, Operation};
use kv::rebuild::{DifferentGroups, Merge, Salvage, Survivors};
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

/// The durable files of a node at one moment.
type Files = Vec<(String, Bytes)>;

fn durable_files(sim: &Sim, node: NodeId) -> Files {
    let mut files = Files::new();
    sim.inspect_durable(node, |name, bytes| {
        files.push((name.to_owned(), Bytes::copy_from_slice(bytes)));
    });
    files
}

fn merge<'a, M: Merge>(
    directories: impl IntoIterator<Item = &'a Files>,
) -> Result<Result<Salvage, DifferentGroups>, String> {
    let mut survivors = Survivors::<M>::default();
    for files in directories.into_iter().cloned() {
        let read = run_process(&Sim::new(0), NodeId(1), async |env| {
            for (name, bytes) in files {
                let file = env.disk().open(&name).wait("copy").await?;
                file.write(0, vec![bytes], Flush::No).wait("copy").await?;
            }
            M::read(env).await
        });
        survivors.add(read.map_err(|error| format!("rebuild: a directory is refused: {error}"))?);
    }
    Ok(survivors.finish())
}

/// Merges what the nodes would keep if they all lost their power now.
///
/// # Errors
///
/// Fails if a directory is refused.
pub fn salvage<M: Merge>(sim: &Sim, nodes: &[NodeId]) -> Result<Salvage, String> {
    let directories = Vec::from_iter(nodes.iter().map(|node| durable_files(sim, *node)));
    merge::<M>(&directories)?.map_err(|groups| format!("rebuild: {groups:?} among {nodes:?}"))
}

/// Checks that each key has the value of a write that no acknowledged write has followed.
pub(super) fn expect_last_writes(
    operations: impl Iterator<Item = Operation>,
    store: &Store,
    keys: impl Iterator<Item = u64>,
    now: TrialTime,
) -> Result<(), String> {
    let writes = operations.filter(|operation| matches!(operation.input, Input::Write(_)));
    let read =
        |key: u64| Operation::read(0, key, stored_number(store, &key.to_string())).took(now, now);
    expect_linearizable(&Vec::from_iter(writes.chain(keys.map(read))))
}

/// The rebuilds of one run, with the backups that were made at the earlier ones.
#[derive(Default)]
pub struct Rebuilds {
    backups: Vec<Files>,
    /// How many results were checked.
    pub count: u64,
}

impl Rebuilds {
    /// Rebuilds from some backups, and from all but at most `dispensable` of the nodes, which must leave the logs of a majority.
    /// The result must have every acknowledged write.
    ///
    /// # Errors
    ///
    /// Returns the violation.
    pub fn check<M: Merge>(
        &mut self,
        sim: &Sim,
        (nodes, dispensable): (&[NodeId], usize),
        history: &History,
        keys: u64,
        rng: &mut Rng,
    ) -> Result<(), String> {
        let mut present = Vec::from_iter(nodes.iter().map(|node| durable_files(sim, *node)));
        present.retain(|files| files.iter().any(|(name, _)| name.ends_with(".log")));
        // A replica whose volume is not mounted has begun an empty log, which is not the one that counted in a majority.
        present.retain(|files| !matches!(merge::<M>([files]), Ok(Ok(Salvage { entries: 0, .. }))));
        if present.is_empty() {
            return Ok(());
        }
        let backups = Vec::from_iter(self.backups.extract_if(.., |_| rng.chance(0.3)));
        self.backups.extend(present.clone());
        // The smallest majority leaves the most open.
        while present.len() > nodes.len() - dispensable {
            present.swap_remove(rng.below(0..present.len() as u64) as usize);
        }
        let salvage = match merge::<M>(present.iter().chain(&backups))? {
            Ok(salvage) => salvage,
            // Every log that the backup knows has been replaced since.
            Err(DifferentGroups(_, stranger)) if stranger >= present.len() => return Ok(()),
            Err(groups) => return Err(format!("rebuild: {groups:?} are refused")),
        };
        self.count += 1;
        let now = TrialTime::from_nanos(sim.now().as_nanos().cast_signed() + 1);
        let operations = history.borrow();
        expect_last_writes(operations.values().copied(), &salvage.store, 0..keys, now).map_err(
            |why| {
                format!(
                    "rebuild from a majority and {} backups: {why}",
                    backups.len()
                )
            },
        )
    }
}
