//! What became of the writes that depbench made in order to read them back.

use std::iter::Sum;

use serde::{Deserialize, Serialize};
use vocab::time::TrialTime;

/// An acknowledged write of a key that is never written again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckedWrite {
    /// The number of the key.
    pub key: u64,
    /// When the write was acknowledged.
    pub acknowledged: TrialTime,
    /// Whether the service still had it, or `None` if no consistent read succeeded.
    pub is_kept: Option<bool>,
}

/// The numbers of the [`CheckedWrite`]s of one trial or of several.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteTally {
    /// The number of all these writes.
    pub acknowledged: u64,
    /// The number of those that the service no longer had.
    pub lost: u64,
    /// The number of those that could not be read.
    pub unread: u64,
    /// When the first and the last of the lost writes were acknowledged. A sum has those of its first loss.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_between: Option<(TrialTime, TrialTime)>,
}

impl WriteTally {
    /// Counts the writes of a trial.
    pub fn of(writes: &[CheckedWrite]) -> WriteTally {
        let with = |fate| writes.iter().filter(move |write| write.is_kept == fate);
        let lost = || with(Some(false)).map(|write| write.acknowledged);
        WriteTally {
            acknowledged: writes.len() as u64,
            lost: lost().count() as u64,
            unread: with(None).count() as u64,
            lost_between: lost().min().zip(lost().max()),
        }
    }
}

impl Sum for WriteTally {
    fn sum<I: Iterator<Item = WriteTally>>(all: I) -> WriteTally {
        all.fold(WriteTally::default(), |sum, part| WriteTally {
            acknowledged: sum.acknowledged + part.acknowledged,
            lost: sum.lost + part.lost,
            unread: sum.unread + part.unread,
            lost_between: sum.lost_between.or(part.lost_between),
        })
    }
}
