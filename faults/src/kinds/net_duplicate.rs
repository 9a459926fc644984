use vocab::units::Share;

use super::net::HUB_LINE;
use super::net_random::RandomFault;
use super::prelude::*;
pub use crate::net::packet_fault::random::NetDuplicate;

impl RandomFault for NetDuplicate {
    const SUMMARY: &str = "duplicates some of the node's outgoing packets";
    const EXAMPLES: &[&str] = &["net.duplicate=1%", "net.duplicate=81%"];
    const CASES: &[FidelityCase] = &[FidelityCase::new(
        "net.duplicate=10%",
        Work::Wait,
        Measure::Echoes(DUPLICATED_ECHOES),
        10.0,
    )];
    const ECHOES: Probe = DUPLICATED_ECHOES;
    const VERB: &str = "duplicated";

    fn share(&self) -> Share {
        self.share
    }

    fn check(&self, at: &FieldPath, problems: &mut Problems) {
        if self.share == Share::NONE {
            problems.add(at.key("share"), "0% has no effect, expected above 0%");
        }
    }

    fn caveat(backend: Backend) -> Option<String> {
        (backend == HUB_LINE)
            .then(|| "the hub (the cluster's router) sends the duplicates, so they make one hop fewer than the originals".to_owned())
    }
}
