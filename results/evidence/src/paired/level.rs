//! The absolute value of a metric in a trial with windows.
//!
//! Nothing cancels the drift of the machine here, so the margins are wider than those of a ratio. The interval spans both the
//! short windows and the holds, until there are enough holds to stand alone.

use records::{Ops, WindowSeries};

use super::agreement::{DRIFT_EXPONENT, NOISE_DEVIATIONS};
use super::log::{HELD_PAIRS, WindowLog};
use super::outlasting::Outlasting;
use super::parts::{HOLDS, Part};
use super::pool::{Pool, ROUNDING};
use super::reading::Reading;
use super::sample::Sample;
use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::ratio::{Ratio, Weakness};

/// A good spell may make one hold better than usual by this many standard deviations of a second. In the simulation, a larger
/// number left more bounds undecided, and prevented few wrong passes.
const LUCKY_DEVIATIONS: f64 = 2.0;

/// A neighbour that takes 40 % of the machine now and then stays below this, and the margins for noise already allow for it.
const UNSTEADY_DEVIATION: f64 = 0.27;

impl WindowLog {
    /// Like [`WindowLog::reading`], but with the value under the faults in place of each ratio.
    pub fn absolute_reading(&self, metric: &Metric, ops: Ops) -> Option<Reading> {
        let mut reading = self.reading(metric, ops)?;
        if metric.is_always_absolute() {
            return Some(reading);
        }
        let level = |parts| self.level(parts, metric, ops);
        let short = level(&[Part::Faulty]).filter(|_| !self.shifts(metric));
        let (held, doubt) = (level(HOLDS), reading.choice.outlasted);
        let holds_suffice = self.pairs(WindowSeries::Held).len() >= HELD_PAIRS;
        let mut found = level(reading.sides[0]).or(held)?;
        found.estimate = self
            .pooled(reading.sides[0], metric, ops)
            .unwrap_or(found.estimate);
        if holds_suffice {
            found.interval = held?.interval;
            reading.choice.series = WindowSeries::Held;
            reading.choice.outlasted = doubt.filter(|doubt| doubt.needs_trials());
        }
        let first =
            level(&[Part::FirstHold]).filter(|_| doubt.is_some_and(Outlasting::needs_trials));
        for other in [held, first, short.filter(|_| !holds_suffice)]
            .into_iter()
            .flatten()
        {
            found.include(other.range.0);
            found.include(other.range.1);
        }
        found.include(found.estimate);
        let lacks_hold =
            held.is_none() && (doubt.is_some() || self.of(WindowSeries::Held).next().is_some());
        if self.leader_changed || lacks_hold {
            found.include(metric.worse(0.0, f64::INFINITY));
        }
        found.reserve_further(self.luck(), Weakness::FewHolds, metric);
        let requests = [self.served(ops)[0], u64::MAX];
        // The requests of short windows add nothing to a tail that is read from the holds alone.
        let counted = if holds_suffice {
            HOLDS
                .iter()
                .flat_map(|part| self.stretches(*part))
                .map(|slices| Sample::of(slices, ops).ok)
                .sum()
        } else {
            requests[0]
        };
        Some(Reading {
            ratio: Some(found.based_on([counted, u64::MAX], metric)),
            immediate: short.map(|short| short.based_on(requests, metric)),
            held: None,
            ..reading
        })
    }

    /// Returns the value without the faults, or that of the baseline if it is better, because harm may linger in later windows.
    pub(crate) fn fault_free_level(&self, metric: &Metric, ops: Ops) -> Option<Ratio> {
        let compared = self.level(self.reading(metric, ops)?.sides[1], metric, ops)?;
        let untouched = self
            .level(&[Part::Baseline], metric, ops)
            .filter(|level| metric.harm(compared.estimate / level.estimate) > 1.0);
        untouched.or(Some(compared))
    }

    /// Whether the speed varies so much without the faults that one hold may lie in a good spell, and its reference in a bad one.
    pub fn is_unsteady(&self) -> bool {
        self.deviation()
            .is_some_and(|deviation| deviation > UNSTEADY_DEVIATION)
    }

    /// The factor by which a good spell of an unsteady machine may have flattered the holds so far.
    fn luck(&self) -> Option<f64> {
        let holds = 1 + self.stretches(Part::LaterHolds).len();
        Some((LUCKY_DEVIATIONS * self.deviation()? / holds as f64).exp())
    }

    /// The standard deviation of the logarithm of the speed, over the seconds between the faults.
    fn deviation(&self) -> Option<f64> {
        let stretches = [Part::Free, Part::Rests]
            .into_iter()
            .flat_map(|part| self.stretches(part));
        let seconds = Vec::from_iter(stretches.flat_map(|slices| Sample::each(slices, Ops::All)));
        let speed = if self.fixed_rate {
            Metric::P50
        } else {
            Metric::Throughput
        };
        let logs = seconds
            .iter()
            .filter_map(|second| Some(Pool::new([second], &speed)?.value.ln()))
            .filter(|log| log.is_finite());
        let (_, variance) = moments(&Vec::from_iter(logs))?;
        Some(variance.sqrt())
    }

    fn level(&self, parts: &[Part], metric: &Metric, ops: Ops) -> Option<Ratio> {
        let stretches = parts.iter().flat_map(|part| self.stretches(*part));
        let seconds = Vec::from_iter(stretches.flat_map(|slices| Sample::each(slices, ops)));
        let pool = Pool::new(&seconds, metric).filter(|_| seconds.len() > 1)?;
        let deviations = NOISE_DEVIATIONS / pool.count().powf(DRIFT_EXPONENT);
        let (low, high) = pool.range(deviations);
        // Fewer holds may have missed the long stalls.
        let share = metric
            .quantile()
            .filter(|_| parts == HOLDS && self.pairs(WindowSeries::Held).len() >= HELD_PAIRS);
        let high = share
            .and_then(|share| Pool::ceiling(&seconds, share, deviations))
            .map_or(high, |ceiling| high.min(ceiling));
        // Only a window as a whole shows the requests that an outage at its end left unanswered.
        let value = self.pooled(parts, metric, ops)?;
        let range = (
            low.min(value) * (1.0 - ROUNDING),
            high.max(value) * (1.0 + ROUNDING),
        );
        Some(Ratio {
            interval: Some(range),
            range,
            count: seconds.len(),
            ..Ratio::single(value)
        })
    }
}
