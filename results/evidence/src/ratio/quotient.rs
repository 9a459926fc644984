//! The quotient of two ratios that were measured independently, such as the effects of one fault on two systems.

use super::{Doubts, Ratio};

impl Ratio {
    /// Divides this ratio by another. The distances to the ends of their intervals add up as independent errors do, on a
    /// logarithmic scale. A doubt about either ratio widens its interval first, so that no check is lost.
    pub(crate) fn over(self, other: Ratio) -> Option<Ratio> {
        let estimate = self.estimate / other.estimate;
        let interval = self.reach().zip(other.reach()).map(|(own, theirs)| {
            let (down, up) = (own.0.hypot(theirs.1), own.1.hypot(theirs.0));
            (estimate / down.exp(), estimate * up.exp())
        });
        (!estimate.is_nan()).then(|| Ratio {
            interval: interval.filter(|(low, high)| low <= high),
            range: (self.range.0 / other.range.1, self.range.1 / other.range.0),
            values: [self.estimate, other.estimate],
            count: self.count.min(other.count),
            not_compared: self.not_compared + other.not_compared,
            ..Ratio::single(estimate)
        })
    }

    /// Whether the intervals of two ratios have no value in common, even if every doubt about them is justified.
    pub fn is_apart_from(self, other: Ratio) -> bool {
        let both = self.widest().zip(other.widest());
        both.is_some_and(|(own, theirs)| own.1 < theirs.0 || theirs.1 < own.0)
    }

    /// The logarithms of the factors by which the truth may lie below and above the estimate.
    fn reach(self) -> Option<(f64, f64)> {
        let (low, high) = self.widest()?;
        Some(((self.estimate / low).ln(), (high / self.estimate).ln()))
    }

    /// The interval, widened by all doubts.
    pub fn widest(self) -> Option<(f64, f64)> {
        let Doubts {
            disturbed,
            unsteady_baseline,
            drift,
            unserved,
            growing_harm,
            few_clients,
            mild_fault,
        } = self.doubts;
        let doubts = [
            disturbed,
            unsteady_baseline,
            drift,
            unserved,
            growing_harm,
            few_clients,
            mild_fault,
        ];
        let widest = |all: (f64, f64), one: (f64, f64)| (all.0.min(one.0), all.1.max(one.1));
        Some(doubts.into_iter().flatten().fold(self.interval?, widest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn around(estimate: f64, log: f64) -> Ratio {
        Ratio {
            interval: Some((estimate / log.exp(), estimate * log.exp())),
            ..Ratio::single(estimate)
        }
    }

    #[test]
    fn errors_add_up_and_doubts_widen_the_interval() {
        let (low, high) = around(0.4, 0.03)
            .over(around(0.8, 0.04))
            .unwrap()
            .interval
            .unwrap();
        assert!(((0.5 / low).ln() - 0.05).abs() < 1e-9 && ((high / 0.5).ln() - 0.05).abs() < 1e-9);
        let mut mild = around(1.0, 0.01);
        mild.doubts.mild_fault = Some((0.0, 1.0));
        assert!(
            around(0.4, 0.03)
                .over(mild)
                .unwrap()
                .interval
                .unwrap()
                .1
                .is_infinite()
        );
        assert_eq!(
            around(0.4, 0.03).over(Ratio::single(1.0)).unwrap().interval,
            None
        );
    }
}
