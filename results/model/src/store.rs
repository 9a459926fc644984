//! A store whose response to a fault is known. Its time is counted in ticks.

use std::ops::Range;
use std::time::Duration;

use rand::prelude::*;
use rand_distr::Binomial;
use records::{OpKind, SparseLatency};

use crate::fixture::seconds;
use crate::tick::RequestSlice;

/// Each tick draws one latency between each two of these quantiles.
const STRATA: [f64; 6] = [0.0, 0.4, 0.6, 0.95, 0.995, 1.0];

/// The parameters of a store and its load.
#[derive(Debug, Clone, Default)]
pub struct Store {
    /// The length of a tick.
    pub tick: Duration,
    /// Whether the load has a fixed rate.
    pub is_open_loop: bool,
    /// The requests per second at full speed.
    pub rate: f64,
    /// Each kind of operation, with its share of the requests and its median latency in milliseconds.
    pub mix: Vec<(OpKind, f64, f64)>,
    /// How much the latencies vary, as the exponent of a log-logistic distribution.
    pub spread: f64,
    /// What happens after each start.
    pub start: Start,
    /// The kind of operation that is never harmed.
    pub spared: Option<OpKind>,
    /// The factor by which requests take longer while the store is harmed.
    pub slowdown: f64,
    /// The share by which the loss of speed is larger or smaller in each tick, at random.
    pub unevenness: f64,
    /// The share of the requests that fail without the harm, and with it.
    pub failing: [f64; 2],
    /// The ticks by which the harm delays a third of the answers, without costing any throughput.
    pub delay: usize,
    /// The ticks for which the fault must last to cause harm.
    pub onset: u32,
    /// The ticks for which the harm outlasts the fault.
    pub lingering: u32,
    /// The number of ticks after which the fault does no more harm.
    pub adapts_after: Option<u32>,
    /// If this is set, the store is harmed only for that many ticks after its very first fault, whether or not that fault lasts.
    pub only_once: Option<u32>,
    /// The ticks since the start of the fault in which no request is served.
    pub outage: Range<u32>,
    /// The length of its stalls, and the mean time under the fault between them.
    pub stalls: Option<(u32, u32)>,
    /// Whether stalls occur at regular intervals, so that a short simulation shows their true cost.
    pub is_regular: bool,
    /// Whether the harmed store waits for something else than the CPU, so that the speed of the machine does not matter to it.
    pub waits_when_harmed: bool,
}

/// How a store behaves without any fault, from the start of its baseline.
#[derive(Debug, Clone, Default)]
pub enum Start {
    /// It has its full speed.
    #[default]
    Steady,
    /// It serves nothing during these seconds.
    Stalled(Range<f64>),
    /// It has half its speed during these seconds.
    Dipped(Range<f64>),
    /// It begins at this share of its speed, and gains the rest over these seconds.
    Drifting(f64, f64),
}

impl Start {
    /// Moves a stall or a dip that was drawn for a baseline of ten seconds into one of this length.
    pub fn fit_into(&mut self, baseline: Duration) {
        if let Start::Stalled(seconds) | Start::Dipped(seconds) = self {
            let scale = baseline.as_secs_f64() / 10.0;
            *seconds = seconds.start * scale..seconds.end * scale;
        }
    }
}

impl Store {
    /// A store that serves `rate` writes a second in 5 ms each, and that no fault harms.
    pub fn sound(rate: f64) -> Store {
        Store {
            tick: Duration::from_millis(100),
            rate,
            mix: vec![(OpKind::Write, 1.0, 5.0)],
            slowdown: 1.0,
            ..Store::default()
        }
    }
}

/// The state of a store since its start.
#[derive(Default)]
pub(crate) struct Running {
    pub(crate) age: Duration,
    faulty_for: u32,
    since_first_fault: u32,
    harm_left: u32,
    since_stall: Option<u32>,
    stall_left: u32,
    blocked_for: u32,
    was_harmed: Vec<bool>,
}

impl Running {
    fn is_harmed(&self) -> bool {
        self.harm_left > 0
    }

