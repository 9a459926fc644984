//! Finds memory that keeps growing during a fault.

use std::collections::BTreeSet;
use std::time::Duration;

use records::MemberObservation;
use sheet::about;
use vocab::ids::{NodeName, Phase};

use super::Sighting;
use super::period::{Period, Stretch, length, part};
use super::scene::Scene;
use super::symptoms::{is_long_enough, undecided};
use super::words::{bytes, rate};
use crate::trial_data::TrialData;

/// Allocators alone can cause growth below these limits, which are a number of bytes and a share of the initial memory.
const MIN_GROWTH: (f64, f64) = (2e6, 0.1);

/// Two huge pages, in bytes. Memory grows in such steps, so a short baseline may show nothing of a steady growth.
const HUGE_PAGES: f64 = 4.2e6;

/// A garbage collector lets a small heap grow steadily by several megabytes before it runs, so less than this proves no leak.
const MIN_LEAK_BYTES: f64 = 8e6;

/// A trend needs observations in each quarter of the time, and there are about two a second.
const MIN_OBSERVED_SECONDS: f64 = 2.5;

/// Growth counts as continuing in a part of the fault if that part has at least this fraction of its proportional
/// share. The slack is needed because memory grows in steps.
const MIN_RELATIVE_GROWTH: f64 = 0.4;

/// No part counts as less than this share of the fault, however few writes it has. Otherwise any growth at all would count
/// as continuing once the writes have stopped.
const MIN_PART: f64 = 0.1;

/// Memory may grow this many times as fast as in the baseline. It grows in steps, so a short baseline gives only a rough
/// rate.
const BASELINE_GROWTH_MARGIN: f64 = 2.0;

/// The share by which the expected growth may be wrong, since it is taken from another period or another member.
const EXPECTED_GROWTH_ERROR: f64 = 0.5;

/// A sender may be buffering what the slow member missed if it grew by this share of it. The rest may fit into memory that
/// it already had.
const MIN_BUFFERED_SHARE: f64 = 0.5;

/// The course of the growth, judged by the first half of the fault and its last two quarters.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trend {
    Steady,
    /// The growth began late, paused, or ended only when the writes did.
    Uneven,
    /// A buffer has reached its bound, or a heap was resized in one step.
    Level,
}

/// How the memory of a member changed during the fault, in bytes.
pub(super) struct MemoryGrowth {
    from: f64,
    to: f64,
    /// The growth that the writes, the passing time and a new role account for.
    expected: f64,
    trend: Trend,
    pub(super) per_second: f64,
    left: Option<u64>,
}

/// The memory of a member for as long as it ran.
struct Memory<'a>(Vec<&'a MemberObservation>);

impl<'a> Memory<'a> {
    fn of(trial: &'a TrialData, node: &NodeName) -> Memory<'a> {
        let all = trial.observations.iter();
        Memory(
            all.filter(|observation| {
                observation.node == *node && observation.activity.memory_bytes > 0
            })
            .collect(),
        )
    }

    fn within(&self, stretch: &Stretch) -> Option<[&'a MemberObservation; 2]> {
        let mut all = self
            .0
            .iter()
            .filter(|observation| stretch.contains(&observation.at.seconds()));
        Some([all.next()?, all.next_back()?])
    }

    /// Returns the memory usage at a time, interpolated linearly between observations.
    fn at(&self, seconds: f64) -> f64 {
        let next = self
            .0
            .partition_point(|observation| observation.at.seconds() < seconds);
        let point = |place: usize| {
            self.0.get(place).map(|observation| {
                (
                    observation.at.seconds(),
                    observation.activity.memory_bytes as f64,
                )
            })
        };
        match (point(next.saturating_sub(1)), point(next)) {
            (Some(before), Some(after)) if after.0 > before.0 => {
                before.1 + (after.1 - before.1) * (seconds - before.0) / (after.0 - before.0)
            }
            (nearest, _) => nearest.map_or(f64::NAN, |(_, bytes)| bytes),
        }
    }

    fn growth(&self, stretch: &Stretch) -> f64 {
        self.at(stretch.end) - self.at(stretch.start)
    }
}

/// The most bytes that any member gained from the start of the baseline until the end of the fault phase, or of the baseline if there is none.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct MemoryGain(pub f64);

impl MemoryGain {
    pub(super) fn of(trial: &TrialData) -> MemoryGain {
        let Some(baseline) = trial.planned(Phase::Baseline) else {
            return MemoryGain::default();
        };
        let last = trial.planned(Phase::Fault).unwrap_or(baseline);
        let stretch = baseline.start.seconds()..last.end().seconds();
        let members = BTreeSet::from_iter(trial.observations.iter().map(|seen| &seen.node));
        let gains = members
            .iter()
            .map(|node| Memory::of(trial, node).growth(&stretch));
        MemoryGain(gains.fold(0.0, f64::max))
    }

