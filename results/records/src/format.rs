//! The number of the format in which a run is stored.

use serde::{Deserialize, Serialize};

/// The format of a run's files, and of its `metrics.json`. A later one cannot be read, because its numbers may mean something else.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u32")]
pub struct RunFormat(u32);

impl RunFormat {
    /// The format that this program writes.
    pub const CURRENT: RunFormat = RunFormat(2);

    /// Returns the format of the versions up to 0.6.0, which wrote no number.
    pub fn unnumbered() -> RunFormat {
        RunFormat(1)
    }
}

impl TryFrom<u32> for RunFormat {
    type Error = String;

    fn try_from(number: u32) -> Result<RunFormat, String> {
        let RunFormat(latest) = RunFormat::CURRENT;
        if number > latest {
            return Err(format!(
                "this run needs a newer depbench: this one reads formats up to {latest}, but the run has format {number}"
            ));
        }
        Ok(RunFormat(number))
    }
}
