//! A random operator, who does everything that the command line and the `DF.*` commands allow, in any order.
//!
//! The replicas run as their processes do, with owner files, and are seen only through their client ports. Mistakes may found
//! other groups, so the real one has a name, which is stored under a key. A run is wrong if a replica panics, if the history
//! of the named group is not linearizable, or if that group does not serve once its members run with their right commands.
//!
//! At a random moment of each run all replicas crash, and the group is rebuilt from some of its directories. Apart from that, the
//! operator avoids destroying a majority of the logs. No disk is emptied unless most members still have theirs, and no
//! second replica is given `--durability memory`, because those could form a group that loses a log in every restart.

mod clients;
mod copies;
mod faults;
mod files;
mod rebuild;
mod repair;
mod script;
mod site;
mod steps;
mod survivors;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::handshake::Identity;
use depfast::sim::Sim;
use depfast::{Env, NodeId};
use kv::rebuild::{Logs, Merge};
use kv::{Durability, MemberEndpoints, Store};

use super::{Life, outcome};
use crate::{expect_linearizable, number};
pub use copies::COPIES;
pub use script::Script;
use site::Site;
pub use steps::STEPS;
pub use survivors::{REBUILDS, copy_of};

/// Every wait of a run is bounded, and together they stay far below this time.
const MAX_DURATION: Duration = Duration::from_secs(300);

/// The share of the runs in which the first group is checked after a whole series of steps, before any rebuild.
const WHOLE_SERIES: f64 = 0.5;
/// The share of the rebuilt groups that are rebuilt again.
const FURTHER_REBUILDS: f64 = 0.1;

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

    /// The way in which a rebuild combines the store's logs.
    type Merge: Merge;

    /// Runs a replica until it stops, and returns its message.
    fn serve(self, env: Env, line: CommandLine) -> impl Future<Output = String>;

    /// Starts a replica that reaches nobody, and returns who it is and the writes that a rebuild owes to its directory. Returns
    /// `None` if it does not start.
    fn inspect(
        self,
        env: Env,
        line: CommandLine,
    ) -> impl Future<Output = Option<(Identity, Store)>>;

    /// Whether the operator makes the mistake of rebuilding from each directory alone, and keeping the longest result.
    fn keeps_longest_log(&self) -> bool;

    /// Writes the directory of a member of a rebuilt group.
    fn found(
        self,
        env: Env,
        line: CommandLine,
        store: &Store,
        logs: &Logs,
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
        if self.chance(WHOLE_SERIES) {
            self.take_steps().await;
            self.expect_everything().await?;
            self.history.is_paused.set(false);
        }
        loop {
            self.work_until_disaster().await;
            self.rebuild().await?;
            if !self.chance(FURTHER_REBUILDS) {
                break;
            }
        }
        self.take_steps().await;
        self.expect_everything().await?;
        self.misuse_copies().await
    }
}
