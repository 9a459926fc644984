//! Shrinks a non-linearizable history until it is small enough to read.

use std::collections::BTreeSet;

use crate::check::{check_key, read_value};
use crate::operation::{Input, Operation};
use crate::search::SearchResult;

/// Returns a non-linearizable subset of `operations` from which no single operation can be removed.
///
/// Only reads, and writes whose value no remaining read found, are removed. If such a subset is not linearizable, neither is the
/// whole history. When `budget` runs out, the smallest subset so far is returned.
pub(crate) fn minimize(operations: Vec<Operation>, mut budget: u64) -> Vec<Operation> {
    let mut smallest = operations;
    let mut chunk = smallest.len();
    loop {
        chunk = chunk.div_ceil(2);
        let mut from = 0;
        let mut shrunk = false;
        while from < smallest.len() {
            let part = without(&smallest, from..(from + chunk).min(smallest.len()));
            let found = if part.len() < smallest.len() {
                check_key(&part, &mut budget)
            } else {
                SearchResult::Linearizable
            };
            match found {
                SearchResult::NotLinearizable => {
                    smallest = part;
                    shrunk = true;
                }
                SearchResult::Linearizable => from += chunk,
                SearchResult::OutOfBudget => return smallest,
            }
        }
        if chunk <= 1 && !shrunk {
            return smallest;
        }
    }
}

/// Removes the operations in `range`, except for writes whose value a remaining read found.
fn without(operations: &[Operation], range: std::ops::Range<usize>) -> Vec<Operation> {
    let remaining_reads: BTreeSet<u64> = operations
        .iter()
        .enumerate()
        .filter(|(index, _)| !range.contains(index))
        .filter_map(|(_, operation)| read_value(operation))
        .collect();
    let keep = |operation: &Operation| match operation.input {
        Input::Write(value) => remaining_reads.contains(&value),
        Input::Read => false,
    };
    operations
        .iter()
        .enumerate()
        .filter(|(index, operation)| !range.contains(index) || keep(operation))
        .map(|(_, operation)| *operation)
        .collect()
}
