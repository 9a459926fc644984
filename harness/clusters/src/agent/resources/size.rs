//! Applies the experiment's `machine` settings to a node. A setting that cannot be applied is an error, because results
//! from a different machine size would mislead.

use faults::spec::DelayedBy;
use faults::{HelperProgram, LatencyNeeds, LinkLatency};
use nix::sched::sched_getaffinity;
use nix::unistd::Pid;
use node::blockdev::WholeDisk;
use node::cgroup::{DiskBudget, DiskRates, NodeCgroup};
use vocab::terminal::error_chain;
use vocab::units::Span;

use crate::agent::interfaces;
use crate::agent::options::Isolation;
use crate::agent::setup::{AgentSetup, disk_dir};
use crate::agent::wire::Layer;
use crate::cluster::spec::MachineSpec;

/// Formats the error for a field of `machine` that cannot be applied.
pub(super) fn refusal(field: &str, reason: &str) -> String {
    format!("cannot apply `machine.{field}`: {reason}")
}

/// Checks that this process may use all of these CPUs.
pub(super) fn check_cores(cores: &[u32]) -> Result<(), String> {
    let Ok(allowed) = sched_getaffinity(Pid::from_raw(0)) else {
        return Ok(());
    };
    let has = |core: &u32| allowed.is_set(*core as usize).unwrap_or(false);
    let Some(missing) = cores.iter().find(|core| !has(core)) else {
        return Ok(());
    };
    let all = (0..nix::sched::CpuSet::count() as u32).filter(has);
    let all: Vec<String> = all.map(|core| core.to_string()).collect();
    Err(format!(
        "it has no core {missing}: `cores` may name {}",
        all.join(", ")
    ))
}

/// Limits the node's memory, and checks that it has the cgroups that its other limits need. `why_not` says why it has
/// none.
pub(super) fn limit_groups(
    machine: &MachineSpec,
    groups: Option<&NodeCgroup>,
    why_not: Option<&str>,
) -> Result<(), String> {
    let Some(groups) = groups else {
        let reason = why_not
            .unwrap_or("that needs root: log in as root, or allow the account to use sudo or doas");
        let field = machine.needing_root().next();
        return field.map_or(Ok(()), |field| Err(refusal(field, reason)));
    };
    let limited = machine.memory.map(|size| groups.set_memory_size(size));
    let limited = limited.unwrap_or(Ok(()));
    limited.map_err(|error| refusal("memory", &error_chain(&error)))
}

/// Returns the layer that the faults need, adjusted so that it can also apply `machine.disk_latency`.
pub(super) fn layer(machine: &MachineSpec, wish: Layer) -> Result<Layer, String> {
    let Some(base) = machine.disk_latency else {
        return Ok(wish);
    };
    match wish {
        Layer::Latency(LatencyNeeds {
            by: DelayedBy::DmDelay,
            ..
        }) => Err(refusal(
            "disk_latency",
            "it needs the FUSE layer, and a fault asks for dm-delay instead: leave `by` out of that fault",
        )),
        Layer::Latency(_) | Layer::None => Ok(Layer::Latency(LatencyNeeds {
            by: DelayedBy::Fuse,
            shortest: base,
            longest: base,
        })),
    }
}

/// Overrides the default budget with the limits that the experiment names. Those limits also apply during a flood.
pub(super) fn disk_budget(default: Option<DiskBudget>, named: DiskRates) -> Option<DiskBudget> {
    let with_named = |rates: DiskRates| DiskRates {
        bytes: named.bytes.or(rates.bytes),
        operations: named.operations.or(rates.operations),
    };
    let default = default.unwrap_or_default();
    let budget = DiskBudget {
        peak: with_named(default.peak),
        sustained: with_named(default.sustained),
        swap_reads: named.operations.or(default.swap_reads),
    };
    (budget != DiskBudget::default()).then_some(budget)
}

/// Applies a budget to the disk that holds the node's data, which is the disk that disk faults limit.
pub(super) fn limit_disk(
    groups: &NodeCgroup,
    budget: DiskBudget,
    setup: &AgentSetup,
) -> Result<(), String> {
    let disk = match interfaces::overrides(&setup.options.isolation).device {
        Some(device) => WholeDisk::named(&device),
        None => WholeDisk::under(&disk_dir(&setup.options.dir)),
    };
    let disk = disk.map_err(|error| error_chain(&error))?;
    let limited = groups.set_disk_budget(disk.number, budget);
    limited.map_err(|error| error_chain(&error))
}

/// Sets the TCP congestion control algorithm. The setting belongs to the node's network namespace and ends with it, so
/// nothing has to be undone.
pub(super) fn set_congestion_control(
    machine: &MachineSpec,
    setup: &AgentSetup,
) -> Result<(), String> {
    let Some(algorithm) = machine.congestion_control else {
        return Ok(());
    };
    let name = algorithm.as_str();
    let set = match setup.options.isolation {
        Isolation::Node { .. } => std::fs::write("/proc/sys/net/ipv4/tcp_congestion_control", name).map_err(|error| {
            format!("{error}; check that net.ipv4.tcp_allowed_congestion_control of this machine lists {name}")
        }),
        _ => Err("the node has no network namespace of its own".to_owned()),
    };
    set.map_err(|reason| refusal("congestion_control", &reason))
}

/// In the hub, delays all packets between nodes.
pub(super) fn delay_links(latency: Span, setup: &AgentSetup) -> Result<LinkLatency, String> {
    let program = HelperProgram::current_exe();
    LinkLatency::start(latency, &setup.guardian.journal, &program).map_err(|error| {
        let error = error_chain(&error);
        let reason = format!("that needs iptables and the kernel module nfnetlink_queue: {error}");
        refusal("link_latency", &reason)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn explicit_limits_override_peak_and_sustained_defaults() {
        let rates = |bytes, operations| DiskRates { bytes, operations };
        let default = DiskBudget {
            swap_reads: Some(1000),
            peak: rates(Some(125_000_000), Some(16_000)),
            sustained: rates(Some(50_000_000), Some(240)),
        };
        let said = |default, named| disk_budget(default, named).map(|budget| budget.to_string());
        assert_eq!(
            said(Some(default), rates(None, Some(3500))).unwrap(),
            "125MB/s and 3500 operations/s; 50MB/s and 3500 operations/s while it is flooded"
        );
        assert_eq!(said(None, rates(Some(1_000_000), None)).unwrap(), "1MB/s");
        assert_eq!(said(None, rates(None, None)), None);
        let swap_reads = |default, iops| disk_budget(default, rates(None, iops))?.swap_reads;
        assert_eq!(swap_reads(Some(default), None), Some(1000));
        assert_eq!(swap_reads(Some(default), Some(3500)), Some(3500));
        assert_eq!(swap_reads(None, Some(3500)), Some(3500));
    }

    #[test]
    fn rejects_unavailable_cores() {
        assert_eq!(check_cores(&[]), Ok(()));
        assert!(
            check_cores(&[99_999])
                .unwrap_err()
                .contains("no core 99999")
        );
    }
}
