//! A random operator, who does everything that the command line and the `DF.*` commands allow, in any order.
//!
//! The replicas run as their processes do, with owner files, and are seen only through their client ports. Mistakes may found
//! other groups, so the real one has a name, which is stored under a key. A run is wrong if a replica panics, if the history
//! of the named group is not linearizable, or if that group does not serve once its members run with their right commands.
//!
//! The operator only avoids destroying a majority of the logs. No disk is emptied unless most members still have theirs, and no
//! second replica is given `--durability memory`, because those could form a group that loses a log in every restart.

mod clients;
mod faults;
mod rebuild;
mod repair;
mod site;
mod steps;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::Sim;
use depfast::{Env, NodeId};
use kv::rebuild::{NewLogs, Salvage};
use kv::{Durability, MemberEndpoints, Store};

use super::{Life, outcome};
use crate::{expect_linearizable, number};
use site::Site;
pub use steps::STEPS;

/// Every wait of a run is bounded, and together they stay far below this time.
const MAX_DURATION: Duration = Duration::from_secs(300);

/// The share of the runs that go on with a rebuilt group.
const REBUILDS: f64 = 0.1;

/// The options that members may be given differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The time after which a silent leader or pilot is replaced.
    pub timeout: Duration,
    /// The value of `--durability`.
    pub durability: Durability,
    /// Whether the store takes its shortcut: leases in Raft, and the smaller fast quorum in Copilot.
    pub has_shortcut: bool,
}

/// The options of one start of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    /// The value of `--id`.
    pub id: NodeId,
    /// The values of `--member`.
    pub members: BTreeMap<NodeId, MemberEndpoints>,
    /// Whether it has `--join` or `--replace`.
    pub is_newcomer: bool,
    /// The other options.
    pub settings: Settings,
}

/// A store as its operator knows it.
pub trait Operated: Clone + 'static {
    /// Whether members can be added and removed. Otherwise they can only be replaced.
    const CAN_GROW: bool;
    /// The sizes from which that of a new group is drawn.
    const SIZES: &'static [u32];

    /// Runs a replica until it stops, and returns its message.
    fn serve(self, env: Env, line: CommandLine) -> impl Future<Output = String>;

    /// Reads the directory of an old member. The command is that of a new one.
    fn salvage(self, env: Env, line: CommandLine) -> impl Future<Output = io::Result<Salvage>>;

    /// Writes the directory of a member of a rebuilt group.
    fn found(
        self,
        env: Env,
        line: CommandLine,
        store: &Store,
        logs: &NewLogs,
    ) -> impl Future<Output = io::Result<()>>;
}

/// Runs one seed. With `DEPFAST_SEED`, a violation comes with the operator's steps.
///
/// # Errors
///
/// Returns the violation.
pub fn operate<S: Operated>(sim: &Sim, store: S) -> Result<Life, String> {
    let site = Site::new(sim, store);
    let ended = Rc::new(Cell::new(None));
    let (working, end) = (Rc::clone(&site), Rc::clone(&ended));
    sim.env()
        .spawn(async move { end.set(Some(working.work().await)) });
    let result = outcome(|| {
        let mut result = None;
        sim.run_until(MAX_DURATION, || {
            result = result.take().or_else(|| ended.take());
            result.is_some()
        });
        let operations = site.history.operations();
        expect_linearizable(&operations)?;
        result.ok_or("the operator never finishes")??;
        let mut life = Life {
            steps: sim.steps(),
            operations,
            counts: sim.marks(),
        };
        life.count("acknowledged writes", life.acknowledged().count() as u64);
        Ok(life)
    });
    if result.is_err() && number("DEPFAST_SEED").is_some() {
        println!("{}", site.journal.borrow().join("\n"));
        for (machine, warning) in sim.warnings() {
            println!("{machine}: {warning}");
        }
    }
    result
}

impl<S: Operated> Site<S> {
    async fn work(self: &Rc<Self>) -> Result<(), String> {
        self.found().await?;
        self.start_clients();
        self.take_steps().await;
        let survivor = self.expect_everything().await?;
        if self.chance(REBUILDS) {
            self.rebuild(survivor).await?;
            self.take_steps().await;
            self.expect_everything().await?;
        }
        Ok(())
    }
}
