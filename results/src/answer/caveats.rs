//! The caveats of a whole run.

use super::sentence;
use crate::stats::Analysis;

/// The line names no more topics than these.
const MOST_TOPICS: usize = 3;

/// What may bend the numbers of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caveats {
    /// Their topics, in one short line.
    pub line: String,
    /// Each of them in full.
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
        let more = if named.len() > MOST_TOPICS {
            "; and more"
        } else {
            ""
        };
        named.truncate(MOST_TOPICS);
        (!details.is_empty()).then(|| Caveats {
            line: format!("Caveats: {}{more}.", named.join("; ")),
            details,
        })
    }
}

const SETUP: &str = "the setup has limitations";

/// Limitations are stored as text. Those about what a cluster lacks begin with their topic, over SSH after the name of a node:
/// `no CPU budgets: …`.
fn topic(limitation: &str) -> &str {
    let mut heads = limitation.split(": ").take(2);
    heads
        .find(|head| head.starts_with("no ") && head.len() <= 50)
        .unwrap_or(SETUP)
}
