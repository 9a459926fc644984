use std::time::Instant;

use node::tool::tc::{Netem, Spread};
use vocab::units::{Share, Span};

use super::net::{NODE_LINE, QUEUES, check_correlation, check_delay, nothing, queue, queue_flaw};
use super::prelude::*;
use crate::net::impairment::{AffectedPackets, Decision, PacketHistory};
use crate::net::nfqueue::PacketAttributes;
use crate::seeded_rng::normal_cdf;

/// Parameters of `net.delay`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetDelay {
    /// The delay added to each packet. The round-trip time grows by this amount for each direction that is delayed.
    pub delay: Span,
    /// How much the delay varies: the largest deviation for `uniform`, the standard deviation for `normal`, and netem's scale for
    /// `pareto`.
    #[serde(default)]
    pub jitter: Span,
    /// The distribution of the jitter.
    #[serde(default)]
    pub distribution: Distribution,
    /// How strongly a packet's delay depends on that of the previous packet. At 0%, delays are independent.
    #[serde(default = "nothing")]
    pub correlation: Share,
    /// Whether jitter may let a packet overtake another one.
    #[serde(default)]
    pub order: Order,
    /// Whether the packets that the node sends (`out`, the default), those that it receives (`in`) or `both` are delayed.
    #[serde(default = "Direction::out", skip_serializing_if = "Direction::is_out")]
    pub direction: Direction,
}

/// The distribution of the jitter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Distribution {
    /// Delays are uniform between delay - jitter and delay + jitter.
    #[default]
    Uniform,
    /// Delays are normally distributed, and cut off at four times the jitter.
    Normal,
    /// Most delays are shorter than `delay` and a few are much longer, as in netem's Pareto table.
    Pareto,
}

/// Whether jitter may reorder packets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Order {
    /// Packets keep their order: each waits for the previous one.
    #[default]
    Keep,
    /// Each packet leaves as soon as its own delay is over.
    Free,
}

const CASES: &[FidelityCase] = &[
    case("net.delay=1ms", 1.0),
    case("net.delay=10ms", 10.0),
    case("net.delay=40ms", 40.0),
    case("net.delay=400ms", 400.0),
    under_load("net.delay=1ms", 1.0),
    under_load("net.delay=10ms", 10.0),
    under_load("net.delay=40ms", 40.0),
    under_load("net.delay=400ms", 400.0),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Wait, Measure::Gained(ROUND_TRIP), asked)
}

const fn under_load(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase {
        beside: BackgroundWork::FullLoad,
        note: "without real-time priority, delayed packets may also have to wait for a CPU",
        ..case(fault, asked)
    }
}

const PRESETS: &str = "
    atc22-slow-network   | ATC'22 table 2, follower and leader | {net.delay: {delay: 40ms}}
    hotos21-slow-network | HotOS'21 table 1, follower          | {net.delay: {delay: 400ms}}
";

/// The fault has no effect if the round trip grows by less than this fraction of the requested delay.
const MIN_DELAY_FRACTION: f64 = 0.5;

