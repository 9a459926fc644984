//! Draws stores for each kind of harm.

use evidence::Metric;
use rand::prelude::*;
use records::OpKind;

use crate::store::{Start, Store};

/// How a fault hurts the clients.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub enum Harm {
    /// The store is sound.
    None,
    /// It is slower for as long as the fault lasts.
    Steady,
    /// It adapts to the fault after a few seconds.
    Brief,
    /// The harm begins after some seconds.
    LateOnset,
    /// The harm outlasts the fault for a while.
    Lingering,
    /// The store never recovers.
    Permanent,
    /// Short stalls raise the tail latency at a fixed rate.
    Bursts,
    /// Stalls cost throughput.
    RareStalls,
    /// The store stops once, for several seconds.
    Outage,
    /// Requests fail at once.
    FastFailures,
    /// Writes are slower among fast reads.
    WritesOnly,
    /// At a fixed rate, some answers come late, and in most stores others fail.
    FixedRate,
    /// A stall or a dip in the baseline hides the harm.
    StalledBaseline,
    /// The store is still changing its speed in the baseline, and often after it.
    DriftingBaseline,
}

impl Harm {
    /// All kinds of harm.
    pub const ALL: [Harm; 14] = [
        Harm::None,
        Harm::Steady,
        Harm::Brief,
        Harm::LateOnset,
        Harm::Lingering,
        Harm::Permanent,
        Harm::Bursts,
        Harm::RareStalls,
        Harm::Outage,
        Harm::FastFailures,
        Harm::WritesOnly,
        Harm::FixedRate,
        Harm::StalledBaseline,
        Harm::DriftingBaseline,
    ];

    /// A store with this harm, to which other traits are added at random, and the metric that shows it.
    pub fn draw(self, random: &mut StdRng) -> (Store, Metric) {
        let metrics = [
            Metric::Throughput,
            Metric::Throughput,
            Metric::Mean,
            Metric::P50,
            Metric::P99,
        ];
        let mut metric = metrics[random.random_range(0..metrics.len())].clone();
        let slowdown = (0.2 * 10_f64.powf(random.random())).exp();
        let rate = 10.0 * random.random_range(3.0..7.0_f64).exp();
        let mut store = Store {
            spread: 0.15,
            slowdown,
            ..Store::sound(rate)
        };
        let mut has = |own: Harm| self == own || (self > Harm::Steady && random.random_bool(0.15));
        let [is_late, lingers, is_mixed] =
            [Harm::LateOnset, Harm::Lingering, Harm::WritesOnly].map(&mut has);
        store.onset = if is_late {
            random.random_range(10..130)
        } else {
            0
        };
        store.lingering = if lingers {
            random.random_range(1.0..5.0_f64).exp() as u32
        } else {
            0
        };
        if is_mixed {
            let writes = random.random_range(0.1..0.5);
            store.mix = vec![
                (OpKind::Write, writes, 5.0),
                (OpKind::Read, 1.0 - writes, 5.0),
            ];
        }
        let mild = random.random_range(1.0..1.05);
        match self {
            Harm::None => store.slowdown = 1.0,
            Harm::Steady | Harm::LateOnset | Harm::Lingering => {}
            Harm::Brief => store.adapts_after = Some(store.onset + random.random_range(3..60)),
            Harm::Permanent => store.lingering = u32::MAX,
            Harm::Bursts => {
                let length = random.random_range(1..4);
                store.stalls = Some((length, length * random.random_range(10..25)));
                (metric, store.slowdown) = (Metric::P99, mild);
            }
            Harm::RareStalls => {
                let length = random.random_range(2..6);
                store.stalls = Some((length, length * random.random_range(2..10)));
                (metric, store.slowdown) = (Metric::Throughput, mild);
            }
            Harm::Outage => {
                let start = random.random_range(15..100);
                store.outage = start..start + random.random_range(30..100);
                (metric, store.slowdown) = (Metric::Throughput, mild);
            }
            Harm::FastFailures => {
                store.failing[1] = random.random_range(0.02..0.3);
                (metric, store.slowdown) = (Metric::Errors, 1.0);
            }
            Harm::WritesOnly => (metric, store.spared) = (Metric::P50, Some(OpKind::Read)),
            Harm::FixedRate => {
                store.failing[1] = random.random_range(-0.3..0.5_f64).max(0.0);
                (metric, store.delay) = (Metric::Throughput, random.random_range(1..5));
            }
            Harm::StalledBaseline if random.random() => {
                store.start = Start::Dipped(2.0..random.random_range(3.0..6.0));
            }
            Harm::StalledBaseline => {
                let from = random.random_range(0.0..8.0);
                store.start = Start::Stalled(from..from + random.random_range(0.8..1.9));
            }
            Harm::DriftingBaseline => {
                store.start = Start::Drifting(
                    random.random_range(0.5..1.1),
                    random.random_range(5.0..30.0),
                );
            }
        }
        store.is_open_loop = matches!(self, Harm::Bursts | Harm::FixedRate)
            || (metric != Metric::Throughput && random.random());
        (store, metric)
    }
}
