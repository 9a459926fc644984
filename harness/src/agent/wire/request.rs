use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use faults::{FaultType, Flow, LatencyNeeds};
use node::cgroup::{CpuBandwidth, DiskBudget};
use results::ProbeMoment;
use serde::{Deserialize, Serialize};
use targets::{Membership, Status, StatusError, TargetSpec, Waits};
use vocab::ids::{FaultName, NodeName};
use vocab::time::Monotonic;
use vocab::units::{Bytes, Cpus, Span};
use workloads::DriverKind;

use crate::cluster::spec::MachineSpec;

/// A process that the agent started, by a number that it never gives out twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ProcessNumber(pub u32);

impl fmt::Display for ProcessNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "process #{}", self.0)
    }
}

/// What a controller can ask of an agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum AgentRequest {
    /// What this node is and can do.
    Facts,
    /// What its monotonic clock says.
    Clock,
    /// Make the node's resources: cgroups with its CPU budget, and its disk. Once, before any process is started.
    Prepare(NodeRequirements),
    /// Instead of [`AgentRequest::Prepare`]: adopt a running process as this node's server. Only for an agent without
    /// isolation.
    Adopt {
        /// The operating system's ID of the process.
        pid: i32,
    },
    /// Write the payload into a file at `offset`; offset 0 creates or empties it.
    PutFile {
        /// A path in the node's file system. Missing parent directories are created.
        path: PathBuf,
        /// The position at which to start, in bytes.
        offset: u64,
        /// Permissions of a new file.
        mode: u32,
    },
    /// Give the node its copy of one of the controller's files, if the machine has received that content now or earlier.
    Install {
        /// The absolute path on the controller.
        path: PathBuf,
        /// What is there.
        entry: super::UploadEntry,
    },
    /// Remove the uploads that no run has used for a long time.
    EvictUploads,
    /// Read one payload of a file from `offset`.
    GetFile {
        /// A path in the node's file system.
        path: PathBuf,
        /// The position at which to start, in bytes.
        offset: u64,
    },
    /// Read one payload of a log from `offset`, or from where it goes on if that part was freed.
    GetLog {
        /// A path in the node's file system.
        path: PathBuf,
        /// The position at which to start, in bytes.
        offset: u64,
    },
    /// Name what is in a directory.
    ListDir {
        /// A path in the node's file system.
        path: PathBuf,
    },
    /// Start a process; with [`StdoutTarget::Stream`] the payload is its standard input.
    Spawn(Spawn),
    /// Signal a process and all of its group.
    Signal {
        /// The number that the agent assigned when it spawned the process.
        process: ProcessNumber,
        /// The signal's number.
        signal: i32,
    },
    /// Ask a member of a target for its status, from this node.
    Poll {
        /// The target, which determines the protocol of the query.
        target: TargetSpec,
        /// Where the member serves clients.
        address: SocketAddr,
        /// The timeout for the member's reply.
        within: Span,
    },
    /// Ask a member of a target to which group it belongs, from this node.
    Membership {
        /// The protocol that it speaks.
        driver: DriverKind,
        /// Where the member serves clients.
        address: SocketAddr,
        /// The timeout for the member's reply.
        within: Span,
    },
    /// Name the addresses at which a process and its descendants listen.
    Listeners {
        /// The number that the agent assigned when it spawned the process.
        process: ProcessNumber,
    },
    /// Signal every process that is left of the node's servers, in whatever group or session.
    SignalLeftovers {
        /// The signal's number, or `None` only to list them.
        signal: Option<i32>,
    },
    /// Report the exits since [`AgentRequest::WatchChildren`].
    CheckChildren {
        /// The number that the agent assigned when it spawned the process.
        process: ProcessNumber,
    },
    /// Start to watch the processes below a server.
    WatchChildren {
        /// The server, which may be a script that runs another program.
        process: ProcessNumber,
        /// Where it serves clients.
        address: SocketAddr,
    },
    /// Get a page by which a member tells how it is, from this node.
    GetPage {
        /// Its address and headers.
        page: targets::PageRequest,
        /// The timeout for the member's reply.
        within: Span,
    },
    /// Ask a member that is built on DepFast for its waits and alerts, from this node.
    Waits {
        /// Where the member serves clients.
        address: SocketAddr,
        /// The timeout for the member's reply.
        within: Span,
    },
    /// Make a node slow.
    Inject {
        /// Which, and how.
        order: FaultOrder,
        /// The agent clears it itself after this time.
        lease: Span,
    },
    /// Measure the effect of a fault.
    Probe {
        /// A fault that is injected, will be, or was.
        order: FaultOrder,
        /// Before, during or after it.
        moment: ProbeMoment,
    },
    /// Read the counters of an active fault, without the traffic and the writes of a whole probe.
    ProbePassively {
        /// The fault that is active.
        order: FaultOrder,
    },
    /// Undo a fault.
    Clear {
        /// The description of the fault that the request refers to.
        order: FaultOrder,
    },
    /// Report usage at this interval from now on, as [`super::AgentEvent::Sample`].
    Sample {
        /// The sampling interval.
        every: Span,
        /// Whether the node runs its canary meanwhile, which tells what its disk and CPU can give.
        canary: bool,
        /// Whether it also observes its member.
        observe: Option<super::Observe>,
    },
    /// Empty the data directory and that of temporary files. Servers must have ended.
    Wipe,
    /// Undo everything, stop every process, answer, and end.
    Goodbye,
}

