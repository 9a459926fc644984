use vocab::units::Share;

use super::net::{check_correlation, check_share};
use super::net_random::RandomFault;
use super::prelude::*;
pub use crate::net::packet_fault::random::NetLoss;

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Wait, Measure::Echoes(LOST_ECHOES), asked)
}

impl RandomFault for NetLoss {
    const SUMMARY: &str = "drops some of the packets that the node sends or receives";
    const EXAMPLES: &[&str] = &["net.loss=1%", "net.loss=81%"];
    const CASES: &[FidelityCase] = &[
        case("net.loss=1%", 1.0),
        case("net.loss=10%", 10.0),
        case("net.loss=50%", 50.0),
    ];
    const ECHOES: Probe = LOST_ECHOES;
    const VERB: &str = "lost";

    fn share(&self) -> Share {
        self.share
    }

    fn correlation(&self) -> Share {
        self.correlation
    }

    fn check(&self, at: &FieldPath, problems: &mut Problems) {
        check_share(self.share, at, problems);
        check_correlation(self.correlation, at, problems);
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
            -     | 0    10       | not be fully verified: none of 10 packets
            - - 0 | 0    1000 9.5 | the fault took effect
            - - 1 | 0    1000 1   | no effect: none of
        ";
        assert_effects("net.loss=10%", probes, table);
        let table = "- | 15 1000 | the fault took effect";
        assert_effects("net.loss=10%,correlation=80%", probes, table);
    }
}