    /// Whether this is clearly more than the gain of an equally long trial without a fault.
    pub fn exceeds(self, control: MemoryGain) -> bool {
        self.0 >= (1.0 + EXPECTED_GROWTH_ERROR) * control.0
    }
}

impl MemoryGrowth {
    /// `None` if the member was not observed for long enough.
    pub(super) fn of(scene: &Scene<'_>, node: &NodeName) -> Option<MemoryGrowth> {
        let memory = Memory::of(scene.trial, node);
        memory.within(&scene.baseline)?;
        let [first, last] = memory
            .within(&scene.episode)
            .filter(|_| is_long_enough(&scene.episode))?;
        let during = first.at.seconds()..last.at.seconds();
        let writes = |stretch: &Stretch| {
            (Period::within(scene.trial, stretch.clone()).writes() * length(stretch)).max(1.0)
        };
        let grown = memory.growth(&during);
        // A store grows with its writes anyway, and some runtimes grow with time.
        let scale = writes(&during) / writes(&scene.baseline);
        let usual = memory.growth(&scene.baseline).max(0.0);
        let peer = scene
            .peer()
            .filter(|peer| *peer != node)
            .map(|peer| Memory::of(scene.trial, peer));
        let by_baseline =
            BASELINE_GROWTH_MARGIN * usual * scale.max(length(&during) / length(&scene.baseline));
        let expected = match peer {
            // A store that fills its key space grows ever more slowly, and the other member shows by how much.
            Some(peer) => {
                let as_peer = peer.growth(&during).max(0.0)
                    + scale * (usual - peer.growth(&scene.baseline)).max(0.0);
                as_peer.min(by_baseline.max(HUGE_PAGES))
            }
            None => {
                let others = scene.healthy.iter().filter(|other| **other != node);
                others
                    .map(|other| {
                        Memory::of(scene.trial, other)
                            .growth(&during)
                            .min(HUGE_PAGES)
                    })
                    .fold(by_baseline, f64::max)
            }
        };
        // A follower that takes over needs as much memory as its predecessor did.
        let is_promoted =
            !scene.leaders.contains(&node) && scene.trial.leaders_at(during.end).contains(&node);
        let for_leading = scene.leader.filter(|_| is_promoted).map_or(0.0, |leader| {
            (Memory::of(scene.trial, leader).at(during.start) - memory.at(during.start)).max(0.0)
        });
        // A leak may grow with the writes or with time, as that of requests which never finish does.
        let grew = |from: f64, to: f64| {
            let part = part(&during, from, to);
            let share = (writes(&part) / writes(&during)).clamp(MIN_PART, to - from);
            grown > 0.0 && memory.growth(&part) >= grown * MIN_RELATIVE_GROWTH * share
        };
        let late_writes = writes(&part(&during, 0.75, 1.0)) / writes(&during);
        let trend = match [grew(0.0, 0.5), grew(0.5, 0.75), grew(0.75, 1.0)] {
            [true, true, true] => Trend::Steady,
            [true, false, true] | [false, true, true] => Trend::Uneven,
            [_, _, false] if late_writes < MIN_PART => Trend::Uneven,
            _ => Trend::Level,
        };
        let second_half = part(&during, 0.5, 1.0);
        (length(&during) >= MIN_OBSERVED_SECONDS).then(|| MemoryGrowth {
            from: memory.at(during.start),
            to: memory.at(during.end),
            expected: expected + for_leading,
            trend,
            per_second: memory.growth(&second_half) / length(&second_half),
            left: last.activity.memory_left_bytes,
        })
    }

