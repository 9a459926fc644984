use std::fmt;

use node::cgroup::{CgroupController, CgroupMode};
use node::facts::{Capability, Facts, IsolationSupport};
use serde::{Deserialize, Serialize};

/// A mechanism for injecting faults. Shared backends are defined here, and the others in the file of their fault.
#[derive(Clone, Copy)]
pub struct Backend {
    /// The name shown to the user.
    pub(crate) name: &'static str,
    /// A description of the backend's requirements.
    pub(crate) needs: &'static str,
    /// The injection site in a cluster with a hub.
    pub(crate) site: Site,
    /// Returns the requirement that the given machine and topology do not meet, if any.
    pub(crate) missing: fn(&Facts, Topology) -> Option<String>,
}

impl Backend {
    /// `SIGSTOP`, `SIGCONT` and signals that end a process.
    pub(crate) const SIGNALS: Backend = Backend {
        name: "signals",
        needs: "the same user as the servers",
        site: Site::Node,
        missing: |_, _| None,
    };

    /// `io.max` on the server's cgroup (v2).
    pub(crate) const IO_MAX: Backend = Backend {
        name: "cgroup v2 io.max",
        needs: "root, cgroup v2 controller io, a disk",
        site: Site::Node,
        missing: |facts, _| {
            lacks_controller(facts, CgroupController::Io, Some(CgroupMode::V2), DISK)
        },
    };

    /// `blkio.throttle` on the server's cgroup (v1).
    pub(crate) const BLKIO_THROTTLE: Backend = Backend {
        name: "cgroup v1 blkio.throttle",
        needs: "root, cgroup v1 controller blkio, a disk",
        site: Site::Node,
        missing: |facts, _| {
            lacks_controller(facts, CgroupController::Io, Some(CgroupMode::V1), DISK)
        },
    };

    /// The kernel's own emulation on the node's link.
    pub(crate) const NETEM: Backend = Backend {
        name: "netem",
        needs: "a link of the node, tc, kernel module sch_netem",
        site: Site::Node,
        missing: |facts, topology| lacks_link(facts, topology).or_else(|| lacks(&facts.netem)),
    };

    /// A token bucket on the node's link.
    pub(crate) const TBF: Backend = Backend {
        name: "tbf",
        needs: "a link of the node, tc, kernel module sch_tbf",
        site: Site::Node,
        missing: |facts, topology| lacks_link(facts, topology).or_else(|| lacks(&facts.tbf)),
    };

    /// Returns a description of the backend's requirements.
    pub fn needs(self) -> &'static str {
        self.needs
    }
}

/// Where a fault is injected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Site {
    /// The fault is injected on the affected node, by its own agent.
    Node,
    /// The fault is injected on the router between the nodes, by the hub's agent. This suits user-space packet queues,
    /// which would starve TCP in a node's own output path, and partitions, which the sender must not notice.
    Hub,
}

/// The way in which the nodes are connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Topology {
    /// The nodes are connected through depbench's own router, which also has an agent.
    Hub,
    /// The nodes are connected by a network that depbench does not control.
    Direct,
    /// The nodes are processes that share one loopback interface.
    Shared,
}

const DISK: &str = "disk limits need the blkio (v1) or io (v2) controller";

impl PartialEq for Backend {
    fn eq(&self, other: &Backend) -> bool {
        self.name == other.name
    }
}

impl Eq for Backend {}

impl fmt::Debug for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl fmt::Display for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Returns the reason why a capability is missing, if it is.
pub(crate) fn lacks(answer: &Capability) -> Option<String> {
    answer.reason().map(str::to_owned)
}

/// Returns the reason why a node has no link of its own, if it has none.
pub(crate) fn lacks_link(facts: &Facts, topology: Topology) -> Option<String> {
    let cause = match &facts.isolation {
        IsolationSupport::None(reason) => format!(", because {reason}"),
        IsolationSupport::AsRoot | IsolationSupport::AsUser => {
            ": use the mode `root` or `user`".to_owned()
        }
    };
    (topology == Topology::Shared)
        .then(|| format!("the nodes share one loopback and have no links of their own{cause}"))
}

/// Returns the reason why the cpu controller is unavailable, if it is. `means` names the feature that needs it.
pub(crate) fn lacks_cpu(facts: &Facts, means: &str) -> Option<String> {
    let need = format!("{means} need the cpu controller");
    lacks_controller(facts, CgroupController::Cpu, None, &need)
}

/// Returns the reason why a cgroup controller is unavailable, if it is. If `version` is given, only that version
/// counts.
pub(crate) fn lacks_controller(
    facts: &Facts,
    controller: CgroupController,
    version: Option<CgroupMode>,
    need: &str,
) -> Option<String> {
    let mode = facts.cgroups.mode();
    if !facts.cgroups.has(controller) {
        // These hierarchies are mounted but inaccessible.
        let refused = facts.cgroups.refused().iter();
        let refused: String = refused.map(|reason| format!("; {reason}")).collect();
        let remedy = if mode != CgroupMode::None && facts.is_root() {
            "this kernel lacks that controller, or has not enabled it"
        } else {
            "run as root, and give a container `--privileged`"
        };
        return Some(format!("{need} of cgroups ({mode}{refused}): {remedy}"));
    }
    version
        .filter(|version| *version != mode)
        .map(|_| format!("the controllers here are those of {mode}"))
}
