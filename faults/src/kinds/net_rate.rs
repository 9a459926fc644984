use std::time::Instant;

use node::tool::tc::Netem;
use vocab::units::{ByteRate, Bytes, Span};

use super::net::{HUB_LINE, NODE_LINE, check_delay, queue};
use super::prelude::*;
use crate::net::flow::TrafficDirection;
use crate::net::impairment::{AffectedPackets, Decision, PacketFate, PacketHistory};
use crate::net::nfqueue::PacketAttributes;

/// Parameters of `net.rate`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetRate {
    /// The limit on the node's bandwidth in each direction that is affected, including packet headers.
    pub rate: ByteRate,
    /// The longest time that a packet may be queued. Packets that would wait longer are dropped.
    #[serde(default = "default_queue")]
    pub queue: Span,
    /// Whether what the node sends (`out`, the default), what it receives (`in`) or `both` are limited.
    #[serde(default = "Direction::out", skip_serializing_if = "Direction::is_out")]
    pub direction: Direction,
}

fn default_queue() -> Span {
    Span::millis(100)
}

const CASES: &[FidelityCase] = &[
    case("net.rate=100KB/s", 100e3),
    case("net.rate=1MB/s", 1e6),
    case("net.rate=5MB/s", 5e6),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Send, Measure::During(SENT_RATE), asked)
}

/// Below this a single full-size packet takes a second and a half.
const MIN_RATE: Bytes = Bytes(1_000);

impl FaultKind for NetRate {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "limits the node's outgoing or incoming bandwidth",
            examples: &["net.rate=1MB/s", "net.rate=64KB/s"],
            backends: &[Backend::TBF, Backend::NETEM, HUB_LINE, NODE_LINE],
            tolerance: Some(Tolerance::Share(0.05)),
            cases: CASES,
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.rate.per_second() < MIN_RATE {
            problems.add(
                at.key("rate"),
                format!(
                    "{} is below a packet per second, expected at least {MIN_RATE}/s",
                    self.rate
                ),
            );
        }
        check_delay(self.queue, &at.key("queue"), problems);
    }

    fn impairment(&self) -> Option<&dyn Impairment> {
        Some(self)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        queue(self.clone().into(), backend, context)
    }

    /// A rate limit is verified by its counters rather than by echoes.
    fn delays_answers(&self) -> Option<Duration> {
        None
    }

    fn in_words(&self, place: &Place) -> String {
        format!(
            "{} limited to {}",
            place.packets_going(self.direction),
            spaced(self.rate)
        )
    }

    fn counts_demand(&self) -> bool {
        true
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let ways = self.direction.ways().iter();
        let (idle, limited): (Vec<_>, Vec<_>) = ways
            .map(|way| self.effect_on(*way, readings))
            .partition(|effect| matches!(effect, Effect::WithoutEffect { .. }));
        // Most traffic is lopsided, so it is enough that one direction reaches the limit.
        if !limited.is_empty() {
            return Effect::worst(limited);
        }
        let reason = Vec::from_iter(idle.iter().filter_map(Effect::invalid_reason)).join("; ");
        Effect::none(match self.direction {
            Direction::Out => {
                format!("{reason}, or limit what it receives too with `direction: both`")
            }
            Direction::In | Direction::Both => reason,
        })
    }

    /// Reports nothing, because a link is not busy enough after the fault for its capacity to be measured.
    fn residue(&self, _: &BeforeAndAfter<'_>) -> Option<String> {
        None
    }
}

impl Impairment for NetRate {
    fn done(&self) -> String {
        format!("limited to {self}")
    }

    fn direction(&self) -> Direction {
        self.direction
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            rate: Some(self.rate),
            limit: ((self.queued_bytes() / 1500.0).ceil() as u32).max(2),
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, length: u32) -> Decision {
        let free = past.last_due.map_or(now, |last| last.max(now));
        let wait = free - now;
        if wait > self.queue.duration() {
            return Decision {
                outcome: PacketFate::NoRoom,
                ..Decision::plain(now)
            };
        }
        let seconds = f64::from(length) / self.bytes_per_second();
        let due = free + Duration::from_secs_f64(seconds);
        past.last_due = Some(due);
        Decision {
            is_hit: !wait.is_zero(),
            ..Decision::plain(due)
        }
    }

