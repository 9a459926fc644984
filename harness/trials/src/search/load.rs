//! Searches for the highest rate, or the fewest clients, that meet a goal. It measures a few distant points, and then
//! bisects.
//!
//! A busy machine makes a good load look bad far more often than the reverse. So the answer is the best load that met the goal
//! once, and its neighbour must fail twice.

use std::num::NonZeroU32;

use results::{SearchAnswer, SearchPoint};
use workloads::LoadGoal;

/// The first point of a search for a rate. It is a closed loop, which establishes the scale.
pub(super) const CLOSED_LOOP: f64 = 0.0;

/// The first rates, as fractions of the closed loop's throughput.
const FIRST_RATES: [f64; 3] = [0.1, 0.4, 1.0];

/// The lowest fraction that is tried. If even that misses the goal, the latency does not come from queueing.
const MIN_RATE_SHARE: f64 = 0.002;

/// The ratio between the answer and its neighbour at which a search ends.
const RATE_RESOLUTION: f64 = 1.06;
const CLIENT_RESOLUTION: f64 = 1.25;

const NEAR_MAXIMUM: f64 = 0.95;

/// The share of the offered rate that a target must serve to sustain that rate.
const MIN_SERVED_SHARE: f64 = 0.99;

/// [`LoadGoal::NoQueue`] allows a p99 of up to this multiple of the lowest one in an open loop.
const MAX_P99_GROWTH: f64 = 2.0;

/// Above this fraction of the closed loop's throughput, requests of an open loop often find all clients busy.
const CLIENTS_BUSY: f64 = 0.75;

/// A target whose median latency has grown by no more than this factor has no queue to speak of.
const NO_QUEUE: f64 = 1.25;

pub(super) fn next(goal: LoadGoal, points: &[SearchPoint]) -> Option<f64> {
    let tried = |at: f64| points.iter().filter(|point| point.at == at).count();
    let (first, apart): (Vec<f64>, _) = match (goal.max_clients(), points.first()) {
        (Some(most), _) => {
            let quarters = (0..16)
                .rev()
                .map(|power| most.get() >> (2 * power))
                .filter(|clients| *clients > 0);
            (quarters.map(f64::from).collect(), CLIENT_RESOLUTION)
        }
        (None, None) => return Some(CLOSED_LOOP),
        (None, Some(closed)) if closed.rps == 0.0 => return None,
        (None, Some(closed)) => (
            FIRST_RATES.map(|part| (part * closed.rps).ceil()).into(),
            RATE_RESOLUTION,
        ),
    };
    if let Some(at) = first.into_iter().find(|at| tried(*at) == 0) {
        return Some(at);
    }
    let SearchAnswer { found, beyond, .. } = answer(goal, points);
    match (
        found.map(|place| points[place].at),
        beyond.map(|place| points[place].at),
    ) {
        (Some(found), Some(beyond)) => {
            let middle = (found * beyond).sqrt().round();
            let is_wide = found.max(beyond) > found.min(beyond) * apart && tried(middle) == 0;
            is_wide
                .then_some(middle)
                .or((tried(beyond) == 1).then_some(beyond))
        }
        _ if goal.max_clients().is_some() => None,
        (Some(found), None) => Some((found * 1.25).ceil()),
        (None, _) => {
            let lowest = points[1..].iter().map(|point| point.at).reduce(f64::min)?;
            let lower = Some((lowest / 4.0).floor())
                .filter(|lower| *lower >= (points[0].rps * MIN_RATE_SHARE).max(1.0));
            lower.or((tried(lowest) == 1).then_some(lowest))
        }
    }
}

