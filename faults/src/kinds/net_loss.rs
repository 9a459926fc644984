use std::time::Instant;

use node::tool::tc::Netem;
use vocab::units::Share;

use super::net::{
    PacketFault, QUEUES, check_correlation, check_share, echo_residue, nothing, queue,
};
use super::prelude::*;
use crate::net::impairment::{Decision, PacketFate, PacketHistory};

/// Parameters of `net.loss`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetLoss {
    /// The share of the packets that are dropped, in each direction that is affected.
    pub share: Share,
    /// How much more likely a loss is after another loss. Above 0%, losses come in bursts, but their overall share stays the same.
    #[serde(default = "nothing")]
    pub correlation: Share,
    /// Whether the packets that the node sends (`out`, the default), those that it receives (`in`) or `both` are dropped.
    #[serde(default = "Direction::out", skip_serializing_if = "Direction::is_out")]
    pub direction: Direction,
}

const CASES: &[FidelityCase] = &[
    case("net.loss=1%", 1.0),
    case("net.loss=10%", 10.0),
    case("net.loss=50%", 50.0),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Wait, Measure::Echoes(LOST_ECHOES), asked)
}

impl FaultKind for NetLoss {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "drops some of the packets that the node sends or receives",
            examples: &["net.loss=1%", "net.loss=81%"],
            backends: QUEUES,
            tolerance: Some(Tolerance::Draws(0.05)),
            cases: CASES,
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        check_share(self.share, at, problems);
        check_correlation(self.correlation, at, problems);
    }

    fn impairment(&self) -> Option<&dyn Impairment> {
        Some(self)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        queue(self.clone().into(), backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        let how = if self.correlation == Share::NONE {
            ""
        } else {
            " in bursts"
        };
        format!(
            "{} of {} lost{how}",
            spaced(self.share),
            place.packets_going(self.direction)
        )
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let hit = PacketFault {
            share: self.share,
            direction: self.direction,
            correlation: self.correlation,
            echoes: LOST_ECHOES,
            done: "lost",
        };
        hit.effect(readings)
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        echo_residue(self.share, LOST_ECHOES, "lost", readings)
    }
}

impl Impairment for NetLoss {
    fn done(&self) -> String {
        format!("lost to {self}")
    }

    fn direction(&self) -> Direction {
        self.direction
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            loss: self.share,
            loss_correlation: self.correlation,
            ..idle
        }
    }

    /// Uses a Gilbert model, in which a loss makes the next loss more likely without changing the overall share.
    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        let (share, alike) = (self.share.fraction(), self.correlation.fraction());
        let chance = if past.is_losing {
            share + alike * (1.0 - share)
        } else {
            share * (1.0 - alike)
        };
        past.is_losing = past.seeded_rng.chance(chance);
        if past.is_losing {
            Decision::hit(PacketFate::Lost, now)
        } else {
            Decision::plain(now)
        }
    }
}

impl fmt::Display for NetLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.share)?;
        if self.correlation != Share::NONE {
            write!(f, " correlated {}", self.correlation)?;
        }
        f.write_str(self.direction.suffix())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_loss_in_both_directions_must_show_in_both() {
        let incoming = crate::net::flow::TrafficDirection::In.probes();
        let probes = [
            LOST_ECHOES,
            HIT_PACKETS,
            DELAYED_PACKETS,
            incoming.hit,
            incoming.packets,
        ];
        let table = "
            0 | 19 10   1000 10 1000 | the fault took effect
            0 | 10 10   1000 0  1000 | no effect: none of 1000 incoming packets
            0 | 25 13.5 1000 15 1000 | not have the requested severity: 15.00% of 1000 incoming
        ";
        assert_effects("net.loss=10%,direction=both", probes, table);
    }

    #[test]
    fn a_loss_is_confirmed_when_packets_or_echoes_are_lost() {
        let probes = [HIT_PACKETS, DELAYED_PACKETS, LOST_ECHOES];
        // For 1000 draws at 10%, the standard deviation is 0.95 points. The second row is off by more than three
        // deviations, and the third by more than five. Ten packets are too few to judge.
        let table = "
            -     | 9    1000     | the fault took effect
            -     | 13.5 1000     | not be fully verified
            -     | 15   1000     | not have the requested severity: 15.00% of 1000 packets were lost, but 10%
            -     | 0    1000     | no effect: none of 1000 packets was lost
            -     | 0    10       | the fault took effect
            - - 0 | 0    1000 9.5 | the fault took effect
            - - 1 | 0    1000 1   | no effect: none of
        ";
        assert_effects("net.loss=10%", probes, table);
        let table = "- | 15 1000 | the fault took effect";
        assert_effects("net.loss=10%,correlation=80%", probes, table);
    }
}