    /// The requests of each kind that end in the next tick.
    pub(crate) fn tick(
        &mut self,
        store: &Store,
        faulty: bool,
        mut speed: f64,
        random: &mut StdRng,
    ) -> Vec<RequestSlice> {
        let (start, tick_micros) = (self.age.as_secs_f64(), store.tick.as_micros() as u32);
        self.age += store.tick;
        self.faulty_for = if faulty { self.faulty_for + 1 } else { 0 };
        self.harm_left = if self.faulty_for > store.onset
            && store.adapts_after.is_none_or(|end| self.faulty_for <= end)
        {
            store.lingering.saturating_add(1)
        } else {
            self.harm_left.saturating_sub(1)
        };
        self.since_first_fault += u32::from(faulty || self.since_first_fault > 0);
        if let Some(ticks) = store.only_once {
            self.harm_left = u32::from((1..=ticks).contains(&self.since_first_fault));
        }
        self.was_harmed.push(self.harm_left > 0);
        if store.waits_when_harmed && self.is_harmed() {
            speed = 1.0;
        }
        let mut is_blocked =
            (faulty && self.stalls(store, random)) || store.outage.contains(&self.faulty_for);
        match &store.start {
            Start::Steady => {}
            Start::Stalled(seconds) => is_blocked |= seconds.contains(&start),
            Start::Dipped(seconds) => speed /= 1.0 + f64::from(seconds.contains(&start)),
            Start::Drifting(share, seconds) => {
                speed *= share + (1.0 - share) * (start / seconds).min(1.0);
            }
        }
        let waited = self.blocked_for;
        self.blocked_for = if is_blocked { waited + 1 } else { 0 };
        let is_harmed = |op| self.harm_left > 0 && store.spared != Some(op);
        let swing = if store.unevenness > 0.0 && random.random() {
            store.unevenness
        } else {
            -store.unevenness
        };
        let loss = (1.0 - store.slowdown.recip()) * (1.0 + swing);
        let slowdown = |op| 1.0 / speed / if is_harmed(op) { 1.0 - loss } else { 1.0 };
        let time = |slowdown: &dyn Fn(OpKind) -> f64| {
            store
                .mix
                .iter()
                .map(|(op, share, ms)| share * ms * slowdown(*op))
                .sum::<f64>()
        };
        let rate = store.rate
            * store.tick.as_secs_f64()
            * match (is_blocked, store.is_open_loop) {
                (true, _) => 0.0,
                (false, true) => 1.0,
                (false, false) => time(&|_| 1.0) / time(&slowdown),
            };
        let [postponed, arriving] = [0, store.delay].map(|ago| {
            f64::from(store.delay > 0 && self.was_harmed.iter().nth_back(ago) == Some(&true)) / 3.0
        });
        let requests = |&(op, share, ms): &(OpKind, f64, f64)| {
            let failing = store.failing[usize::from(is_harmed(op))];
            let due = (rate * share).round().max(1.0);
            let failed = if failing > 0.0 && !is_blocked {
                random.sample(Binomial::new(due as u64, failing).unwrap())
            } else {
                0
            };
            let served = rate * share * (1.0 - failed as f64 / due);
            let mut counts = vec![(
                store.delay as u32 * tick_micros,
                (served * arriving + random.random::<f64>()) as u32,
            )];
            for stratum in STRATA.windows(2) {
                let (width, draw) = (stratum[1] - stratum[0], random.random::<f64>());
                let quantile = stratum[0] + width * draw;
                let micros =
                    1e3 * ms * slowdown(op) * (quantile / (1.0 - quantile)).powf(store.spread);
                // The low digits of one draw round the count, because drawing is most of the cost of a tick.
                counts.push((
                    micros as u32,
                    (served * (1.0 - postponed) * width + (draw * 1e6).fract()) as u32,
                ));
            }
            // An open loop has gone on sending, whereas each client of a closed one has waited with a single request.
            if store.is_open_loop {
                counts.extend((1..=10 * waited).map(|age| {
                    (
                        age * tick_micros / 10,
                        (served / 10.0 + random.random::<f64>()) as u32,
                    )
                }));
            } else if waited > 0 {
                counts.push((
                    waited * tick_micros,
                    (served * 1e3 * ms) as u32 / tick_micros,
                ));
            }
            let latencies = SparseLatency::from_counts(counts);
            RequestSlice {
                start: seconds(start),
                length: store.tick.into(),
                op: op.into(),
                ok: latencies.count(),
                errors: failed,
                latencies,
            }
        };
        store.mix.iter().map(requests).collect()
    }

    fn stalls(&mut self, store: &Store, random: &mut StdRng) -> bool {
        let Some((length, gap)) = store.stalls else {
            return false;
        };
        if self.stall_left > 0 {
            self.stall_left -= 1;
            return true;
        }
        let since = self
            .since_stall
            .insert(self.since_stall.unwrap_or(gap / 2) + 1);
        let is_due = if store.is_regular {
            *since >= gap
        } else {
            random.random_ratio(1, gap)
        };
        if is_due {
            (*since, self.stall_left) = (0, length);
        }
        false
    }
}
