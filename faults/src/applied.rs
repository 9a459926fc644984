use node::journal::{Journal, JournalEntry, Undo};

use crate::error::FaultError;

/// The changes that a fault has made so far, each with its undo in the journal.
#[derive(Debug)]
pub(crate) struct AppliedChanges {
    journal: Journal,
    entries: Vec<JournalEntry>,
}

impl AppliedChanges {
    /// Creates an empty set whose undos will be recorded in `journal`.
    pub(crate) fn new(journal: &Journal) -> AppliedChanges {
        AppliedChanges {
            journal: journal.clone(),
            entries: Vec::new(),
        }
    }

    /// Creates another empty set that uses the same journal.
    pub(crate) fn others(&self) -> AppliedChanges {
        AppliedChanges::new(&self.journal)
    }

    /// Adds a change that already has a journal entry.
    pub(crate) fn add(&mut self, entry: JournalEntry) {
        self.entries.push(entry);
    }

    /// Records `undo` in the journal. Only then may the change be made.
    ///
    /// # Errors
    /// Fails if the undo cannot be recorded.
    pub(crate) fn note(&mut self, undo: Undo) -> Result<(), FaultError> {
        self.entries.push(self.journal.record(undo)?);
        Ok(())
    }

    /// Records `undo` in the journal, then makes `change`. If the change is refused, the undo is discarded, because it
    /// would remove an existing object that is not ours.
    ///
    /// # Errors
    /// Fails if the undo cannot be recorded or the change fails.
    pub(crate) fn make(
        &mut self,
        undo: Undo,
        change: impl FnOnce() -> Result<(), FaultError>,
    ) -> Result<(), FaultError> {
        let entry = self.journal.record(undo)?;
        match change() {
            Err(error) if error.is_refusal() => {
                entry.undone()?;
                Err(error)
            }
            made => {
                self.entries.push(entry);
                made
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Undoes all changes, latest first. An undo that fails stays in the journal. This method is idempotent.
    ///
    /// # Errors
    /// Returns the first failure, after attempting all the other undos.
    pub(crate) fn undo(&mut self) -> Result<(), FaultError> {
        let undone = self.entries.drain(..).rev().map(JournalEntry::undo);
        // Collect the results first, so that one failure does not skip the remaining undos.
        let results: Vec<_> = undone.collect();
        Ok(results.into_iter().collect::<Result<(), _>>()?)
    }
}
