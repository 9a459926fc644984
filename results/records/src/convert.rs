//! Completes the records of trials from version 0.6.0 and earlier as they are read, so that their readers see today's form.

use std::collections::BTreeSet;

use serde::Deserialize;
use vocab::units::Span;

use crate::{EventKind, InvalidCause, TrialContents, Validity};

/// Faults are requested within milliseconds of a phase boundary, on either side of it, and last at least half a second.
const PHASE_MARGIN: Span = Span::millis(250);

/// Derives what the files of a trial did not store yet.
pub(crate) fn complete(mut trial: TrialContents) -> TrialContents {
    // Requests were timed only from when they were due, which is when they were sent unless they had to queue.
    for row in &mut trial.intervals {
        if row.fastest_ms.is_none() && row.known_late() == Some(0) && row.dropped == 0 {
            let latency = trial.latencies.get(&(row.start, row.op));
            row.fastest_ms = latency.and_then(|latency| latency.quantile_ms(0.0, 0));
        }
    }
    // The phases for which faults were planned are those in which they were requested.
    if trial.record.fault_phases.is_empty() {
        let mut events = Vec::from_iter(&trial.events);
        events.sort_by_key(|event| event.at);
        let mut active = BTreeSet::new();
        for event in events {
            let fault = (&event.fault, &event.node);
            match event.kind {
                EventKind::FaultCleared => {
                    active.remove(&fault);
                }
                EventKind::FaultCommanded | EventKind::FaultEffective if active.insert(fault) => {
                    let at = event.at.plus(PHASE_MARGIN);
                    let phases = trial.record.setup.phases.iter();
                    let within = phases.filter(|span| (span.start..span.end()).contains(&at));
                    trial
                        .record
                        .fault_phases
                        .extend(within.map(|span| span.phase));
                }
                _ => {}
            }
        }
    }
    trial
}

/// The stored form of a validity, which accepts the files of all versions.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum StoredValidity {
    Valid,
    Invalid {
        cause: Option<InvalidCause>,
        reason: String,
    },
}

impl From<StoredValidity> for Validity {
    fn from(stored: StoredValidity) -> Validity {
        match stored {
            StoredValidity::Valid => Validity::Valid,
            StoredValidity::Invalid { cause, reason } => {
                Validity::invalid(cause.unwrap_or_else(|| legacy_cause(&reason)), reason)
            }
        }
    }
}

/// The first words of the reasons on which earlier versions based decisions. `*` is the name of a fault or a node. These describe
/// stored files, so they must not follow changes to today's messages.
const LEGACY_OPENINGS: [(&str, InvalidCause); 3] = [
    ("not possible here:", InvalidCause::Impossible),
    ("* on * the fault had no effect:", InvalidCause::NoEffect),
    (
        "fault * the trial was ended early, because on * the fault had no effect:",
        InvalidCause::NoEffect,
    ),
];

/// Only the opening is examined, because depbench wrote that itself. Anything later may be quoted from a server.
fn legacy_cause(reason: &str) -> InvalidCause {
    let known = LEGACY_OPENINGS.into_iter().find(|(opening, _)| {
        let mut words = reason.split(' ');
        opening.split(' ').all(|expected| {
            words
                .next()
                .is_some_and(|word| expected == "*" || expected == word)
        })
    });
    known.map_or(InvalidCause::Unknown, |(_, cause)| cause)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn old_reasons_are_classified_by_their_opening_and_never_by_a_quotation() {
        let read =
            |reason: &str| from_value::<Validity>(json!({"invalid": {"reason": reason}})).unwrap();
        for (reason, cause) in [
            ("not possible here: no etcd", InvalidCause::Impossible),
            (
                "slow on s2: the fault had no effect: it was idle",
                InvalidCause::NoEffect,
            ),
            (
                "fault slow: the trial was ended early, because on s2 the fault had no effect: it was idle",
                InvalidCause::NoEffect,
            ),
            ("slow on s2", InvalidCause::Unknown),
        ] {
            assert_eq!(read(reason), Validity::invalid(cause, reason));
            for opening in [
                "the load failed: ",
                "node s1: ",
                "x on s1 ended by itself; ",
                "its output:\n",
            ] {
                assert_eq!(
                    read(&format!("{opening}{reason}")).cause(),
                    Some(InvalidCause::Unknown)
                );
            }
        }
    }

    #[test]
    fn a_stored_cause_is_kept_whatever_the_reason_says() {
        for cause in InvalidCause::ALL {
            let validity = Validity::invalid(cause, "not possible here: no etcd");
            assert_eq!(from_value::<Validity>(json!(validity)).unwrap(), validity);
        }
    }
}
