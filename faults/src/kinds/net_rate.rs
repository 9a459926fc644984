use vocab::units::Bytes;

use super::net::{HUB_LINE, NODE_LINE, check_delay, obstacle, queue};
use super::prelude::*;
use crate::net::flow::TrafficDirection;
use crate::net::packet_fault::PacketFault;
pub use crate::net::packet_fault::rate::NetRate;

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

    fn obstacle(&self, backend: Backend, facts: &Facts, topology: Topology) -> Option<String> {
        obstacle(self.direction, backend, facts, topology)
    }

    fn packet_fault(&self) -> Option<PacketFault> {
        Some(self.clone().into())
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

impl NetRate {
    fn effect_on(&self, way: TrafficDirection, readings: &BeforeAndAfter<'_>) -> Effect {
        let probes = way.probes();
        let (sent, sends) = match way {
            TrafficDirection::Out => ("sent", "sends"),
            TrafficDirection::In => ("received", "receives"),
        };
        let asked = self.limit().bytes_per_second();
        let width = readings.tolerance.width(asked, 1.0);
        let Some(rate) = readings.now(probes.rate) else {
            return readings.confirmed_by(&[probes.paced]);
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
                "the node {sent} {rate:.0} bytes per second, and no packet had to wait for the limit of {}; lower `rate` to a fraction of what it {sends}",
                self.rate
            )),
            None if rate < asked - width => Effect::unmeasured(format!(
                "the node {sent} {rate:.0} bytes per second, limited to {}, and the kernel does not count the packets that were queued",
                self.rate
            )),
            _ => Effect::Confirmed,
        }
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
            | 2e4 0   3e4 1.1e6 0   | the node received 30000 bytes per second, and no packet had to wait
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
            | 2e4    1.1e6       | was not proven
            | 2e4    1.109e6 0   | no effect: the node sent 20000 bytes per second, and no packet had to wait
            | 3e6    1.109e6 400 | with a limit of 1MB/s
        ";
        assert_effects("net.rate=1MB/s", probes, table);
    }
}
