//! The fault types. Each has its own file, with its parameters and its implementation.
//!
//! To add one, write its file with an implementation of [`FaultKind`], and name it here, as a module and in the list below
//! the modules.

#[macro_use]
mod fault_types;

mod cpu_contention;
mod cpu_quota;
mod disk;
mod disk_contention;
mod disk_iops;
mod disk_latency;
mod disk_stall;
mod disk_throughput;
mod memory_contention;
mod memory_limit;
mod net;
mod net_corrupt;
mod net_delay;
mod net_duplicate;
mod net_loss;
mod net_partition;
mod net_rate;
mod net_reorder;
mod process_kill;
mod process_pause;

fault_types! {
    "cpu.quota" => cpu_quota::CpuQuota,
    "cpu.contention" => cpu_contention::CpuContention,
    "memory.limit" => memory_limit::MemoryLimit,
    "memory.contention" => memory_contention::MemoryContention,
    "disk.throughput" => disk_throughput::DiskThroughput,
    "disk.iops" => disk_iops::DiskIops,
    "disk.contention" => disk_contention::DiskContention,
    "disk.latency" => disk_latency::DiskLatency,
    "disk.stall" => disk_stall::DiskStall,
    "net.delay" => net_delay::NetDelay,
    "net.loss" => net_loss::NetLoss,
    "net.reorder" => net_reorder::NetReorder,
    "net.duplicate" => net_duplicate::NetDuplicate,
    "net.corrupt" => net_corrupt::NetCorrupt,
    "net.rate" => net_rate::NetRate,
    "net.partition" => net_partition::NetPartition,
    "process.pause" => process_pause::ProcessPause,
    "process.kill" => process_kill::ProcessKill,
}

/// The imports that every fault type needs.
mod prelude {
    pub(super) use std::fmt;
    pub(super) use std::time::Duration;

    pub(super) use node::facts::Facts;
    pub(super) use schemars::JsonSchema;
    pub(super) use serde::{Deserialize, Serialize};
    pub(super) use vocab::problem::{FieldPath, Problems};

    pub(super) use super::{Direction, FaultInfo, FaultKind, Mechanism};
    pub(super) use crate::backend::{Backend, Site, Topology};
    pub(super) use crate::bench::{BackgroundWork, DemandProof, FidelityCase, Measure, Work};
    pub(super) use crate::context::FaultContext;
    pub(super) use crate::effect::{BeforeAndAfter, Effect, Slack};
    pub(super) use crate::error::FaultError;
    pub(super) use crate::injector::{Injector, InjectorResult};
    pub(super) use crate::net::impairment::Impairment;
    pub(super) use crate::probes::*;
    pub(super) use crate::reading::{Probe, Reading};
    pub(super) use crate::tolerance::Tolerance;
    pub(super) use crate::words::{Place, spaced};
}

use std::sync::LazyLock;

use vocab::problem::Validate;

use self::prelude::*;
use crate::catalog::{CatalogEntry, parameters};
use crate::disk::latency::LatencyNeeds;
pub use crate::net::direction::Direction;

/// The properties of a fault type that do not depend on its parameters.
#[derive(Debug, Clone, Copy)]
pub struct FaultInfo {
    /// A short description, which starts with a lowercase letter.
    pub summary: &'static str,
    /// Examples in command-line syntax. The first has the parameters of the papers; `depbench soak` also takes values
    /// between two of them.
    pub examples: &'static [&'static str],
    /// The backends that could inject the fault, the best first.
    pub backends: &'static [Backend],
    /// The permitted deviation from the requested severity, or `None` if there is no severity to verify.
    pub tolerance: Option<Tolerance>,
    /// The cases that `depbench bench faults` measures.
    pub cases: &'static [FidelityCase],
    /// The papers' faults of this type, one per line. Each has a name, a source and the fault in YAML, separated by
    /// `|`.
    pub presets: &'static str,
}

/// The node setting that a fault changes. Two faults that change the same setting would overwrite each other.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Mechanism {
    /// Something that no other type of fault sets.
    Own,
    /// The server's share of the CPU.
    CpuShare,
    /// The delay of a layer or device below the data, which must be in place before the servers start.
    DiskDelay(LatencyNeeds),
}

/// A type of fault, implemented by its parameters. [`fmt::Display`] shows them as in tables, without the name.
pub(crate) trait FaultKind: fmt::Display {
    fn about() -> FaultInfo
    where
        Self: Sized;

