//! The reasons why windows may not show what a lasting fault does.

use std::fmt;

use crate::metric::Metric;

/// More windows are unlikely to close a gap of this many noise margins.
const FINAL_MARGINS: f64 = 1.5;

/// A gap is major if it has this share of the harm on a logarithmic scale, because it then outweighs the rest.
const MAJOR_SHARE_OF_HARM: f64 = 0.5;

/// Why windows may misrepresent a lasting fault.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Outlasting {
    /// Injecting or clearing the faults takes up most of a window.
    SlowSwitch,
    /// A window depends on whether the one before it had the faults.
    CarryOver,
    /// The holds were worse than the short windows with the faults.
    BuildsUp(Gap),
    /// The short windows without the faults were worse than the baseline and the rests.
    Lingers(Gap),
    /// The rests between holds were worse than the baseline.
    NoRecovery(Gap),
    /// The first hold was worse than the later ones.
    FirstHoldOnly(Gap),
    /// The holds were better than the short windows. Either only the start of a fault hurts, or the system has adapted.
    Fades(Gap),
    /// Another member leads now.
    Election,
}

/// By how much a metric differs between two parts of a trial that should be alike.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Gap {
    metric: &'static str,
    ratio: f64,
    /// The size of the gap, in multiples of the noise margin.
    margins: f64,
    /// Whether the gap accounts for at least half of the harm.
    is_major: bool,
}

impl Gap {
    pub(super) fn new(metric: &Metric, ratio: f64, margins: f64) -> Gap {
        let metric = match metric {
            Metric::Throughput => "throughput",
            Metric::P99 => "p99",
            Metric::Errors => "the share of failed requests",
            _ => "latency",
        };
        Gap {
            metric,
            ratio,
            margins,
            is_major: false,
        }
    }

    pub(super) fn as_part_of(self, harm: f64) -> Gap {
        let is_major = self.ratio.ln().abs() >= MAJOR_SHARE_OF_HARM * harm.ln().abs();
        Gap { is_major, ..self }
    }

    pub(super) fn exceeds_noise(&self) -> bool {
        self.margins >= 1.0
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let metric = self.metric;
        match self.ratio {
            ratio @ ..1.0 => write!(f, "{metric} was {:.0} % lower", 100.0 * (1.0 - ratio)),
            ratio @ ..2.0 => write!(f, "{metric} was {:.0} % higher", 100.0 * (ratio - 1.0)),
            f64::INFINITY => f.write_str("more requests went unserved"),
            ratio => write!(f, "{metric} was {ratio:.1} times higher"),
        }
    }
}

impl Outlasting {
    /// Whether the faults have changed the system, so that only whole trials on fresh servers can measure them.
    pub fn needs_trials(self) -> bool {
        matches!(
            self,
            Outlasting::NoRecovery(_)
                | Outlasting::FirstHoldOnly(_)
                | Outlasting::Fades(_)
                | Outlasting::Election
        )
    }

    /// Whether further windows cannot resolve the problem.
    pub fn is_final(self) -> bool {
        match self {
            Outlasting::NoRecovery(gap) | Outlasting::FirstHoldOnly(gap) => {
                gap.is_major && gap.margins > FINAL_MARGINS
            }
            _ => matches!(self, Outlasting::Fades(_) | Outlasting::Election),
        }
    }
}

impl fmt::Display for Outlasting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outlasting::SlowSwitch => {
                f.write_str("injecting or clearing the fault took up most of a window")
            }
            Outlasting::CarryOver => {
                f.write_str("the effect of the fault carried over into the next window")
            }
            Outlasting::BuildsUp(gap) => write!(
                f,
                "{gap} while the fault was held than in short windows with it"
            ),
            Outlasting::Lingers(gap) => write!(
                f,
                "{gap} than normal even in the short windows without the fault"
            ),
            Outlasting::NoRecovery(gap) => write!(
                f,
                "{gap} than in the baseline even after a rest from the fault"
            ),
            Outlasting::FirstHoldOnly(gap) => write!(
                f,
                "{gap} when the fault was first held than when it was held again"
            ),
            Outlasting::Fades(gap) => write!(
                f,
                "{gap} in short windows with the fault than while it was held"
            ),
            Outlasting::Election => {
                f.write_str("the leader changed, and stayed changed when the fault was cleared")
            }
        }
    }
}
