use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use vocab::ids::{ExperimentName, NodeName, RunName};
use vocab::time::Wall;

use crate::format::RunFormat;
use crate::topic::Topic;

/// The machines and software of a run, as stored in `environment.json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Environment {
    /// The format of the run's files.
    #[serde(default = "RunFormat::unnumbered")]
    pub format: RunFormat,
    /// The unique name of this execution of the experiment.
    pub run: RunName,
    /// The experiment that was run.
    pub experiment: ExperimentName,
    /// The start time of the run.
    #[serde(with = "crate::wall_text")]
    pub began: Wall,
    /// The seed that everything random is derived from.
    pub seed: u64,
    /// The command as it was typed.
    pub command: Vec<String>,
    /// The program that ran.
    pub program: ProgramVersion,
    /// The kind of cluster, such as `local (network namespaces, as root)` or `ssh`.
    pub provider: String,
    /// Limitations of the machines that affect the numbers, such as `no CPU budgets: …`. They apply to every figure.
    pub limitations: Vec<String>,
    /// The topic of each limitation, in the same order. Earlier versions did not store them.
    #[serde(default)]
    pub topics: Vec<Topic>,
    /// The machines, starting with the controller's, which is the only one for a local cluster.
    pub machines: Vec<Machine>,
    /// The nodes of the cluster.
    pub nodes: Vec<NodeEnvironment>,
    /// The versions of targets and of tools that were used, by name.
    pub versions: BTreeMap<String, String>,
}

/// The program that made a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramVersion {
    /// The version number of depbench.
    pub version: String,
    /// The hash of the executable, prefixed with the algorithm: `sha256:…`.
    pub hash: String,
}

/// A machine as its kernel describes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// The host name.
    pub host: String,
    /// The kernel's version and architecture, such as `Linux 6.1.0 x86_64`.
    pub kernel: String,
    /// The name that the distribution reports.
    pub system: String,
    /// The processor's model.
    pub processor: String,
    /// The number of usable CPUs.
    pub cpus: u32,
    /// Memory in bytes.
    pub memory_bytes: u64,
    /// The cgroup version: `v2`, `v1` or `none`.
    pub cgroups: String,
    /// TCP's congestion control algorithm, such as `cubic` or `bbr`. It determines how delays and losses affect latencies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub congestion_control: Option<String>,
}

/// A node of the cluster and its resources.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEnvironment {
    /// The node that this entry describes.
    pub node: NodeName,
    /// The node's purpose: `server`, `client` or `hub`.
    pub purpose: String,
    /// The host name of the node's machine.
    pub host: String,
    /// The node's address in the cluster's network.
    pub address: String,
    /// A description of the node's CPU budget, if it has one.
    pub budget: Option<String>,
    /// The CPUs that the node is pinned to, if any.
    pub pinned_to: Vec<u32>,
    /// A description of the storage that holds the node's data.
    pub disk: String,
    /// A description of the node's disk budget, if it has one. Runs of older versions lack this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_budget: Option<String>,
    /// A description of the machine size that the experiment sets for the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The conversion from the node's clock to the controller's, if they are on different machines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<NodeClock>,
}

/// How far the monotonic clock of a node's machine is from the controller's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeClock {
    /// The offset that was added to every time that the node reported, in nanoseconds.
    pub offset_ns: i64,
    /// The maximum error of a converted time, in nanoseconds.
    pub error_ns: u64,
}

impl Environment {
    /// How many CPUs a node can use: its budget, else those that it is pinned to, else those of its machine.
    pub fn cpus_of(&self, node: &NodeName) -> Option<f64> {
        let node = self.nodes.iter().find(|entry| entry.node == *node)?;
        node.cpus(&self.machines)
    }
}

impl NodeEnvironment {
    pub(crate) fn cpus(&self, machines: &[Machine]) -> Option<f64> {
        if let Some(budget) = &self.budget {
            return budget.split_once("cpu")?.0.parse().ok();
        }
        let machine = machines.iter().find(|machine| machine.host == self.host);
        match self.pinned_to.len() {
            0 => Some(machine?.cpus.into()),
            pinned => Some(pinned as f64),
        }
    }
}
