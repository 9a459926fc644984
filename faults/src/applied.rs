use node::journal::{Journal, JournalEntry, Undo};

use crate::error::FaultError;

/// The changes that a fault has made so far, each with its undo on disk.
#[derive(Debug)]
pub(crate) struct AppliedChanges {
    journal: Journal,
    entries: Vec<JournalEntry>,
}

impl AppliedChanges {
    /// No changes yet; undos will be noted in `journal`.
    pub(crate) fn new(journal: &Journal) -> AppliedChanges {
        AppliedChanges {
            journal: journal.clone(),
            entries: Vec::new(),
        }
    }

    /// No changes yet, noted in the same journal as these.
    pub(crate) fn others(&self) -> AppliedChanges {
        AppliedChanges::new(&self.journal)
    }

    /// Adds a change that was noted before it was made.
    pub(crate) fn add(&mut self, entry: JournalEntry) {
        self.entries.push(entry);
    }

    /// Notes `undo` in the journal. Only then may the change be made.
    ///
    /// # Errors
    /// The undo could not be noted.
    pub(crate) fn note(&mut self, undo: Undo) -> Result<(), FaultError> {
        self.entries.push(self.journal.record(undo)?);
        Ok(())
    }

    /// Notes `undo` in the journal, then makes `change`. If that is refused, `undo` is forgotten: what exists already is not
    /// ours.
    ///
    /// # Errors
    /// That of the change, or the undo could not be noted.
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

    /// Whether there are none.
    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Undoes all changes, latest first. What cannot be undone now stays in the journal. Calling it again is fine.
    ///
    /// # Errors
    /// The first undo that failed; the others are carried out all the same.
    pub(crate) fn undo(&mut self) -> Result<(), FaultError> {
        let undone = self.entries.drain(..).rev().map(JournalEntry::undo);
        // Collected first: a failure must not keep the rest from being undone.
        let results: Vec<_> = undone.collect();
        Ok(results.into_iter().collect::<Result<(), _>>()?)
    }
}
