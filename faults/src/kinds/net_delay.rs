use vocab::units::{Share, Span};

use super::net::{NODE_LINE, QUEUES, check_correlation, check_delay, obstacle, queue, queue_flaw};
use super::prelude::*;
use crate::net::packet_fault::PacketFault;
pub use crate::net::packet_fault::delay::{Distribution, NetDelay, Order};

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

/// The fault has no effect if the round trip grows by less than this fraction of the requested delay. A larger
/// growth after the fault is a residue.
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

    fn obstacle(&self, backend: Backend, facts: &Facts, topology: Topology) -> Option<String> {
        obstacle(self.direction, backend, facts, topology)
    }

    fn packet_fault(&self) -> Option<PacketFault> {
        Some(self.clone().into())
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
        // The earlier round trip is left out if another fault may have lengthened it.
        let had_echoes = before.is_some()
            || readings
                .before(LOST_ECHOES)
                .is_some_and(|lost| lost < 100.0);
        let queues = ways
            .iter()
            .map(|way| readings.confirmed_by(&[way.probes().packets]));
        let (before, now) = match readings.now(ROUND_TRIP) {
            Some(now) => (before.unwrap_or_default(), now),
            None if had_echoes && readings.now(LOST_ECHOES).is_some() => {
                return Effect::worst(queues.chain([Effect::unproven(format!(
                    "no probe packet came back while the fault was active, with a delay of {delay}"
                ))]));
            }
            None => return Effect::worst(queues),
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
        let threshold = MIN_DELAY_FRACTION * self.delay.as_secs_f64() * 1e3;
        (gained > threshold).then(|| format!("the round trip still takes {gained:.2} ms longer"))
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
            - 0 | - 100 9    | not be fully verified: no probe packet
            0.1 | 40.1 - - 3 | had an unintended effect
                | - - 0      | no effect: no packet
                | - - 9      | the fault took effect
            0.1 | - 100      | was not proven: no reading of `delayed_packets`
        ";
        assert_effects("net.delay=40ms", probes, table);
        let table = "0.1 | 37.9 | the fault took effect";
        assert_effects("net.delay=40ms,jitter=20ms", probes, table);
    }
}
