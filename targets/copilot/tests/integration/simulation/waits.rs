//! How long decided entries wait when nothing goes wrong any more.

use std::collections::BTreeMap;
use std::time::Duration;

use depfast::Instant;
use depfast_copilot::ReplicaId;
use depfast_copilot::core::{Index, PilotRole};

use super::cluster::{Cluster, describe, has_both_pilots};

/// This is longer than it takes to learn a lost decision, which is one and a half heartbeat intervals.
const LIMIT: Duration = Duration::from_millis(200);

/// The first entry of each log that is decided and not executed, how far the other log is executed, and since when.
/// A replica that works through the other log is not waiting.
#[derive(Default)]
pub(crate) struct Waits(BTreeMap<(ReplicaId, PilotRole), ([Index; 2], Instant)>);

impl Waits {
    /// I11: no decided entry waits long for its execution, except during a view change.
    pub(crate) fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        if !has_both_pilots(cluster) {
            self.0.clear();
            return Ok(());
        }
        let now = cluster.sim.now();
        for (id, copilot) in cluster.running() {
            for role in PilotRole::BOTH {
                let head = copilot.inspect(|core, _| {
                    let next = core.log(role).executed().next();
                    core.decision(role, next)
                        .map(|_| [next, core.log(role.other()).executed()])
                });
                let Some(head) = head else {
                    self.0.remove(&(id, role));
                    continue;
                };
                let known = self.0.entry((id, role)).or_insert((head, now));
                if known.0 < head {
                    *known = (head, now);
                }
                if now - known.1 > LIMIT {
                    let state = describe(cluster);
                    return Err(format!(
                        "{id} does not execute {role} {}:\n{state}",
                        head[0]
                    ));
                }
            }
        }
        Ok(())
    }
}
