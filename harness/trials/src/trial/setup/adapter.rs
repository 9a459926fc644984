//! Proves that an adapter starts, which no other test does if the load only writes and no majority is claimed.

use super::client::{ProbeClient, Requests};
use super::{Evidence, Proof, Setup};
use crate::trial::TrialError;

impl Setup<'_> {
    /// Starts one client, which fails unless its adapter answers. Returns `None` if the load uses no adapter.
    pub(in crate::trial) async fn prove_adapter(self) -> Result<Option<Proof>, TrialError> {
        let adapter = self.cell.target.target().driver_settings().adapter;
        if adapter.is_none() || self.cell.workload.command.is_some() {
            return Ok(None);
        }
        let members = self.deployment.addresses().into_iter();
        let servers = members.map(|(_, address)| address).collect();
        ProbeClient::start(self, servers, Requests::Writes)
            .await?
            .stop()
            .await;
        Ok(Some(Proof {
            claim: "the adapter starts",
            evidence: Evidence::Shown("it answered `ping`".to_owned()),
        }))
    }
}
