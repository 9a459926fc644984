//! The caveats of a whole run.

use super::sentence;
use crate::analysis::Analysis;

/// The maximum number of topics in the summary line.
const MAX_TOPICS: usize = 3;

/// Conditions that may distort the numbers of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caveats {
    /// A short line that lists the topics.
    pub line: String,
    /// The full text of each caveat.
    pub details: Vec<String>,
}

impl Caveats {
    /// The limitations of the run, then the caveats of its cells, which have these `names`. `None` if there are none.
    pub(super) fn of(analysis: &Analysis, names: &[String]) -> Option<Caveats> {
        let mut topics = Vec::new();
        let mut details = Vec::new();
        for limitation in &analysis.limitations {
            topics.push(topic(limitation));
            details.push(format!("{}.", limitation.trim_end_matches('.')));
        }
        for (cell, name) in analysis.cells.iter().zip(names) {
            let (of_cell, caveats): (Vec<_>, Vec<_>) = cell.caveats().into_iter().unzip();
            if !caveats.is_empty() {
                let caveats = Vec::from_iter(caveats.iter().map(|words| sentence(words))).join(" ");
                let colon = if name.is_empty() { "" } else { ": " };
                details.push(format!("{name}{colon}{caveats}"));
            }
            topics.extend(of_cell);
        }
        let mut named: Vec<&str> = Vec::new();
        topics.sort_by_key(|topic| *topic == SETUP);
        for topic in topics {
            if !named.contains(&topic) {
                named.push(topic);
            }
        }
        let more = if named.len() > MAX_TOPICS {
            "; and more"
        } else {
            ""
        };
        named.truncate(MAX_TOPICS);
        (!details.is_empty()).then(|| Caveats {
            line: format!("Caveats: {}{more}.", named.join("; ")),
            details,
        })
    }
}

/// The topic of a limitation that has no better one, such as the `note` of a target.
const SETUP: &str = "there are notes on how the systems were set up";

/// Phrases by which a limitation is recognised, each with its topic.
const TOPICS: [(&str, &str); 11] = [
    (
        "connect to all members",
        "clients also connect to slow members",
    ),
    ("not equally durable", "the systems differ in durability"),
    (
        "not equally replicated",
        "the systems differ in their number of replicas",
    ),
    (
        "reads are not alike",
        "the systems differ in read consistency",
    ),
    (
        "reads may not be alike",
        "the systems may differ in read consistency",
    ),
    (
        "were one group",
        "the members were not verified to be one group",
    ),
    (
        "has a connection of its own",
        "clients of some systems cannot share connections",
    ),
    ("unlike in YCSB", "updates differ from those of YCSB"),
    (
        "runs a server and drives load",
        "a server shares its machine with the load generator",
    ),
    ("without root: ", "depbench ran without root"),
    ("run as root to get", "depbench ran without root"),
];

/// Summarises a limitation in a few words. Result files store limitations as text, so they are recognised by their wording.
/// Those about what a cluster lacks begin with their topic, over SSH after the name of a node: `no CPU budgets: …`.
fn topic(limitation: &str) -> &str {
    let mut heads = limitation.split(": ").take(2);
    let known = TOPICS
        .iter()
        .find(|(phrase, _)| limitation.contains(phrase));
    heads
        .find(|head| head.starts_with("no ") && head.len() <= 50)
        .unwrap_or(known.map_or(SETUP, |(_, topic)| topic))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limitation_is_summarised_by_its_topic() {
        assert_eq!(topic("h1: no CPU budget: not root"), "no CPU budget");
        assert_eq!(
            topic("not equally durable: redis kept them in memory"),
            "the systems differ in durability"
        );
        assert_eq!(topic("a note of the user"), SETUP);
    }
}
