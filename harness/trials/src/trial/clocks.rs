//! The offsets of other machines' clocks during a trial, for its `clocks.json`.

use std::path::Path;

use clusters::{Cluster, ClusterMode, NodeError};
use futures_util::future::join_all;
use results::{NodeClock, ResultsError};
use serde::Serialize;
use vocab::ids::NodeName;

/// The clock offsets at the beginning of a trial, with which all of its times are converted.
pub(super) struct Clocks(Vec<(NodeName, NodeClock)>);

/// One node's entry in `clocks.json`.
#[derive(Debug, Serialize)]
struct Compared {
    node: NodeName,
    start: NodeClock,
    /// The offset at the end, or `None` if the node was lost meanwhile.
    #[serde(skip_serializing_if = "Option::is_none")]
    end: Option<NodeClock>,
    /// The maximum error of a timestamp in this trial, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    error_ns: Option<u64>,
}

impl Clocks {
    /// Measures the offsets again, because clocks drift and a reboot resets them.
    pub(super) async fn set(cluster: &Cluster) -> Result<Clocks, NodeError> {
        cluster.sync_clocks().await?;
        let nodes = cluster
            .nodes()
            .filter(|_| cluster.mode() == ClusterMode::Machines);
        let clocks = nodes.map(|node| (node.name().clone(), node.clock().into()));
        Ok(Clocks(clocks.collect()))
    }

    /// Measures the offsets again, and writes both results to the trial's directory. It does nothing for local nodes.
    pub(super) async fn keep(self, cluster: &Cluster, dir: &Path) -> Result<(), ResultsError> {
        if self.0.is_empty() {
            return Ok(());
        }
        let comparisons = self.0.into_iter().map(async |(name, start)| {
            let end = match cluster.node(&name) {
                Ok(node) => node.compare_clock().await.ok().map(NodeClock::from),
                Err(_) => None,
            };
            Compared {
                node: name,
                start,
                end,
                error_ns: end.map(|end| max_error(start, end)),
            }
        });
        let compared = join_all(comparisons).await;
        let path = dir.join("clocks.json");
        let written = serde_json::to_string_pretty(&compared)
            .map_err(std::io::Error::from)
            .and_then(|text| std::fs::write(&path, text + "\n"));
        written.map_err(|source| ResultsError::Write { path, source })
    }
}

/// The largest error of a time that was converted with the offset `start`, when the offset at the end was `end`. A clock
/// that drifts evenly stays between the two.
fn max_error(start: NodeClock, end: NodeClock) -> u64 {
    let drifted = start.offset_ns.abs_diff(end.offset_ns);
    start.error_ns.max(drifted.saturating_add(end.error_ns))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drift_increases_the_error_bound() {
        let clock = |offset_ns, error_ns| NodeClock {
            offset_ns,
            error_ns,
        };
        assert_eq!(max_error(clock(-500, 40), clock(-500, 30)), 40);
        assert_eq!(max_error(clock(-500, 40), clock(700, 30)), 1230);
        assert_eq!(max_error(clock(i64::MIN, 0), clock(i64::MAX, 1)), u64::MAX);
    }
}
