//! The activity of the clients and the members during selected time ranges of a trial.

use std::collections::BTreeMap;
use std::ops::Range;

use records::{Activity, IntervalRow, OpKind, Ops, ThreadSamples, Traffic};
use vocab::ids::NodeName;
use vocab::numbers::MedianRange;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::timeline::Series;
use crate::timeline::TimeSlot;
use crate::trial_data::TrialData;

/// A shorter interval is the remainder at the end of a phase, and has too few requests to be compared.
const MIN_INTERVAL: Span = Span::millis(200);

/// The load's intervals end within this many seconds of the planned end of a phase.
const CLOCK_TOLERANCE: f64 = 0.01;

/// A time range in seconds since the load started.
pub(super) type Stretch = Range<f64>;

pub(super) fn length(stretch: &Stretch) -> f64 {
    (stretch.end - stretch.start).max(0.0)
}

/// The part of a stretch between two shares of its length.
pub(super) fn part(stretch: &Stretch, from: f64, to: f64) -> Stretch {
    stretch.start + from * length(stretch)..stretch.start + to * length(stretch)
}

pub(super) struct Period<'a> {
    trial: &'a TrialData,
    /// The time ranges, which are sorted and disjoint.
    stretches: Vec<Stretch>,
    /// The observations that lie within the stretches.
    observed: BTreeMap<&'a NodeName, Vec<&'a Activity>>,
}

/// One member in a period. Rates and shares are NaN if it was not observed, so that they meet no threshold.
#[derive(Clone, Copy)]
pub(super) struct MemberPeriod<'a>(pub(super) &'a [&'a Activity]);

impl<'a> Period<'a> {
    pub(super) fn of(
        trial: &'a TrialData,
        stretches: impl IntoIterator<Item = Stretch>,
    ) -> Period<'a> {
        let mut period = Period {
            trial,
            stretches: Vec::from_iter(
                stretches
                    .into_iter()
                    .flat_map(|stretch| trial.timeline.lost.remainder(stretch)),
            ),
            observed: BTreeMap::new(),
        };
        for observation in &trial.observations {
            let (end, seconds) = (
                observation.at.seconds(),
                observation.activity.length_ns as f64 / 1e9,
            );
            // Use only observations that lie entirely within the period. Queues drain at once when a fault ends, and
            // even a little of that traffic would outweigh everything before it.
            if period.overlap(end - seconds..end) >= 0.9999 * seconds {
                period
                    .observed
                    .entry(&observation.node)
                    .or_default()
                    .push(&observation.activity);
            }
        }
        period
    }

    pub(super) fn within(trial: &'a TrialData, stretch: Stretch) -> Period<'a> {
        Period::of(trial, [stretch])
    }

    pub(super) fn seconds(&self) -> f64 {
        self.stretches.iter().map(length).sum()
    }

    fn overlap(&self, other: Stretch) -> f64 {
        let first = self
            .stretches
            .partition_point(|stretch| stretch.end <= other.start);
        let near = self.stretches[first..]
            .iter()
            .take_while(|stretch| stretch.start < other.end);
        near.map(|stretch| length(&(stretch.start.max(other.start)..stretch.end.min(other.end))))
            .sum()
    }

    fn share_within(&self, start: TrialTime, length: Span) -> f64 {
        self.overlap(start.seconds()..start.plus(length).seconds()) / length.as_secs_f64().max(1e-9)
    }

    fn per_second(&self, count: impl Fn(&IntervalRow) -> u64) -> f64 {
        let rows = self.trial.intervals.iter();
        rows.map(|row| count(row) as f64 * self.share_within(row.start, row.length))
            .sum::<f64>()
            / self.seconds()
    }

    /// Successful requests per second.
    pub(super) fn throughput(&self) -> f64 {
        self.per_second(|row| row.ok)
    }

    /// Successful requests per second, excluding reads and scans.
    pub(super) fn writes(&self) -> f64 {
        self.per_second(|row| {
            if matches!(row.op, Ops::Only(OpKind::Read | OpKind::Scan)) {
                0
            } else {
                row.ok
            }
        })
    }

    /// How many requests failed.
    pub(super) fn errors(&self) -> f64 {
        self.per_second(IntervalRow::error_count) * self.seconds()
    }

    /// Returns the intervals of the load that lie mostly within the period.
    pub(super) fn slots(&self) -> impl Iterator<Item = &'a TimeSlot> {
        self.trial
            .slots()
            .iter()
            .filter(|slot| self.share_within(slot.start, slot.length) > 0.5)
    }

    /// Whether an interval of the load belongs to this period. An interval that extends past the end does not, because
    /// all hanging requests are answered when a fault ends.
    pub(super) fn includes(&self, start: TrialTime, length: Span) -> bool {
        let end = start.plus(length).seconds() - CLOCK_TOLERANCE;
        let middle = start.seconds() + length.as_secs_f64() / 2.0;
        length >= MIN_INTERVAL
            && self
                .stretches
                .iter()
                .any(|stretch| stretch.start <= middle && end <= stretch.end)
    }

    /// Returns the intervals of `series` that belong to this period.
    pub(super) fn rows<'s>(&self, series: &'s Series) -> Vec<&'s TimeSlot> {
        let rows = series.slots.iter();
        rows.filter(|row| self.includes(row.start, row.length))
            .collect()
    }

    /// The median latency of a typical second, in milliseconds.
    pub(super) fn p50_ms(&self) -> f64 {
        MedianRange::of(self.slots().filter_map(|slot| slot.p50_ms))
            .map_or(f64::NAN, |all| all.median)
    }

    /// The time from sending to the answer of the fastest write in a typical second, in milliseconds.
    pub(super) fn fastest_write_ms(&self) -> f64 {
        let writes = self.trial.intervals.iter().filter(|row| {
            matches!(row.op, Ops::Only(OpKind::Write | OpKind::Modify))
                && self.includes(row.start, row.length)
        });
        MedianRange::of(writes.filter_map(|row| row.fastest_ms)).map_or(f64::NAN, |all| all.median)
    }

    pub(super) fn member(&self, node: &NodeName) -> MemberPeriod<'_> {
        MemberPeriod(self.observed.get(node).map_or(&[], Vec::as_slice))
    }
}

