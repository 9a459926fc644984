use vocab::units::Share;

use super::net::check_share;
use super::net_random::RandomFault;
use super::prelude::*;
pub use crate::net::packet_fault::random::NetCorrupt;

impl RandomFault for NetCorrupt {
    const SUMMARY: &str = "corrupts some of the node's outgoing packets";
    const EXAMPLES: &[&str] = &["net.corrupt=1%", "net.corrupt=81%"];
    const CASES: &[FidelityCase] = &[FidelityCase::new(
        "net.corrupt=10%",
        Work::Wait,
        Measure::Echoes(LOST_ECHOES),
        10.0,
    )];
    const ECHOES: Probe = LOST_ECHOES;
    const VERB: &str = "corrupted";
    const ECHO_VERB: &str = "lost";

    fn share(&self) -> Share {
        self.share
    }

    fn check(&self, at: &FieldPath, problems: &mut Problems) {
        check_share(self.share, at, problems);
    }
}
