use std::time::Instant;

use node::tool::tc::Netem;
use vocab::units::Share;

use super::net::{HUB_LINE, PacketFault, QUEUES, echo_residue, queue};
use super::prelude::*;
use crate::net::impairment::{Decision, PacketFate, PacketHistory};
use crate::net::nfqueue::PacketAttributes;

/// Parameters of `net.duplicate`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetDuplicate {
    /// The share of the node's outgoing packets that are duplicated.
    pub share: Share,
}

const CASES: &[FidelityCase] = &[FidelityCase::new(
    "net.duplicate=10%",
    Work::Wait,
    Measure::Echoes(DUPLICATED_ECHOES),
    10.0,
)];

impl FaultKind for NetDuplicate {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "duplicates some of the node's outgoing packets",
            examples: &["net.duplicate=1%", "net.duplicate=81%"],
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
        if self.share == Share::NONE {
            problems.add(at.key("share"), "0% has no effect, expected above 0%");
        }
    }

    fn note(&self, backend: Backend, _: &Facts, _: Topology) -> Option<String> {
        (backend == HUB_LINE)
            .then(|| "the hub (the cluster's router) sends the duplicates, so they make one hop fewer than the originals".to_owned())
    }

    fn impairment(&self) -> Option<&dyn Impairment> {
        Some(self)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        queue(self.clone().into(), backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        format!("{} of {} duplicated", spaced(self.share), place.packets())
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        PacketFault::each(self.share, DUPLICATED_ECHOES, "duplicated").effect(readings)
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        echo_residue(self.share, DUPLICATED_ECHOES, "duplicated", readings)
    }
}

impl Impairment for NetDuplicate {
    fn done(&self) -> String {
        format!("duplicated to {self}")
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            duplicate: self.share,
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        if past.seeded_rng.chance(self.share.fraction()) {
            Decision::hit(PacketFate::Twice, now)
        } else {
            Decision::plain(now)
        }
    }

    fn content(&self) -> PacketAttributes {
        PacketAttributes::Whole
    }

    fn copies(&self) -> bool {
        true
    }
}

impl fmt::Display for NetDuplicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.share.fmt(f)
    }
}
