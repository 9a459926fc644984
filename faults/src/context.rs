use std::net::IpAddr;
use std::path::PathBuf;

use node::blockdev::WholeDisk;
use node::cgroup::{CpuBandwidth, NodeCgroup};
use node::facts::Facts;
use node::identity::ProcessId;
use node::journal::Journal;
use node::links::LinkName;

use crate::backend::Topology;
use crate::error::FaultError;
use crate::net::flow::Flow;
use crate::process::HelperProgram;
use crate::restarter::Restarter;
use crate::setup::disk_delay::DiskDelay;

/// The environment in which a fault is injected.
#[derive(Debug, Clone)]
pub struct FaultContext {
    /// The journal that records how to undo each change.
    pub journal: Journal,
    /// The capabilities of the injection site.
    pub facts: Facts,
    /// The node's groups; `None` when it has none.
    pub cgroup: Option<NodeCgroup>,
    /// The server processes that the agent started, with their IDs in this PID namespace. Their descendants are found
    /// automatically.
    pub servers: Vec<ProcessId>,
    /// A directory on the disk that holds the servers' data, or `None` if that is unknown.
    pub disk: Option<PathBuf>,
    /// The block device of that disk, if it should not be derived from the directory.
    pub device: Option<PathBuf>,
    /// The layer or device that can delay operations on the servers' data, if there is one.
    pub latency: Option<DiskDelay>,
    /// The link that network faults act on, if there is one.
    pub link: Option<FaultLink>,
    /// The packets on that link that network faults affect.
    pub flow: Flow,
    /// The way in which the nodes are connected.
    pub topology: Topology,
    /// Starts servers again; `None` when that is not possible.
    pub restarter: Option<Restarter>,
    /// The program that runs the helpers.
    pub helper: HelperProgram,
}

/// The link of a node, seen from where the fault is injected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultLink {
    /// On the node: its own link. On the hub: the hub's end of the node's link.
    pub device: LinkName,
    /// The address at the other end, to which the round trip is measured: on the node the hub's, on the hub the node's.
    pub peer: IpAddr,
}

/// The disk of a node.
#[derive(Debug, Clone)]
pub(crate) struct FaultDisk {
    pub(crate) whole: WholeDisk,
    /// A directory on the disk in which files can be created.
    pub(crate) dir: PathBuf,
}

impl FaultContext {
    /// Returns the node's capacity in CPUs, which is its budget or, without one, the number of CPUs that it may use.
    pub fn machine_cpus(&self) -> f64 {
        let budget = self.cgroup.as_ref().and_then(NodeCgroup::budget);
        budget.map_or(f64::from(self.facts.cpus), CpuBandwidth::cpus)
    }

    /// Returns the node's cgroups, for a backend that requires them.
    pub(crate) fn group(&self, fault: &'static str) -> Result<NodeCgroup, FaultError> {
        let missing = "the node was started without cgroups of its own";
        let group = self.cgroup.clone();
        group.ok_or_else(|| FaultError::unavailable(fault, missing))
    }

    pub(crate) fn disk(&self, fault: &'static str) -> Result<FaultDisk, FaultError> {
        let missing = || FaultError::unavailable(fault, "the node's disk is not known");
        let dir = self.disk.clone().ok_or_else(missing)?;
        let whole = match &self.device {
            Some(device) => WholeDisk::named(device),
            None => WholeDisk::under(&dir),
        };
        let whole = whole.map_err(|error| FaultError::unavailable(fault, error.to_string()))?;
        Ok(FaultDisk { whole, dir })
    }

    pub(crate) fn link(&self, fault: &'static str) -> Result<FaultLink, FaultError> {
        let missing = "the node has no link of its own (plain processes share the loopback)";
        let link = self.link.clone();
        link.ok_or_else(|| FaultError::unavailable(fault, missing))
    }
}
