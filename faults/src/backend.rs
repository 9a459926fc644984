use std::fmt;

use node::cgroup::{CgroupController, CgroupMode};
use node::facts::{Capability, Facts, IsolationSupport};
use serde::{Deserialize, Serialize};

/// A means of carrying faults out. What only one fault uses is in the file of that fault; here is what several use.
#[derive(Clone, Copy)]
pub struct Backend {
    /// The name shown to the user.
    pub(crate) name: &'static str,
    /// What a machine must have for it.
    pub(crate) needs: &'static str,
    /// Where it is injected if a hub joins the nodes.
    pub(crate) site: Site,
    /// What it lacks on a machine with these means, joined to the others like this; `None` if it can be had.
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

    /// What a machine must have for it.
    pub fn needs(self) -> &'static str {
        self.needs
    }
}

/// Where a fault is injected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Site {
    /// The fault is injected on the affected node, by its own agent.
    Node,
    /// On the router between the nodes, by the hub's agent: what depbench does to packets itself, which would starve TCP in a
    /// node's own output path, and what is cut off, whose sender must not notice.
    Hub,
}

/// How the nodes are joined.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Topology {
    /// The nodes are connected through depbench's own router, which also has an agent.
    Hub,
    /// The nodes are connected by a network that depbench does not control.
    Direct,
    /// Not at all: processes that share one loopback.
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

/// Why something that was tried cannot be had.
pub(crate) fn lacks(answer: &Capability) -> Option<String> {
    answer.reason().map(str::to_owned)
}

/// Why a node has no link of its own.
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

/// Why a group's CPU cannot be limited by `means`.
pub(crate) fn lacks_cpu(facts: &Facts, means: &str) -> Option<String> {
    let need = format!("{means} need the cpu controller");
    lacks_controller(facts, CgroupController::Cpu, None, &need)
}

/// Why a controller of cgroups cannot be had, of any version or only this one.
pub(crate) fn lacks_controller(
    facts: &Facts,
    controller: CgroupController,
    version: Option<CgroupMode>,
    need: &str,
) -> Option<String> {
    let mode = facts.cgroups.mode();
    if !facts.cgroups.has(controller) {
        // What is mounted but out of reach.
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
