//! The gradient of a set of members: the latency that delaying them adds to a request, divided by the delay. It is 0 if
//! the request does not wait for them, 1 if it waits once, and 2 if it waits twice in turn.

use std::fmt;

use evidence::student::{critical_value, moments};
use serde::Serialize;

use super::Members;

/// The number of values that an estimate needs. The interval of two is too wide to be useful.
const MIN_WINDOWS: usize = 3;

/// A gradient that is still unclear after this many windows stays undecided, which limits the measuring time.
const MAX_WINDOWS: usize = 12;

/// A request waits for a set whose gradient is above this. It is halfway between no wait and one wait.
const WAIT_THRESHOLD: f64 = 0.5;

/// The maximum distance at which a gradient counts as a whole number. Work that overlaps a delay hides a part of it.
const WHOLE_NUMBER_TOLERANCE: f64 = 0.4;

/// Once a wait is certain, up to this many windows are used to count how often it occurs.
const COUNTING_WINDOWS: usize = 6;

/// The share of the windows that must have a value. A higher share would let one stall of the machine prevent an estimate.
const MIN_ANSWERED_SHARE: f64 = 0.75;

/// For each this many windows, the highest and the lowest may be set aside, so that one stall of the machine cannot keep a
/// gradient undecided.
const WINDOWS_PER_OUTLIER: usize = 6;

/// The accepted probability that an interval misses the true gradient, which is the same as for a ratio.
const ERROR_PROBABILITY: f64 = 0.05;

/// A smaller gradient is a partial wait. This is halfway between [`WAIT_THRESHOLD`] and the whole delay.
const MIN_WHOLE_WAIT: f64 = 0.75;

/// The windows in which one set was delayed.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Gradient {
    /// The members that were delayed together.
    pub delayed: Members,
    /// The gradient of each window, or nothing if too few requests were answered in it.
    pub windows: Vec<Option<f64>>,
}

/// The mean gradient of several windows.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Estimate {
    /// The mean of the added latency divided by the delay.
    pub value: f64,
    /// The lower end of its 95 % interval.
    pub low: f64,
    /// The upper end.
    pub high: f64,
}

impl Gradient {
    /// Returns `None` if too few windows have a value. Windows without answers may be the slow ones, so they must be rare.
    pub fn estimate(&self) -> Option<Estimate> {
        let mut values: Vec<f64> = self.windows.iter().flatten().copied().collect();
        if values.len() < MIN_WINDOWS
            || (values.len() as f64) < MIN_ANSWERED_SHARE * self.windows.len() as f64
        {
            return None;
        }
        values.sort_by(f64::total_cmp);
        let plain = Estimate::trimmed(&values, 0)?;
        let trimmed = Estimate::trimmed(&values, values.len() / WINDOWS_PER_OUTLIER)?;
        // Without real outliers, trimming would only lose evidence.
        let has_outliers = 2.0 * (trimmed.high - trimmed.low) < plain.high - plain.low;
        Some(if has_outliers { trimmed } else { plain })
    }

    /// Whether measuring is finished, because the result is clear or a limit on the windows has been reached.
    pub(super) fn is_final(&self) -> bool {
        let is_clear = self
            .estimate()
            .is_some_and(|estimate| match estimate.waits() {
                Some(true) => estimate.times().is_some() || self.windows.len() >= COUNTING_WINDOWS,
                Some(false) => true,
                None => false,
            });
        let empty = self
            .windows
            .iter()
            .filter(|window| window.is_none())
            .count();
        is_clear || self.windows.len() >= MAX_WINDOWS || empty >= MIN_WINDOWS
    }
}

impl Estimate {
    /// The mean of sorted values without `outliers` at each end. Its standard error is Yuen's, which is Student's if there are none.
    fn trimmed(values: &[f64], outliers: usize) -> Option<Estimate> {
        let inner = &values[outliers..values.len() - outliers];
        let (least, most) = (inner.first()?, inner.last()?);
        let winsorised = Vec::from_iter(values.iter().map(|value| value.max(*least).min(*most)));
        let (value, variance) = (moments(inner)?.0, moments(&winsorised)?.1);
        let (count, kept) = (values.len() as f64, inner.len() as f64);
        let error = (variance * (count - 1.0) / (kept * (kept - 1.0))).sqrt();
        let reach = critical_value(ERROR_PROBABILITY, kept - 1.0) * error;
        Some(Estimate {
            value,
            low: value - reach,
            high: value + reach,
        })
    }

    /// Returns whether the request waits, or `None` if the interval leaves that undecided.
    pub(super) fn waits(self) -> Option<bool> {
        (self.low > WAIT_THRESHOLD || self.high < WAIT_THRESHOLD)
            .then_some(self.low > WAIT_THRESHOLD)
    }

    /// Whether clearly less than the whole delay reaches the client, as when a timeout cuts the wait short.
    pub(super) fn is_partial(self) -> bool {
        self.value < MIN_WHOLE_WAIT
    }

    /// Returns the number of sequential waits, if the interval is close to a whole number.
    pub fn times(self) -> Option<u32> {
        let whole = self.value.round();
        (!self.is_partial()
            && self.low > whole - WHOLE_NUMBER_TOLERANCE
            && self.high < whole + WHOLE_NUMBER_TOLERANCE)
            .then_some(whole as u32)
    }
}

impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Adding zero turns a negative zero into an ordinary one.
        let [value, low, high] =
            [self.value, self.low, self.high].map(|x| (x * 100.0).round() / 100.0 + 0.0);
        write!(f, "{value:.2} [{low:.2}, {high:.2}]")
    }
}
