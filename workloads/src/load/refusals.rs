//! Counts the errors with which servers refuse requests.

use std::collections::BTreeMap;

/// Errors that name a request or a time are all different, and none of them is common.
const MAX_TEXTS: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Refusals(BTreeMap<String, u64>);

impl Refusals {
    pub(super) fn add(&mut self, text: &str) {
        if let Some(count) = self.0.get_mut(text) {
            *count += 1;
        } else if self.0.len() < MAX_TEXTS {
            self.0.insert(text.to_owned(), 1);
        }
    }

    pub(super) fn most_common(self) -> Option<String> {
        Some(self.0.into_iter().max_by_key(|(_, count)| *count)?.0)
    }
}
