//! The fields that experiments no longer have, and what to write in their place.

use super::error::ValidNames;

struct Removed {
    name: &'static str,
    /// A field that only the map which had the removed one has.
    beside: &'static str,
    replacement: &'static str,
}

const REMOVED: &[Removed] = &[
    Removed {
        name: "accept",
        beside: "says",
        replacement: "give the more lenient bound as `at_least` or `at_most` of a second claim",
    },
    Removed {
        name: "claim",
        beside: "draw",
        replacement: "state it among the figure's `claims`, with `where` to select the panel's cells and `of` to name its metric",
    },
    Removed {
        name: "paired",
        beside: "baseline",
        replacement: "give the length of the fault instead, such as `fault: 10s`, and add `measure: {until: decided}` or `trials`",
    },
    Removed {
        name: "within",
        beside: "draw",
        replacement: "state the figure's `claims`, with `at_least` and `at_most` as wide as you need them",
    },
];

/// Returns the replacement of an unknown field, if a map with these other fields once had it.
pub(super) fn replacement(name: &str, others: ValidNames) -> Option<&'static str> {
    REMOVED
        .iter()
        .find(|removed| removed.name == name && others.contains(&removed.beside))
        .map(|removed| removed.replacement)
}
