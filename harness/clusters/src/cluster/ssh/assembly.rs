use std::net::IpAddr;
use std::pin::pin;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::mpsc::{self, UnboundedSender};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep};
use vocab::ids::NodeName;
use vocab::terminal::escape_control;

use super::host::Host;
use super::launch::{address, kinds, node_name};
use super::master::CHECK_INTERVAL;
use super::{Ssh, addresses};
use crate::cluster::error::{ClusterError, NodeError};
use crate::cluster::node::{Node, NodeKind};
use crate::cluster::node_set::NodeSet;
use crate::cluster::spec::SshNode;
use crate::cluster::{ClusterMode, Rebuilt, SetupStep};

/// How often a lost machine is tried again.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(1);

impl Ssh {
    /// Connects to all machines at once, then starts all agents at once. When `stop` resolves, all changes are undone.
    pub(in crate::cluster) async fn build(
        &mut self,
        progress: &mut impl FnMut(SetupStep),
        stop: impl Future<Output = ()>,
    ) -> Result<NodeSet, ClusterError> {
        let mut stop = pin!(stop);
        progress(SetupStep::Mode(ClusterMode::Machines));
        let hosts = self.reach_all(progress, stop.as_mut()).await?;
        addresses::check(&hosts)?;
        let addresses: Vec<IpAddr> = hosts.iter().filter_map(address).collect();
        let mut node_set = NodeSet::default();
        let mut making = JoinSet::new();
        let (give_up, given_up) = watch::channel(false);
        for host in hosts {
            for kind in kinds(&host.node) {
                if let Ok(disk) = self.disk(&host, kind)
                    && let Some(device) = disk.formatted()
                {
                    progress(SetupStep::Formatting {
                        node: host.node.name.clone(),
                        device: device.to_owned(),
                    });
                }
                let addresses = addresses.clone();
                making.spawn(self.agent(host.clone(), kind, addresses, given_up.clone()));
            }
        }
        let mut failed = Vec::new();
        // Wait for all tasks, so that no node is left half created.
        while !making.is_empty() {
            tokio::select! {
                biased;
                () = &mut stop, if !*given_up.borrow() => {
                    give_up.send_replace(true);
                }
                Some(made) = making.join_next() => match made? {
                    Ok((node, host, found)) => {
                        self.note(&node, &host, found);
                        progress(SetupStep::Up(node.name().clone()));
                        node_set.add(node);
                    }
                    Err(ClusterError::Interrupted) => {}
                    Err(error) => failed.push(error),
                }
            }
        }
        let error = match combine_errors(failed) {
            Some(error) => error,
            None if *given_up.borrow() => ClusterError::Interrupted,
            None => tokio::select! {
                biased;
                () = &mut stop => ClusterError::Interrupted,
                provided = async {
                    self.admit_each_other(&node_set).await?;
                    self.provision(&node_set, progress).await
                } => match provided {
                    Ok(()) => return Ok(node_set),
                    Err(error) => error,
                }
            },
        };
        Err(node_set.abandon(error).await)
    }

    /// Starts a new agent on the machine of a lost node, once the old one has undone its changes. It waits up to
    /// `rejoin_within` for the machine, and returns `None` if `stop` resolves first.
    pub(in crate::cluster) async fn rebuild(
        &mut self,
        name: &NodeName,
        kind: NodeKind,
        peers: Vec<IpAddr>,
        stop: impl Future<Output = ()>,
    ) -> Result<Option<(Node, Rebuilt)>, ClusterError> {
        let of_name = |node: &&SshNode| {
            kinds(node).any(|kind| node_name(node, kind).is_ok_and(|known| known == *name))
        };
        let spec = self.spec.nodes.iter().find(of_name);
        let spec = spec.expect("a node of this cluster").clone();
        let deadline = Instant::now() + self.spec.rejoin_within.duration();
        let mut stop = pin!(stop);
        let mut interrupted = Ok(None);
        loop {
            let (ignored, _) = mpsc::unbounded_channel();
            let reached = tokio::select! {
                biased;
                () = &mut stop => return interrupted,
                reached = self.reach(&spec, ignored) => reached,
            };
            let tried = match reached {
                Ok(host) => {
                    let (give_up, given_up) = watch::channel(false);
                    let mut making = pin!(self.agent(host, kind, peers.clone(), given_up));
                    tokio::select! {
                        biased;
                        () = &mut stop => {
                            give_up.send_replace(true);
                            // Wait until the partly created node is removed.
                            return match making.await {
                                Err(left @ ClusterError::Left { .. }) => Err(left),
                                _ => interrupted,
                            };
                        }
                        tried = &mut making => tried,
                    }
                }
                Err(error) => Err(error),
            };
            let tried = match tried {
                Ok(made) => self
                    .provision_again(&made.0, stop.as_mut())
                    .await
                    .map(|()| made),
                failed => failed,
            };
            if let Err(ClusterError::Node(error)) = &tried {
                // The new agent may have been lost with its changes, too.
                let problems = vec![error.to_string()];
                interrupted = Err(ClusterError::Left { problems });
            }
            match tried {
                Err(ClusterError::Interrupted) => return interrupted,
                Ok((node, host, found)) => {
                    let before = self.given.get(node.name()).map(|given| &given.boot);
                    let rebuilt = if before == Some(&host.survey.boot) {
                        Rebuilt::NewAgent
                    } else {
                        Rebuilt::AfterReboot
                    };
                    self.note(&node, &host, found);
                    let alone = NodeSet::from(node.clone());
                    return match self.protect(&alone).await {
                        Ok(()) => Ok(Some((node, rebuilt))),
                        Err(error) => Err(alone.abandon(error).await),
                    };
                }
                Err(error) if Instant::now() > deadline => return Err(error),
                Err(error) if is_transient(&error) => tokio::select! {
                    () = &mut stop => return interrupted,
                    () = sleep(RECONNECT_INTERVAL) => {}
                },
                Err(error) => return Err(error),
            }
        }
    }

