//! The times in which requests were waiting or failing, and none succeeded.

use std::collections::BTreeMap;

use vocab::time::TrialTime;
use vocab::units::Span;

use crate::{Interval, Ops, Stretches};

/// The time from the sending of a request to the next success of its kind, whichever request that was.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gap {
    /// The kind of operation, or all together.
    pub op: Ops,
    /// The previous success, or the start of the load.
    pub last_ok: TrialTime,
    /// When the first request was sent after that.
    pub asked: TrialTime,
    /// The last stretch of the gap in which no request was waiting. The service may have been back by then.
    pub idle: Span,
    /// The next success, or `None` if the load ended before it.
    pub next_ok: Option<TrialTime>,
}

/// Finds the gaps in the intervals of a load, which must come in the order of time and cover all clients.
#[derive(Debug, Clone, Default)]
pub struct GapFinder {
    series: BTreeMap<Ops, SeriesGaps>,
    /// The start and the end of the latest intervals.
    period: (TrialTime, TrialTime),
}

#[derive(Debug, Clone, Default)]
struct SeriesGaps {
    found: Vec<Gap>,
    last_ok: TrialTime,
    /// The gap that has begun, and until when it had requests.
    open: Option<(Gap, TrialTime)>,
    /// The successes and the requests of the latest intervals.
    answered: Stretches,
    asked: Stretches,
}

impl GapFinder {
    /// Adds an interval, unless it does not say when requests were waiting.
    pub fn add<L>(&mut self, interval: &Interval<L>) {
        let Some(demand) = &interval.demand else {
            return;
        };
        if interval.start != self.period.0 {
            self.end_period();
        }
        self.period = (interval.start, interval.start.plus(interval.length));
        for op in [interval.op, Ops::All] {
            let series = self.series.entry(op).or_default();
            series.asked.merge(&demand.asked);
            if let Some(times) = &interval.answered {
                series.answered.merge(&times.stretches);
            }
        }
    }

    /// Returns the gaps so far in the order of time, or `None` if the intervals could not show any.
    pub fn gaps(&self) -> Option<Vec<Gap>> {
        let mut all = self.clone();
        all.end_period();
        let each = all.series.into_values().flat_map(|mut series| {
            let open = series.close(self.period.1);
            series.found.into_iter().chain(open)
        });
        let mut gaps = Vec::from_iter(each);
        gaps.sort_by_key(|gap| gap.asked);
        (!self.series.is_empty()).then_some(gaps)
    }

    fn end_period(&mut self) {
        for (op, series) in &mut self.series {
            series.end_period(*op);
        }
    }
}

impl SeriesGaps {
    fn end_period(&mut self, op: Ops) {
        let [answered, asked] =
            [&mut self.answered, &mut self.asked].map(|times| std::mem::take(times).0);
        let mut ended = Vec::new();
        for (first, last) in answered {
            self.note_requests(op, &asked, first);
            let next_ok = Some(first);
            ended.extend(self.close(first).map(|gap| Gap { next_ok, ..gap }));
            self.last_ok = last;
        }
        self.note_requests(op, &asked, TrialTime::from_nanos(i64::MAX));
        // A slow client has a gap for each request. Only the first can reach into another phase.
        let longest = ended.iter().skip(1).max_by_key(|gap| {
            gap.next_ok.map(|next| {
                next.nanos() - gap.asked.nanos() - gap.idle.duration().as_nanos() as i64
            })
        });
        self.found.extend(ended.first().into_iter().chain(longest));
    }

    /// Notes the requests between the last success and `until`.
    fn note_requests(&mut self, op: Ops, asked: &[(TrialTime, TrialTime)], until: TrialTime) {
        let later = &asked[asked.partition_point(|(_, end)| *end <= self.last_ok)..];
        for &(start, end) in later.iter().take_while(|(start, _)| *start < until) {
            let start = start.max(self.last_ok);
            let begun = Gap {
                op,
                last_ok: self.last_ok,
                asked: start,
                idle: Span::ZERO,
                next_ok: None,
            };
            let (gap, asked_until) = self.open.get_or_insert((begun, start));
            gap.note_idle(*asked_until, start);
            *asked_until = end.min(until);
        }
    }

    fn close(&mut self, at: TrialTime) -> Option<Gap> {
        let (mut gap, asked_until) = self.open.take()?;
        gap.note_idle(asked_until, at);
        (at >= gap.asked.plus(Stretches::MIN_GAP)).then_some(gap)
    }
}

impl Gap {
    fn note_idle(&mut self, from: TrialTime, until: TrialTime) {
        if until >= from.plus(Stretches::MIN_GAP) {
            self.idle =
                std::time::Duration::from_nanos(until.nanos().abs_diff(from.nanos())).into();
        }
    }
}

#[cfg(test)]
mod tests {
    use vocab::ids::Phase;

    use super::*;
    use crate::{Demand, OpKind};

    fn at(ms: i64) -> TrialTime {
        TrialTime::from_nanos(ms * 1_000_000)
    }

    /// A second of one worker, with its successes and the times in which it asked.
    fn second(start: i64, successes: &[i64], asked: &[(i64, i64)]) -> Interval {
        let mut interval = Interval::new(Phase::Fault, at(start), Span::seconds(1), OpKind::Write);
        successes
            .iter()
            .for_each(|ms| interval.note_answer(at(*ms)));
        let demand = interval.demand.insert(Demand::default());
        for (from, until) in asked {
            demand.asked.add(at(*from), at(*until));
        }
        interval
    }

    /// Each gap has its start, its idle time and its end.
    fn gaps(seconds: &[Interval]) -> Vec<(i64, u128, Option<i64>)> {
        let mut finder = GapFinder::default();
        seconds.iter().for_each(|interval| finder.add(interval));
        let ms = |at: TrialTime| at.nanos() / 1_000_000;
        let all = finder.gaps().unwrap().into_iter();
        let own = all.filter(|gap| gap.op != Ops::All);
        Vec::from_iter(own.map(|gap| {
            let idle = gap.idle.duration().as_millis();
            (ms(gap.asked), idle, gap.next_ok.map(ms))
        }))
    }

    #[test]
    fn a_gap_runs_from_a_request_to_the_next_success() {
        let first = || second(0, &[100], &[(700, 1000)]);
        assert_eq!(gaps(&[second(0, &[100, 900], &[])]), []);
        assert_eq!(gaps(&[first()]), [(700, 0, None)]);
        let waits = second(1000, &[1400], &[(1000, 1400)]);
        assert_eq!(gaps(&[first(), waits]), [(700, 0, Some(1400))]);
        let fails = second(1000, &[1900], &[(1000, 1100), (1300, 1300)]);
        assert_eq!(gaps(&[first(), fails]), [(700, 600, Some(1900))]);
    }

    #[test]
    fn the_success_of_another_worker_ends_a_gap() {
        let mut both = second(0, &[900], &[(100, 900)]);
        both.merge(&second(0, &[300], &[]));
        assert_eq!(gaps(&[both]), [(100, 0, Some(300)), (300, 0, Some(900))]);
    }
}
