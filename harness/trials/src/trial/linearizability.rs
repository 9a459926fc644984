//! Checks whether the recorded operations of a trial are linearizable.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use experiment::Cell;
use faults::spec::{ClientTraffic, FaultType};
use history::{Linearizability, Operation, Output, check};
use results::HistoryVerdict;
use results::record::CheckedWrite;
use vocab::ids::NodeName;
use vocab::time::TrialTime;
use workloads::FINAL_READER;

use super::counterexample;

/// The maximum number of operations that are kept; they take about 400 MB.
const MAX_OPERATIONS: usize = 4_000_000;

/// The operations of a trial.
#[derive(Debug, Default)]
pub(super) struct TrialHistory {
    operations: Vec<Operation>,
    /// The reason why the operations cannot be checked.
    obstacle: Option<String>,
    /// The members that serve the operations, or `None` unless a load with sampled keys has started.
    pub(super) members: Option<Vec<(NodeName, SocketAddr)>>,
    /// When the first fault took effect.
    pub(super) first_fault: Option<TrialTime>,
    /// Whether the clients were meant to ask a deposed leader, but could not reach it.
    pub(super) hides_deposed_leader: bool,
    /// The writes that were read back.
    pub(super) ledger: Vec<CheckedWrite>,
}

/// Whether a cell has sticky clients, but cuts them off from a member together with the other members.
pub(super) fn hides_deposed_leader(cell: &Cell) -> bool {
    let cuts_clients_off = |fault: &faults::FaultSpec| {
        matches!(fault.kind, FaultType::NetPartition(_))
            && (fault.on.clients, &fault.on.link, &fault.on.to)
                == (ClientTraffic::Included, &None, &None)
    };
    cell.workload.sticky && cell.faults.iter().any(cuts_clients_off)
}

impl TrialHistory {
    pub(super) fn add(&mut self, operation: Operation) {
        if self.operations.len() < MAX_OPERATIONS {
            self.operations.push(operation);
        } else if self.obstacle.is_none() {
            self.mark_unknown(format!(
                "more than {MAX_OPERATIONS} operations were recorded; set `sample_keys` lower or use more keys"
            ));
        }
    }

    /// Records why the operations cannot be checked; the verdict is then unknown.
    pub(super) fn mark_unknown(&mut self, reason: String) {
        self.obstacle = Some(reason);
    }

    /// Checks the operations and the ledger. Returns `None` if no history was expected.
    pub(super) async fn judge(mut self) -> Option<HistoryVerdict> {
        let ledger = std::mem::take(&mut self.ledger);
        Some(with_ledger(self.judge_sample().await?, &ledger))
    }

    /// Checks the operations on another thread.
    async fn judge_sample(self) -> Option<HistoryVerdict> {
        let members = self.members?;
        if let Some(reason) = self.obstacle {
            return Some(HistoryVerdict::Unknown { reason });
        }
        let judged = tokio::task::spawn_blocking(move || {
            judge(&self.operations, &members, self.first_fault)
        })
        .await;
        let reason = match judged {
            Ok(HistoryVerdict::Linearizable { .. }) if self.hides_deposed_leader => {
                "the partition also cut the clients off, so none could ask the isolated member; set `clients: exempt` in the \
                 fault's `on`"
                    .to_owned()
            }
            Ok(verdict) => return Some(verdict),
            Err(error) => error.to_string(),
        };
        Some(HistoryVerdict::Unknown { reason })
    }
}

/// A lost write is a violation, and one that could not be read prevents a pass.
fn with_ledger(sampled: HistoryVerdict, ledger: &[CheckedWrite]) -> HistoryVerdict {
    let with = |fate| ledger.iter().filter(move |write| write.is_kept == fate);
    match (sampled, with(Some(false)).next(), with(None).count()) {
        (violated @ HistoryVerdict::Violated { .. }, ..) => violated,
        (
            _,
            Some(CheckedWrite {
                key, acknowledged, ..
            }),
            _,
        ) => {
            let at = acknowledged.seconds();
            HistoryVerdict::Violated {
                key: *key,
                operations: vec![
                    format!("[{at:.6} s] the only write of this key was acknowledged"),
                    "at the end, two reads did not find its value".to_owned(),
                ],
                summary: Some(format!(
                    "a write of key {key} was acknowledged at {at:.1} s, but was gone at the end"
                )),
            }
        }
        (HistoryVerdict::Linearizable { .. }, None, unread @ 1..) => HistoryVerdict::Unknown {
            reason: format!(
                "{unread} of {} acknowledged writes could not be read back",
                ledger.len()
            ),
        },
        (sampled, ..) => sampled,
    }
}

