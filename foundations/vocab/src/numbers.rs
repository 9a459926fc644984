//! Summarises and rounds measured numbers.

/// The median and range of the values of several trials. An infinite latency means that requests were not served.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct MedianRange {
    /// The middle value, or the mean of the two middle values.
    pub median: f64,
    /// The smallest of the values.
    pub min: f64,
    /// The largest of the values.
    pub max: f64,
    /// The number of values.
    pub count: usize,
}

impl MedianRange {
    /// Summarises `values`, ignoring NaNs. Returns `None` if no value remains.
    pub fn of(values: impl IntoIterator<Item = f64>) -> Option<MedianRange> {
        let mut sorted: Vec<f64> = values.into_iter().filter(|value| !value.is_nan()).collect();
        sorted.sort_by(f64::total_cmp);
        Some(MedianRange {
            median: quantile(&sorted, 0.5)?,
            min: *sorted.first()?,
            max: *sorted.last()?,
            count: sorted.len(),
        })
    }
}

/// Returns a quantile of sorted values, with linear interpolation.
pub fn quantile(sorted: &[f64], at: f64) -> Option<f64> {
    let last = sorted.len().checked_sub(1)?;
    let position = at.clamp(0.0, 1.0) * last as f64;
    let (low, high) = (position.floor() as usize, position.ceil() as usize);
    let part = position - low as f64;
    let (low, high) = (sorted[low], sorted[high]);
    // With infinite values, interpolating would give NaN in these two cases.
    let between = if low == high || part == 0.0 {
        low
    } else {
        low + (high - low) * part
    };
    Some(between)
}

/// Formats a value with about three significant digits, which is the precision of latencies.
pub fn significant(value: f64) -> String {
    match value.abs() {
        size if size >= 100.0 => format!("{value:.0}"),
        size if size >= 10.0 => format!("{value:.1}"),
        size if size >= 1.0 => format!("{value:.2}"),
        _ => format!("{value:.3}"),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_median_is_the_middle() {
        assert_eq!(MedianRange::of([3.0, 1.0, 2.0]).unwrap().median, 2.0);
        assert_eq!(MedianRange::of([4.0, 1.0, 2.0, 3.0]).unwrap().median, 2.5);
        assert_eq!(MedianRange::of([f64::NAN, 7.0]).unwrap().count, 1);
        assert_eq!(MedianRange::of([]), None);
        let never = f64::INFINITY;
        assert_eq!(MedianRange::of([never, 1.0, never]).unwrap().median, never);
        assert_eq!(MedianRange::of([never, 1.0, 2.0]).unwrap().median, 2.0);
        assert_eq!(MedianRange::of([1.0, never]).unwrap().median, never);
    }

    proptest! {
        #[test]
        fn order_does_not_matter_and_the_median_lies_within(
            values in proptest::collection::vec(-1e9f64..1e9, 1..20)
        ) {
            let spread = MedianRange::of(values.clone()).unwrap();
            prop_assert!(spread.min <= spread.median && spread.median <= spread.max);
            prop_assert_eq!(Some(spread), MedianRange::of(values.into_iter().rev()));
        }
    }
}
