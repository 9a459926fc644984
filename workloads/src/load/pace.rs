use std::time::Duration;

use rand::SeedableRng;
use rand::distr::Distribution;
use rand::rngs::Xoshiro256PlusPlus;
use rand_distr::Exp1;
use vocab::time::Monotonic;
use vocab::units::Rate;

use super::rate_profile::RateProfile;
use crate::spec::{Arrivals, Mode, RateChange, Workload};

/// An open-loop request counts as late if it is sent more than this long after it was due.
const MAX_SEND_DELAY: Duration = Duration::from_millis(1);

/// Decides when requests are due.
#[derive(Debug)]
pub(crate) struct Pace {
    /// The arrival times of the open loop; without it a request is due whenever a client is free.
    schedule: Option<ArrivalSchedule>,
    /// How long a request may wait for a free client.
    max_wait: Duration,
    /// The mean think time, and the random number generator for think times.
    think: Option<(Duration, Xoshiro256PlusPlus)>,
    /// A fixed pause that is added to every think time.
    rest: Duration,
}

impl Pace {
    pub(crate) fn new(workload: &Workload, start: Monotonic, seed: u64) -> Pace {
        // The unmodified seed generates the requests. Times use other seeds, so that they are not correlated with the keys.
        let schedule = match workload.mode {
            Mode::Closed {} => None,
            Mode::Open { rate, arrivals } => Some(ArrivalSchedule::new(
                start,
                rate,
                arrivals,
                &workload.rate_changes,
                !seed,
            )),
        };
        Pace {
            schedule,
            max_wait: workload.timeout.duration(),
            rest: Duration::ZERO,
            think: workload
                .think
                .map(|mean| (mean.duration(), Xoshiro256PlusPlus::seed_from_u64(!seed))),
        }
    }

    pub(crate) fn with_rest(self, rest: Duration) -> Pace {
        Pace { rest, ..self }
    }

    pub(crate) fn thinks(&self) -> bool {
        self.think.is_some()
    }

    /// How long a client waits before its next request: exponentially distributed, so that clients do not keep in step.
    pub(crate) fn think_time(&mut self) -> Duration {
        self.think
            .as_mut()
            .map_or(Duration::ZERO, |(mean, random)| {
                self.rest + mean.mul_f64(Exp1.sample(random))
            })
    }

    /// Takes the next request if it is due, and returns the time from which its latency is measured.
    pub(crate) fn take(&mut self, now: Monotonic) -> Option<Monotonic> {
        let Some(schedule) = &mut self.schedule else {
            return Some(now);
        };
        let due = Some(schedule.next()).filter(|due| *due <= now)?;
        schedule.advance();
        Some(due)
    }

    /// Makes every request overdue as soon as it is due, for the end of the load.
    pub(crate) fn stop_waiting(&mut self) {
        self.max_wait = Duration::ZERO;
    }

    /// Whether the next request waited for a free client for too long.
    pub(crate) fn is_overdue(&self, now: Monotonic) -> bool {
        self.next()
            .is_some_and(|next| self.waited_too_long(next, now))
    }

    pub(super) fn waited_too_long(&self, due: Monotonic, now: Monotonic) -> bool {
        now.since(due) > self.max_wait
    }

    /// Estimates how many requests are due and have not been taken.
    pub(super) fn backlog(&self, now: Monotonic) -> f64 {
        self.schedule.as_ref().map_or(0.0, |schedule| {
            now.since(schedule.next()).as_nanos() as f64 / schedule.distance
        })
    }

    /// Whether a client sends its next request as soon as the one before is answered.
    pub(crate) fn is_closed(&self) -> bool {
        self.schedule.is_none()
    }

    /// Returns when the next request is due, or `None` in a closed loop.
    pub(crate) fn next(&self) -> Option<Monotonic> {
        self.schedule.as_ref().map(ArrivalSchedule::next)
    }
}

/// Whether a request that is sent now counts as late.
pub(super) fn is_late(due: Monotonic, now: Monotonic) -> bool {
    now.since(due) > MAX_SEND_DELAY
}