    /// Connects to all machines and uploads the program. An interrupted upload keeps what has arrived, and the next one
    /// continues from there.
    async fn reach_all(
        &self,
        progress: &mut impl FnMut(SetupStep),
        stop: impl Future<Output = ()>,
    ) -> Result<Vec<Host>, ClusterError> {
        let (sender, mut steps) = mpsc::unbounded_channel();
        let mut reaching = JoinSet::new();
        for node in &self.spec.nodes {
            reaching.spawn(self.reach(node, sender.clone()));
        }
        drop(sender);
        let (mut hosts, mut failed) = (Vec::<Host>::new(), Vec::new());
        let mut stop = pin!(stop);
        let mut use_again = interval(CHECK_INTERVAL);
        while !reaching.is_empty() {
            tokio::select! {
                biased;
                () = &mut stop => {
                    // The tasks must end before the directory with their sockets is removed.
                    reaching.shutdown().await;
                    return Err(ClusterError::Interrupted);
                }
                Some(step) = steps.recv() => progress(step),
                // Uploading to one machine may take minutes; the other connections must not become idle.
                _ = use_again.tick() => {
                    let used = hosts.iter().map(|host| host.session.check());
                    // A broken connection is reported when it is used.
                    let _gone = join_all(used).await;
                }
                Some(reached) = reaching.join_next() => {
                    match reached? {
                        Ok(host) => hosts.push(host),
                        Err(error) => failed.push(error),
                    }
                }
            }
        }
        match combine_errors(failed) {
            Some(error) => Err(error),
            None => Ok(hosts),
        }
    }

    fn reach(
        &self,
        node: &SshNode,
        progress: UnboundedSender<SetupStep>,
    ) -> impl Future<Output = Result<Host, ClusterError>> + Send + 'static {
        let (spec, node) = (self.spec.clone(), node.clone());
        let control = self.sockets.path().to_owned();
        let builds = self.builds.clone();
        async move {
            let reached = Host::reach(&spec, &node, &control, &builds, progress).await;
            reached.map_err(|reason| ClusterError::Start {
                node: node.name,
                reason: escape_control(&reason),
            })
        }
    }
}

/// Combines several errors into one.
fn combine_errors(mut failed: Vec<ClusterError>) -> Option<ClusterError> {
    if failed.len() < 2 {
        return failed.pop();
    }
    let mut said: Vec<String> = failed.iter().map(ToString::to_string).collect();
    said.sort();
    Some(ClusterError::Impossible(said.join("\n")))
}

/// Returns whether the error may be transient, as with an unstable network or a reboot.
fn is_transient(error: &ClusterError) -> bool {
    matches!(
        error,
        ClusterError::Start { .. }
            | ClusterError::Node(NodeError::Lost { .. } | NodeError::Slow { .. })
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start(node: &str) -> ClusterError {
        ClusterError::Start {
            node: node.parse().unwrap(),
            reason: "no way".to_owned(),
        }
    }

    #[test]
    fn combines_all_errors() {
        assert!(combine_errors(Vec::new()).is_none());
        assert!(matches!(
            combine_errors(vec![start("s1")]),
            Some(ClusterError::Start { .. })
        ));
        let both = combine_errors(vec![start("s2"), start("s1")]).unwrap();
        assert_eq!(
            both.to_string(),
            "cannot start node s1: no way\ncannot start node s2: no way"
        );
    }

    #[test]
    fn connection_errors_are_transient() {
        let node: NodeName = "s1".parse().unwrap();
        let reason = "it ended".to_owned();
        let lost = NodeError::Lost {
            node: node.clone(),
            reason: reason.clone(),
        };
        let slow = NodeError::Slow {
            node: node.clone(),
            within: RECONNECT_INTERVAL,
        };
        assert!(
            is_transient(&start("s1")) && is_transient(&lost.into()) && is_transient(&slow.into())
        );
        let refused = NodeError::Refused { node, reason };
        assert!(!is_transient(&refused.into()) && !is_transient(&ClusterError::Interrupted));
    }
}
