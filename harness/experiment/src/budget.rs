//! A limit for all copies of an experiment together, because cells multiply whatever a file holds.

use super::Diagnostic;
use super::document::{Size, SourceSpan};

/// A document of this size is read within a few seconds, and its cells fit into a few hundred megabytes.
const MAX_TOTAL_SIZE: Size = Size {
    values: 2_000_000,
    bytes: 32 << 20,
};

/// How much of an experiment has been copied so far: once for each cell and each case, and once to try out each field that is
/// swept or that a case sets.
#[derive(Default)]
pub(super) struct CopyBudget {
    spent: Size,
}

impl CopyBudget {
    /// Counts copies before they are made. `span` is the part of the file that asks for them.
    ///
    /// # Errors
    /// Fails if they would exceed the limit.
    pub(super) fn spend(&mut self, copies: Size, span: SourceSpan) -> Result<(), Diagnostic> {
        self.spent += copies;
        let Some(limit) = self.spent.beyond(MAX_TOTAL_SIZE) else {
            return Ok(());
        };
        let message = format!("all cells together have more than {limit}");
        Err(Diagnostic::new(span, message).help(
            "every cell is a copy of the experiment, so use fewer cells, or split the experiment into several files",
        ))
    }

    /// Returns whether the limit was exceeded, and that has been reported.
    pub(super) fn is_exceeded(&self) -> bool {
        self.spent.beyond(MAX_TOTAL_SIZE).is_some()
    }
}
