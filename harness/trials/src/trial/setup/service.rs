//! Waits until requests are being served, so that the warm-up is not spent on a system that only accepts connections.

use std::net::SocketAddr;

use history::Output;
use results::OpKind;
use tokio::time::Instant;
use vocab::ids::{NodeName, Phase};
use vocab::units::Span;

use super::Setup;
use super::client::{ProbeClient, Requests};
use crate::trial::TrialError;

/// How long a system may refuse requests. That more often means a wrong description, which the load will then explain.
const MAX_REFUSALS: Span = Span::seconds(10);

/// A request that failed sooner was refused, and not held.
const MIN_HELD: Span = Span::seconds(1);

impl Setup<'_> {
    /// Waits for the first write, if the load has writes and a warm-up.
    pub(in crate::trial) async fn await_service(
        self,
        leader: Option<&NodeName>,
    ) -> Result<(), TrialError> {
        let has_warmup = self
            .cell
            .phases
            .start(Phase::Baseline)
            .is_some_and(|start| !start.is_zero());
        if has_warmup && self.has_writes() {
            self.await_write(leader).await?;
        }
        Ok(())
    }

    /// Whether depbench's own clients will write.
    pub(in crate::trial) fn has_writes(self) -> bool {
        let workload = &self.cell.workload;
        workload.command.is_none() && workload.kinds().contains(&OpKind::Write)
    }

    /// Waits until a write has been acknowledged. Returns false if none was within the time for starting.
    pub(in crate::trial) async fn await_write(
        self,
        leader: Option<&NodeName>,
    ) -> Result<bool, TrialError> {
        if !ProbeClient::is_possible(self) {
            return Ok(true);
        }
        let mut client = ProbeClient::start(self, self.endpoints(leader), Requests::Writes).await?;
        let served = self.until_acknowledged(&mut client).await;
        client.stop().await;
        served
    }

    async fn until_acknowledged(self, client: &mut ProbeClient) -> Result<bool, TrialError> {
        let latest = Instant::now() + self.cell.target.target().start_within().duration();
        let mut last_held = Instant::now();
        while let Some(write) = client
            .next(latest.min(last_held + MAX_REFUSALS.duration()))
            .await?
        {
            if write.output == Output::Ok {
                return Ok(true);
            } else if write.invoked.plus(MIN_HELD) <= write.returned {
                last_held = Instant::now();
            }
        }
        Ok(false)
    }

    /// The addresses that clients may use, with the leader's first.
    pub(super) fn endpoints(self, leader: Option<&NodeName>) -> Vec<SocketAddr> {
        let endpoints = self.cell.target.target().endpoints().unwrap_or_default();
        let mut members = self.deployment.addresses();
        members.retain(|(node, _)| endpoints.include(node));
        members.sort_by_key(|(node, _)| Some(node) != leader);
        members.into_iter().map(|(_, address)| address).collect()
    }
}