    /// Chooses the parameter for an unnamed command-line value, if the type has alternative required parameters.
    fn parameter_for(_value: &str) -> Option<&'static str>
    where
        Self: Sized,
    {
        None
    }

    /// Returns the node setting that the fault changes.
    fn mechanism(&self) -> Mechanism;

    /// Describes the fault and its location in words that can follow "With": `one follower at 5 % of its CPU`.
    fn in_words(&self, place: &Place) -> String;

    /// Reports invalid parameters.
    fn validate(&self, _at: &FieldPath, _problems: &mut Problems) {}

    /// Rounds computed parameters to the nearest values that can be injected.
    fn possible(self) -> Self
    where
        Self: Sized,
    {
        self
    }

    /// Why `backend` cannot inject the fault on a machine with these capabilities; `None` if it can.
    fn obstacle(&self, backend: Backend, facts: &Facts, topology: Topology) -> Option<String> {
        match self.impairment() {
            Some(impairment) => net::obstacle(impairment.direction(), backend, facts, topology),
            None => (backend.missing)(facts, topology),
        }
    }

    /// Returns a caveat for interpreting the results, if there is one.
    fn note(&self, _: Backend, _: &Facts, _: Topology) -> Option<String> {
        None
    }

    /// Returns the most similar fault, to suggest on machines that do not support this one.
    fn nearest(&self) -> Option<FaultType> {
        None
    }

    /// The backend to use on this node, given the `best` one that its machine supports.
    fn backend_on(&self, _: &FaultContext, best: Backend) -> Backend {
        best
    }

    /// Returns the fault's packet impairment, or `None` if a packet queue cannot implement the fault.
    fn impairment(&self) -> Option<&dyn Impairment> {
        None
    }

    /// How much later than usual a probe is answered while the fault is active; `None` if the probe waits for no answer.
    fn delays_answers(&self) -> Option<Duration> {
        let impairment = self.impairment()?;
        Some(impairment.longest() * impairment.direction().ways().len() as u32)
    }

    /// Creates the injector for this backend.
    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult;

    /// Returns whether the fault is meant to terminate servers.
    fn ends_servers(&self) -> bool {
        false
    }

    /// Whether the readings before the fault show that it sets a limit above the server's demand.
    fn slack(&self, _: &BeforeAndAfter<'_>) -> Option<Slack> {
        None
    }

    /// Whether the fault depends on a demand that shows in its counters, once it is active.
    fn counts_demand(&self) -> bool {
        false
    }

    /// Judges from the readings before and during the fault whether it took effect. A missing reading does not count
    /// against the fault.
    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect;

    /// Compares the readings before and after the fault, and describes any effect that remains.
    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String>;
}

/// Formats a summary as a sentence for the schema.
fn sentence(summary: &str) -> String {
    let (first, rest) = summary.split_at(1);
    format!("{}{rest}.", first.to_uppercase())
}

/// The time allowed for a probe's reply, in addition to the fault's delay.
const BASE_REPLY_TIMEOUT: Duration = Duration::from_millis(250);

impl FaultType {
    /// Returns whether this is a network fault, which can be restricted to some of the packets.
    pub fn is_network_related(&self) -> bool {
        self.name().starts_with("net.")
    }

    /// Returns how long a probe may have to wait for a reply that the active fault delays.
    pub fn answers_within(&self) -> Duration {
        let late = self.parameters().delays_answers();
        late.map_or(Duration::ZERO, |late| late + BASE_REPLY_TIMEOUT)
    }

    /// Whether [`Fault::probe_passively`](crate::Fault::probe_passively) can tell early that this fault has nothing to slow.
    pub fn counts_demand(&self) -> bool {
        self.parameters().counts_demand()
    }

    /// Returns whether the two faults change the same setting, so that a node can have only one of them at a time.
    pub fn excludes(&self, other: &FaultType) -> bool {
        let theirs = other.parameters().mechanism();
        match self.parameters().mechanism() {
            Mechanism::Own => self.name() == other.name(),
            shared => std::mem::discriminant(&shared) == std::mem::discriminant(&theirs),
        }
    }
}

impl fmt::Display for FaultType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = format!("{} {}", self.name(), self.parameters());
        f.write_str(shown.trim_end())
    }
}

impl Validate for FaultType {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let at = at.key(self.name());
        self.parameters().validate(&at, problems);
    }
}