pub(super) fn answer(goal: LoadGoal, points: &[SearchPoint]) -> SearchAnswer {
    let mut best_first: Vec<usize> = (0..points.len())
        .filter(|place| points[*place].at != CLOSED_LOOP)
        .collect();
    best_first.sort_by(|a, b| points[*a].at.total_cmp(&points[*b].at));
    if goal.max_clients().is_none() {
        best_first.reverse();
    }
    let found = best_first
        .iter()
        .copied()
        .find(|place| meets(goal, &points[*place], points));
    let better = |found: usize| {
        best_first
            .iter()
            .copied()
            .take_while(|place| points[*place].at != points[found].at)
            .last()
    };
    // With more clients than needed, throughput may well fall again.
    let missed = |found: usize| {
        let is_missed =
            |point: &SearchPoint| point.at <= points[found].at && !meets(goal, point, points);
        best_first
            .iter()
            .copied()
            .rfind(|place| goal.max_clients().is_none() && is_missed(&points[*place]))
    };
    let question = match goal.max_clients() {
        Some(most) => format!("{goal} (up to {most})"),
        None => goal.to_string(),
    };
    SearchAnswer {
        question,
        found,
        beyond: found.and_then(better),
        missed: found.and_then(missed),
        limit: None,
    }
}

/// Returns a note if the answer is limited by the number of clients instead of the target. `clients` applies to a search
/// for a rate.
pub(super) fn own_limit(
    goal: LoadGoal,
    clients: NonZeroU32,
    points: &[SearchPoint],
    answer: &SearchAnswer,
) -> Option<String> {
    let found = &points[answer.found?];
    if let Some(most) = goal.max_clients() {
        return (found.at * CLIENT_RESOLUTION > f64::from(most.get())).then(|| {
            format!("`up_to` may be the limit: no more than {most} clients were tried, so raise it to see whether the target does more")
        });
    }
    // No open loop gets more answers than the same clients do when they never pause.
    let closed = points.first().filter(|point| point.invalid.is_none())?;
    let edge = answer.beyond.map_or(found, |place| &points[place]);
    if edge.at < CLIENTS_BUSY * closed.rps {
        return None;
    }
    let is_met_when_busy = meets(goal, closed, points);
    let valid = points.iter().filter(|point| point.invalid.is_none());
    let fastest = valid.filter_map(|point| point.p50_ms).reduce(f64::min);
    let is_as_fast = closed
        .p50_ms
        .zip(fastest)
        .is_some_and(|(busy, idle)| busy <= NO_QUEUE * idle);
    let is_about_latency = !matches!(goal, LoadGoal::LeaderCpu(_));
    if is_as_fast && (is_met_when_busy || is_about_latency) {
        return Some(format!(
            "`clients` is the limit, not the target, which answers as fast as ever with {clients} requests in flight: raise `workload.clients`"
        ));
    }
    is_met_when_busy.then(|| {
        format!(
            "`clients` may be the limit: the target still meets the goal with {clients} requests in flight, so raise \
             `workload.clients` to see whether it handles more"
        )
    })
}

