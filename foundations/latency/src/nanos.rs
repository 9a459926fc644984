//! Conversion to and from nanoseconds, which HdrHistogram's own tools expect in an interval log.

use hdrhistogram::Histogram;

use crate::{Latency, LatencyError};

impl Latency {
    /// Converts the histogram to nanoseconds. Each bucket is recorded at its midpoint, so that converting back finds
    /// the same bucket wherever the nanosecond buckets have their boundaries.
    pub fn in_nanos(&self) -> Histogram<u64> {
        let micros = &self.0;
        let mut nanos =
            Histogram::new_with_bounds(1000, Latency::HIGHEST_US * 1000, Latency::DIGITS)
                .expect("the bounds are valid");
        for step in micros.iter_recorded() {
            let lowest = micros.lowest_equivalent(step.value_iterated_to());
            let width = micros.equivalent_range(lowest);
            nanos.saturating_record_n(lowest * 1000 + width * 500, step.count_at_value());
        }
        nanos
    }

    /// Reads the histogram of a line of an interval log.
    ///
    /// # Errors
    /// As [`Latency::decode`].
    pub fn decode_logged(text: &str) -> Result<Latency, LatencyError> {
        let histogram = Latency::decode_histogram(text)?;
        // Logs of version 0.1.0 hold microseconds. The histogram's upper bound reveals the unit.
        Ok(if histogram.high() > Latency::HIGHEST_US {
            from_nanos(&histogram)
        } else {
            Latency::from_histogram(&histogram)
        })
    }
}

fn from_nanos(nanos: &Histogram<u64>) -> Latency {
    let mut latency = Latency::new();
    for step in nanos.iter_recorded() {
        let middle = nanos.median_equivalent(step.value_iterated_to());
        latency.record_micros_n(middle / 1000, step.count_at_value());
    }
    latency
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conversion_to_nanoseconds_round_trips() {
        let mut latency = Latency::new();
        for micros in (1..1048).chain([1500, 2000, 2700, 3001, 99_999, 1_234_567, 60_000_000]) {
            latency.record_micros(micros);
        }
        let read = from_nanos(&latency.in_nanos());
        assert_eq!(read.count(), latency.count());
        for step in 0..=1000 {
            let quantile = f64::from(step) / 1000.0;
            let (before, after) = (latency.quantile_ms(quantile), read.quantile_ms(quantile));
            let (before, after) = (before.unwrap(), after.unwrap());
            assert!(
                (after / before - 1.0).abs() < 0.001,
                "{before} became {after}"
            );
        }
    }
}
