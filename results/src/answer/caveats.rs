//! The caveats of a whole run.

pub(crate) mod cell;

use std::collections::BTreeSet;

use records::Topic;
use verdict::Analysis;

use super::sentence;

/// The maximum number of topics in the summary line.
const MAX_TOPICS: usize = 3;

/// Conditions that may distort the numbers of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caveats {
    /// A short line that lists the topics.
    pub line: String,
    topics: BTreeSet<Topic>,
    /// The full text of each caveat.
    pub details: Vec<String>,
}

impl Caveats {
    /// The limitations of the run, then the caveats of its cells, which have these `names`. `None` if there are none.
    pub(super) fn of(analysis: &Analysis, names: &[String]) -> Option<Caveats> {
        let mut topics = BTreeSet::new();
        let mut details = Vec::new();
        for (index, limitation) in analysis.limitations.iter().enumerate() {
            topics.insert(analysis.topics.get(index).copied().unwrap_or(Topic::Setup));
            details.push(format!("{}.", limitation.trim_end_matches('.')));
        }
        for (cell, name) in analysis.cells.iter().zip(names) {
            let (of_cell, caveats): (Vec<_>, Vec<_>) = cell::caveats(cell).into_iter().unzip();
            if !caveats.is_empty() {
                let caveats = Vec::from_iter(caveats.iter().map(|words| sentence(words))).join(" ");
                let colon = if name.is_empty() { "" } else { ": " };
                details.push(format!("{name}{colon}{caveats}"));
            }
            topics.extend(of_cell);
        }
        Some(Caveats {
            line: format!("Caveats: {}.", listed(topics.iter().copied())?),
            topics,
            details,
        })
    }

    /// Lists the wanted topics, if there are any.
    pub(super) fn about(&self, is_wanted: impl Fn(Topic) -> bool) -> Option<String> {
        listed(
            self.topics
                .iter()
                .copied()
                .filter(|topic| is_wanted(*topic)),
        )
    }
}

fn listed(topics: impl Iterator<Item = Topic>) -> Option<String> {
    let mut named = Vec::from_iter(topics.map(in_words));
    if named.len() > MAX_TOPICS {
        named.splice(MAX_TOPICS.., ["and more"]);
    }
    (!named.is_empty()).then(|| named.join("; "))
}

fn in_words(topic: Topic) -> &'static str {
    match topic {
        Topic::NoBudgets => "no CPU budgets; no separate disks",
        Topic::ChangedBuild => "a system runs in a changed build",
        Topic::Cluster => "the cluster has limitations",
        Topic::Ycsb => "the load differs from that of YCSB",
        Topic::SpreadClients => "clients also connect to slow members",
        Topic::Durability => "the systems differ in durability",
        Topic::Reads => "the systems may differ in read consistency",
        Topic::Replicas => "the systems differ in their number of replicas",
        Topic::UnprovenGroup => "the members were not verified to be one group",
        Topic::Connections => "clients of some systems cannot share connections",
        Topic::UnwatchedChildren => "crashes of child processes could not be seen",
        Topic::RepeatedTrials => {
            "some trials were repeated because the cluster failed before the fault"
        }
        Topic::Unreported => "the load program does not report every metric",
        Topic::ExcludedTime => "part of a phase is excluded from the results",
        Topic::Interference => "other work disturbed the machines",
        Topic::Setup => "there are notes on how the systems were set up",
    }
}