/// The sequence of arrival times in an open loop.
#[derive(Debug)]
struct ArrivalSchedule {
    start: Monotonic,
    /// The mean inter-arrival time in nanoseconds.
    distance: f64,
    arrivals: Arrivals,
    random: Xoshiro256PlusPlus,
    /// The time of the next request, in multiples of `distance` since the start, so that rounding errors do not accumulate.
    next: f64,
    profile: RateProfile,
    due: Monotonic,
}

impl ArrivalSchedule {
    fn new(
        start: Monotonic,
        rate: Rate,
        arrivals: Arrivals,
        changes: &[RateChange],
        seed: u64,
    ) -> ArrivalSchedule {
        let mut schedule = ArrivalSchedule {
            start,
            distance: 1e9 / rate.per_second(),
            arrivals,
            random: Xoshiro256PlusPlus::seed_from_u64(seed),
            next: 0.0,
            profile: RateProfile::new(changes),
            due: start,
        };
        schedule.advance();
        schedule
    }

    /// When the next request is due.
    fn next(&self) -> Monotonic {
        self.due
    }

    /// Advances to the following request.
    fn advance(&mut self) {
        self.next += match self.arrivals {
            Arrivals::Constant => 1.0,
            Arrivals::Poisson => Exp1.sample(&mut self.random),
        };
        self.due = self.start
            + Duration::from_nanos(self.profile.moment(self.next * self.distance) as u64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_loop_requests_are_on_time_late_or_dropped() {
        let mode = Mode::Open {
            rate: "100/s".parse().unwrap(),
            arrivals: Arrivals::Constant,
        };
        let at = |millis: u64| Monotonic::from_nanos(millis * 1_000_000);
        let mut pace = Pace::new(
            &Workload {
                mode,
                timeout: "100ms".parse().unwrap(),
                ..Workload::default()
            },
            at(0),
            1,
        );
        assert_eq!(pace.take(at(9)), None);
        assert_eq!(pace.take(at(10)), Some(at(10)));
        assert_eq!(pace.take(at(10)), None);
        assert_eq!(pace.take(at(25)), Some(at(20)));
        assert!(is_late(at(20), at(25)) && !is_late(at(10), at(10)));
        assert!(pace.is_overdue(at(131)));
        assert_eq!(pace.take(at(131)), Some(at(30)));
        assert!(!pace.is_overdue(at(131)));
        assert_eq!(pace.take(at(131)), Some(at(40)));
        assert!(!pace.is_overdue(at(51)));
        pace.stop_waiting();
        assert!(pace.is_overdue(at(51)) && !pace.is_overdue(at(49)));
    }

    fn first(arrivals: Arrivals, count: usize) -> Vec<f64> {
        let rate = "1000/s".parse().unwrap();
        let mut schedule = ArrivalSchedule::new(Monotonic::from_nanos(0), rate, arrivals, &[], 7);
        let mut moments = Vec::new();
        for _ in 0..count {
            moments.push(schedule.next().nanos() as f64 / 1e6);
            schedule.advance();
        }
        moments
    }

    #[test]
    fn constant_arrivals_are_evenly_spaced() {
        assert_eq!(first(Arrivals::Constant, 3), [1.0, 2.0, 3.0]);
        assert_eq!(first(Arrivals::Constant, 100_000).last(), Some(&100_000.0));
    }

    #[test]
    fn poisson_arrivals_have_the_expected_mean_and_spread() {
        let moments = first(Arrivals::Poisson, 100_000);
        let distances: Vec<f64> = moments.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let mean = distances.iter().sum::<f64>() / distances.len() as f64;
        let variance = distances
            .iter()
            .map(|distance| (distance - mean).powi(2))
            .sum::<f64>()
            / distances.len() as f64;
        assert!((mean - 1.0).abs() < 0.02, "{mean}");
        assert!((variance.sqrt() - 1.0).abs() < 0.02, "{variance}");
        assert_eq!(moments, first(Arrivals::Poisson, 100_000), "repeatable");
    }
}
