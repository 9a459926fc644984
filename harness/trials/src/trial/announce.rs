//! Tells the load workers who leads. In some protocols they cannot ask, and in the others a deposed leader may mislead them.

use std::convert::Infallible;
use std::path::PathBuf;

use clusters::Node;
use targets::Endpoints;
use tokio::sync::watch;
use vocab::ids::Role;

use super::attempt::Trial;
use super::deploy::Deployment;
use super::fault::MemberRoles;

/// Returns the file in which the worker on a client node finds the address of the leader.
pub(super) fn leader_file(client: &Node) -> PathBuf {
    client.data().join("depbench-leader")
}

/// Writes the address of each new leader to the client nodes, for as long as it is polled.
pub(super) async fn leaders(
    trial: &Trial<'_>,
    deployment: &Deployment,
    mut roles: watch::Receiver<MemberRoles>,
) -> Infallible {
    let is_wanted = trial.cell.target.target().endpoints() == Some(Endpoints::Leader);
    let mut announced = None;
    while is_wanted && roles.changed().await.is_ok() {
        let leader = roles
            .borrow()
            .iter()
            .position(|(_, role)| *role == Some(Role::Leader));
        if let Some(index) = leader
            && announced.replace(index) != leader
        {
            let address = deployment.members[index].address.to_string();
            for client in trial.cluster.clients() {
                if client
                    .put_file(&leader_file(client), address.as_bytes(), 0o644)
                    .await
                    .is_err()
                {
                    // The write is retried at the next update of the roles. A lost node ends the trial by itself.
                    announced = None;
                }
            }
        }
    }
    std::future::pending().await
}
