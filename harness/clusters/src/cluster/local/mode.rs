use std::fmt;

use node::cgroup::Hierarchies;
use node::cpus::HostCpus;
use node::facts::{Capability, Facts};

use crate::cluster::spec::{LocalSpec, ModeSpec};

/// How the nodes are isolated from each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClusterMode {
    /// Namespaces, budgets and disks, which need root.
    Root,
    /// Namespaces within a user namespace.
    User,
    /// Processes on loopback addresses.
    Plain,
    /// Separate machines, reached over SSH.
    Machines,
}

impl fmt::Display for ClusterMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ClusterMode::Root => "local (namespaces, as root)",
            ClusterMode::User => "local (namespaces of a user namespace, unprivileged)",
            ClusterMode::Plain => "local (plain processes)",
            ClusterMode::Machines => "machines over SSH",
        })
    }
}

impl ClusterMode {
    /// Removes the capabilities that a node cannot use in this mode from the machine's facts.
    pub(in crate::cluster) fn restrict(self, mut facts: Facts) -> Facts {
        if matches!(self, ClusterMode::User | ClusterMode::Plain) {
            facts.cgroups = Hierarchies::default();
        }
        if self == ClusterMode::Plain {
            let reason = "nodes without namespaces have no network of their own".to_owned();
            facts.netem = Capability::No(reason.clone());
            facts.nfqueue = Capability::No(reason);
        }
        facts
    }

    /// The modes to try, best first.
    pub(super) fn candidates(spec: ModeSpec) -> Vec<ClusterMode> {
        match spec {
            ModeSpec::Root => vec![ClusterMode::Root],
            ModeSpec::User => vec![ClusterMode::User],
            ModeSpec::Plain => vec![ClusterMode::Plain],
            ModeSpec::Auto if nix::unistd::geteuid().is_root() => {
                vec![ClusterMode::Root, ClusterMode::User, ClusterMode::Plain]
            }
            ModeSpec::Auto => vec![ClusterMode::User, ClusterMode::Plain],
        }
    }

    /// Returns why this mode cannot give the nodes the size that the experiment asks for.
    pub(super) fn obstacle(self, spec: &LocalSpec) -> Option<String> {
        let mode = match self {
            ClusterMode::Root | ClusterMode::Machines => return None,
            ClusterMode::User => ModeSpec::User,
            ClusterMode::Plain => ModeSpec::Plain,
        };
        let (field, needs) = *spec.beyond(mode).first()?;
        Some(format!("`machine.{field}` {needs}"))
    }

    /// Describes the limitations of this mode, and why the better modes failed.
    pub(super) fn limitations(self, tried: &[(ClusterMode, String)]) -> Vec<String> {
        let common = [
            "no CPU budgets: a node that is slowed down leaves its CPU to the others, which may make them faster",
            "no separate disks: nodes share the machine's disk",
        ];
        let plain = [
            "no network namespaces: nodes are processes on loopback addresses, and network faults cannot be injected",
        ];
        let own: Vec<&str> = match self {
            ClusterMode::Root | ClusterMode::Machines => Vec::new(),
            ClusterMode::User => common.to_vec(),
            ClusterMode::Plain => [&common[..], &plain[..]].concat(),
        };
        let mut limitations: Vec<String> = own.into_iter().map(str::to_owned).collect();
        if self == ClusterMode::User && !nix::unistd::geteuid().is_root() && tried.is_empty() {
            limitations.push("run as root to get CPU budgets and separate disks".to_owned());
        }
        limitations.extend(HostCpus::detect().quota.map(|quota| {
            format!(
                "depbench runs under a quota of {quota:.2} CPUs, and the kernel stalls all nodes together whenever that is used up: \
                 give its container whole CPUs instead, as `docker run --cpuset-cpus` does"
            )
        }));
        limitations.extend(
            tried
                .iter()
                .map(|(mode, reason)| format!("{mode} does not work here: {reason}")),
        );
        limitations
    }
}