impl MemberPeriod<'_> {
    pub(super) fn total(self, count: impl Fn(&Activity) -> u64) -> f64 {
        self.0.iter().map(|activity| count(activity) as f64).sum()
    }

    pub(super) fn per_second(self, count: impl Fn(&Activity) -> u64) -> f64 {
        1e9 * self.total(count) / self.total(|activity| activity.length_ns)
    }

    fn per_sample(self, count: impl Fn(&Activity) -> u64) -> f64 {
        self.total(count) / self.total(|activity| activity.samples)
    }

    /// Returns the member's CPU usage, where 1 is one CPU.
    pub(super) fn cpu(self) -> f64 {
        self.per_second(|activity| activity.cpu_ns) / 1e9
    }

    /// Returns the share of the samples in which a thread was in the state that `count` selects.
    pub(super) fn threads(self, count: impl Fn(&ThreadSamples) -> u64) -> f64 {
        self.total(|activity| activity.threads.as_ref().map_or(0, &count))
            / self.total(|activity| activity.threads.map_or(0, |_| activity.samples))
    }

    /// Returns the mean per sample of a counter of the connections with `peer`.
    pub(super) fn with(self, peer: &NodeName, count: impl Fn(&Traffic) -> u64) -> f64 {
        self.per_sample(|activity| activity.members.get(peer).map_or(0, &count))
    }

    /// By how many bytes per second the queue for a peer grew.
    pub(super) fn queue_growth(self, peer: &NodeName) -> f64 {
        let [first, .., last] = self.0 else {
            return 0.0;
        };
        let [first, last] = [first, last].map(|activity| {
            MemberPeriod(&[activity]).with(peer, |traffic| traffic.undelivered_sum)
        });
        1e9 * (last - first) / self.total(|activity| activity.length_ns)
    }

    /// Bytes per second to a peer.
    pub(super) fn sent_to(self, peer: &NodeName) -> f64 {
        self.per_second(|activity| {
            activity
                .members
                .get(peer)
                .map_or(0, |traffic| traffic.sent_bytes)
        })
    }

    /// Bytes per second to all other members.
    pub(super) fn sent(self) -> f64 {
        self.per_second(|activity| {
            activity
                .members
                .values()
                .map(|traffic| traffic.sent_bytes)
                .sum()
        })
    }

    /// Bytes per second from all other members.
    pub(super) fn received(self) -> f64 {
        self.per_second(|activity| {
            activity
                .members
                .values()
                .map(|traffic| traffic.received_bytes)
                .sum()
        })
    }

    /// The mean number of bytes from other members that it had not read yet.
    pub(super) fn unread(self) -> f64 {
        self.per_sample(|activity| {
            activity
                .members
                .values()
                .map(|traffic| traffic.unread_sum)
                .sum()
        })
    }

    /// Bytes per second from clients.
    pub(super) fn requests(self) -> f64 {
        self.per_second(|activity| activity.from_clients_bytes)
    }
}
