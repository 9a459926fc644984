//! Uploads the user's files to the nodes of a cluster.

use std::cell::RefCell;

use futures_util::future::try_join_all;
use tokio::task::spawn_blocking;
use vocab::terminal::escape_control;

use super::Ssh;
use crate::cluster::node_set::NodeSet;
use crate::cluster::user_files::ManifestBuilder;
use crate::cluster::{ClusterError, Node, NodeKind, SetupStep};

impl Ssh {
    pub(super) async fn provision(
        &mut self,
        nodes: &NodeSet,
        progress: impl FnMut(SetupStep),
    ) -> Result<(), ClusterError> {
        self.make_manifests(nodes).await?;
        let progress = RefCell::new(progress);
        let progress = |step| progress.borrow_mut()(step);
        let uploads = nodes
            .all()
            .map(|node| node.upload(&self.manifests[node.name()], &progress));
        try_join_all(uploads).await?;
        Ok(())
    }

    /// Gives a rebuilt node the files that it had. If that fails or `stop` resolves first, the node is undone.
    pub(super) async fn provision_again(
        &self,
        node: &Node,
        stop: impl Future<Output = ()>,
    ) -> Result<(), ClusterError> {
        let error = tokio::select! {
            biased;
            () = stop => ClusterError::Interrupted,
            uploaded = node.upload(&self.manifests[node.name()], &drop) => match uploaded {
                Ok(()) => return Ok(()),
                Err(error) => error.into(),
            }
        };
        Err(NodeSet::from(node.clone()).abandon(error).await)
    }

    async fn make_manifests(&mut self, nodes: &NodeSet) -> Result<(), ClusterError> {
        let servers = Vec::from_iter(nodes.of(NodeKind::Server));
        self.settings.commands.dedup();
        let named = Vec::from_iter(nodes.all().map(|node| {
            let cells = self.settings.commands.iter();
            let paths = Vec::from_iter(cells.flat_map(|cell| cell.paths(node, &servers)));
            (node.name().clone(), paths)
        }));
        let listed = self.spec.upload.clone();
        // Checksums can take longer than a lease, and this thread sends the heartbeats.
        let manifests = spawn_blocking(move || {
            let mut builder = ManifestBuilder::default();
            let manifests =
                named
                    .into_iter()
                    .map(|(node, named)| match builder.build(&named, &listed) {
                        Ok(manifest) => Ok((node, manifest)),
                        Err(reason) => Err(ClusterError::Start {
                            node,
                            reason: escape_control(&reason),
                        }),
                    });
            manifests.collect::<Result<_, _>>()
        });
        self.manifests = manifests.await??;
        Ok(())
    }
}