    fn content(&self) -> PacketAttributes {
        PacketAttributes::Length
    }

    fn extent(&self) -> AffectedPackets<'_> {
        AffectedPackets::Above(self)
    }

    fn longest(&self) -> Duration {
        self.queue.duration()
    }

    fn queue_length(&self) -> u32 {
        ((self.queued_bytes() / MIN_PACKET_BYTES).ceil() as u32).max(10_000)
    }
}

/// The minimum packet size in bytes.
const MIN_PACKET_BYTES: f64 = 40.0;

impl NetRate {
    fn effect_on(&self, way: TrafficDirection, readings: &BeforeAndAfter<'_>) -> Effect {
        let probes = way.probes();
        let (sent, sends) = match way {
            TrafficDirection::Out => ("sent", "sends"),
            TrafficDirection::In => ("received", "receives"),
        };
        let asked = self.bytes_per_second();
        let width = readings.tolerance.width(asked, 1.0);
        let Some(rate) = readings.now(probes.rate) else {
            return Effect::Confirmed;
        };
        let allowed = readings.now(probes.allowed_rate);
        if let Some(allowed) = allowed.filter(|allowed| rate > allowed + width) {
            return Effect::outside(format!(
                "the node {sent} {rate:.0} bytes per second, but should have {sent} at most {allowed:.0} in that time with a limit of {}",
                self.rate
            ));
        }
        // A rate below the limit may just mean low demand, because bursts are paced too.
        match readings.now(probes.paced) {
            Some(0.0) => Effect::none(format!(
                "the node {sent} {rate:.0} bytes per second and never needed more than {}; lower `rate` to a fraction of what it {sends}",
                self.rate
            )),
            None if rate < asked - width => Effect::unproven(format!(
                "the node {sent} {rate:.0} bytes per second, limited to {}, and the kernel does not count the packets that were queued",
                self.rate
            )),
            _ => Effect::Confirmed,
        }
    }

    /// The bandwidth limit.
    pub(crate) fn bytes_per_second(&self) -> f64 {
        self.rate.per_second().0 as f64
    }

    /// Returns the queue's capacity in bytes.
    pub(crate) fn queued_bytes(&self) -> f64 {
        self.bytes_per_second() * self.queue.as_secs_f64()
    }
}

impl fmt::Display for NetRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.rate, self.direction.suffix())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_rate_in_both_directions_must_be_reached_in_one_and_held_in_both() {
        let incoming = TrafficDirection::In.probes();
        let probes = [
            SENT_RATE,
            PACED_PACKETS,
            incoming.rate,
            incoming.allowed_rate,
            incoming.paced,
        ];
        let table = "
            | 2e4 0   1e6 1.1e6 400 | the fault took effect
            | 1e6 400 2e4 1.1e6 0   | the fault took effect
            | 1e6 400 3e6 1.1e6 400 | not have the requested severity: the node received 3000000
            | 2e4 0   3e4 1.1e6 0   | the node received 30000 bytes per second and never needed more
        ";
        assert_effects("net.rate=1MB/s,direction=both", probes, table);
    }

    #[test]
    fn a_rate_is_confirmed_when_it_is_reached_and_held() {
        let probes = [SENT_RATE, ALLOWED_RATE, PACED_PACKETS];
        // The allowed rate is that for a window of one second and a queue of 100 ms.
        let table = "
            | 0.99e6 1.109e6 400 | the fault took effect
            | 1.15e6 1.109e6 400 | the fault took effect
            | 1.17e6 1.109e6 400 | not have the requested severity: the node sent 1170000 bytes per second
            | 2e4    1.1e6       | not be fully verified
            | 2e4    1.109e6 0   | no effect: the node sent 20000 bytes per second and never needed more
            | 3e6    1.109e6 400 | with a limit of 1MB/s
        ";
        assert_effects("net.rate=1MB/s", probes, table);
    }
}
