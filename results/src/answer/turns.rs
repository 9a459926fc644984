//! Describes the results of a fault that is applied to each follower in turn.

use evidence::Turn;
use verdict::CellAnalysis;
use vocab::numbers::significant;

use super::listed;
use sheet::thousands;

/// Compares the turns of the first valid trial. Those of several trials cannot be pooled, because roles change between starts.
pub(super) fn sentence(cell: &CellAnalysis) -> Option<String> {
    let trial = cell.valid_trials().find(|trial| !trial.turns.is_empty())?;
    let describe = |turn: &Turn| {
        let p99 = turn.p99_ms.map_or(String::new(), |p99| {
            format!(" (p99 {} ms in an average second)", significant(p99))
        });
        format!(
            "{} with the fault on {}{p99}",
            thousands(turn.rps),
            turn.node
        )
    };
    Some(format!(
        "these numbers are those of the worst turn; in trial {}, the throughput in operations per second was {}",
        trial.record.setup.id.number,
        listed(&Vec::from_iter(trial.turns.iter().map(describe)))
    ))
}
