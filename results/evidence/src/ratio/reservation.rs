//! Harm that an interval cannot show, because the samples behind it may flatter the system.

use super::Ratio;
use crate::metric::Metric;

/// A ratio beyond the interval that is still possible. It can withhold a pass, but never causes a failure.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Reservation {
    /// The worst ratio that fits the evidence.
    pub ratio: f64,
    /// Why it cannot be ruled out.
    pub weakness: Weakness,
}

/// A way in which samples may flatter a system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weakness {
    /// The service stalled or dipped in the baselines.
    UnevenBaseline,
    /// The system was still getting faster in the baselines.
    RisingBaseline,
    /// Only the baseline can show that windows have done permanent harm, and it is too short for the noise.
    ShortBaseline,
    /// Only the holds can show harm that builds up or lingers, and they are too few for the noise.
    FewHolds,
}

impl Ratio {
    /// Returns the worse end of the range in which a bound stays undecided.
    pub(crate) fn worse_end(&self, metric: &Metric) -> Option<f64> {
        self.undecided().map(|(low, high)| metric.worse(low, high))
    }

    /// Notes a possible `ratio`, if it is worse than all that are possible so far.
    pub(crate) fn reserve(&mut self, ratio: f64, weakness: Weakness, metric: &Metric) {
        let known = self
            .reservation
            .map(|known| known.ratio)
            .or(self.worse_end(metric));
        if known.is_some_and(|known| metric.worse(known, ratio) != known) {
            self.reservation = Some(Reservation { ratio, weakness });
        }
    }

    /// Notes that the ratio may be worse than its interval allows by the factor `harm`.
    pub(crate) fn reserve_further(
        &mut self,
        harm: Option<f64>,
        weakness: Weakness,
        metric: &Metric,
    ) {
        if let Some((end, harm)) = self.worse_end(metric).zip(harm) {
            self.reserve(end * metric.harm(harm), weakness, metric);
        }
    }

    /// Leaves open all the harm that `part` leaves open, so that the whole passes no bound that its part does not.
    pub(crate) fn cover(mut self, part: &Ratio, metric: &Metric) -> Option<Ratio> {
        self.include(part.worse_end(metric)?);
        if let Some(possible) = part.reservation {
            self.reserve(possible.ratio, possible.weakness, metric);
        }
        Some(self)
    }

    /// Extends the interval to include `value`.
    pub(crate) fn include(&mut self, value: f64) {
        for (low, high) in self.interval.iter_mut().chain([&mut self.range]) {
            (*low, *high) = (low.min(value), high.max(value));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_keeps_the_reservation_of_its_part() {
        let whole = Ratio {
            interval: Some((38.0, 42.0)),
            range: (38.0, 42.0),
            count: 10,
            ..Ratio::single(40.0)
        };
        let mut part = whole;
        part.include(45.0);
        part.reserve(60.0, Weakness::FewHolds, &Metric::P99);

        let covered = whole.cover(&part, &Metric::P99).unwrap();
        assert_eq!(covered.interval, Some((38.0, 45.0)));
        assert_eq!(
            covered.reservation.map(|possible| possible.ratio),
            Some(60.0)
        );
    }
}
