//! Chooses the kinds, the frequency and the duration of the faults for one seed.

use std::ops::Range;
use std::time::Duration;

use depfast::sim::{DiskSpeed, Link};
use depfast::{NodeId, Rng};

use super::FaultOptions;
use super::kinds::FaultKind;
use crate::sim::cluster::Setup;
use crate::sim::draw::{Weighted, any_magnitude, pick};

/// The fault distribution of one seed.
pub(super) struct Mix {
    /// The faults that come at random times, and the pause between two of them.
    pub(super) kinds: Weighted<FaultKind>,
    pub(super) pause: Range<Duration>,
    /// No further randomly timed fault starts while this many faults are active.
    pub(super) max_active: u64,
    /// How long a fault lasts.
    pub(super) lengths: Weighted<Range<Duration>>,
    /// The probabilities that a fault hits the previous victim and, failing that, a leader.
    pub(super) same_victim: f64,
    pub(super) leading_victim: f64,
    /// The labels of the waits that faults are aimed at, and the faults that strike there.
    pub(super) labels: Vec<&'static str>,
    pub(super) strikes: Weighted<FaultKind>,
    /// The behaviour of links and disks while they have no fault.
    pub(super) link: Link,
    pub(super) disk: DiskSpeed,
    /// The window in which replicas collect bursts of messages while they have no fault, if any.
    pub(super) bursts: Option<Duration>,
    /// A replica that misses half of what it is sent, so that its log is always a little behind.
    laggard: Option<NodeId>,
    /// A replica whose log is slow all the time, and how slow.
    slow_log: Option<(NodeId, DiskSpeed)>,
}

impl Mix {
    pub(super) fn draw<S: Setup>(rng: &mut Rng, options: &FaultOptions<S>, ids: &[NodeId]) -> Self {
        let millis = Duration::from_millis;
        let own = (0..options.own.len()).map(FaultKind::Own);
        let own = own.chain(FaultKind::TIMING.into_iter().filter(|_| S::TIMING_FAULTS));
        let kinds: Vec<_> = FaultKind::ALL.into_iter().chain(own.clone()).collect();
        let strikes: Vec<_> = FaultKind::SUDDEN.into_iter().chain(own).collect();
        let mut labels = Vec::new();
        let share = pick(rng, &[0.0, 0.3, 0.5, 0.5, 0.7]);
        for moments in options.moments {
            if rng.chance(share) {
                labels.push(pick(rng, moments.labels));
            }
        }
        let failover = options.failover;
        let lengths = [
            Duration::from_micros(100)..failover / 5,
            failover / 5..failover * 2,
            failover * 2..failover * 4,
            failover * 4..failover * 8,
        ];
        let pause = any_magnitude(rng, millis(60)..millis(960));
        let mix = Self {
            kinds: Weighted::new(rng, &kinds),
            pause: pause / 20..pause,
            max_active: rng.below(1..5),
            lengths: Weighted::new(rng, &lengths),
            same_victim: pick(rng, &[0.0, 0.3, 0.8]),
            leading_victim: pick(rng, &[0.0, 0.5, 1.0]),
            labels,
            strikes: Weighted::new(rng, &strikes),
            link: if rng.chance(0.35) {
                bad_link(rng)
            } else {
                Link::default()
            },
            disk: if rng.chance(0.5) {
                slow_disk(rng, millis(16))
            } else {
                DiskSpeed::default()
            },
            bursts: (S::TIMING_FAULTS && rng.chance(0.4))
                .then(|| any_magnitude(rng, Duration::from_micros(100)..millis(10))),
            laggard: rng.chance(0.4).then(|| pick(rng, ids)),
            slow_log: rng
                .chance(0.3)
                .then(|| (pick(rng, ids), slow_log(rng, failover))),
        };
        if S::ELECTION_WAIT.is_some() && rng.chance(0.4) {
            mix.focused(rng, options.own.len())
        } else {
            mix
        }
    }

    /// Leaves only the faults that take several steps. Among many others they rarely find a group that works.
    fn focused(self, rng: &mut Rng, own: usize) -> Self {
        let (kinds, disk) = if own == 0 || rng.chance(0.5) {
            (
                vec![FaultKind::Succession],
                slow_disk(rng, Duration::from_millis(32)),
            )
        } else {
            ((0..own).map(FaultKind::Own).collect(), self.disk)
        };
        Self {
            kinds: Weighted::new(rng, &kinds),
            pause: Duration::from_millis(50)..Duration::from_millis(400),
            max_active: 1,
            same_victim: 0.0,
            leading_victim: 0.0,
            labels: Vec::new(),
            link: Link::default(),
            disk,
            laggard: None,
            slow_log: None,
            ..self
        }
    }

    /// Returns the baseline speed of a replica's log, if it differs from that of its disk.
    pub(super) fn log_of(&self, id: NodeId) -> Option<DiskSpeed> {
        let slow = self.slow_log.clone().filter(|(slow, _)| *slow == id);
        slow.map(|(_, speed)| speed)
    }

    /// Returns the baseline behaviour of the links to a replica.
    pub(super) fn link_to(&self, id: NodeId) -> Link {
        let mut link = self.link.clone();
        if self.laggard == Some(id) {
            link.loss = 0.5;
        }
        link
    }
}

/// A slow link, which may lose and repeat messages.
pub(super) fn bad_link(rng: &mut Rng) -> Link {
    let slowest = any_magnitude(rng, Duration::from_micros(625)..Duration::from_millis(80));
    Link {
        delay: slowest / 20..slowest,
        loss: pick(rng, &[0.0, 0.0, 0.02, 0.1, 0.3]),
        duplication: pick(rng, &[0.0, 0.0, 0.2]),
    }
}

/// A disk whose flushes take up to twice as long as `slowest`.
pub(super) fn slow_disk(rng: &mut Rng, slowest: Duration) -> DiskSpeed {
    let slow = any_magnitude(rng, Duration::from_millis(1)..slowest);
    DiskSpeed {
        access: slow / 10..slow / 2,
        flush: slow..slow * 2,
    }
}

/// A log whose flushes take so long that a leader may be replaced meanwhile.
pub(super) fn slow_log(rng: &mut Rng, failover: Duration) -> DiskSpeed {
    let slow = any_magnitude(rng, failover / 4..failover * 2).min(Duration::from_millis(280));
    DiskSpeed {
        flush: slow / 2..slow * 2,
        ..DiskSpeed::default()
    }
}
