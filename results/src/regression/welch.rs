//! Welch's interval for the ratio of two geometric means. Trials of two runs are not paired, and too few for a bootstrap.

/// The 97.5th percentile of Student's t from so many degrees of freedom on.
const STUDENT: [(f64, f64); 13] = [
    (1.0, 12.706),
    (2.0, 4.303),
    (3.0, 3.182),
    (4.0, 2.776),
    (5.0, 2.571),
    (6.0, 2.447),
    (7.0, 2.365),
    (8.0, 2.306),
    (10.0, 2.228),
    (14.0, 2.145),
    (20.0, 2.086),
    (30.0, 2.042),
    (60.0, 2.0),
];

/// The mean and the variance of the logarithms; `None` unless there are two values or more, all positive and finite.
pub(super) fn log_moments(values: &[f64]) -> Option<(f64, f64)> {
    let count = values.len() as f64;
    let mean = values.iter().map(|value| value.ln()).sum::<f64>() / count;
    let squares: f64 = values.iter().map(|value| (value.ln() - mean).powi(2)).sum();
    (count > 1.0 && mean.is_finite()).then(|| (mean, squares / (count - 1.0)))
}

/// The 95 % interval of `after` / `before`.
pub(super) fn interval(before: &[f64], after: &[f64]) -> Option<(f64, f64)> {
    let part = |values: &[f64]| {
        let ((mean, variance), count) = (log_moments(values)?, values.len() as f64);
        Some((
            mean,
            variance / count,
            (variance / count).powi(2) / (count - 1.0),
        ))
    };
    let (before, after) = (part(before)?, part(after)?);
    let variance = before.1 + after.1;
    let freedom = variance.powi(2) / (before.2 + after.2) + 1e-9;
    let (_, t) = STUDENT
        .into_iter()
        .rfind(|(from, _)| *from <= freedom)
        .unwrap_or(STUDENT[0]);
    let (middle, half) = (after.0 - before.0, t * variance.sqrt());
    Some(((middle - half).exp(), (middle + half).exp()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_students_interval_of_the_logarithms() {
        // A difference of 3, with a standard error of √(2/3) and four degrees of freedom.
        let (low, high) = interval(
            &[1.0, 2.0, 3.0].map(f64::exp),
            &[4.0, 5.0, 6.0].map(f64::exp),
        )
        .unwrap();
        assert!((low.ln() - 0.733).abs() < 1e-3 && (high.ln() - 5.267).abs() < 1e-3);
        assert_eq!(interval(&[2.0; 2], &[2.0; 2]), Some((1.0, 1.0)));
        for none in [&[1.0][..], &[1.0, 0.0], &[1.0, f64::INFINITY]] {
            assert_eq!(interval(&[1.0, 2.0], none), None);
        }
    }
}
