use nix::sched::{CpuSet, sched_getaffinity};
use nix::unistd::Pid;
use vocab::units::Cpus;

use super::ClusterMode;
use crate::agent::wire::{Budget, DataLocation, Layer, NodeRequirements};
use crate::cluster::node::NodeKind;
use crate::cluster::spec::{BudgetSpec, DiskSpec, LocalSpec, PinSpec};

/// The least budget: the kernel hands out no less than 1 ms per period of 10 ms.
const LEAST_BUDGET: f64 = 0.1;

/// How the machine is shared out between nodes.
///
/// With budgets, all servers together get **half the machine**, in equal parts; clients, hub, agents and controller have
/// the other half and no limit. So the servers never compete with each other nor with the load, whatever they do, and a
/// server that is slowed down frees nothing for the others. They are then **not pinned**: on a machine with two CPUs all
/// servers would have to share one, and the one that spins would keep the others waiting for its whole time slice,
/// although each stays within its budget; over both CPUs there is always one that is free.
///
/// Without budgets (measurements of speed, or no privilege) servers get the first half of the CPUs and all else the
/// second, so that the load generator and the servers do not disturb each other.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Shares {
    server: NodeRequirements,
    client: NodeRequirements,
    hub: NodeRequirements,
}

impl Shares {
    /// The shares on this machine, with `layer` over the servers' data.
    pub(super) fn of(spec: &LocalSpec, mode: ClusterMode, layer: Layer) -> Shares {
        let mut shares = Shares::of_cpus(spec, mode, &allowed_cpus());
        shares.server.layer = layer;
        shares
    }

    fn of_cpus(spec: &LocalSpec, mode: ClusterMode, cpus: &[u32]) -> Shares {
        let grouped = mode == ClusterMode::Root;
        let each = cpus.len() as f64 / 2.0 / f64::from(spec.servers.get());
        let (server_budget, client_budget) = match spec.budget {
            _ if !grouped => (Budget::NoGroups, Budget::NoGroups),
            BudgetSpec::None => (Budget::Unlimited, Budget::Unlimited),
            BudgetSpec::Auto => {
                let each = Cpus::new(each.max(LEAST_BUDGET));
                let each = each.map_or(Budget::Unlimited, Budget::Limited);
                (each, Budget::Unlimited)
            }
            BudgetSpec::Each(cpus) => (Budget::Limited(cpus), Budget::Unlimited),
        };
        let split = match spec.pin {
            PinSpec::Split => true,
            PinSpec::None => false,
            PinSpec::Auto => !matches!(server_budget, Budget::Limited(_)),
        };
        // One CPU cannot be split.
        let (server_cpus, other_cpus) = match split && cpus.len() > 1 {
            true => cpus.split_at(cpus.len() / 2),
            false => (&[][..], &[][..]),
        };
        let server_disk = match spec.disk {
            DiskSpec::Own(size) if grouped => DataLocation::Own(size),
            DiskSpec::Own(_) | DiskSpec::Shared => DataLocation::Shared,
        };
        let share = |budget, cpus: &[u32], disk| NodeRequirements {
            budget,
            cpus: cpus.to_vec(),
            disk,
            layer: Layer::None,
        };
        Shares {
            server: share(server_budget, server_cpus, server_disk),
            client: share(client_budget, other_cpus, DataLocation::Shared),
            // The delay line needs real-time priority, which a group of version 1 would refuse.
            hub: share(Budget::NoGroups, other_cpus, DataLocation::Shared),
        }
    }

    /// What a node of this purpose gets.
    pub(super) fn for_node(&self, kind: NodeKind) -> NodeRequirements {
        match kind {
            NodeKind::Server => self.server.clone(),
            NodeKind::Client => self.client.clone(),
            NodeKind::Hub => self.hub.clone(),
        }
    }
}

/// The CPUs that this process may use.
fn allowed_cpus() -> Vec<u32> {
    let Ok(set) = sched_getaffinity(Pid::from_raw(0)) else {
        return vec![0];
    };
    (0..CpuSet::count())
        .filter(|cpu| set.is_set(*cpu).unwrap_or(false))
        .map(|cpu| cpu as u32)
        .collect()
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU8;

    use super::*;

    fn three() -> LocalSpec {
        LocalSpec::new(NonZeroU8::new(3).unwrap(), NonZeroU8::MIN)
    }

    #[test]
    fn budgets_leave_half_the_machine_to_the_clients() {
        let shares = Shares::of_cpus(&three(), ClusterMode::Root, &[0, 1]);
        let NodeRequirements {
            budget: Budget::Limited(cpus),
            cpus: pins,
            disk: DataLocation::Own(_),
            layer: Layer::None,
        } = shares.for_node(NodeKind::Server)
        else {
            panic!("{shares:?}")
        };
        assert!((cpus.get() - 1.0 / 3.0).abs() < 1e-9);
        assert!(pins.is_empty());
        assert_eq!(shares.for_node(NodeKind::Client).budget, Budget::Unlimited);
        assert_eq!(shares.for_node(NodeKind::Hub).budget, Budget::NoGroups);
    }

    #[test]
    fn without_budgets_servers_and_clients_are_kept_apart() {
        let spec = LocalSpec {
            budget: BudgetSpec::None,
            disk: DiskSpec::Shared,
            ..three()
        };
        let shares = Shares::of_cpus(&spec, ClusterMode::Root, &[0, 1]);
        assert_eq!(shares.for_node(NodeKind::Server).cpus, [0]);
        assert_eq!(shares.for_node(NodeKind::Client).cpus, [1]);
        assert_eq!(shares.for_node(NodeKind::Server).budget, Budget::Unlimited);
        assert_eq!(shares.for_node(NodeKind::Server).disk, DataLocation::Shared);
        let one_cpu = Shares::of_cpus(&spec, ClusterMode::Root, &[0]);
        assert!(one_cpu.for_node(NodeKind::Server).cpus.is_empty());
        let spec = LocalSpec {
            pin: PinSpec::None,
            ..spec
        };
        let unpinned = Shares::of_cpus(&spec, ClusterMode::Root, &[0, 1]);
        assert!(unpinned.for_node(NodeKind::Client).cpus.is_empty());
    }

    #[test]
    fn without_privileges_there_are_no_groups() {
        let shares = Shares::of_cpus(&three(), ClusterMode::User, &[0, 1]);
        let prepare = shares.for_node(NodeKind::Server);
        assert_eq!(
            (prepare.budget, prepare.disk),
            (Budget::NoGroups, DataLocation::Shared)
        );
    }
}
