use std::time::Instant;

use node::tool::tc::Netem;
use vocab::units::Share;

use super::net::{PacketFault, QUEUES, check_share, echo_residue, queue};
use super::prelude::*;
use crate::net::impairment::{Decision, PacketFate, PacketHistory};
use crate::net::nfqueue::PacketAttributes;

/// Parameters of `net.corrupt`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetCorrupt {
    /// The share of the node's outgoing packets in which one bit is flipped. The receiver's checksums detect the damage.
    pub share: Share,
}

const CASES: &[FidelityCase] = &[FidelityCase::new(
    "net.corrupt=10%",
    Work::Wait,
    Measure::Echoes(LOST_ECHOES),
    10.0,
)];

impl FaultKind for NetCorrupt {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "corrupts some of the node's outgoing packets",
            examples: &["net.corrupt=1%", "net.corrupt=81%"],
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
    }

    fn impairment(&self) -> Option<&dyn Impairment> {
        Some(self)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        queue(self.clone().into(), backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        format!("{} of {} corrupted", spaced(self.share), place.packets())
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        PacketFault::each(self.share, LOST_ECHOES, "corrupted").effect(readings)
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        echo_residue(self.share, LOST_ECHOES, "lost", readings)
    }
}

impl Impairment for NetCorrupt {
    fn done(&self) -> String {
        format!("corrupted to {self}")
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            corrupt: self.share,
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        if past.seeded_rng.chance(self.share.fraction()) {
            Decision::hit(PacketFate::Damaged(past.seeded_rng.number()), now)
        } else {
            Decision::plain(now)
        }
    }

    fn content(&self) -> PacketAttributes {
        PacketAttributes::Whole
    }
}

impl fmt::Display for NetCorrupt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.share.fmt(f)
    }
}
