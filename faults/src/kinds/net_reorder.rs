use vocab::units::Share;

use super::net::check_delay;
use super::net_random::RandomFault;
use super::prelude::*;
pub use crate::net::packet_fault::random::NetReorder;

impl RandomFault for NetReorder {
    const SUMMARY: &str = "reorders some of the node's outgoing packets";
    const EXAMPLES: &[&str] = &[
        "net.reorder=share=5%,delay=10ms",
        "net.reorder=share=81%,delay=300ms",
    ];
    const CASES: &[FidelityCase] = &[FidelityCase::new(
        "net.reorder=share=10%,delay=20ms",
        Work::Wait,
        Measure::Echoes(OVERTAKEN_ECHOES),
        10.0,
    )];
    const ECHOES: Probe = OVERTAKEN_ECHOES;
    const VERB: &str = "reordered";
    const QUEUE_VERB: &str = "held back";
    const ECHO_VERB: &str = "overtaken";

    fn share(&self) -> Share {
        self.share
    }

    fn check(&self, at: &FieldPath, problems: &mut Problems) {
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
}