/// Returns why the history would be linearizable even if the target had lost everything, or had done so when the fault
/// began.
fn missing_evidence(
    operations: &[Operation],
    first_fault: Option<TrialTime>,
) -> Option<&'static str> {
    let mut written_at = BTreeMap::new();
    for write in operations
        .iter()
        .filter(|operation| operation.output == Output::Ok)
    {
        let first = written_at.entry(write.key).or_insert(write.returned);
        *first = write.returned.min(*first);
    }
    // The reads after the load see only the last write of each key, so they miss a loss that a later write has covered up.
    let is_overwritten = first_fault.is_some_and(|fault| {
        let mut acknowledged = operations
            .iter()
            .filter(|operation| operation.output == Output::Ok);
        acknowledged.any(|write| write.invoked > fault)
    });
    let reads = operations.iter().filter(|operation| {
        matches!(operation.output, Output::Value(_))
            && !(is_overwritten && operation.client == FINAL_READER)
    });
    let after_writes = reads.filter(|read| {
        written_at
            .get(&read.key)
            .is_some_and(|at| *at < read.invoked)
    });
    match after_writes.map(|read| read.invoked).max() {
        None if written_at.is_empty() => Some(
            "no write of a sampled key was acknowledged, and the check needs a load with `write` or `modify` that succeeds",
        ),
        last if last < first_fault && is_overwritten => Some(
            "no key was read before the writes after the fault replaced its value, which would hide a lost write",
        ),
        None => Some("no sampled key was read after a write of it had been acknowledged"),
        last if last < first_fault => Some(
            "no written key was read during or after the fault, for which a longer `recovery` phase may help",
        ),
        Some(_) => None,
    }
}

fn judge(
    operations: &[Operation],
    members: &[(NodeName, SocketAddr)],
    first_fault: Option<TrialTime>,
) -> HistoryVerdict {
    match check(operations) {
        Linearizability::Ok => match missing_evidence(operations, first_fault) {
            Some(reason) => HistoryVerdict::Unknown {
                reason: reason.to_owned(),
            },
            None => HistoryVerdict::Linearizable {
                operations: operations.len() as u64,
            },
        },
        Linearizability::Violated(violation) => counterexample::describe(&violation, members),
        Linearizability::Unknown { keys } => HistoryVerdict::Unknown {
            reason: format!("a value was written twice to the keys {keys:?}"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passes_only_with_evidence() {
        let at = TrialTime::from_nanos;
        let write = Operation::write(1, 7, 1).took(at(10), at(20));
        let read =
            |key, value, start| Operation::read(2, key, value).took(at(start), at(start + 1));
        for (operations, fault, expected) in [
            (vec![], None, "undecided: no write"),
            (
                vec![Operation::unknown_write(1, 7, 1), read(7, None, 30)],
                None,
                "undecided: no write",
            ),
            (
                vec![write, read(7, None, 15), read(8, None, 30)],
                None,
                "undecided: no sampled key was read",
            ),
            (
                vec![write, read(7, Some(1), 30), read(8, None, 50)],
                Some(40),
                "undecided: no written key was read during",
            ),
            (
                vec![
                    write,
                    Operation::read(FINAL_READER, 7, Some(1)).took(at(30), at(31)),
                ],
                Some(5),
                "undecided: no key was read before",
            ),
            (vec![write, read(7, Some(1), 30)], None, "linearizable"),
            (vec![write, read(7, Some(1), 50)], Some(40), "linearizable"),
            (vec![write, read(7, None, 30)], Some(40), "not linearizable"),
        ] {
            let verdict = judge(&operations, &[], fault.map(at)).to_string();
            assert!(verdict.starts_with(expected), "{verdict}");
        }
    }

    #[tokio::test]
    async fn a_lost_write_is_found_and_shown() {
        let mut history = TrialHistory {
            members: Some(Vec::new()),
            ..TrialHistory::default()
        };
        let within = |operation: Operation, from: i64, to: i64| {
            operation.took(TrialTime::from_nanos(from), TrialTime::from_nanos(to))
        };
        history.add(within(Operation::write(1, 7, 1), 0, 5));
        history.add(within(Operation::read(2, 7, Some(1)), 10, 15));
        history.add(within(Operation::read(2, 7, None), 20, 25));
        let Some(HistoryVerdict::Violated {
            key,
            operations,
            summary,
        }) = history.judge().await
        else {
            panic!("not found");
        };
        assert_eq!(key, 7);
        assert!(summary.unwrap().contains("found nothing"));
        assert!(!operations.is_empty());
        assert_eq!(TrialHistory::default().judge().await, None);
    }
}
