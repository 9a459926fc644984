//! Joins the ticks of a paired fault phase into intervals of up to a second.

use results::Interval;
use vocab::ids::Phase;
use vocab::units::Span;
use workloads::TICK;

/// The ticks so far, for each kind of operation.
#[derive(Debug, Default)]
pub(in crate::trial) struct RowJoiner {
    open: Vec<Interval>,
}

impl RowJoiner {
    /// Adds an interval, and returns the completed rows. A tick that is `at_edge` starts a new row, and intervals other
    /// than ticks pass through unchanged.
    pub(in crate::trial) fn take(&mut self, interval: &Interval, at_edge: bool) -> Vec<Interval> {
        let is_tick = interval.phase == Phase::Fault && interval.length == TICK;
        let is_next = |row: &Interval| row.start.plus(row.length) == interval.start;
        let is_complete =
            |row: &Interval| is_next(row) && (at_edge || row.length >= Span::seconds(1));
        let mut complete = if !is_tick || self.open.first().is_some_and(is_complete) {
            self.finish()
        } else {
            Vec::new()
        };
        match self.open.iter_mut().find(|row| row.op == interval.op) {
            _ if !is_tick => complete.push(interval.clone()),
            Some(row) => {
                row.merge(interval);
                row.length = (row.length.duration() + TICK.duration()).into();
            }
            None => self.open.push(interval.clone()),
        }
        complete
    }

    /// Returns the unfinished rows at the end of the load.
    pub(in crate::trial) fn finish(&mut self) -> Vec<Interval> {
        std::mem::take(&mut self.open)
    }
}

#[cfg(test)]
mod tests {
    use results::OpKind;
    use vocab::time::TrialTime;

    use super::*;

    #[test]
    fn rows_end_with_their_window_or_after_a_second_and_lose_nothing() {
        let mut joiner = RowJoiner::default();
        let mut rows = Vec::new();
        for tick in 0..18 {
            for op in [OpKind::Write, OpKind::Read] {
                let interval = Interval::new(
                    Phase::Fault,
                    TrialTime::from_nanos(tick * 100_000_000),
                    TICK,
                    op,
                );
                rows.extend(joiner.take(&Interval { ok: 1, ..interval }, tick == 5));
            }
        }
        let start = TrialTime::from_nanos(1_800_000_000);
        rows.extend(joiner.take(
            &Interval::new(Phase::Recovery, start, Span::seconds(1), OpKind::Write),
            false,
        ));
        let found = rows.iter().map(|row| {
            (
                row.start.nanos() / 100_000_000,
                row.length.duration().as_millis(),
                row.ok,
            )
        });
        assert_eq!(
            Vec::from_iter(found),
            [
                (0, 500, 5),
                (0, 500, 5),
                (5, 1000, 10),
                (5, 1000, 10),
                (15, 300, 3),
                (15, 300, 3),
                (18, 1000, 0)
            ]
        );
    }
}
