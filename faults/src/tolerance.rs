use std::fmt;

/// The permitted deviation of a measured severity from the requested one. Trials and `depbench bench faults` use the
/// same tolerances.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Tolerance {
    /// Percentage points.
    Points(f64),
    /// A number of milliseconds or a fraction of the requested value, whichever is larger.
    Time(f64, f64),
    /// A fraction of the requested value.
    Share(f64),
    /// A fraction of the requested value or three standard deviations for the sample size, whichever is larger.
    Draws(f64),
}

/// Chance exceeds this many standard deviations once in two million samples.
const MAX_CHANCE_DEVIATIONS: f64 = 5.0;

/// Chance exceeds this many standard deviations once in 370 samples.
const TOLERATED_DEVIATIONS: f64 = 3.0;

impl Tolerance {
    /// Returns the permitted deviation in the unit of `asked`, for a sample size of `draws`.
    pub fn width(self, asked: f64, draws: f64) -> f64 {
        self.width_of(asked, draws, TOLERATED_DEVIATIONS)
    }

    /// Returns whether `got` is within the tolerance of `asked`.
    pub fn holds(self, asked: f64, got: f64, draws: f64) -> bool {
        (got - asked).abs() <= self.width(asked, draws)
    }

    /// Returns whether chance produces this deviation too often for it to invalidate a trial.
    pub fn may_be_chance(self, asked: f64, got: f64, draws: f64) -> bool {
        (got - asked).abs() <= self.width_of(asked, draws, MAX_CHANCE_DEVIATIONS)
    }

    fn width_of(self, asked: f64, draws: f64, deviations: f64) -> f64 {
        match self {
            Tolerance::Points(points) => points,
            Tolerance::Time(ms, share) => ms.max(share * asked),
            Tolerance::Share(share) => share * asked,
            Tolerance::Draws(share) => {
                let deviation = (asked * (100.0 - asked) / draws.max(1.0)).sqrt();
                (share * asked).max(deviations * deviation)
            }
        }
    }
}

impl fmt::Display for Tolerance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = |share: &f64| share * 100.0;
        match self {
            Tolerance::Points(points) => write!(f, "± {points} points"),
            Tolerance::Time(ms, share) => write!(f, "± {ms} ms or {:.0} %", percent(share)),
            Tolerance::Share(share) => write!(f, "± {:.0} %", percent(share)),
            Tolerance::Draws(share) => write!(
                f,
                "± {:.0} % or {TOLERATED_DEVIATIONS} deviations",
                percent(share)
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tolerances_are_those_stated() {
        let points = Tolerance::Points(1.0);
        assert!(points.holds(5.0, 5.9, 1.0) && !points.holds(5.0, 6.1, 1.0));
        let time = Tolerance::Time(1.0, 0.05);
        assert!(time.holds(10.0, 10.9, 1.0) && !time.holds(10.0, 11.1, 1.0));
        assert!(time.holds(400.0, 419.0, 1.0) && !time.holds(400.0, 421.0, 1.0));
        let share = Tolerance::Share(0.05);
        assert!(share.holds(100.0, 96.0, 1.0) && !share.holds(100.0, 94.0, 1.0));
        assert!(!share.may_be_chance(100.0, 94.0, 1.0));
        // For 1600 draws at 10%, the standard deviation is 0.75 points.
        let draws = Tolerance::Draws(0.05);
        assert!(draws.holds(10.0, 12.2, 1600.0) && !draws.holds(10.0, 12.3, 1600.0));
        assert!(draws.holds(10.0, 10.5, 1e6) && !draws.holds(10.0, 10.6, 1e6));
        assert!(draws.may_be_chance(10.0, 13.7, 1600.0));
        assert!(!draws.may_be_chance(10.0, 13.8, 1600.0));
    }
}
