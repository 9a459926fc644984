//! Model stores whose response to a fault is known. Time is counted in ticks of 100 ms.

use rand::RngExt;
use rand::rngs::StdRng;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::metric::Metric;
use crate::record::{OpKind, RequestSlice, SparseLatency};

const TICK_MICROS: u32 = 100_000;
const LATENCY_MICROS: f64 = 5000.0;

/// Each tick draws one latency between each two of these quantiles.
const STRATA: [f64; 6] = [0.0, 0.4, 0.6, 0.95, 0.995, 1.0];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    None,
    Steady,
    Brief,
    LateOnset,
    Lingering,
    Permanent,
    Bursts,
    RareStalls,
    Outage,
    FastFailures,
    WritesOnly,
}

impl Harm {
    pub(super) const ALL: [Harm; 11] = [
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
    ];
}

#[derive(Debug, Clone, Default)]
pub(super) struct Model {
    /// The metric that shows its harm.
    pub(super) metric: Metric,
    is_open_loop: bool,
    /// The requests of a tick at full speed.
    rate: f64,
    /// Each kind of operation with its share of the requests.
    pub(super) mix: Vec<(OpKind, f64)>,
    spares_reads: bool,
    /// The factor by which requests take longer while the store is harmed.
    pub(super) slowdown: f64,
    failing: f64,
    /// The ticks for which the fault must last to cause harm, and (`lingering`) for which the harm outlasts the fault.
    onset: u32,
    lingering: u32,
    /// The number of ticks after which the fault does no more harm.
    adapts_after: Option<u32>,
    /// The ticks since the start of the fault in which no request is served.
    outage: std::ops::Range<u32>,
    /// The length of its stalls, and the mean time under the fault between them.
    stalls: Option<(u32, u32)>,
    /// How long it takes to inject the fault.
    pub(super) injection: u32,
}

impl Model {
    /// A store with this harm, to which other traits are added at random.
    pub(super) fn draw(harm: Harm, random: &mut StdRng) -> Model {
        let metrics = [
            Metric::Throughput,
            Metric::Throughput,
            Metric::Mean,
            Metric::P50,
            Metric::P99,
        ];
        let mut model = Model {
            metric: metrics[random.random_range(0..metrics.len())].clone(),
            rate: random.random_range(3.0..7.0_f64).exp(),
            mix: vec![(OpKind::Write, 1.0)],
            slowdown: (0.2 * 10_f64.powf(random.random())).exp(),
            injection: [0, 0, 0, 0, 0, 0, 1, 1, 2, 4][random.random_range(0..10)],
            ..Model::default()
        };
        let mut has = |own: Harm| harm == own || (harm > Harm::Steady && random.random_bool(0.15));
        let [is_late, lingers, is_mixed] =
            [Harm::LateOnset, Harm::Lingering, Harm::WritesOnly].map(&mut has);
        model.onset = if is_late {
            random.random_range(10..130)
        } else {
            0
        };
        model.lingering = if lingers {
            random.random_range(1.0..5.0_f64).exp() as u32
        } else {
            0
        };
        if is_mixed {
            let writes = random.random_range(0.1..0.5);
            model.mix = vec![(OpKind::Write, writes), (OpKind::Read, 1.0 - writes)];
        }
        let mild = random.random_range(1.0..1.05);
        match harm {
            Harm::None => model.slowdown = 1.0,
            Harm::Steady | Harm::LateOnset | Harm::Lingering => {}
            Harm::Brief => model.adapts_after = Some(model.onset + random.random_range(3..60)),
            Harm::Permanent => model.lingering = u32::MAX,
            Harm::Bursts => {
                let length = random.random_range(1..4);
                model.stalls = Some((length, length * random.random_range(10..25)));
                (model.metric, model.slowdown) = (Metric::P99, mild);
            }
            Harm::RareStalls => {
                let length = random.random_range(2..6);
                model.stalls = Some((length, length * random.random_range(2..10)));
                (model.metric, model.slowdown) = (Metric::Throughput, mild);
            }
            Harm::Outage => {
                let start = random.random_range(15..100);
                model.outage = start..start + random.random_range(30..100);
                (model.metric, model.slowdown) = (Metric::Throughput, mild);
            }
            Harm::FastFailures => {
                model.failing = random.random_range(0.02..0.3);
                (model.metric, model.slowdown) = (Metric::Errors, 1.0);
            }
            Harm::WritesOnly => (model.metric, model.spares_reads) = (Metric::P50, true),
        }
        model.is_open_loop =
            harm == Harm::Bursts || (model.metric != Metric::Throughput && random.random());
        model
    }

    /// The same store with so many requests that chance hardly moves its metrics.
    pub(super) fn at_scale(&self) -> Model {
        Model {
            rate: 1e5,
            ..self.clone()
        }
    }
}

/// A model that is running.
pub(super) struct System<'a> {
    model: &'a Model,
    /// Whether stalls occur at regular intervals, so that a short simulation shows their true cost.
    is_regular: bool,
    faulty_for: u32,
    harm_left: u32,
    since_stall: u32,
    stall_left: u32,
    blocked_for: u32,
}

