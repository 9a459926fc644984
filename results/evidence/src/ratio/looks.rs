//! The schedule of interim analyses ("looks") for a measurement that may stop early.
//!
//! Checking a 95 % interval after every value, and stopping at a favourable one, is wrong far more often than once in
//! twenty. Such a measurement is therefore judged only at planned counts, each 1.5 times the one before, and these
//! looks share the 5 % of error. In 95 of 100 measurements, all their intervals contain the true ratio. That includes
//! the interval at which the measurement stops, whatever the reason. The price is an interval about 1.4 times as wide.

/// The accepted probability that an interval misses the true value.
const ERROR_PROBABILITY: f64 = 0.05;

/// How many looks get the same part of the error. Each later one gets half of the part before it.
const EQUAL_LOOKS: usize = 8;

/// The error probability of each of the equal looks. It is more than an eighth of the total, because neighbouring looks
/// share two thirds of their values and so mostly err together.
const ERROR_PER_LOOK: f64 = 0.007;

/// The number of trials at the first look. An earlier look would spend a part of the error on a very wide interval.
const FIRST_LOOK_TRIALS: usize = 3;

/// The number of pairs of windows at the first look. They take far less time than trials, so an earlier look would save
/// little.
const FIRST_LOOK_PAIRS: usize = 10;

/// When a ratio is judged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Looks {
    /// At the end of a measurement whose length was fixed beforehand.
    Once,
    /// With this many values, and then whenever their number has grown by half.
    From(usize),
}

impl Looks {
    /// The schedule for trials. A `sequential` measurement is one that may stop early.
    pub fn of_trials(sequential: bool) -> Looks {
        if sequential {
            Looks::From(FIRST_LOOK_TRIALS)
        } else {
            Looks::Once
        }
    }

    /// The schedule for pairs of windows. A `sequential` measurement is one that may stop early.
    pub fn of_windows(sequential: bool) -> Looks {
        if sequential {
            Looks::From(FIRST_LOOK_PAIRS)
        } else {
            Looks::Once
        }
    }

    /// Returns the unbounded sequence of counts at which the measurement may stop. It is empty if the length is fixed.
    pub fn counts(self) -> impl Iterator<Item = usize> {
        let first = match self {
            Looks::Once => None,
            Looks::From(first) => Some(first),
        };
        std::iter::successors(first, |count| count.checked_add(count.div_ceil(2)))
    }

    /// Whether the measurement may stop with `count` values.
    pub fn is_due(self, count: usize) -> bool {
        self.counts().find(|due| *due >= count) == Some(count)
    }

    /// Returns the error probability for the interval of `count` values. A measurement that runs out of time between
    /// two looks takes the next one early.
    pub fn error(self, count: usize) -> f64 {
        match self.counts().position(|due| due >= count) {
            None => ERROR_PROBABILITY,
            Some(look) => {
                ERROR_PER_LOOK * 0.5_f64.powi((look + 1).saturating_sub(EQUAL_LOOKS) as i32)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn looks_get_rarer_and_late_ones_stricter() {
        let looks = Looks::of_windows(true);
        let counts: Vec<_> = looks.counts().take(9).collect();
        assert_eq!(counts, [10, 15, 23, 35, 53, 80, 120, 180, 270]);
        assert!(looks.is_due(23) && !looks.is_due(24) && !looks.is_due(0));
        let errors = [9, 180, 181, 271].map(|count| looks.error(count));
        assert_eq!(errors, [0.007, 0.007, 0.0035, 0.00175]);
        assert_eq!(Looks::Once.error(40), 0.05);
        assert!(!Looks::Once.is_due(10));
    }
}
