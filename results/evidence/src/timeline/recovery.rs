//! The time that the service takes to be normal again once the faults are over.

use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::series::whole;
use super::shortfall::{Missing, Shortfall, Standard};
use super::{Series, TimeSlot, Timeline, between};
use crate::scale::{MIN_DUE_REQUESTS, MIN_FAILED_REQUESTS, NOTICEABLE_SPEED};

/// How long the service took to be normal again after the last fault was cleared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recovery {
    /// The last poor second ended after this time.
    After(Span),
    /// The service was not normal again within the observed time.
    NotWithin(Span),
    /// There is no baseline, or the load did not go on after the faults.
    Unknown,
}

impl Recovery {
    /// The time in milliseconds, which is infinite if the service did not recover.
    pub(crate) fn milliseconds(self) -> Option<f64> {
        match self {
            Recovery::After(span) => Some(1e3 * span.as_secs_f64()),
            Recovery::NotWithin(_) => Some(f64::INFINITY),
            Recovery::Unknown => None,
        }
    }
}

/// The limits between which the time to recover lies, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct RecoveryLimits {
    /// For how long the service was clearly poor.
    pub(crate) seen: f64,
    /// The longest time that the records cannot rule out.
    pub(crate) possible: f64,
    /// For how much longer a minority of slow requests could have gone unnoticed, because few requests were due.
    pub(crate) unnoticed: f64,
}

/// One shortfall of one series after the faults.
struct Course<'a> {
    series: &'a Series,
    slots: Vec<&'a TimeSlot>,
    missing: Vec<Missing>,
    tolerated: f64,
    shortfall: Shortfall,
}

/// This many poor seconds in a row undo a recovery, however little each of them lacks.
const RELAPSE_SECONDS: usize = 3;

/// Fewer requests than this can be slow or fail by accident.
const TELLING_REQUESTS: f64 = MIN_FAILED_REQUESTS as f64;

impl Course<'_> {
    /// The number of requests by which a second is worse than what is tolerated. It is negative for a normal second.
    fn excess(&self, index: usize) -> f64 {
        let beyond = self.missing[index].share - self.tolerated;
        // The wide margin of the pace excuses a steady loss, but not one that comes and goes.
        let beyond = match self.shortfall {
            Shortfall::Pace => beyond.max(NOTICEABLE_SPEED - 1.0),
            _ => beyond,
        };
        beyond * self.missing[index].requests
    }

    /// Returns the last second that was poor together with all since the previous such second, or since the fault. A later dip
    /// counts once it has cost the requests of a whole second, because a shared machine causes smaller ones by itself.
    fn last_poor(&self) -> Option<usize> {
        let most = self.series.normal.rps.max(TELLING_REQUESTS);
        let (mut debt, mut in_a_row, mut last) = (most, 0, None);
        for (index, slot) in self.slots.iter().enumerate() {
            let excess = self.excess(index);
            debt = (debt + excess).max(0.0);
            in_a_row = if excess > 0.0 { in_a_row + 1 } else { 0 };
            if slot.is_down || in_a_row >= RELAPSE_SECONDS || (excess > 0.0 && debt >= most) {
                (debt, last) = (most, Some(index));
            }
        }
        last
    }

    /// Returns the latest second from which on more requests were missing than by accident.
    fn last_clearly_poor(&self) -> Option<usize> {
        let (mut excess, mut requests) = (0.0, 0.0);
        (0..=self.last_poor()?).rev().find(|index| {
            excess += self.excess(*index);
            requests += self.missing[*index].requests;
            excess >= self.by_accident(requests)
        })
    }

    /// The excess that chance can give so many requests.
    fn by_accident(&self, requests: f64) -> f64 {
        match self.shortfall {
            // Its share allows for chance already.
            Shortfall::Pace => TELLING_REQUESTS,
            _ => TELLING_REQUESTS + 2.0 * (self.tolerated * requests).sqrt(),
        }
    }

    fn is_last(&self, index: usize) -> bool {
        index + 1 == self.slots.len()
    }

    /// Whether the harm was not over, or had begun again, when the load ended.
    fn is_open(&self) -> bool {
        let last = self.slots.len() - 1;
        self.last_poor() == Some(last) || self.excess(last) >= TELLING_REQUESTS
    }

    /// Whether each third of the time after the faults was poor, and all of it by more than chance.
    fn is_lasting(&self) -> bool {
        let excess = Vec::from_iter((0..self.slots.len()).map(|index| self.excess(index)));
        let mut thirds = excess.rchunks(excess.len().div_ceil(3));
        let requests: f64 = self.missing.iter().map(|missing| missing.requests).sum();
        thirds.all(|third| third.iter().sum::<f64>() > 0.0)
            && excess.iter().sum::<f64>() >= self.by_accident(requests)
    }

    /// Returns until when the harm certainly lasted. It took at least its share of a poor second.
    fn seen(&self) -> Option<f64> {
        let index = self.last_clearly_poor()?;
        let (slot, share) = (self.slots[index], self.missing[index].share);
        let by_chance = 2.0 / self.missing[index].requests.max(1.0).sqrt();
        Some(slot.start.seconds() + (share - by_chance).max(0.0) * slot.length.as_secs_f64())
    }

    /// Returns until when the harm may have lasted. Its end may lie in a second that it did not make poor.
    fn possible(&self) -> Option<f64> {
        let poor = self.last_poor();
        let next = poor.map_or(0, |index| index + 1);
        let level = poor.map_or(0.0, |index| self.missing[index].share);
        let slot = self.slots.get(next)?;
        let part = self.missing[next].share / level.max(2.0 * self.tolerated);
        Some(slot.start.seconds() + part.clamp(0.0, 1.0) * slot.length.as_secs_f64())
    }
}

