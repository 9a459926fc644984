//! Fetches and parses the metrics that a system exposes.

mod counter;
mod page;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};

pub use self::counter::CounterTotal;
pub use self::page::MetricSeries;
use self::page::selector;
use crate::Question;

/// The number of metrics is limited because each gets a panel in the timeline.
const MAX_METRICS: usize = 12;

/// The system's own metrics, which are recorded every second and drawn in the timeline. The source must return one line per
/// metric: in the text format of Prometheus, or a name and a number with spaces, a colon, a vertical bar or an equals sign between them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OwnMetrics {
    /// The URL to fetch, such as `http://{address}:2379/metrics`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<String>,
    /// Headers to send with `http`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// A program and its arguments to run on the member's node, as an alternative to `http`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// The metrics that are drawn as they are. A name may have labels, as in `queue{kind="write"}`; all lines that match are added up.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub gauges: Vec<String>,
    /// The metrics that only rise, and are drawn as their rise per second.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub counters: Vec<String>,
}

impl OwnMetrics {
    /// Returns the query that fetches the metrics.
    pub fn source(&self) -> Question {
        Question {
            http: self.http.clone(),
            headers: self.headers.clone(),
            command: self.command.clone(),
            ..Question::default()
        }
    }

    /// Each metric, whether it is a counter, and its series if the answer has any.
    pub fn read<'a>(
        &'a self,
        answer: &'a str,
    ) -> impl Iterator<Item = (&'a str, bool, Option<MetricSeries>)> {
        let all = self
            .gauges
            .iter()
            .map(|name| (name, false))
            .chain(self.counters.iter().map(|name| (name, true)));
        all.map(move |(name, is_counter)| {
            (name.as_str(), is_counter, MetricSeries::find(name, answer))
        })
    }
}

impl Validate for OwnMetrics {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.http.is_some() != self.command.is_empty() {
            problems.add_with_help(
                at.clone(),
                "expected one source of the metrics",
                "write `http: URL` or `command: [PROGRAM, …]`",
            );
        }
        let count = self.gauges.len() + self.counters.len();
        if !(1..=MAX_METRICS).contains(&count) {
            let message = format!("{count} metrics are named, expected 1 to {MAX_METRICS}");
            problems.add_with_help(
                at.clone(),
                message,
                "list those that matter in `gauges` and `counters`",
            );
        }
        for (field, names) in [("gauges", &self.gauges), ("counters", &self.counters)] {
            for (index, name) in names
                .iter()
                .enumerate()
                .filter(|(_, name)| selector(name).is_none())
            {
                let help = r#"write it as `queue` or `queue{kind="write"}`"#;
                problems.add_with_help(
                    at.key(field).index(index),
                    format!("`{name}` is not the name of a metric"),
                    help,
                );
            }
        }
    }
}
