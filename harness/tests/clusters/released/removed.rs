//! The parts of the pinned interface that were removed on purpose.

/// Commands, fields of experiments, and the examples that use those fields. The tests assert that each is gone or refused.
const REMOVED: &[&str] = &[
    "bench tolerance",
    "phases.paired",
    "experiments/copilot-causes.yaml",
    "experiments/copilot-faults.yaml",
    "experiments/flooded-followers.yaml",
    "experiments/mongodb-causes.yaml",
    "experiments/performance/slow-member.yaml",
    "experiments/twins/alone.yaml",
    "figures.claims.accept",
    "figures.panels.claim",
    "figures.panels.within",
    "experiments/by-replicas.yaml",
    "experiments/papers/hotos21-fig1.yaml",
    "experiments/papers/hotos21-fig3.yaml",
    "experiments/papers/smr-fig1.yaml",
];

pub(super) fn is_removed(name: &str) -> bool {
    REMOVED.contains(&name)
}

/// Returns whether the arguments of `depbench` begin with a removed command.
pub(super) fn is_removed_command(arguments: &str) -> bool {
    let arguments = format!("{} ", arguments.trim());
    REMOVED
        .iter()
        .any(|command| arguments.starts_with(&format!("{command} ")))
}
