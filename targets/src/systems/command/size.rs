//! Estimates the expanded size of a member's templates without expanding them.

use std::collections::BTreeMap;
use std::convert::Infallible;

use serde_json::Value;
use vocab::placeholders::fill;

use super::CommandTarget;

/// The maximum total size of one member's expanded templates, in MiB.
const MAX_EXPANDED_MIB: usize = 16;

/// The assumed length in bytes of a name, an address or a directory, which only the nodes know.
const OWN_VALUE: usize = 64;

/// Returns an explanation if a member's expanded templates would be too large in a group of this size.
pub(super) fn problem(target: &CommandTarget, members: usize) -> Option<String> {
    let folder = BTreeMap::from([("folder", target.folder.as_ref().map_or(0, String::len))]);
    let lists = target.lists.iter().map(|(name, list)| {
        let between = list.between.as_deref().unwrap_or_default();
        let item_length = filled_length(&list.each, &folder) + between.len();
        (name.as_str(), item_length.saturating_mul(members))
    });
    let texts = serde_json::to_value(target).ok()?;
    (length_of_all(&texts, &folder.clone().into_iter().chain(lists).collect()) > MAX_EXPANDED_MIB << 20).then(|| {
        format!(
            "with {members} members, the texts of `{}` have more than {MAX_EXPANDED_MIB} MiB when their placeholders are filled in; \
             shorten its `lists`, or use them in fewer places",
            target.name
        )
    })
}

fn length_of_all(texts: &Value, lists: &BTreeMap<&str, usize>) -> usize {
    let add = |sum: usize, inner| sum.saturating_add(length_of_all(inner, lists));
    match texts {
        Value::String(text) => filled_length(text, lists),
        Value::Array(elements) => elements.iter().fold(0, add),
        Value::Object(fields) => fields.values().fold(0, add),
        Value::Null | Value::Bool(_) | Value::Number(_) => 0,
    }
}

/// `lists` has the length of each list with all its members.
fn filled_length(text: &str, lists: &BTreeMap<&str, usize>) -> usize {
    let mut added = 0_usize;
    let Ok(bare) = fill(text, |found| {
        added = added.saturating_add(lists.get(found.name).copied().unwrap_or(OWN_VALUE));
        Ok::<_, Infallible>(String::new())
    });
    added.saturating_add(bare.len())
}
