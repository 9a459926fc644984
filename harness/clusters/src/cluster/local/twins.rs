//! Two local clusters that share this machine at the same time.

use node::cpus::HostCpus;
use vocab::units::Cpus;

use crate::cluster::spec::{BudgetSpec, ClusterSpec, LocalSpec, MIN_CPUS, ModeSpec, PinSpec};

/// Absorbs rounding errors when the budgets fit exactly.
const ROUNDING: f64 = 0.001;

/// How much of the machine the servers of both clusters may have. The rest is for their clients and agents.
const MAX_MACHINE_SHARE: f64 = 0.75;

/// Returns whether two clusters can run side by side without taking CPU time from each other, provided that they get
/// their budgets.
pub fn fit_as_twins(specs: [&ClusterSpec; 2]) -> bool {
    fit(specs, &HostCpus::detect())
}

/// The CPU budget of each server of a cluster that has a twin. An automatic budget is halved.
pub fn budget_of_twin(spec: &LocalSpec) -> Option<Cpus> {
    budget(spec, &HostCpus::detect())
}

/// The cluster with the shares that it gets beside a twin.
pub(super) fn as_twin(spec: &LocalSpec) -> LocalSpec {
    let budget = match (spec.budget, budget_of_twin(spec)) {
        (BudgetSpec::Auto | BudgetSpec::AtMost(_), Some(each)) => BudgetSpec::Each(each),
        (given, _) => given,
    };
    LocalSpec {
        budget,
        ..spec.clone()
    }
}

fn budget(spec: &LocalSpec, host: &HostCpus) -> Option<Cpus> {
    match spec.machine.cpu.map_or(spec.budget, BudgetSpec::Each) {
        BudgetSpec::None => None,
        BudgetSpec::Each(each) => Some(each),
        BudgetSpec::Auto | BudgetSpec::AtMost(_) => {
            let part = host.capacity() / 4.0 / f64::from(spec.servers.get());
            Cpus::new(spec.budget.capped(part).max(MIN_CPUS))
        }
    }
}

fn fit(specs: [&ClusterSpec; 2], host: &HostCpus) -> bool {
    let share = |spec: &ClusterSpec| {
        let ClusterSpec::Local(spec) = spec else {
            return None;
        };
        let room = match spec.pin {
            PinSpec::Split => host
                .halves()
                .map_or(1.0, |[servers, _]| servers.len() as f64)
                .min(host.capacity() * MAX_MACHINE_SHARE),
            PinSpec::Auto | PinSpec::None => host.capacity() * MAX_MACHINE_SHARE,
        };
        let all = budget(spec, host)?.get() * f64::from(spec.servers.get());
        matches!(spec.mode, ModeSpec::Auto | ModeSpec::Root).then_some(all / room)
    };
    let shares: Option<f64> = specs.into_iter().map(share).sum();
    shares.is_some_and(|shares| shares < 1.0 + ROUNDING)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn twins_need_budgets_that_fit_the_machine_together() {
        let fits = |fields: &str, cpus| {
            let spec = ClusterSpec::Local(serde_yaml::from_str(fields).unwrap());
            fit([&spec, &spec], &HostCpus::uniform(cpus))
        };
        assert!(fits("{servers: 3}", 2));
        assert!(fits("{servers: 3, pin: split}", 2));
        assert!(fits("{servers: 3, budget: {each: 1cpu}}", 8));
        assert!(!fits("{servers: 3, budget: {each: 1cpu}}", 7));
        assert!(!fits("{servers: 9}", 2), "the least budget is too large");
        assert!(!fits("{servers: 3, budget: none}", 64));
        assert!(!fits("{servers: 3, mode: user}", 64));
    }
}
