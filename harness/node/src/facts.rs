//! Detects the properties and capabilities of this node without side effects. Probes run in temporary namespaces.

mod machine;
mod probe;

pub use machine::tick;

use std::fmt;
use std::path::PathBuf;

use nix::sys::utsname::uname;
use serde::{Deserialize, Serialize};
use vocab::units::{Bytes, Span};

use crate::cgroup::Hierarchies;
use crate::devmapper;
use crate::identity::BootId;
use crate::procfs::{MachineMemory, MachinePressure};
use crate::tool::Tool;

/// A node's means. Serializable, so that an agent can tell its controller.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Facts {
    /// The name of the machine.
    pub hostname: String,
    /// The kernel release, as `uname -r` prints it.
    pub kernel: String,
    /// The machine's architecture, as `x86_64`.
    pub arch: String,
    /// The distribution, by its own account.
    pub system: String,
    /// The processor's model.
    pub processor: String,
    /// Identifies the current boot, so that a reboot can be detected.
    pub boot: BootId,
    /// The effective user; 0 is root (perhaps only of a user namespace).
    pub euid: u32,
    /// Whether nodes can have namespaces (network, PID, mount) of their own.
    pub isolation: IsolationSupport,
    /// The cgroup hierarchies within reach.
    pub cgroups: Hierarchies,
    /// Whether the kernel delays packets itself.
    pub netem: Capability,
    /// Whether the packet filter hands packets to a queue.
    pub nfqueue: Capability,
    /// Whether a file system of our own can be mounted (FUSE).
    pub fuse: Capability,
    /// Whether the kernel delays a disk's operations itself (dm-delay).
    pub dm_delay: Capability,
    /// The grain of the kernel's timers.
    pub tick: Span,
    /// Whether the kernel limits the rate of a link.
    pub tbf: Capability,
    /// Whether the packet filter can drop packets.
    pub packet_filter: Capability,
    /// Whether a program can stand behind a link of its own.
    pub tap: Capability,
    /// Whether files can be made disks.
    pub loop_devices: Capability,
    /// Whether a real-time priority may be taken, here where the facts are gathered.
    pub realtime: Capability,
    /// Programs that were found, and where.
    pub programs: Vec<(Tool, PathBuf)>,
    /// Processors that this process may run on.
    pub cpus: u32,
    /// Memory of the machine.
    pub memory: Bytes,
    /// Swap space of the machine.
    pub swap: Bytes,
    /// Whether the kernel counts time spent waiting (PSI).
    pub pressure: bool,
    /// TCP's congestion control in the network namespace where the facts are gathered, as `cubic` or `bbr`; it changes how
    /// long requests take under delays and losses. `None` from a program that did not look.
    #[serde(default)]
    pub congestion_control: Option<String>,
}

impl Facts {
    /// Finds out. Takes some tens of milliseconds, for the few programs it runs.
    pub fn gather() -> std::io::Result<Facts> {
        let MachineMemory { total, swap, .. } = MachineMemory::read()?;
        let uname = uname()?;
        let isolation = probe::isolation();
        Ok(Facts {
            hostname: uname.nodename().to_string_lossy().into_owned(),
            kernel: uname.release().to_string_lossy().into_owned(),
            arch: std::env::consts::ARCH.to_owned(),
            system: machine::system(),
            processor: machine::processor(),
            boot: BootId::current()?,
            euid: nix::unistd::geteuid().as_raw(),
            netem: probe::netem(&isolation),
            nfqueue: probe::nfqueue(&isolation),
            tbf: probe::tbf(&isolation),
            packet_filter: probe::packet_filter(&isolation),
            tap: probe::may_open("/dev/net/tun"),
            fuse: probe::fuse(&isolation),
            isolation,
            cgroups: Hierarchies::detect(),
            dm_delay: devmapper::available(),
            tick: tick(),
            loop_devices: probe::may_open("/dev/loop-control"),
            realtime: probe::realtime(),
            programs: Tool::ALL
                .into_iter()
                .filter_map(|program| Some((program, program.find()?)))
                .collect(),
            cpus: crate::cpus::allowed().len() as u32,
            memory: total,
            swap,
            pressure: MachinePressure::read().is_present(),
            congestion_control: machine::congestion_control(),
        })
    }

    /// Whether this process is root, if perhaps only of a user namespace.
    pub fn is_root(&self) -> bool {
        self.euid == 0
    }

    /// Where a program is, if it is installed.
    pub fn program(&self, program: Tool) -> Option<&PathBuf> {
        self.programs
            .iter()
            .find(|(name, _)| *name == program)
            .map(|(_, path)| path)
    }
}

/// Whether something can be done here.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Capability {
    /// The node has this capability.
    Yes,
    /// No, and why, with a remedy where there is one.
    No(String),
}

impl Capability {
    /// Whether it can be done.
    pub fn is_yes(&self) -> bool {
        matches!(self, Capability::Yes)
    }

    /// Returns the reason why the capability is missing, if it is.
    pub fn reason(&self) -> Option<&str> {
        match self {
            Capability::Yes => None,
            Capability::No(reason) => Some(reason),
        }
    }
}

/// From an attempt, with the reason where it failed.
impl From<Result<(), String>> for Capability {
    fn from(attempt: Result<(), String>) -> Capability {
        attempt.map_or_else(Capability::No, |()| Capability::Yes)
    }
}

impl fmt::Display for Capability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Capability::Yes => f.write_str("yes"),
            Capability::No(reason) => write!(f, "no: {reason}"),
        }
    }
}

/// How nodes can be kept apart on this machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum IsolationSupport {
    /// Namespaces of their own, by root.
    AsRoot,
    /// Namespaces within a user namespace.
    AsUser,
    /// Not at all; the reason.
    None(String),
}

impl fmt::Display for IsolationSupport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            IsolationSupport::AsRoot => f.write_str("namespaces"),
            IsolationSupport::AsUser => f.write_str("namespaces within a user namespace"),
            IsolationSupport::None(reason) => write!(f, "none: {reason}"),
        }
    }
}