impl FaultKind for NetDelay {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "delays the packets that the node sends or receives",
            examples: &["net.delay=40ms", "net.delay=1ms", "net.delay=300ms"],
            backends: QUEUES,
            tolerance: Some(Tolerance::Time(1.0, 0.05)),
            cases: CASES,
            presets: PRESETS,
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        check_delay(self.delay, &at.key("delay"), problems);
        if self.jitter > self.delay {
            problems.add(
                at.key("jitter"),
                format!(
                    "a jitter of {} would make some delays negative, expected at most the delay, {}",
                    self.jitter, self.delay
                ),
            );
        }
        if self.jitter == Span::ZERO {
            let given = [
                ("distribution", self.distribution != Distribution::default()),
                ("correlation", self.correlation != Share::NONE),
                ("order", self.order != Order::default()),
            ];
            for (field, _) in given.into_iter().filter(|(_, given)| *given) {
                let message =
                    "this setting has no effect without jitter, expected a `jitter` above 0s";
                problems.add(at.key(field), message);
            }
        }
        check_correlation(self.correlation, at, problems);
    }

    fn note(&self, backend: Backend, _: &Facts, _: Topology) -> Option<String> {
        let note = match self.direction {
            Direction::In => "packets that the node receives are delayed",
            _ if backend == NODE_LINE => {
                "if the process that delays the packets dies, the node sends nothing until the fault is undone"
            }
            Direction::Out => "packets that the node sends are delayed",
            Direction::Both => "packets that the node sends or receives are delayed",
        };
        Some(note.to_owned())
    }

    fn impairment(&self) -> Option<&dyn Impairment> {
        Some(self)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        queue(self.clone().into(), backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        let jitter = match self.jitter {
            Span::ZERO => String::new(),
            jitter => format!(" ± {}", spaced(jitter)),
        };
        format!(
            "{} delayed by {}{jitter}",
            place.packets_going(self.direction),
            spaced(self.delay)
        )
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let ways = self.direction.ways();
        let delay = format!("{}{}", self.delay, self.direction.suffix());
        if let Some(flaw) = ways.iter().find_map(|way| queue_flaw(readings, *way)) {
            return flaw;
        }
        let before = readings.before(ROUND_TRIP);
        let (before, now) = match (before, readings.now(ROUND_TRIP)) {
            (Some(before), Some(now)) => (before, now),
            (Some(_), None) if readings.now(LOST_ECHOES).is_some() => {
                return Effect::unproven(format!(
                    "no probe packet came back while the fault was active, with a delay of {delay}"
                ));
            }
            _ => return Effect::Confirmed,
        };
        let one_way = self.delay.as_secs_f64() * 1e3;
        let asked = one_way * ways.len() as f64;
        if now - before < MIN_DELAY_FRACTION * asked {
            return Effect::none(format!(
                "the round trip took {now:.2} ms, compared with {before:.2} ms before, with a delay of {delay}"
            ));
        }
        // Load can only lengthen a round trip, so it cannot explain one that is shorter than the delay.
        if self.jitter == Span::ZERO && now < asked - readings.tolerance.width(asked, 1.0) {
            return Effect::outside(format!(
                "the round trip took {now:.2} ms, which is less than the delay of {delay}"
            ));
        }
        Effect::Confirmed
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        let gained = readings.gained(ROUND_TRIP)?;
        let half = 0.5 * self.delay.as_secs_f64() * 1e3;
        (gained > half).then(|| format!("the round trip still takes {gained:.2} ms longer"))
    }
}

impl Impairment for NetDelay {
    fn done(&self) -> String {
        format!("delayed by {self}")
    }

    fn direction(&self) -> Direction {
        self.direction
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            delay: self.delay.duration(),
            jitter: self.jitter.duration(),
            correlation: self.correlation,
            spread: match self.distribution {
                Distribution::Uniform => Spread::Uniform,
                Distribution::Normal => Spread::Normal,
                Distribution::Pareto => Spread::Pareto,
            },
            in_order: self.order == Order::Keep,
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        let due = now + self.draw(past);
        let due = match self.order {
            Order::Keep => past.last_due.map_or(due, |last| due.max(last)),
            Order::Free => due,
        };
        past.last_due = Some(due);
        Decision::plain(due)
    }

    fn content(&self) -> PacketAttributes {
        PacketAttributes::Batches
    }

    fn extent(&self) -> AffectedPackets<'_> {
        AffectedPackets::All
    }

    fn keeps_order(&self) -> bool {
        self.order == Order::Keep
    }

    fn longest(&self) -> Duration {
        let jitters = match self.distribution {
            Distribution::Uniform => 1,
            Distribution::Normal | Distribution::Pareto => TABLE_END as u32,
        };
        self.delay.duration() + jitters * self.jitter.duration()
    }
}

/// The upper bound of netem's distribution tables, as a multiple of the jitter.
const TABLE_END: f64 = 4.0;

