//! Shrinks a few operations that are not linearizable until none of them can be spared.

use crate::operation::{Input, Operation, Output};
use crate::zones::contradiction;

/// Only reads, and writes whose value no remaining read found, are removed. If such a subset is not linearizable, neither is the
/// whole history.
pub(crate) fn minimize(operations: Vec<Operation>) -> Vec<Operation> {
    let is_read = |value| {
        let mut outputs = operations.iter().map(|operation| operation.output);
        outputs.any(|output| output == Output::Value(Some(value)))
    };
    let smaller = (0..operations.len()).find_map(|index| {
        let mut rest = operations.clone();
        match rest.remove(index).input {
            Input::Write(value) if is_read(value) => None,
            _ => contradiction(&rest),
        }
    });
    smaller.map_or(operations, minimize)
}
