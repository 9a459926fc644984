//! Finds the qdiscs and filters that carry our tag.

use super::{Preference, QdiscHandle, show_filters, tc};
use crate::links::LinkName;
use crate::tool::ToolError;

/// The kinds of [`super::Qdisc`]. The kernel may by chance give one of our handles to another program's qdisc.
const KINDS: [&str; 3] = ["netem", "tbf", "htb"];

/// Our traffic control objects, each with its link. Those within our qdiscs go with them, and are not listed.
#[derive(Debug, Default)]
pub(crate) struct Tagged {
    pub(crate) roots: Vec<(LinkName, QdiscHandle)>,
    pub(crate) filters: Vec<(LinkName, Preference)>,
}

/// Lists them in the calling thread's network namespace.
pub(crate) fn tagged() -> Result<Tagged, ToolError> {
    let mut found = Tagged::default();
    // Older versions of `tc` print invalid JSON for some qdiscs.
    for line in tc("qdisc show").run()?.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let ["qdisc", kind, handle, "dev", device, place, ..] = words[..] else {
            continue;
        };
        let Ok(device) = device.parse::<LinkName>() else {
            continue;
        };
        if kind == "clsact" {
            let preferences = egress_preferences(&device)?.into_iter();
            let filters = preferences.map(|preference| (device.clone(), preference));
            found.filters.extend(filters);
        } else if place == "root" && KINDS.contains(&kind) {
            let major = u16::from_str_radix(handle.trim_end_matches(':'), 16).ok();
            let handle = major.and_then(within_tag).map(QdiscHandle::ours);
            found.roots.extend(handle.map(|handle| (device, handle)));
        }
    }
    Ok(found)
}

fn egress_preferences(device: &LinkName) -> Result<Vec<Preference>, ToolError> {
    let [egress, _] = show_filters(device);
    let shown = match egress.run() {
        Err(error) if error.stderr().contains("Cannot find device") => return Ok(Vec::new()),
        shown => shown?,
    };
    let preference = |rest: &str| within_tag(rest.split(' ').next()?.parse().ok()?);
    let numbers = shown.split(" pref ").skip(1).filter_map(preference);
    let mut preferences: Vec<_> = numbers.map(Preference::ours).collect();
    preferences.dedup();
    Ok(preferences)
}

/// Returns the lower byte of a number from `db00` to `dbff`.
fn within_tag(number: u16) -> Option<u8> {
    let [tag, rest] = number.to_be_bytes();
    (tag == 0xdb).then_some(rest)
}
