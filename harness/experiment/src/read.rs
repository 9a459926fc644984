//! Deserializes the tree of a document, and reports all errors at once.
//!
//! serde stops at the first error. [`read`] records it, removes the offending node and tries again.

mod deserializer;
mod document;
mod error;
mod explain;
mod removed;
mod suggestion;

pub(crate) use document::{problem_at, read};
pub(crate) use explain::missing_section as missing;
