//! Searches for the severities at which a system breaks. A worse fault may hurt less because the system detects it, so
//! the whole range is measured first, and then refined wherever two neighbours differ.

use results::{InvalidCause, SearchAnswer, SearchPoint};

const FIRST: [f64; 6] = [0.0, 0.2, 0.4, 0.6, 0.8, 1.0];

/// The resolution of the search, as a fraction of the range.
const RESOLUTION: f64 = 0.03;

/// Neighbours whose losses differ by more have a bend between them.
const BEND: f64 = 0.25;

/// The losses of throughput that the first two [`EDGES`] name.
const LOSSES: [f64; 2] = [0.1, 0.5];

const EDGES: [&str; 4] = [
    "costs 10 % of throughput",
    "costs 50 % of throughput",
    "causes an election",
    "crashes a member",
];

/// Which of the [`EDGES`] a point lies beyond.
fn crossed(point: &SearchPoint) -> [bool; 4] {
    [
        point.degradation >= Some(LOSSES[0]),
        point.degradation >= Some(LOSSES[1]),
        point.election,
        point.crash,
    ]
}

/// Returns the indices of the informative points, the mildest first. A fault that is too mild to have an effect counts
/// as no loss.
fn informative_points(points: &[SearchPoint]) -> Vec<usize> {
    let is_unfelt = |point: &SearchPoint| point.invalid_cause == Some(InvalidCause::NoEffect);
    let tells =
        |point: &SearchPoint| point.degradation.is_some() || point.crash || is_unfelt(point);
    let mut places: Vec<usize> = (0..points.len())
        .filter(|place| tells(&points[*place]))
        .collect();
    places.sort_by(|a, b| points[*a].at.total_cmp(&points[*b].at));
    places
}

/// Returns candidate severities, the most informative first. Some may have been measured already.
pub(super) fn candidates(points: &[SearchPoint]) -> impl Iterator<Item = f64> + use<> {
    let mut gaps = Vec::new();
    for pair in informative_points(points).windows(2) {
        let (milder, worse) = (&points[pair[0]], &points[pair[1]]);
        let bends = milder
            .degradation
            .zip(worse.degradation)
            .is_some_and(|(a, b)| (a - b).abs() > BEND);
        if worse.at - milder.at > RESOLUTION && (bends || crossed(milder) != crossed(worse)) {
            gaps.push((worse.at - milder.at, milder.at.midpoint(worse.at)));
        }
    }
    gaps.sort_by(|a, b| b.0.total_cmp(&a.0));
    FIRST
        .into_iter()
        .chain(gaps.into_iter().map(|(_, middle)| middle))
}

pub(super) fn answers(points: &[SearchPoint]) -> Vec<SearchAnswer> {
    let places = informative_points(points);
    let answer = |(edge, words)| {
        let first = places
            .iter()
            .position(|place| crossed(&points[*place])[edge]);
        // The absence of a loss is reported, but elections and crashes are named only if there were any.
        (edge < 2 || first.is_some()).then(|| SearchAnswer {
            question: format!("mildest severity that {words}"),
            missed: None,
            limit: None,
            found: first.map(|first| places[first]),
            beyond: first.and_then(|first| Some(places[first.checked_sub(1)?])),
        })
    };
    EDGES.into_iter().enumerate().filter_map(answer).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::MAX_POINTS;

    #[test]
    fn edges_are_found_although_worse_faults_hurt_less() {
        let mut points: Vec<SearchPoint> = Vec::new();
        while points.len() < MAX_POINTS {
            let at = candidates(&points)
                .find(|at| points.iter().all(|point| point.at != *at))
                .unwrap();
            let (election, crash) = (at > 0.67, at > 0.93);
            let lost = if election { 0.05 } else { 2.0 * (at - 0.22) };
            let invalid_cause = (at < 0.22).then_some(InvalidCause::NoEffect);
            let degradation = (!crash && invalid_cause.is_none()).then_some(lost);
            points.push(SearchPoint {
                at,
                election,
                crash,
                degradation,
                invalid_cause,
                ..SearchPoint::default()
            });
        }
        let answers = answers(&points);
        assert_eq!(answers.len(), 4);
        for (answer, edge) in answers.iter().zip([0.27, 0.47, 0.67, 0.93]) {
            let [low, high] = [answer.beyond, answer.found].map(|place| points[place.unwrap()].at);
            assert!(
                (low..high).contains(&edge) && high - low < 0.051,
                "{answer:?}: {low} to {high}"
            );
        }
    }
}