/// What an agent answers.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum AgentResponse {
    /// It is done.
    Done,
    /// The response to [`AgentRequest::Facts`].
    Facts(Box<node::facts::Facts>),
    /// The response to [`AgentRequest::Clock`].
    Clock(Monotonic),
    /// The response to [`AgentRequest::Prepare`].
    Prepared(Prepared),
    /// The response to [`AgentRequest::Install`]; false if the content must be sent first.
    Installed(bool),
    /// To [`AgentRequest::GetFile`]; the payload holds the bytes, fewer than a whole payload at the end.
    Chunk,
    /// The response to [`AgentRequest::GetLog`]; the payload holds the bytes, none at the end.
    LogChunk {
        /// How many bytes before them are gone.
        left_out: u64,
    },
    /// The response to [`AgentRequest::ListDir`].
    Entries(Vec<DirEntry>),
    /// The response to [`AgentRequest::Spawn`].
    Spawned {
        /// The number by which later requests refer to the process.
        process: ProcessNumber,
        /// Its number as processes of the node see it.
        pid: i32,
    },
    /// The response to [`AgentRequest::Poll`].
    Polled(Result<Status, StatusError>),
    /// The response to [`AgentRequest::Membership`]; `None` if the member did not tell.
    Membership(Option<Membership>),
    /// The response to [`AgentRequest::Listeners`].
    Listeners(Vec<SocketAddr>),
    /// The response to [`AgentRequest::CheckChildren`].
    Children(super::ChildReport),
    /// The response to [`AgentRequest::SignalLeftovers`]: the names of the programs.
    Leftovers(Vec<String>),
    /// The response to [`AgentRequest::GetPage`].
    Page(Result<targets::Page, StatusError>),
    /// The response to [`AgentRequest::Waits`].
    Waits(Result<Waits, StatusError>),
    /// The response to [`AgentRequest::Inject`].
    Injected {
        /// When the agent began to inject the fault.
        commanded: Monotonic,
        /// When the fault was in force.
        effective: Monotonic,
        /// The backend, and the applied settings in absolute values.
        detail: String,
    },
    /// The response to [`AgentRequest::Probe`].
    Readings(Vec<faults::Reading>),
    /// To [`AgentRequest::Goodbye`]: what could not be undone, in plain words; the guardian tries again.
    Goodbye(Vec<String>),
}

/// The resources that a node gets.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeRequirements {
    /// How much CPU its servers and contention programs have together.
    pub budget: Budget,
    /// The period of that budget, if the experiment names one.
    pub budget_period: Option<Span>,
    /// The CPUs they may use; empty means all.
    pub cpus: Vec<u32>,
    /// Where the node's data is stored.
    pub disk: DataLocation,
    /// What lies over its data.
    pub layer: Layer,
    /// The default budget for a disk of its own. A node that cannot have it reports a limitation.
    pub disk_budget: Option<DiskBudget>,
    /// The size that the experiment asks for. A node that cannot have it refuses.
    pub machine: MachineSpec,
}