impl System<'_> {
    pub(super) fn start(model: &Model, is_regular: bool) -> System<'_> {
        System {
            model,
            is_regular,
            faulty_for: 0,
            harm_left: 0,
            since_stall: model.stalls.map_or(0, |(_, gap)| gap / 2),
            stall_left: 0,
            blocked_for: 0,
        }
    }

    /// The requests of each kind that end in a tick.
    pub(super) fn tick(
        &mut self,
        tick: u32,
        faulty: bool,
        speed: f64,
        random: &mut StdRng,
    ) -> Vec<RequestSlice> {
        let model = self.model;
        self.faulty_for = if faulty { self.faulty_for + 1 } else { 0 };
        self.harm_left = if self.faulty_for > model.onset
            && model.adapts_after.is_none_or(|end| self.faulty_for <= end)
        {
            model.lingering.saturating_add(1)
        } else {
            self.harm_left.saturating_sub(1)
        };
        let is_blocked = (faulty && self.stalls(random)) || model.outage.contains(&self.faulty_for);
        let waited = self.blocked_for;
        self.blocked_for = if is_blocked { waited + 1 } else { 0 };

        let is_harmed = |op| self.harm_left > 0 && !(model.spares_reads && op == OpKind::Read);
        let slowdown = |op| {
            if is_harmed(op) {
                model.slowdown / speed
            } else {
                1.0 / speed
            }
        };
        let mean_slowdown: f64 = model
            .mix
            .iter()
            .map(|(op, share)| share * slowdown(*op))
            .sum();
        let rate = match (is_blocked, model.is_open_loop) {
            (true, _) => 0.0,
            (false, true) => model.rate,
            (false, false) => model.rate / mean_slowdown,
        };
        let requests = |&(op, share): &(OpKind, f64)| {
            let failing = if is_harmed(op) { model.failing } else { 0.0 };
            let served = rate * share * (1.0 - failing);
            let mut counts = Vec::new();
            for stratum in STRATA.windows(2) {
                let (width, draw) = (stratum[1] - stratum[0], random.random::<f64>());
                let quantile = stratum[0] + width * draw;
                let micros =
                    LATENCY_MICROS * slowdown(op) * (quantile / (1.0 - quantile)).powf(0.15);
                // The low digits of one draw round the count, because drawing is most of the cost of a tick.
                counts.push((
                    micros as u32,
                    (served * width + (draw * 1e6).fract()) as u32,
                ));
            }
            // An open loop has gone on sending, whereas each client of a closed one has waited with a single request.
            if model.is_open_loop {
                counts.extend((1..=10 * waited).map(|age| {
                    (
                        age * TICK_MICROS / 10,
                        (served / 10.0 + random.random::<f64>()) as u32,
                    )
                }));
            } else if waited > 0 {
                counts.push((
                    waited * TICK_MICROS,
                    (served * LATENCY_MICROS) as u32 / TICK_MICROS,
                ));
            }
            let latencies = SparseLatency::from_counts(counts);
            RequestSlice {
                start: TrialTime::from_nanos(i64::from(tick) * i64::from(TICK_MICROS) * 1000),
                length: Span::millis(100),
                op: op.into(),
                ok: latencies.count(),
                errors: Some((rate * share * failing + random.random::<f64>()) as u64),
                dropped: Some(0),
                latencies,
                mean: None,
                timed_out: 0.0,
            }
        };
        model.mix.iter().map(requests).collect()
    }

    fn stalls(&mut self, random: &mut StdRng) -> bool {
        let Some((length, gap)) = self.model.stalls else {
            return false;
        };
        if self.stall_left > 0 {
            self.stall_left -= 1;
            return true;
        }
        self.since_stall += 1;
        let is_due = if self.is_regular {
            self.since_stall >= gap
        } else {
            random.random_ratio(1, gap)
        };
        if is_due {
            (self.since_stall, self.stall_left) = (0, length);
        }
        false
    }
}

/// A metric of some requests, computed without the code under test. The slices of one kind cover equal times.
pub(super) fn plain_value(slices: &[RequestSlice], metric: &Metric) -> f64 {
    let ok = slices.iter().map(|slice| slice.ok).sum::<u64>() as f64;
    let failed = slices.iter().filter_map(|slice| slice.errors).sum::<u64>() as f64;
    let percentile = |share: f64| {
        let all = SparseLatency::from_counts(
            slices
                .iter()
                .flat_map(|slice| slice.latencies.counts())
                .collect(),
        );
        let mut left = share * (ok + failed);
        let step = all.counts().find(|(_, count)| {
            left -= f64::from(*count);
            left <= 0.0
        });
        step.map_or(f64::INFINITY, |(micros, _)| micros.into())
    };
    match metric {
        Metric::Throughput => ok / slices.len() as f64,
        Metric::Mean => {
            slices
                .iter()
                .map(|slice| slice.latencies.total_ms())
                .sum::<f64>()
                / ok
        }
        Metric::P50 => percentile(0.5),
        Metric::P99 => percentile(0.99),
        _ => failed / (ok + failed),
    }
}
