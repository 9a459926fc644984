mod few;
mod looks;
mod pairs;
pub(crate) mod student;
mod tail;
mod trials;

pub use looks::Looks;
pub use pairs::{Average, Pair};
pub(crate) use {
    few::{allowance, widen_for_small_sample},
    trials::{TrialPair, rank},
};

/// A measured ratio, such as that of a phase to its baseline, and its uncertainty.
///
/// `docs/method/statistics.md` explains the methods.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Ratio {
    /// The median ratio of trials, or the ratio of the pooled requests of windows. A latency ratio is infinite if too
    /// many requests were not served.
    pub estimate: f64,
    /// The 95 % interval; `None` for a single value.
    pub interval: Option<(f64, f64)>,
    /// The smallest and the largest of the ratios.
    pub range: (f64, f64),
    /// How many trials or pairs were compared.
    pub count: usize,
    /// The number of trials or pairs that could not be compared, because their baseline served too few requests or
    /// their faults were not active.
    pub not_compared: usize,
    /// How many were compared although interference disturbed them.
    pub disturbed: usize,
    /// The range in which the ratio might lie without interference, if that was clearly heavier on one side. A verdict
    /// must hold for this range too.
    pub unbiased: Option<(f64, f64)>,
    /// For windows, the ratio while the faults were held. A verdict must hold for it too.
    pub held: Option<f64>,
    /// For a p99, the numbers of requests behind the measured value and behind its reference.
    pub tail_requests: Option<[u64; 2]>,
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
        let number = |value: f64| {
            if value < 1e6 {
                format!("{value:.decimals$}")
            } else {
                "∞".to_owned()
            }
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
