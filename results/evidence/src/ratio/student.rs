//! Student's t distribution, on which the intervals of means rest.

use std::f64::consts::{FRAC_2_PI, FRAC_PI_2};

/// With more degrees of freedom the critical values no longer change in their third digit.
const MAX_DEGREES_OF_FREEDOM: f64 = 1000.0;

/// The value that |t| exceeds with the probability `error`. A fraction of a degree of freedom is dropped, which errs on the
/// side of a wider interval.
pub fn critical_value(error: f64, freedom: f64) -> f64 {
    let freedom = (freedom + 1e-9).clamp(1.0, MAX_DEGREES_OF_FREEDOM) as u32;
    let (mut low, mut high) = (0.0, FRAC_PI_2);
    for _ in 0..50 {
        let middle = f64::midpoint(low, high);
        if probability_within(middle, freedom) < 1.0 - error {
            low = middle;
        } else {
            high = middle;
        }
    }
    high.tan() * f64::from(freedom).sqrt()
}

/// The mean and the variance of two values or more.
pub fn moments(values: &[f64]) -> Option<(f64, f64)> {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let squares: f64 = values.iter().map(|value| (value - mean).powi(2)).sum();
    (values.len() > 1).then(|| (mean, squares / (count - 1.0)))
}

/// Half the width of the interval of the mean of independent values.
pub(crate) fn half_width(values: &[f64], error: f64) -> Option<f64> {
    let (count, (_, variance)) = (values.len() as f64, moments(values)?);
    Some(critical_value(error, count - 1.0) * (variance / count).sqrt())
}

/// The degrees of freedom of a sum of variances, each with its own, by Satterthwaite's approximation.
pub(crate) fn satterthwaite_freedom(parts: [(f64, f64); 2]) -> f64 {
    let [(variance_a, freedom_a), (variance_b, freedom_b)] = parts;
    let freedom = (variance_a + variance_b).powi(2)
        / (variance_a.powi(2) / freedom_a + variance_b.powi(2) / freedom_b);
    // If both variances are zero, `freedom` is NaN, which `max` ignores.
    freedom.max(freedom_a.min(freedom_b))
}

/// The probability that |t| is at most tan(`angle`) × √`freedom`, by the finite series of Abramowitz and Stegun, 26.7.3 and 26.7.4.
fn probability_within(angle: f64, freedom: u32) -> f64 {
    let (sin, cos) = angle.sin_cos();
    let odd = freedom % 2;
    let (mut sum, mut term) = (0.0, if odd == 1 { cos } else { 1.0 });
    for power in (odd..freedom - 1).step_by(2) {
        sum += term;
        term *= cos * cos * f64::from(power + 1) / f64::from(power + 2);
    }
    match odd {
        1 => FRAC_2_PI * (angle + sin * sum),
        _ => sin * sum,
    }
}

/// Welch's interval of the difference between the means.
pub(crate) fn difference(values: &[f64], references: &[f64], error: f64) -> Option<(f64, f64)> {
    let part = |values: &[f64]| {
        let ((mean, variance), count) = (moments(values)?, values.len() as f64);
        Some((mean, (variance / count, count - 1.0)))
    };
    let ((old, of_old), (new, of_new)) = (part(references)?, part(values)?);
    let half = critical_value(error, satterthwaite_freedom([of_old, of_new]))
        * (of_old.0 + of_new.0).sqrt();
    Some((new - old - half, new - old + half))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn critical_values_are_those_of_the_tables() {
        for (error, freedom, expected) in [
            (0.05, 1.0, 12.706),
            (0.05, 2.0, 4.303),
            (0.05, 5.9, 2.571),
            (0.05, 30.0, 2.042),
            (0.01, 9.0, 3.250),
            (0.001, 4.0, 8.610),
            (0.05, f64::INFINITY, 1.962),
        ] {
            let found = critical_value(error, freedom);
            assert!((found - expected).abs() < 0.001, "{freedom}: {found}");
        }
    }
}
