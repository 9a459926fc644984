//! Implements [`FaultKind`] once for all the faults that affect a random share of the packets.

use vocab::units::Share;

use super::net::{QUEUES, echo_residue, obstacle, queue, queue_flaw};
use super::prelude::*;
use crate::net::flow::TrafficDirection;
use crate::net::impairment::Impairment;
use crate::net::packet_fault::PacketFault;

/// The properties in which these faults differ. The first three become part of their [`FaultInfo`].
pub(crate) trait RandomFault:
    Impairment + Clone + Into<PacketFault> + fmt::Display + 'static
{
    const SUMMARY: &str;
    const EXAMPLES: &[&str];
    const CASES: &[FidelityCase];
    /// The echo probe that shows the effect.
    const ECHOES: Probe;
    /// The past participle that describes the affected packets.
    const VERB: &str;
    /// The participle for the packets that the queue counts.
    const QUEUE_VERB: &str = Self::VERB;
    /// The participle for the affected echoes.
    const ECHO_VERB: &str = Self::VERB;

    fn share(&self) -> Share;

    /// The correlation between the outcomes of consecutive packets.
    fn correlation(&self) -> Share {
        Share::NONE
    }

    /// Reports invalid parameters.
    fn check(&self, at: &FieldPath, problems: &mut Problems);

    /// Returns a caveat for interpreting the results, if there is one.
    fn caveat(_: Backend) -> Option<String> {
        None
    }
}

impl<F: RandomFault> FaultKind for F {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: F::SUMMARY,
            examples: F::EXAMPLES,
            backends: QUEUES,
            tolerance: Some(Tolerance::Draws(0.05)),
            cases: F::CASES,
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        self.check(at, problems);
    }

    fn note(&self, backend: Backend, _: &Facts, _: Topology) -> Option<String> {
        F::caveat(backend)
    }

    fn obstacle(&self, backend: Backend, facts: &Facts, topology: Topology) -> Option<String> {
        obstacle(self.direction(), backend, facts, topology)
    }

    fn packet_fault(&self) -> Option<PacketFault> {
        Some(self.clone().into())
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        queue(self.clone().into(), backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        let how = if self.correlation() == Share::NONE {
            ""
        } else {
            " in bursts"
        };
        let packets = place.packets_going(self.direction());
        format!("{} of {packets} {}{how}", spaced(self.share()), F::VERB)
    }

    /// Judges the effect by the queue's counters, or by the echoes if the queue has none.
    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let ways = self.direction().ways().iter();
        Effect::worst(ways.map(|way| effect_on(self, *way, readings)))
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        echo_residue(self.share(), F::ECHOES, F::ECHO_VERB, readings)
    }
}

/// The minimum expected number of affected packets. A smaller sample proves nothing, even if no packet was affected.
const MIN_EXPECTED_HITS: f64 = 8.0;

fn effect_on<F: RandomFault>(
    fault: &F,
    way: TrafficDirection,
    readings: &BeforeAndAfter<'_>,
) -> Effect {
    let (probes, packet) = (way.probes(), way.packet());
    if let Some(flaw) = queue_flaw(readings, way) {
        return flaw;
    }
    let through = readings.now(probes.packets).unwrap_or_default();
    // An echo travels both ways, so it cannot tell which of two queues has hit it.
    let echoes = readings
        .gained(F::ECHOES)
        .filter(|_| fault.direction() != Direction::Both);
    match readings.now(probes.hit) {
        Some(0.0) if echoes.is_none_or(|more| more <= 0.0) => {
            if through * fault.share().fraction() >= MIN_EXPECTED_HITS {
                Effect::none(format!("none of {through} {packet}s was {}", F::QUEUE_VERB))
            } else {
                // Chance explains this, and to discard such trials would make the fault seem more harmful than it is.
                Effect::unproven(format!(
                    "none of {through} {packet}s was {}, which are too few for {}",
                    F::QUEUE_VERB,
                    fault.share()
                ))
            }
        }
        // Only the queue's counter is checked against the tolerance, because the network also affects the echoes.
        Some(hit) if hit > 0.0 => judge(fault, hit, through, packet, readings.tolerance),
        _ if echoes.is_some_and(|more| more > 0.0) => Effect::Confirmed,
        _ => readings.confirmed_by(&[probes.packets]),
    }
}

/// Checks the share of affected packets against the requested share, allowing for the sample size.
fn judge<F: RandomFault>(
    fault: &F,
    hit: f64,
    through: f64,
    packet: &str,
    tolerance: Tolerance,
) -> Effect {
    // Correlation reduces the effective sample size.
    let alike = fault.correlation().fraction();
    let fair = through * (1.0 - alike) / (1.0 + alike);
    let asked = 100.0 * fault.share().fraction();
    if fair * fault.share().fraction() < MIN_EXPECTED_HITS || tolerance.holds(asked, hit, fair) {
        return Effect::Confirmed;
    }
    let reason = format!(
        "{hit:.2}% of {through} {packet}s were {}, but {} was requested",
        F::QUEUE_VERB,
        fault.share()
    );
    if tolerance.may_be_chance(asked, hit, fair) {
        Effect::Unproven { reason }
    } else {
        Effect::Outside { reason }
    }
}
