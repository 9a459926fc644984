//! Converts cumulative counts and mean latencies to values since the previous line.

use std::collections::BTreeMap;

/// A mean is left out if the rounding of the printed ones could change it by more than this share.
const MAX_UNCERTAINTY: f64 = 0.05;

/// The count and the mean latency of the operations with one name.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Counted {
    pub(super) count: f64,
    /// The mean latency in milliseconds.
    pub(super) mean: Option<f64>,
}

/// The latest cumulative values for each name.
#[derive(Debug, Default)]
pub(super) struct SinceStart(BTreeMap<String, Counted>);

impl SinceStart {
    /// Returns the operations since the last line of this name. The printed mean may be off by `rounding` milliseconds.
    pub(super) fn added(&mut self, name: &str, now: Counted, rounding: f64) -> Counted {
        let before = self.0.insert(name.to_owned(), now);
        // A restarted program counts from zero.
        let Some(before) = before.filter(|before| before.count <= now.count) else {
            return now;
        };
        let count = now.count - before.count;
        let took = now.mean.zip(before.mean);
        let took = took.map(|(mean, earlier)| mean * now.count - earlier * before.count);
        let uncertainty = rounding * (now.count + before.count);
        let took = took.filter(|took| count > 0.0 && uncertainty <= took * MAX_UNCERTAINTY);
        Counted {
            count,
            mean: took.map(|took| took / count),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derives_a_mean_only_with_enough_precision() {
        let mut since_start = SinceStart::default();
        let mut added = |count, mean| {
            let now = Counted {
                count,
                mean: Some(mean),
            };
            let added = since_start.added("READ", now, 0.0005);
            (added.count, added.mean)
        };
        assert_eq!(added(1000.0, 1.0), (1000.0, Some(1.0)));
        assert_eq!(added(1100.0, 2.0), (100.0, Some(12.0)));
        assert_eq!(added(1100.0, 2.0), (0.0, None));
        assert_eq!(added(1101.0, 2.0), (1.0, None));
        assert_eq!(added(7.0, 3.0), (7.0, Some(3.0)));
    }
}
