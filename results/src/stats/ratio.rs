mod few;
mod looks;
mod pairs;
pub(crate) mod student;
mod trials;

pub use looks::Looks;
pub use pairs::{Average, Pair};
pub(crate) use {
    few::{allowance, no_narrower_than_likely},
    trials::{TrialPair, rank},
};

/// How many times as much one thing is as another, such as a phase against its baseline, and how sure that is.
///
/// `docs/statistics.md` explains the methods.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Ratio {
    /// For trials the median of their ratios, for windows that of their pooled requests; infinite if it is that of a latency of requests that were
    /// not served.
    pub estimate: f64,
    /// The 95 % interval; `None` for a single value.
    pub interval: Option<(f64, f64)>,
    /// The smallest and the largest of the ratios.
    pub range: (f64, f64),
    /// How many trials or pairs were compared.
    pub count: usize,
    /// How many could not be compared: their baseline served no client, or too few for this latency, or their faults were
    /// not in force.
    pub not_compared: usize,
    /// How many were compared although interference disturbed them.
    pub disturbed: usize,
    /// If interference was clearly heavier on one side: between which values the ratio might have been without it. A verdict
    /// must hold for these too.
    pub unbiased: Option<(f64, f64)>,
    /// For windows, the ratio while the faults were held. A verdict must hold for it too.
    pub held: Option<f64>,
}

impl Ratio {
    /// Formats a share of requests and its interval: `1.20 % [0.800 %, 1.70 %]`.
    pub(crate) fn show_share(self) -> String {
        let show = |share| crate::Metric::Errors.show(share);
        match self.interval.filter(|(_, high)| *high > 0.0) {
            Some((low, high)) => format!("{} [{}, {}]", show(self.estimate), show(low), show(high)),
            None => show(self.estimate),
        }
    }

    /// Formats the ratio with this many decimals, and its interval: `0.95x [0.93, 0.97]`.
    pub fn show(self, decimals: usize) -> String {
        let number = |value: f64| match value < 1e6 {
            true => format!("{value:.decimals$}"),
            false => "∞".to_owned(),
        };
        let spread = self.interval.map_or_else(String::new, |(low, high)| {
            format!(" [{}, {}]", number(low), number(high))
        });
        match self.estimate.is_finite() {
            true => format!("{}x{spread}", number(self.estimate)),
            false if self.range.0.is_finite() => format!("not served{spread}"),
            false => "not served".to_owned(),
        }
    }
}
