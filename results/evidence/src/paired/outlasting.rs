//! The reasons why windows may not show what a lasting fault does.

use std::fmt;

/// Why windows may misrepresent a lasting fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outlasting {
    /// The hold does not fit the short windows. The harm builds up, lingers or fades.
    HoldDiffers,
    /// Injecting the faults took up most of the hold.
    SlowSwitch,
    /// Another member leads now.
    Election,
}

impl fmt::Display for Outlasting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Outlasting::HoldDiffers => {
                "the fault had another effect when it was held than in short windows"
            }
            Outlasting::SlowSwitch => "injecting the fault took up most of the hold",
            Outlasting::Election => {
                "the leader changed, and stayed changed when the fault was cleared"
            }
        })
    }
}
