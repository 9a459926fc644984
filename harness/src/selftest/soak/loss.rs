//! The loss of the journal just before the kill, as when a session ends or a user deletes the state directory.

use std::fs;
use std::path::Path;

/// The part of the journal that is deleted in a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    Nothing,
    /// The entries in `/dev/shm`.
    Memory,
    /// The entries in the state directory too.
    Journal,
}

impl Loss {
    /// Takes turns, so that even a short soak has every loss. The whole journal is lost only if everything has its mark by then.
    pub(super) fn of_round(number: u32, is_marked: bool) -> Loss {
        match number % 3 {
            1 => Loss::Nothing,
            0 if is_marked => Loss::Journal,
            _ => Loss::Memory,
        }
    }

    /// Deletes that part of the journal in the state directory `home`.
    pub(super) fn cause(self, home: &Path) {
        if self == Loss::Nothing {
            return;
        }
        let journal = home.join("journal");
        // The agents go on adding and removing files, so some may be missed.
        for owner in fs::read_dir(&journal).into_iter().flatten().flatten() {
            let _missed = fs::read_link(owner.path().join("memory")).and_then(fs::remove_dir_all);
        }
        if self == Loss::Journal {
            let _missed = fs::remove_dir_all(journal);
        }
    }

    /// The words that follow the kill in the line of a round.
    pub(super) fn suffix(self) -> &'static str {
        match self {
            Loss::Nothing => "",
            Loss::Memory => ", /dev/shm emptied",
            Loss::Journal => ", journal deleted",
        }
    }
}
