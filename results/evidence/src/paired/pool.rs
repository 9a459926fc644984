//! A metric of the pooled requests of many samples, and how far it may be off by chance.
//!
//! Every metric is reduced to a quotient of two sums over the samples, whose error follows from how much the samples differ
//! (the delta method). For a percentile, that quotient is the share of requests above it, and an error of the share is turned
//! back into latencies through the pooled distribution (Woodruff's interval). The interval is therefore wide when a percentile
//! lies just below a jump, and a burst counts with all its requests, although it hits few samples.

use records::SparseLatency;

use super::sample::Sample;
use crate::metric::Metric;
use crate::ratio::student::critical_value;
use crate::scale::ROUNDING;

/// How far a value may be off, as logarithms of the factors downwards and upwards.
pub(super) type Margin = (f64, f64);

pub(super) struct Pool<'a> {
    /// The metric of all requests together. A latency is infinite if too many were not served.
    pub(super) value: f64,
    pub(super) seconds: f64,
    /// How far each sample deviates from the pooled quotient, weighted by its size.
    deviations: Vec<f64>,
    percentile: Option<Percentile<'a>>,
}

struct Percentile<'a> {
    share: f64,
    latencies: Vec<&'a SparseLatency>,
    /// The number of requests, including those that were not served.
    requests: f64,
}

impl Percentile<'_> {
    fn micros_at(&self, share: f64) -> Option<u32> {
        let rank = (share.min(1.0) * self.requests - 1e-9).ceil().max(1.0);
        SparseLatency::pooled_at_rank(&self.latencies, rank as u64)
    }
}

fn milliseconds(micros: Option<u32>) -> f64 {
    micros.map_or(f64::INFINITY, |micros| f64::from(micros) / 1000.0)
}

impl<'a> Pool<'a> {
    /// `None` without samples, or if the load does not report what the metric needs.
    pub(super) fn new<'s>(
        samples: impl IntoIterator<Item = &'s Sample<'a>>,
        metric: &Metric,
    ) -> Option<Pool<'a>>
    where
        'a: 's,
    {
        let samples = Vec::from_iter(samples);
        samples.first()?;
        let sum =
            |count: fn(&Sample<'_>) -> u64| samples.iter().map(|sample| count(sample)).sum::<u64>();
        match metric {
            Metric::Throughput => Some(Pool::of_quotient(&samples, |sample| {
                (sample.ok as f64, sample.seconds)
            })),
            Metric::Mean if sum(|sample| sample.timed.0) > sum(|sample| sample.not_served) => {
                Some(Pool::of_quotient(&samples, |sample| {
                    (sample.timed.1 + sample.timed_out, sample.timed.0 as f64)
                }))
            }
            // The mean of the few that were served would flatter the system.
            Metric::Mean => Pool::of_percentile(&samples, 0.5),
            _ => Pool::of_percentile(&samples, metric.quantile()?),
        }
    }

    fn of_quotient(samples: &[&Sample<'a>], terms: impl Fn(&Sample<'a>) -> (f64, f64)) -> Pool<'a> {
        let terms = Vec::from_iter(samples.iter().map(|sample| terms(sample)));
        let size = terms.iter().map(|term| term.1).sum::<f64>().max(1e-9);
        let value = terms.iter().map(|term| term.0).sum::<f64>() / size;
        let mean_size = size / terms.len() as f64;
        Pool {
            value,
            seconds: samples.iter().map(|sample| sample.seconds).sum(),
            deviations: Vec::from_iter(
                terms
                    .iter()
                    .map(|term| (term.0 - value * term.1) / mean_size),
            ),
            percentile: None,
        }
    }

    fn of_percentile(samples: &[&Sample<'a>], share: f64) -> Option<Pool<'a>> {
        let latencies = Vec::from_iter(
            samples
                .iter()
                .flat_map(|sample| sample.latencies.iter().copied()),
        );
        let is_reported =
            !latencies.is_empty() && samples.iter().all(|sample| sample.failed.is_some());
        if !is_reported && samples.iter().any(|sample| sample.ok > 0) {
            return None;
        }
        let up_to = |sample: &Sample<'_>, micros| {
            sample
                .latencies
                .iter()
                .map(|part| part.count_up_to(micros))
                .sum::<u64>() as f64
        };
        let requests = |sample: &Sample<'_>| up_to(sample, u32::MAX) + sample.not_served as f64;
        let percentile = Percentile {
            share,
            latencies,
            requests: samples.iter().map(|sample| requests(sample)).sum(),
        };
        let micros = percentile.micros_at(share);
        let slower = |sample: &Sample<'_>| {
            let all = requests(sample);
            (all - up_to(sample, micros.unwrap_or(u32::MAX)), all)
        };
        Some(Pool {
            value: milliseconds(micros),
            percentile: Some(percentile),
            ..Pool::of_quotient(samples, slower)
        })
    }

    pub(super) fn count(&self) -> f64 {
        self.deviations.len() as f64
    }

    fn covariance(&self, other: &Pool<'_>) -> f64 {
        let products = self.deviations.iter().zip(&other.deviations);
        products.map(|(own, other)| own * other).sum::<f64>() / (self.count() - 1.0)
    }

    /// The standard deviation of one sample. For a percentile, it is at least that of independent requests.
    fn deviation(&self) -> f64 {
        let binomial =
            |of: &Percentile<'_>| of.share * (1.0 - of.share) * self.count() / of.requests.max(1.0);
        let least = self.percentile.as_ref().map_or(0.0, binomial);
        self.covariance(self).max(least).sqrt()
    }

    /// Returns the range of `deviations` standard deviations of one sample on either side of the pooled value.
    pub(super) fn range(&self, deviations: f64) -> (f64, f64) {
        let error = deviations * self.deviation();
        if let Some(of) = &self.percentile {
            let at = |share| milliseconds(of.micros_at(share));
            return (at(of.share - error), at(of.share + error));
        }
        let factor = (error / self.value.max(f64::MIN_POSITIVE)).exp();
        (self.value / factor, self.value * factor)
    }

    /// [`Pool::range`] relative to the value, which must be finite and positive.
    pub(super) fn margin(&self, deviations: f64) -> Margin {
        let (low, high) = self.range(deviations);
        ((self.value / low).ln(), (high / self.value).ln())
    }

    /// The interval of the ratio to a pool whose samples are paired with these, which misses with the probability `error`.
    ///
    /// The margins of the two sides are combined by the method of variance estimates recovery (Zou and Donner, 2008). What
    /// the two samples of a pair have in common cancels.
    pub(super) fn paired_interval(&self, reference: &Pool<'_>, error: f64) -> (f64, f64) {
        let deviations = critical_value(error, self.count() - 1.0) / self.count().sqrt();
        if self.value.is_infinite() {
            let low = self.range(deviations).0 / reference.range(deviations).1.min(f64::MAX);
            return (low, f64::INFINITY);
        }
        let correlation =
            self.covariance(reference) / (self.deviation() * reference.deviation()).max(1e-18);
        let combine = |own: f64, other: f64| {
            if own.is_infinite() || other.is_infinite() {
                return f64::INFINITY;
            }
            let variance = own.powi(2) + other.powi(2) - 2.0 * correlation * own * other;
            (variance.max(0.0) + ROUNDING.powi(2)).sqrt().exp()
        };
        let (own, other) = (self.margin(deviations), reference.margin(deviations));
        let ratio = self.value / reference.value;
        (
            ratio / combine(own.0, other.1),
            ratio * combine(own.1, other.0),
        )
    }
}
