//! A distribution that is small enough to keep for every second of a trial.

use crate::Latency;

/// The latencies that occurred, in microseconds, with their counts.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SparseLatency {
    /// Each latency in ascending order, with its cumulative count of requests.
    cumulative: Vec<(u32, u32)>,
    total_micros: f64,
}

impl SparseLatency {
    /// Each latency with its count, in ascending order.
    pub fn counts(&self) -> impl Iterator<Item = (u32, u32)> {
        let mut before = 0;
        let steps = self.cumulative.iter();
        steps.map(move |&(micros, up_to)| (micros, up_to - std::mem::replace(&mut before, up_to)))
    }

    /// Builds a distribution from latencies and their counts, in any order. The latencies are rounded by at most 0.5 %.
    pub fn from_counts(mut counts: Vec<(u32, u32)>) -> SparseLatency {
        for (micros, _) in &mut counts {
            *micros = round(*micros);
        }
        SparseLatency::unrounded(counts)
    }

    /// Keeps all the digits of a full distribution.
    pub fn exact(latency: &Latency) -> SparseLatency {
        let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
        let steps = latency.histogram().iter_recorded();
        let counts = steps.map(|step| {
            (
                narrow(step.value_iterated_to()),
                narrow(step.count_at_value()),
            )
        });
        SparseLatency::unrounded(counts.collect())
    }

    fn unrounded(mut counts: Vec<(u32, u32)>) -> SparseLatency {
        counts.sort_unstable();
        let (mut sparse, mut up_to) = (SparseLatency::default(), 0_u32);
        for (micros, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
            up_to = up_to.saturating_add(count);
            sparse.total_micros += f64::from(micros) * f64::from(count);
            match sparse.cumulative.last_mut() {
                Some(last) if last.0 == micros => last.1 = up_to,
                _ => sparse.cumulative.push((micros, up_to)),
            }
        }
        sparse
    }

    /// Adds all requests of `other`.
    pub fn merge(&mut self, other: &SparseLatency) {
        *self = SparseLatency::unrounded(self.counts().chain(other.counts()).collect());
    }

    /// Adds these requests to a full distribution.
    pub fn add_to(&self, latency: &mut Latency) {
        self.add_weighted_to(latency, 1);
    }

    /// Adds each of these requests to a full distribution as if it had occurred `weight` times.
    pub fn add_weighted_to(&self, latency: &mut Latency, weight: u64) {
        for (micros, count) in self.counts() {
            latency.record_micros_n(micros.into(), u64::from(count) * weight);
        }
    }

    /// Returns a quantile in milliseconds, if `not_served` further requests count as infinitely slow. It is `None` without any
    /// requests.
    pub fn quantile_ms(&self, quantile: f64, not_served: u64) -> Option<f64> {
        let total = self.count().saturating_add(not_served);
        let rank = ((quantile * total as f64).ceil() as u64).max(1);
        let place = self
            .cumulative
            .partition_point(|step| u64::from(step.1) < rank);
        let step = self.cumulative.get(place);
        (total > 0).then(|| step.map_or(f64::INFINITY, |step| f64::from(step.0) / 1000.0))
    }

    /// Removes the requests that took longer than `micros`, and returns them.
    pub fn split_off(&mut self, micros: u32) -> SparseLatency {
        if self.count_up_to(micros) == self.count() {
            return SparseLatency::default();
        }
        let (kept, longer) = self.counts().partition(|(latency, _)| *latency <= micros);
        *self = SparseLatency::unrounded(kept);
        SparseLatency::unrounded(longer)
    }

    /// The number of requests.
    pub fn count(&self) -> u64 {
        self.cumulative.last().map_or(0, |last| last.1.into())
    }

    /// The number of requests that took at most `micros`.
    pub fn count_up_to(&self, micros: u32) -> u64 {
        let steps = self.cumulative.partition_point(|step| step.0 <= micros);
        self.cumulative[..steps]
            .last()
            .map_or(0, |last| last.1.into())
    }

    /// The sum of all latencies in milliseconds.
    pub fn total_ms(&self) -> f64 {
        self.total_micros / 1000.0
    }

    /// The latency at `rank`, counted from 1, among the requests of all `parts`; `None` if they have fewer requests.
    pub fn pooled_at_rank(parts: &[&SparseLatency], rank: u64) -> Option<u32> {
        let reaches = |micros| {
            parts
                .iter()
                .map(|part| part.count_up_to(micros))
                .sum::<u64>()
                >= rank
        };
        let longest = parts
            .iter()
            .filter_map(|part| part.cumulative.last())
            .max()?;
        let (mut low, mut high) = (0, Some(longest.0).filter(|micros| reaches(*micros))?);
        while low < high {
            let middle = u32::midpoint(low, high);
            if reaches(middle) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        Some(high)
    }
}

/// Rounds to a multiple of 1, 2, 5, 10, 20, … that is at most a hundredth of the value.
fn round(micros: u32) -> u32 {
    let micros = micros.clamp(Latency::LOWEST_US as u32, Latency::HIGHEST_US as u32);
    let unit = 10_u32.pow(micros.ilog10().saturating_sub(2));
    let step = match micros / unit {
        ..200 => unit,
        200..500 => 2 * unit,
        _ => 5 * unit,
    };
    (micros + step / 2) / step * step
}

impl From<&Latency> for SparseLatency {
    fn from(latency: &Latency) -> SparseLatency {
        SparseLatency::from_counts(SparseLatency::exact(latency).counts().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounding_is_small_and_stable() {
        for micros in (1..60_000_000).step_by(97) {
            let rounded = round(micros);
            assert!(200 * rounded.abs_diff(micros) <= micros, "{micros}");
            assert_eq!(round(rounded), rounded);
        }
    }

    #[test]
    fn ranks_span_all_parts() {
        let [fast, mut mixed] =
            [vec![(100, 8)], vec![(9000, 1), (200, 1)]].map(SparseLatency::from_counts);
        let at = |rank| SparseLatency::pooled_at_rank(&[&fast, &mixed], rank);
        assert_eq!(
            [8, 9, 10, 11].map(at),
            [Some(100), Some(200), Some(9000), None]
        );
        assert_eq!(Vec::from_iter(mixed.split_off(200).counts()), [(9000, 1)]);
        mixed.merge(&fast);
        assert_eq!(
            (Vec::from_iter(mixed.counts()), mixed.total_ms()),
            (vec![(100, 8), (200, 1)], 1.0)
        );
    }
}
