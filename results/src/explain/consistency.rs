//! Checks the findings on links and on flushes against each other.
//!
//! A member has to send a message to say that it has flushed. So if slow flushes of some other members hold a request up, slow
//! links of the same members must do so too. Findings that break this rule describe no single system. Usually the system has
//! changed between two windows, as when members that joined without a vote are promoted.

use super::words::names;
use super::{Component, Inference, RequestPath};

impl RequestPath {
    /// If the findings contradict each other, discards them so that their searches start again, and says what was wrong.
    pub fn discard_contradiction(&mut self) -> Option<String> {
        let contradiction = self.contradiction()?;
        for found in self.components.values_mut() {
            *found = Inference::among(std::mem::take(&mut found.members));
        }
        self.contradictions.push(contradiction.clone());
        Some(contradiction)
    }

    fn contradiction(&self) -> Option<String> {
        // Where several members answer the client, news of a flush need not cross a link between members.
        if self.components.contains_key(&Component::Answer) {
            return None;
        }
        let flushes = &self.components.get(&Component::Flush)?.quorums;
        let links = self.components.get(&Component::Link)?.gradients.iter();
        let mut harmless = links.filter(|gradient| {
            gradient
                .estimate()
                .is_some_and(|estimate| estimate.waits() == Some(false))
        });
        let awaited = harmless.find(|gradient| {
            flushes
                .iter()
                .any(|quorum| quorum.is_held_up_by(&gradient.delayed))
        })?;
        Some(format!(
            "the {} seemed to wait for flushes of {}, but not for the messages that report them",
            self.operation,
            names(&awaited.delayed)
        ))
    }
}
