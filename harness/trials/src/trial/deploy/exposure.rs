//! Ends the start of a trial if other machines can reach a member.

use super::Deployment;
use crate::trial::TrialError;

impl Deployment {
    /// Fails if a member that nothing protects listens at another address than loopback.
    pub(super) async fn check_exposure(&self) -> Result<(), TrialError> {
        for member in self.unprotected.iter().filter_map(|node| self.member(node)) {
            let node = member.node();
            if let Some(address) = node.public_listeners(member.process.id()).await?.first() {
                let place = match node.agent_pid() {
                    Some(_) => "`cluster.local`",
                    None => "the cluster's `login`",
                };
                let reason = format!(
                    "it listens at {address}, and this node has neither a network of its own nor a firewall, so other \
                     machines can reach it: have it listen only on `{{address}}`, or consent with `admit: anyone` in {place}"
                );
                return Err(self.cannot_start(node.name().clone(), reason, None));
            }
        }
        Ok(())
    }
}
