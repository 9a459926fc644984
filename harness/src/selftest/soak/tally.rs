//! The outcomes of a soak's rounds.

use std::fmt;
use std::time::Duration;

use super::kill::{Healer, KillTarget};
use super::loss::Loss;

/// One round.
#[derive(Debug, Clone)]
pub struct SoakRound {
    pub(super) number: u32,
    /// The kind of victim, which is `node` or `process`.
    pub(super) victim: &'static str,
    pub(super) faults: Vec<String>,
    /// The processes that were killed or disconnected.
    pub(super) target: KillTarget,
    /// Whether the kill came before all faults were injected.
    pub(super) early: bool,
    pub(super) loss: Loss,
    /// How many faults were injected; `None` if the round did not wait for that.
    pub(super) injected: Option<usize>,
    /// How long it took until the machine was as before.
    pub(super) healed: Duration,
    /// The differences that remained at the end, which are none if everything was undone.
    pub(super) left: Vec<String>,
}

/// All rounds.
#[derive(Debug, Default)]
pub struct Tally {
    pub(super) rounds: Vec<SoakRound>,
}

impl Tally {
    /// Returns whether nothing was left in any round.
    pub fn is_clean(&self) -> bool {
        self.rounds.iter().all(|round| round.left.is_empty())
    }
}

impl fmt::Display for SoakRound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "round {:>3}  {:<7}  {:<38}  {}{}{}  ",
            self.number,
            self.victim,
            self.faults.join(", "),
            self.target,
            if self.early { ", early" } else { "" },
            self.loss.suffix()
        )?;
        if self.left.is_empty() {
            write!(f, "as before after {:.1} s", self.healed.as_secs_f64())
        } else {
            write!(f, "LEFT: {}", self.left.join("; "))
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{:<44} {:>6} {:>9} {:>5} {:>12} {:>12}",
            "who undid it", "rounds", "as before", "left", "median s", "longest s"
        )?;
        for healer in [Healer::Agent, Healer::Guardian, Healer::Heal] {
            let mut rounds: Vec<&SoakRound> = self.rounds.iter().collect();
            rounds.retain(|round| round.target.healer() == healer);
            rounds.sort_by_key(|round| round.healed);
            let clean = rounds.iter().filter(|round| round.left.is_empty());
            let clean = clean.count();
            let time = |at: usize| {
                let round = rounds.get(at);
                round.map_or("-".to_owned(), |round| {
                    format!("{:.1}", round.healed.as_secs_f64())
                })
            };
            writeln!(
                f,
                "{:<44} {:>6} {:>9} {:>5} {:>12} {:>12}",
                healer.to_string(),
                rounds.len(),
                clean,
                rounds.len() - clean,
                time(rounds.len() / 2),
                time(rounds.len().saturating_sub(1))
            )?;
        }
        let late = || self.rounds.iter().filter(|round| !round.early);
        write!(
            f,
            "{} rounds ended before all faults were injected; in the others, {} of {} faults were injected",
            self.rounds.len() - late().count(),
            late().filter_map(|round| round.injected).sum::<usize>(),
            late().map(|round| round.faults.len()).sum::<usize>()
        )
    }
}
