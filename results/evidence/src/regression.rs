//! The slope that several groups of points have in common.

/// Fits one slope to how the points `[x, y]` vary within their groups. Returns zero if they show none.
///
/// This is ridge regression: a slope that rests on few points, or on hardly any change of `x`, shrinks towards zero.
pub(crate) fn slope_within(groups: impl Iterator<Item = Vec<[f64; 2]>>) -> f64 {
    let (mut squares, mut products, mut noise, mut freedom) = (0.0, 0.0, 0.0, 0.0);
    for mut points in groups {
        points.retain(|[x, y]| (x + y).is_finite());
        let count = points.len() as f64;
        let means = [0, 1].map(|axis| points.iter().map(|point| point[axis]).sum::<f64>() / count);
        for point in &points {
            let [x, y] = [0, 1].map(|axis| point[axis] - means[axis]);
            squares += x * x;
            products += x * y;
            noise += y * y;
        }
        freedom += (count - 1.0).max(0.0);
    }
    let slope: f64 = products / (squares + noise / freedom);
    if slope.is_finite() { slope } else { 0.0 }
}