impl NetDelay {
    /// Creates a delay without jitter.
    pub(crate) fn constant(delay: Span) -> NetDelay {
        NetDelay {
            delay,
            jitter: Span::ZERO,
            distribution: Distribution::default(),
            correlation: nothing(),
            order: Order::default(),
            direction: Direction::Out,
        }
    }

    /// The delay of the next packet.
    fn draw(&self, past: &mut PacketHistory) -> Duration {
        let middle = self.delay.duration();
        if self.jitter == Span::ZERO {
            return middle;
        }
        // A first-order autoregressive Gaussian process is mapped to the distribution, so that each single draw has the
        // requested distribution.
        let alike = self.correlation.fraction();
        let fresh = (1.0 - alike * alike).sqrt() * past.seeded_rng.normal();
        past.deviation = alike * past.deviation + fresh;
        let jitters = match self.distribution {
            Distribution::Uniform => 2.0 * normal_cdf(past.deviation) - 1.0,
            Distribution::Normal => past.deviation.clamp(-TABLE_END, TABLE_END),
            Distribution::Pareto => pareto(1.0 - normal_cdf(past.deviation)),
        };
        let seconds = middle.as_secs_f64() + jitters * self.jitter.as_secs_f64();
        Duration::from_secs_f64(seconds.max(0.0))
    }
}

/// Returns the value of netem's `pareto` table at `share`. It is a shifted, scaled and truncated Pareto distribution of
/// shape 3.
fn pareto(share: f64) -> f64 {
    let drawn = share.max(f64::MIN_POSITIVE).powf(-1.0 / 3.0);
    ((drawn - 1.5) * 16.0 / 3.0).min(TABLE_END)
}

impl fmt::Display for NetDelay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.delay)?;
        if self.jitter != Span::ZERO {
            write!(f, " ± {}", self.jitter)?;
        }
        match self.distribution {
            Distribution::Uniform => {}
            Distribution::Normal => f.write_str(" normal")?,
            Distribution::Pareto => f.write_str(" pareto")?,
        }
        if self.correlation != Share::NONE {
            write!(f, " correlated {}", self.correlation)?;
        }
        if self.order == Order::Free {
            f.write_str(" out of order")?;
        }
        f.write_str(self.direction.suffix())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_delay_in_both_directions_must_show_in_both() {
        let incoming = crate::net::flow::TrafficDirection::In.probes();
        let probes = [
            ROUND_TRIP,
            DELAYED_PACKETS,
            incoming.packets,
            incoming.dropped,
        ];
        let table = "
            0.1 | 80.1 9 9 0 | the fault took effect
            0.1 | 41.0 9 9 0 | less than the delay of 40ms each way
                | -    9 0 0 | no effect: no incoming packet
                | -    0 9 0 | no effect: no packet
            0.1 | 80.1 9 9 2 | no room for 2 incoming packets
        ";
        assert_effects("net.delay=40ms,direction=both", probes, table);
    }

    #[test]
    fn a_delay_is_confirmed_when_the_round_trip_grows_and_nothing_is_lost() {
        let probes = [ROUND_TRIP, LOST_ECHOES, DELAYED_PACKETS, DROPPED_PACKETS];
        // The last two rows describe a link between two nodes as seen from the hub, where only the queue's counters are
        // available.
        let table = "
            0.1 | 40.1 - - 0 | the fault took effect
            0.1 | 0.1        | no effect: the round trip took 0.10 ms, compared with 0.10 ms before
            0.1 | 37.9       | not have the requested severity: the round trip took 37.90 ms, which is less than the delay
            0.1 | - 100 9    | not be fully verified: no probe packet
            0.1 | 40.1 - - 3 | had an unintended effect
                | - - 0      | no effect: no packet
                | - - 9      | the fault took effect
        ";
        assert_effects("net.delay=40ms", probes, table);
        let table = "0.1 | 37.9 | the fault took effect";
        assert_effects("net.delay=40ms,jitter=20ms", probes, table);
    }
}
