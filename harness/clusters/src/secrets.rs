//! Keeps passwords and tokens out of results and messages.
//!
//! An experiment in memory holds only references such as `{secret:token}`, even where its file spells a password out. Whatever
//! is derived from it can therefore be stored and printed as it is. The values are filled in on the way to a node, and text that
//! comes back from a node is masked. Finished result files are never searched, so no password can damage them.
//!
//! - `detect`: guesses from a label that a secret follows;
//! - `search` and `spellings`: find secrets by their value;
//! - `field` and `extract`: replace both kinds by references throughout a document;
//! - `values`: fills references in;
//! - `masking`: hides both kinds in what programs say;
//! - `sharing`: lets another process mask the logs of a running cluster.

mod detect;
mod extract;
mod field;
mod masking;
mod search;
pub(crate) mod sharing;
mod spellings;
mod values;

use std::convert::Infallible;
use std::ops::Range;

pub(crate) use detect::{is_secret_name, name_from};
pub use extract::{extract, redact, redact_json};
pub use field::{Field, json_fields};
pub use masking::{blank_out, mask, mask_bytes, mask_known, register, register_guesses};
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

/// Sorts ranges, and joins those that overlap or touch.
fn merged(ranges: impl IntoIterator<Item = Range<usize>>) -> Vec<Range<usize>> {
    let mut ranges = Vec::from_iter(ranges);
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, last| {
        let is_joined = next.start <= last.end;
        if is_joined {
            last.end = last.end.max(next.end);
        }
        is_joined
    });
    ranges
}

/// Returns the range of each placeholder in a text.
fn placeholders(text: &str) -> Vec<Range<usize>> {
    let mut all = Vec::new();
    let Ok(_) = vocab::placeholders::fill(text, |found| {
        let end = text.len() - found.rest.len();
        all.push(end - found.name.len() - "{}".len()..end);
        Ok::<_, Infallible>(String::new())
    });
    all
}