impl NodeRequirements {
    /// This budget of CPU, a directory for the data, and nothing else.
    pub fn new(budget: Budget) -> NodeRequirements {
        NodeRequirements {
            budget,
            budget_period: None,
            cpus: Vec::new(),
            disk: DataLocation::Shared,
            layer: Layer::None,
            disk_budget: None,
            machine: MachineSpec::default(),
        }
    }

    /// The period in which its CPU budget is handed out.
    pub fn period(&self) -> Span {
        self.budget_period.unwrap_or(CpuBandwidth::BUDGET_PERIOD)
    }
}

/// A device on which a file system is made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Format {
    /// The device; all that is on it is lost.
    pub device: PathBuf,
    /// Whether it may be done.
    pub consent: FormatPermission,
}

/// Whether a device may be formatted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FormatPermission {
    /// The user has named this device with `--yes-format`.
    Given,
    /// Only check whether it could be formatted.
    Missing,
}

/// A layer between the servers and their data directory. It must exist before they start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Layer {
    /// Nothing.
    #[default]
    None,
    /// One that `disk.latency` can delay.
    Latency(LatencyNeeds),
}

/// A node's CPU budget.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Budget {
    /// No groups at all: they would need root.
    NoGroups,
    /// Groups without a limit: usage is accounted for.
    Unlimited,
    /// Groups under a parent with this quota.
    Limited(Cpus),
}

/// Where a node's data lies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DataLocation {
    /// A directory on the machine's own disk.
    Shared,
    /// A disk of its own of this size.
    Own(Bytes),
    /// A device of the machine, formatted for it.
    Device(Format),
}

impl DataLocation {
    /// The device on which a file system is made.
    pub fn formatted(&self) -> Option<&Path> {
        match self {
            DataLocation::Device(Format {
                device,
                consent: FormatPermission::Given,
            }) => Some(device),
            DataLocation::Device(_) | DataLocation::Own(_) | DataLocation::Shared => None,
        }
    }
}

/// What became of [`NodeRequirements`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Prepared {
    /// The budget in force.
    pub budget: Budget,
    /// The disk in force.
    pub disk: DataLocation,
    /// The layer in force.
    pub layer: Layer,
    /// The budget for the disk that is in force.
    pub disk_budget: Option<DiskBudget>,
    /// What was requested and is not possible here, in plain words.
    pub limitations: Vec<String>,
}

/// A process to start in the data directory of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spawn {
    /// Names its log files: `<name>.out`, `<name>.err`.
    pub name: String,
    /// Program and arguments; no shell sees them.
    pub argv: Vec<String>,
    /// Added to the agent's environment.
    pub env: BTreeMap<String, String>,
    /// The account as which it sees itself, instead of root.
    #[serde(default)]
    pub user: Option<String>,
    /// The group it runs in.
    pub group: ProcessGroup,
    /// Where its standard output goes.
    pub output: StdoutTarget,
}

impl Spawn {
    /// A program that prints to its log, with nothing added to its environment.
    pub fn new(name: impl Into<String>, argv: Vec<String>, group: ProcessGroup) -> Spawn {
        Spawn {
            name: name.into(),
            argv,
            env: BTreeMap::new(),
            user: None,
            group,
            output: StdoutTarget::Log,
        }
    }
}

/// The group that a process runs in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ProcessGroup {
    /// The member under test: what faults hit.
    Server,
    /// The load generator.
    Client,
    /// Outside every group, like the agent.
    Outside,
}

/// Where a process's standard output goes; standard error always goes to its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum StdoutTarget {
    /// The output is written to the process's log.
    Log,
    /// To its log, and neither of its logs is ever cut: they carry the output of `depbench exec`.
    WholeLog,
    /// The output is sent to the controller, as [`super::AgentEvent::Output`].
    Stream,
}

/// A fault that an agent is to inject.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FaultOrder {
    /// Its name at this agent until it is cleared.
    pub fault: FaultName,
    /// The type and parameters of the fault to inject.
    pub kind: FaultType,
    /// The node that is to be slow. At the hub this is another node than the agent's own.
    pub victim: NodeName,
    /// The address of that node.
    pub address: IpAddr,
    /// The packets of that node to which a network fault applies.
    #[serde(default)]
    pub flow: Flow,
}

/// One entry of a directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirEntry {
    /// Its name, not its path.
    pub name: String,
    /// The size in bytes; `None` for what is not a regular file.
    pub bytes: Option<u64>,
}
