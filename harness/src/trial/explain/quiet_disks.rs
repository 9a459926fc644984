//! Tells a system that does not flush from one that flushes out of sight of the delays.
//!
//! However a write is made durable, at least one sector goes to a disk. If the members' machines write less than that for
//! each of many writes in turn, the writes cannot have waited for a disk. Other work can only keep this from being shown.

use std::time::Duration;

use futures_util::future::try_join_all;
use results::SampleScope;
use tokio::time::timeout;
use vocab::units::Span;

use super::client::Client;
use crate::agent::clock;
use crate::cluster::{Cluster, Node, NodeEvent};
use crate::trial::TrialError;

const HALF_A_SECTOR: u64 = 256;
const LOOKS: usize = 20;
const LOOK: Duration = Duration::from_millis(200);

/// Whether there is a stretch of time in which the client's writes left the disks of these nodes' machines alone.
pub(super) async fn are_quiet(
    cluster: &Cluster,
    nodes: &[&Node],
    client: &mut Client,
) -> Result<bool, TrialError> {
    let counters = || try_join_all(nodes.iter().map(|node| disk_bytes(cluster, node)));
    for _ in 0..LOOKS {
        let before: Option<u64> = client.beside(counters()).await?.into_iter().sum();
        let writes = client.window(Duration::ZERO, LOOK).await?;
        let after: Option<u64> = client.beside(counters()).await?.into_iter().sum();
        let (Some(before), Some(after), Some(writes)) = (before, after, writes) else {
            break;
        };
        if after.saturating_sub(before) < writes.count() * HALF_A_SECTOR {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn disk_bytes(cluster: &Cluster, node: &Node) -> Result<Option<u64>, TrialError> {
    let (mut events, asked) = (cluster.events(), clock::now());
    // The first sample comes at once.
    node.sample(Span::seconds(1)).await?;
    let sample = async {
        loop {
            let event = events.recv().await.ok()?;
            if let NodeEvent::Sample(sample) = &event.event
                && (&event.node, sample.usage.scope) == (node.name(), SampleScope::Node)
                && sample.at >= asked
            {
                return sample.usage.machine_disk_bytes;
            }
        }
    };
    Ok(timeout(Duration::from_secs(3), sample).await.ok().flatten())
}
