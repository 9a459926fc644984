//! Keeps passwords and tokens out of results and messages.
//!
//! An experiment in memory holds only references such as `{secret:token}`, even where its file spells a password out. Whatever
//! is derived from it can therefore be stored and printed as it is. The values are filled in on the way to a node, and text that
//! comes back from a node is masked. Finished result files are never searched, so no password can damage them.
//!
//! - `detect`: recognises the obvious secrets in a text;
//! - `extract`: replaces them by references throughout a document;
//! - `values`: fills references in;
//! - `masking`: hides the values in what programs say.

mod detect;
mod extract;
mod masking;
mod values;

use std::ops::Range;

pub use detect::blank_out;
pub use extract::{Field, extract, json_fields, redact, redact_json};
pub use masking::{mask, mask_bytes, register};
pub use values::{Secret, SecretValues};

/// The text that is shown instead of a secret.
const MASK: &str = "***";

const REFERENCE_PREFIX: &str = "{secret:";

/// Formats a reference to the secret `name`.
pub fn reference(name: &str) -> String {
    format!("{REFERENCE_PREFIX}{name}}}")
}

/// Returns the range and the name of each reference in a text.
pub fn references(text: &str) -> impl Iterator<Item = (Range<usize>, &str)> {
    text.match_indices(REFERENCE_PREFIX)
        .filter_map(|(start, prefix)| {
            let rest = &text[start + prefix.len()..];
            let (name, rest) =
                rest.split_at(rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?);
            let end = text.len() - rest.strip_prefix('}')?.len();
            Some((start..end, name))
        })
}

/// Replaces parts of a text. Parts that overlap are replaced as one.
fn splice<T: AsRef<str>>(text: &str, parts: impl IntoIterator<Item = (Range<usize>, T)>) -> String {
    let mut parts = Vec::from_iter(parts);
    parts.sort_by_key(|(range, _)| range.start);
    let (mut spliced, mut done) = (String::new(), 0);
    for (range, replacement) in parts {
        if range.start >= done {
            spliced.extend([&text[done..range.start], replacement.as_ref()]);
        }
        done = done.max(range.end);
    }
    spliced + &text[done..]
}

/// Shorter values occur in any log by chance.
const MIN_DISTINCT_LENGTH: usize = 6;

/// Returns whether a value could also be an ordinary word or number, like `postgres` or `1`.
fn is_ordinary(value: &str) -> bool {
    let is_uniform =
        value.bytes().all(|c| c.is_ascii_lowercase()) || value.bytes().all(|c| c.is_ascii_digit());
    value.len() < MIN_DISTINCT_LENGTH || is_uniform && value.len() < 2 * MIN_DISTINCT_LENGTH
}
