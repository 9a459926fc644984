//! Which windows come next.
//!
//! A trial begins with the windows of its experiment, and adds pairs until the goal is reached. Then, or before time gets short, it
//! holds the faults once for long. Whenever there is a sign that the faults outlast the windows, it goes on with longer ones, as far
//! as time allows.

use std::time::Duration;

use results::stats::{BoundVerdict, HELD_PAIRS, PROOF_HOLD, PairedRatios, WindowLog};
use results::{Expectation, Goal, StoppingRule, WindowSeries};

use super::meter::PlannedWindow;
use crate::experiment::{DECIDING, Paired, WindowLengths};
use crate::plan::ShuffleRng;

/// After so many pairs, a loss that lasts through all of them is unlikely to be other work on the machine.
const PAIRS_OF_LASTING_LOSS: usize = 30;

/// Windows that follow each other without a pause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Pairs {
        series: WindowSeries,
        lengths: WindowLengths,
        count: usize,
    },
    /// One window with the faults. Unless it is `whole`, it only serves to prove them.
    Hold {
        length: Duration,
        washout: Duration,
        whole: bool,
    },
}

impl Step {
    /// Its windows from a moment on. `pairs` counts the pairs of the trial.
    pub(super) fn windows(
        self,
        mut start: Duration,
        pairs: &mut u32,
        coin: &mut ShuffleRng,
    ) -> Vec<PlannedWindow> {
        let mut windows = Vec::new();
        let mut add = |series, pair, faulty, (length, washout)| {
            windows.push(PlannedWindow {
                series,
                pair,
                faulty,
                start,
                length,
                washout,
            });
            start += length;
        };
        match self {
            Step::Hold {
                length, washout, ..
            } => add(WindowSeries::Held, None, true, (length, washout)),
            Step::Pairs {
                series,
                lengths,
                count,
            } => {
                for _ in 0..count {
                    *pairs += 1;
                    let fault_first = coin.below(2) == 1;
                    for faulty in [fault_first, !fault_first] {
                        add(
                            series,
                            Some(*pairs),
                            faulty,
                            if faulty { lengths.on } else { lengths.off },
                        );
                    }
                }
            }
        }
        windows
    }
}

/// How far the one long hold is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hold {
    ToCome,
    Done,
    /// It only proved the faults, and nothing follows it.
    CutShort,
}

pub(super) struct Schedule<'a> {
    paired: &'a Paired,
    rule: Option<StoppingRule>,
    expected: &'a [Expectation],
    /// The series of windows that are not held.
    short: WindowSeries,
    hold: Hold,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(
        paired: &'a Paired,
        rule: Option<StoppingRule>,
        expected: &'a [Expectation],
    ) -> Schedule<'a> {
        Schedule {
            paired,
            rule,
            expected,
            short: WindowSeries::Given,
            hold: Hold::ToCome,
        }
    }

    /// What to do with the time that is `left`; `None` if the phase is over.
    pub(super) fn next(&mut self, log: &WindowLog, left: Duration) -> Option<Step> {
        match self.hold {
            Hold::ToCome => {
                let spare = left.saturating_sub(self.reserve(log));
                self.short_pairs(log, spare)
                    .or_else(|| self.hold(log, left))
            }
            Hold::Done if log.short_windows_mislead().is_some() => self.held_pair(log, left),
            Hold::Done => self.short_pairs(log, left),
            Hold::CutShort => None,
        }
    }

    /// The time to keep for the hold. Noise often makes a single hold look bad, so it comes while two more still fit.
    fn reserve(&self, log: &WindowLog) -> Duration {
        let Some(held) = self.paired.lengths(WindowSeries::Held) else {
            return Duration::ZERO;
        };
        let more = if log.windows.is_empty() { 0 } else { 2 };
        held.on.0 + DECIDING + held.pair() * more
    }

    fn short_pairs(&mut self, log: &WindowLog, left: Duration) -> Option<Step> {
        let least = self.paired.windows.get() as usize;
        if self.rule.is_none() {
            return self.pairs(
                self.short,
                if log.windows.is_empty() { least } else { 0 },
                left,
            );
        }
        let done = log.pairs(self.short).len();
        let is_lasting = done >= PAIRS_OF_LASTING_LOSS && log.lasting_change(self.short).is_some();
        if log.leader_changed || is_lasting {
            return None;
        }
        if log.carry_over(self.short).is_some() {
            if std::mem::replace(&mut self.short, WindowSeries::Longer) == WindowSeries::Longer {
                return None;
            }
            return self.pairs(self.short, self.short.looks(true).counts().next()?, left);
        }
        let least = if self.short == WindowSeries::Given {
            least
        } else {
            0
        };
        if done >= least && self.may_stop(self.short, log) {
            return None;
        }
        let mut looks = self.short.looks(true).counts();
        self.pairs(
            self.short,
            looks.find(|count| *count > done && *count >= least)? - done,
            left,
        )
    }

    fn hold(&mut self, log: &WindowLog, left: Duration) -> Option<Step> {
        let (length, washout) = self.paired.lengths(WindowSeries::Held)?.on;
        // No late effect could change these answers.
        let is_settled = self.rule.is_some_and(|rule| {
            let is_broken = rule.until == Goal::Decided
                && self.may_stop(self.short, log)
                && self.is_broken(log);
            log.leader_changed || is_broken
        });
        self.hold = if is_settled {
            Hold::CutShort
        } else {
            Hold::Done
        };
        // A controller that has fallen behind shortens the hold, but still measures its end.
        let measured = if is_settled {
            Duration::ZERO
        } else {
            length.saturating_sub(washout)
        };
        let length = left.min(if is_settled {
            PROOF_HOLD.duration()
        } else {
            length
        });
        (!length.is_zero()).then_some(Step::Hold {
            length,
            washout: length.saturating_sub(measured),
            whole: !is_settled,
        })
    }

    fn held_pair(&self, log: &WindowLog, left: Duration) -> Option<Step> {
        let series = WindowSeries::Held;
        let is_enough = log.pairs(series).len() >= HELD_PAIRS
            && (self.rule.is_none()
                || self.may_stop(series, log)
                || log.lasting_change(series).is_some());
        self.pairs(series, usize::from(!is_enough && !log.leader_changed), left)
    }

    /// As many of them as there is time for.
    fn pairs(&self, series: WindowSeries, wanted: usize, left: Duration) -> Option<Step> {
        let lengths = self.paired.lengths(series)?;
        let count = wanted.min((left.as_nanos() / lengths.pair().as_nanos()) as usize);
        (count > 0).then_some(Step::Pairs {
            series,
            lengths,
            count,
        })
    }

    fn may_stop(&self, series: WindowSeries, log: &WindowLog) -> bool {
        let known = self.rule.zip(PairedRatios::of_log(log));
        series.looks(true).is_due(log.pairs(series).len())
            && known.is_some_and(|(rule, ratios)| {
                rule.until
                    .is_reached(self.expected, |metric, _| ratios.ratio(metric))
            })
    }

    fn is_broken(&self, log: &WindowLog) -> bool {
        let ratios = PairedRatios::of_log(log);
        self.expected.iter().any(|expectation| {
            let ratio = ratios.and_then(|ratios| ratios.ratio(&expectation.of));
            expectation
                .bounds()
                .any(|bound| bound.judge(ratio) == BoundVerdict::Outside)
        })
    }
}

#[cfg(test)]
mod tests;