impl Timeline {
    /// Returns when the service was normal again.
    pub fn recovery(&self) -> Recovery {
        self.recovery_by(Standard::Strict)
    }

    /// Returns when the service was no longer clearly poor. Only that is held against a system.
    pub(crate) fn rough_recovery(&self) -> Recovery {
        self.recovery_by(Standard::Lenient)
    }

    /// Whether no harm was under way at the end of the timeline, so that the load may end.
    pub fn has_settled(&self) -> bool {
        let mut courses = self.courses(Standard::Lenient);
        !self.has_open_outage() && !courses.any(|course| course.is_open())
    }

    pub(crate) fn has_open_outage(&self) -> bool {
        self.watched_series()
            .any(|series| series.open_outage(&series.checks).is_some())
    }

    fn recovery_by(&self, standard: Standard) -> Recovery {
        let (start, after) = self.after_faults();
        let Some(last) = after.last().filter(|_| self.total.normal.rps > 0.0) else {
            return Recovery::Unknown;
        };
        let ends = self
            .courses(standard)
            .filter_map(|course| Some(course.slots[course.last_poor()?].end()));
        match ends.max().unwrap_or(start) {
            end if end == last.end() => Recovery::NotWithin(between(start, end)),
            end => Recovery::After(between(start, end)),
        }
    }

    pub(crate) fn recovery_limits(&self) -> RecoveryLimits {
        let start = self.after_faults().0.seconds();
        let since_fault = |at: f64| 1e3 * (at - start).max(0.0);
        let seen = self.courses(Standard::Lenient).filter_map(|course| {
            // Harm that is clear up to the end has no known end.
            let is_endless = course.is_last(course.last_poor()?)
                && course.last_clearly_poor().is_some()
                && course.is_lasting();
            course
                .seen()
                .map(|at| if is_endless { f64::INFINITY } else { at })
        });
        let strict = Vec::from_iter(self.courses(Standard::Strict));
        let ends = strict.iter().map(Course::possible);
        let possible = ends.map(|end| end.unwrap_or(f64::INFINITY));
        let harmed = strict.iter().filter(|course| course.last_poor().is_some());
        let rates = harmed.map(|course| course.series.normal.rps);
        RecoveryLimits {
            seen: since_fault(seen.fold(0.0, f64::max)),
            possible: if self.has_settled() {
                since_fault(possible.fold(0.0, f64::max))
            } else {
                f64::INFINITY
            },
            unnoticed: 1e3 * MIN_DUE_REQUESTS / rates.fold(self.total.normal.rps, f64::min),
        }
    }

    /// Whether the service was poor for all the time after the faults. Only the pace of a closed loop gets the wider margin.
    pub(crate) fn has_lasting_shortfall(&self) -> bool {
        let strict = self.courses(Standard::Strict);
        let strict = strict.filter(|course| course.shortfall != Shortfall::Pace);
        let mut all = strict.chain(self.courses(Standard::Lenient));
        all.any(|course| course.is_lasting())
    }

    /// Returns each shortfall that was clear from the faults to the last seconds, with its series and its mean share.
    pub(crate) fn lasting_shortfalls(&self) -> impl Iterator<Item = (&Series, Shortfall, f64)> {
        let lasting = self.courses(Standard::Lenient).filter(|course| {
            let is_recent = |index| index + RELAPSE_SECONDS > course.slots.len();
            course.is_lasting() && course.last_poor().is_some_and(is_recent)
        });
        lasting.map(|course| {
            let each = || course.missing.iter();
            let missing: f64 = each().map(|one| one.share * one.requests).sum();
            let share = missing / each().map(|one| one.requests).sum::<f64>();
            (course.series, course.shortfall, share)
        })
    }

    fn courses(&self, standard: Standard) -> impl Iterator<Item = Course<'_>> {
        let (_, after) = self.after_faults();
        let starts = Vec::from_iter(after.iter().map(|slot| slot.start));
        self.shortfalls().filter_map(move |(series, shortfall)| {
            let slots = series.slots.iter();
            let slots =
                Vec::from_iter(slots.filter(|slot| starts.binary_search(&slot.start).is_ok()));
            slots.first()?;
            Some(Course {
                series,
                missing: shortfall.in_slots(self, series, &slots),
                tolerated: shortfall.tolerated(standard, self),
                shortfall,
                slots,
            })
        })
    }

    /// Returns the end of the faults, and the slots after it. If a later fault lasts to the end, those of the recovery phase count.
    pub(crate) fn after_faults(&self) -> (TrialTime, Vec<&TimeSlot>) {
        let slots = || self.total.slots.iter();
        let is_later = |slot: &&TimeSlot| {
            let middle = slot.start.plus((slot.length.duration() / 2).into());
            self.cleared.is_some_and(|cleared| middle >= cleared)
        };
        let mut after = whole(slots().filter(is_later));
        if after.is_empty() {
            after = whole(slots().filter(|slot| slot.phase == Phase::Recovery));
        }
        let starts = after.first().map(|slot| slot.start).into_iter();
        (starts.chain(self.cleared).min().unwrap_or_default(), after)
    }
}