    fn unexplained(&self) -> f64 {
        self.to - self.from - self.expected
    }

    /// The smallest unexplained growth that can be seen.
    fn detection_limit(&self) -> f64 {
        EXPECTED_GROWTH_ERROR * self.expected + MIN_GROWTH.0.max(MIN_GROWTH.1 * self.from)
    }

    pub(super) fn is_leak(&self) -> bool {
        self.trend == Trend::Steady
            && self.unexplained() >= self.detection_limit().max(MIN_LEAK_BYTES)
    }

    /// Whether the member grew by at least as much memory as the node has left, so that the page cache is being evicted.
    pub(super) fn fills_node(&self) -> bool {
        self.left
            .is_some_and(|left| self.to - self.from >= left as f64)
    }

    /// Why a leak cannot be ruled out, although none was found.
    fn doubt(&self, scene: &Scene<'_>, node: &NodeName) -> Option<String> {
        let name = scene.name(node);
        if self.trend != Trend::Level
            && self.unexplained()
                >= self
                    .detection_limit()
                    .min(MIN_LEAK_BYTES + EXPECTED_GROWTH_ERROR * self.expected)
        {
            return Some(format!(
                "the memory of {name} grew by {} and may not have levelled off, but only a longer fault can tell that from a heap that is \
                 settling",
                bytes(self.to - self.from)
            ));
        }
        let slow = scene
            .slow
            .iter()
            .find(|slow| scene.sender(slow) == Some(node) && scene.is_behind(slow, node))?;
        let missed =
            scene.due(slow, &scene.faulty) * (1.0 - scene.pace(slow)) * length(&scene.episode);
        (missed > 0.0 && missed < self.detection_limit() && self.unexplained() >= MIN_BUFFERED_SHARE * missed).then(|| {
            format!(
                "{slow} fell behind by only {}, which would not stand out in the memory of {name}; write more data, or lengthen the fault",
                bytes(missed)
            )
        })
    }
}

pub(super) fn memory_growth(scene: &Scene<'_>) -> Sighting {
    if !is_long_enough(&scene.episode) {
        return undecided("the fault never lasted for 5 s without a break");
    } else if scene.healthy.is_empty() {
        return undecided("every member had a fault, and only healthy members are checked");
    }
    let all = Vec::from_iter(
        scene
            .healthy
            .iter()
            .filter_map(|node| Some((*node, MemoryGrowth::of(scene, node)?))),
    );
    let leaks = all.iter().filter(|(_, growth)| growth.is_leak());
    if let Some((node, growth)) = leaks.max_by(|a, b| a.1.per_second.total_cmp(&b.1.per_second)) {
        describe(scene, node, growth)
    } else if all.len() < scene.healthy.len() {
        undecided(
            "the memory of the healthy members was not observed for long enough, before and during the fault",
        )
    } else if scene.normal.writes() == 0.0 {
        undecided("the load had no writes that could have piled up")
    } else {
        let doubt = all
            .iter()
            .find_map(|(node, growth)| growth.doubt(scene, node));
        doubt.map_or(Sighting::Absent, Sighting::Undecided)
    }
}

fn describe(scene: &Scene<'_>, node: &NodeName, growth: &MemoryGrowth) -> Sighting {
    let left = growth.left.and_then(|left| {
        let time = Duration::try_from_secs_f64(left as f64 / growth.per_second).ok()?;
        Some(format!(
            " Unless it has a bound, the {} left on its node would last for about {}.",
            bytes(left as f64),
            about(time)
        ))
    });
    let behind = scene
        .slow
        .iter()
        .find(|slow| scene.normal.member(node).sent_to(slow) > 0.0 && scene.is_behind(slow, node));
    let buffer = behind
        .map(|slow| {
            format!(". {slow} was behind, so this is probably a buffer of what it has not taken")
        })
        .unwrap_or_default();
    Sighting::Seen(format!(
        "The memory of {} grew from {} to {} during the fault, and was still growing by {}{buffer}.{}",
        scene.name(node),
        bytes(growth.from),
        bytes(growth.to),
        rate(growth.per_second),
        left.unwrap_or_default()
    ))
}
