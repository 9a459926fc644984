//! Shared helpers for unit tests.

#[path = "../tests/integration/common/support.rs"]
mod support;

use crate::kinds::FaultType;
use crate::net::packet_fault::PacketFault;
use crate::reading::{Probe, Reading};
use crate::verify::{effect, residue};
pub(crate) use support::{rows, skip};

/// Checks the verdicts on a fault. Each row has the readings before the fault, those during it, and the expected
/// message. Readings are numbers in the order of `probes`, with `-` for a missing one.
#[track_caller]
pub(crate) fn assert_effects<const N: usize>(fault: &str, probes: [Probe; N], table: &str) {
    assert_messages(table, probes, |before, during| {
        effect(&kind(fault), before, during).to_string()
    });
}

/// Like `assert_effects`, but checks the residue after the fault. The expected message is `nothing` if there is none.
#[track_caller]
pub(crate) fn assert_residues<const N: usize>(fault: &str, probes: [Probe; N], table: &str) {
    assert_messages(table, probes, |before, after| {
        residue(&kind(fault), before, after).unwrap_or_else(|| "nothing".to_owned())
    });
}

#[track_caller]
fn assert_messages<const N: usize>(
    table: &str,
    probes: [Probe; N],
    judge: impl Fn(&[Reading], &[Reading]) -> String,
) {
    let readings = |numbers: &str| -> Vec<Reading> {
        let readings = probes.iter().zip(numbers.split_whitespace());
        let readings = readings.filter(|(_, number)| *number != "-");
        readings
            .map(|(probe, number)| probe.reading(number.parse().unwrap()))
            .collect()
    };
    for [before, now, expected] in rows(table) {
        let said = judge(&readings(before), &readings(now));
        assert!(said.contains(expected), "{before} | {now}: {said}");
    }
}

fn kind(fault: &str) -> FaultType {
    fault.parse().unwrap()
}

/// Parses a fault that a packet queue implements.
pub(crate) fn packet_fault(text: &str) -> PacketFault {
    let kind: FaultType = text.parse().unwrap();
    kind.parameters().packet_fault().unwrap()
}
