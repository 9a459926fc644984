//! Stretches of time that are kept to a hundredth of a second.

use serde::{Deserialize, Serialize};
use vocab::time::TrialTime;
use vocab::units::Span;

/// The start and the end of some stretches in the order of time. Those that lie close together are joined.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stretches(pub(crate) Vec<(TrialTime, TrialTime)>);

impl Stretches {
    /// A shorter time between two stretches is no gap. This limits a second to a hundred of them.
    pub const MIN_GAP: Span = Span::millis(10);

    /// Adds a stretch, which may be a single moment.
    pub fn add(&mut self, start: TrialTime, end: TrialTime) {
        match self.0.last_mut() {
            // Nearly every request of a fast load takes this path, which allocates nothing.
            Some((first, last)) if (*first..last.plus(Self::MIN_GAP)).contains(&start) => {
                *last = end.max(*last);
            }
            _ => self.merge(&Stretches(vec![(start, end)])),
        }
    }

    pub(crate) fn merge(&mut self, other: &Stretches) {
        self.0.extend(&other.0);
        self.0.sort_unstable();
        self.0.dedup_by(|next, kept| {
            let continues = next.0 < kept.1.plus(Self::MIN_GAP);
            if continues {
                kept.1 = kept.1.max(next.1);
            }
            continues
        });
    }
}