fn meets(goal: LoadGoal, point: &SearchPoint, all: &[SearchPoint]) -> bool {
    let (None, Some(p99)) = (&point.invalid, point.p99_ms) else {
        return false;
    };
    let valid = || {
        all.iter()
            .filter(|other| other.invalid.is_none() && other.at != CLOSED_LOOP)
    };
    // The square root allows for random arrivals.
    let is_carried = point.rps >= MIN_SERVED_SHARE * point.at - point.at.sqrt();
    match goal {
        LoadGoal::P99(bound) => is_carried && p99 <= bound.as_secs_f64() * 1e3,
        LoadGoal::NoQueue {} => {
            is_carried
                && valid()
                    .filter_map(|other| other.p99_ms)
                    .all(|other| p99 <= MAX_P99_GROWTH * other)
        }
        LoadGoal::LeaderCpu(share) => {
            is_carried
                && point
                    .leader_cpu
                    .is_some_and(|used| used <= share.fraction())
        }
        LoadGoal::MaxCpu { .. } => point
            .leader_cpu
            .is_some_and(|used| valid().all(|other| other.leader_cpu <= Some(used / NEAR_MAXIMUM))),
        LoadGoal::MaxThroughput { .. } => {
            valid().all(|other| point.rps >= other.rps * NEAR_MAXIMUM)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::MAX_POINTS;

    /// The answer and its neighbour for a queue that serves 10,000/s, with a p99 of 1 ms when idle, which 100 clients fill.
    /// One trial may be spoilt.
    fn search(goal: &str, spoilt: usize) -> [Option<f64>; 2] {
        let goal: LoadGoal = serde_json::from_str(goal).unwrap();
        let mut points = Vec::new();
        while let Some(at) = next(goal, &points).filter(|_| points.len() < MAX_POINTS) {
            let rps = match goal.max_clients() {
                None if at == CLOSED_LOOP => 8000.0,
                None => at.min(9999.0),
                Some(_) => at.min(100.0) * 99.0,
            };
            let p99_ms = (points.len() != spoilt).then_some(1.0 / (1.0 - rps / 1e4));
            points.push(SearchPoint {
                at,
                rps,
                p99_ms,
                leader_cpu: Some((rps / 5e3).min(1.0)),
                ..SearchPoint::default()
            });
        }
        let answer = answer(goal, &points);
        [answer.found, answer.beyond].map(|place| Some(points[place?].at))
    }

    #[test]
    fn the_interval_holds_the_true_edge_even_if_a_trial_is_spoilt() {
        for (goal, edge) in [
            (r#"{"p99": "10ms"}"#, 9000.0),
            (r#"{"p99": "1.02ms"}"#, 196.0),
            (r#"{"no_queue": {}}"#, 5400.0),
            (r#"{"leader_cpu": "75%"}"#, 3750.0),
            (r#"{"max_cpu": {}}"#, 48.0),
            (r#"{"max_throughput": {}}"#, 95.0),
        ] {
            for spoilt in 2..=MAX_POINTS {
                let [found, beyond] = search(goal, spoilt).map(Option::unwrap);
                let (low, high) = (found.min(beyond), found.max(beyond));
                assert!(
                    (low..=high).contains(&edge) && high / low <= 1.25,
                    "{goal}, {spoilt}: {low} to {high}"
                );
            }
        }
    }

    #[test]
    fn unreachable_bound_has_no_answer() {
        assert_eq!(search(r#"{"p99": "500us"}"#, MAX_POINTS), [None, None]);
    }

    /// Returns the note on the answer for a target that takes 50 ms per request, and serves `at_once` requests
    /// concurrently.
    fn limit(goal: &str, clients: u32, at_once: f64) -> String {
        let goal: LoadGoal = serde_json::from_str(goal).unwrap();
        let mut points = Vec::new();
        while let Some(at) = next(goal, &points).filter(|_| points.len() < MAX_POINTS) {
            let is_closed = goal.max_clients().is_some() || at == CLOSED_LOOP;
            let in_flight = goal.max_clients().map_or(f64::from(clients), |_| at);
            let most = in_flight.min(at_once) * 20.0;
            let (rps, ms) = match is_closed {
                true => (most, 1e3 * in_flight / most),
                false if at < 0.95 * most => (at, 50.0),
                false => (at.min(most), 2000.0),
            };
            points.push(SearchPoint {
                at,
                rps,
                p50_ms: Some(ms),
                p99_ms: Some(ms),
                leader_cpu: Some(rps / 400.0),
                ..SearchPoint::default()
            });
        }
        let answer = answer(goal, &points);
        assert!(answer.found.is_some(), "{goal}");
        own_limit(goal, NonZeroU32::new(clients).unwrap(), &points, &answer).unwrap_or_default()
    }

    #[test]
    fn notes_when_the_clients_limit_the_answer() {
        for (goal, clients, at_once, expected) in [
            (r#"{"p99": "100ms"}"#, 16, 1000.0, "`clients` is the limit"),
            (r#"{"no_queue": {}}"#, 16, 1000.0, "`clients` is the limit"),
            (
                r#"{"leader_cpu": "90%"}"#,
                16,
                1000.0,
                "`clients` is the limit",
            ),
            (
                r#"{"p99": "100ms"}"#,
                16,
                10.0,
                "`clients` may be the limit",
            ),
            (
                r#"{"max_throughput": {"up_to": 64}}"#,
                16,
                1000.0,
                "`up_to` may be the limit",
            ),
            // Here the target is the limit.
            (r#"{"p99": "100ms"}"#, 256, 10.0, ""),
            (r#"{"leader_cpu": "70%"}"#, 16, 1000.0, ""),
            (r#"{"max_throughput": {"up_to": 64}}"#, 16, 10.0, ""),
        ] {
            let said = limit(goal, clients, at_once);
            assert!(
                said.starts_with(expected) && said.is_empty() == expected.is_empty(),
                "{goal}, {clients}, {at_once}: {said}"
            );
        }
    }
}
