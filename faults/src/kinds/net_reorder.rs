use std::time::Instant;

use node::tool::tc::Netem;
use vocab::units::{Share, Span};

use super::net::{PacketFault, QUEUES, check_delay, echo_residue, queue};
use super::prelude::*;
use crate::net::impairment::{Decision, PacketFate, PacketHistory};

/// Parameters of `net.reorder`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetReorder {
    /// The share of the node's outgoing packets that are held back, so that later ones overtake them.
    pub share: Share,
    /// How long those packets are held back.
    pub delay: Span,
}

const CASES: &[FidelityCase] = &[FidelityCase::new(
    "net.reorder=share=10%,delay=20ms",
    Work::Wait,
    Measure::Echoes(OVERTAKEN_ECHOES),
    10.0,
)];

impl FaultKind for NetReorder {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "reorders some of the node's outgoing packets",
            examples: &[
                "net.reorder=share=5%,delay=10ms",
                "net.reorder=share=81%,delay=300ms",
            ],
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
        if self.share == Share::NONE || self.share == Share::ALL {
            problems.add_with_help(
                at.key("share"),
                format!(
                    "{} leaves the order as it is, expected above 0% and below 100%",
                    self.share
                ),
                "use `net.delay` to delay all packets",
            );
        }
        check_delay(self.delay, &at.key("delay"), problems);
    }

    fn impairment(&self) -> Option<&dyn Impairment> {
        Some(self)
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        queue(self.clone().into(), backend, context)
    }

    fn in_words(&self, place: &Place) -> String {
        format!("{} of {} reordered", spaced(self.share), place.packets())
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        PacketFault::each(self.share, OVERTAKEN_ECHOES, "held back").effect(readings)
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        echo_residue(self.share, OVERTAKEN_ECHOES, "overtaken", readings)
    }
}

impl Impairment for NetReorder {
    fn done(&self) -> String {
        format!("held back to {self}")
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            delay: self.delay.duration(),
            held: Some(self.share),
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        if past.seeded_rng.chance(self.share.fraction()) {
            Decision::hit(PacketFate::Plain, now + self.delay.duration())
        } else {
            Decision::plain(now)
        }
    }

    fn keeps_order(&self) -> bool {
        false
    }

    fn longest(&self) -> Duration {
        self.delay.duration()
    }
}

impl fmt::Display for NetReorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} by {}", self.share, self.delay)
    }
}
