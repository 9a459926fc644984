use std::fmt;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::{NodeName, Role};
use vocab::problem::{FieldPath, Problems, Validate};

use super::count::{Count, minority};
use crate::net::flow::{Flow, RemoteHosts};

/// Where the fault is injected: on nodes with a given role, on a named node, or on a link.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Place")]
pub struct FaultScope {
    /// Selects nodes whose server has this role when the fault starts. With shards, `leader` selects the first leader.
    #[serde(default)]
    pub role: Option<Role>,
    /// Selects one node by its name.
    #[serde(default)]
    pub node: Option<NodeName>,
    /// Limits a network fault to the link from one node to another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<Link>,
    /// With `role: follower`, `to: leader` limits a network fault to the link from each follower to the leader.
    /// With `role: leader`, `to: follower` limits it to the link from the leader to one follower.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Role>,
    /// Whether a network fault also affects the traffic with clients.
    #[serde(default, skip_serializing_if = "ClientTraffic::is_included")]
    pub clients: ClientTraffic,
    /// How many nodes with this role get the fault.
    #[serde(default)]
    pub count: Count,
    /// How many members with this role are passed over first, in the order of their nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub skip: Option<u8>,
    /// What happens when the role moves to another node.
    #[serde(default)]
    pub resolve: Resolve,
    /// Lets the fault hit more than a minority of the servers.
    #[serde(default)]
    pub allow_majority: bool,
}

/// A link between two nodes in one direction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The sending node, on which the fault is injected.
    pub from: NodeName,
    /// The receiving node, which may be a client node.
    pub to: NodeName,
}

/// Whether a network fault affects the traffic between its node and the clients. It never affects depbench's control connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ClientTraffic {
    /// Client traffic is affected like all other traffic.
    #[default]
    Included,
    /// Client traffic is not affected.
    Exempt,
}

impl ClientTraffic {
    #[expect(
        clippy::trivially_copy_pass_by_ref,
        reason = "serde passes a reference"
    )]
    fn is_included(&self) -> bool {
        *self == ClientTraffic::Included
    }
}

/// Whether a fault follows its role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Resolve {
    /// It stays on the node that had the role when it started.
    #[default]
    Once,
    /// It moves with the role.
    Track,
}

/// A scope does not match the cluster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ScopeError {
    /// The named node is not among the servers.
    #[error("there is no server `{node}`, expected one of {servers}")]
    NoSuchNode {
        /// The node name that was requested.
        node: NodeName,
        /// The servers that exist.
        servers: String,
    },
    /// Fewer nodes have the role than were requested.
    #[error("the fault needs {wanted} of role {role}, but the cluster has {found} now")]
    TooFew {
        /// The role asked for.
        role: Role,
        /// The requested number of nodes.
        wanted: usize,
        /// How many have the role.
        found: usize,
    },
    /// More than a minority would be hit.
    #[error(
        "{wanted} of {servers} servers are more than a minority, which no quorum tolerates; write `allow_majority: true` if that is intended"
    )]
    Majority {
        /// The requested number of nodes.
        wanted: usize,
        /// The number of servers in the cluster.
        servers: usize,
    },
    /// An election has promoted a follower that was still to get the fault.
    #[error("{0} became the leader before its turn as a follower")]
    Promoted(NodeName),
    /// The other end of a link is not a node of the cluster.
    #[error("there is no node `{0}` at the other end of the link")]
    NoSuchPeer(NodeName),
    /// Neither a role nor a node nor a link is given.
    #[error("a fault needs a `role`, a `node` or a `link`")]
    Nowhere,
}

impl FaultScope {
    /// Selects a node by name, without the check for a majority.
    pub fn node(node: NodeName) -> FaultScope {
        FaultScope {
            node: Some(node),
            allow_majority: true,
            ..FaultScope::default()
        }
    }

    /// Selects a link by the names of its ends.
    pub fn link(link: Link) -> FaultScope {
        let mut scope = FaultScope::node(link.from.clone());
        scope.node = None;
        scope.link = Some(link);
        scope
    }

    /// The nodes to hit among `servers` with their present roles, in the order given.
    ///
    /// # Errors
    /// The scope does not fit the cluster; see [`ScopeError`].
    pub fn pick(&self, servers: &[(NodeName, Option<Role>)]) -> Result<Vec<NodeName>, ScopeError> {
        let picked: Vec<NodeName> = match (self.sender(), self.role) {
            (Some(node), _) => {
                if !servers.iter().any(|(name, _)| name == node) {
                    let names: Vec<&str> = servers.iter().map(|(name, _)| name.as_str()).collect();
                    return Err(ScopeError::NoSuchNode {
                        node: node.clone(),
                        servers: names.join(", "),
                    });
                }
                let leads = |(name, role): &(NodeName, Option<Role>)| {
                    name == node && role.is_some_and(|role| role.counts_as(Role::Leader))
                };
                if self.count == Count::Each && servers.iter().any(leads) {
                    return Err(ScopeError::Promoted(node.clone()));
                }
                vec![node.clone()]
            }
            (None, Some(role)) => {
                let holders = servers
                    .iter()
                    .filter(|(_, has)| has.is_some_and(|has| has.counts_as(role)));
                let holders: Vec<NodeName> = holders.map(|(name, _)| name.clone()).collect();
                let wanted = self.skipped() + self.count.of(servers.len());
                if holders.len() < wanted {
                    return Err(ScopeError::TooFew {
                        role,
                        wanted,
                        found: holders.len(),
                    });
                }
                holders
                    .into_iter()
                    .take(wanted)
                    .skip(self.skipped())
                    .collect()
            }
            (None, None) => return Err(ScopeError::Nowhere),
        };
        // A single server is an upper bound to measure against, not a quorum to protect.
        if !self.allow_majority && servers.len() > 1 && picked.len() > minority(servers.len()) {
            return Err(ScopeError::Majority {
                wanted: picked.len(),
                servers: servers.len(),
            });
        }
        Ok(picked)
    }

    /// Returns the packets that a network fault affects on a selected node. `address` resolves node names.
    ///
    /// # Errors
    /// Fails if the other end of the link is not a node of the cluster.
    pub fn flow(
        &self,
        address: impl Fn(&NodeName) -> Option<IpAddr>,
        clients: &[IpAddr],
    ) -> Result<Flow, ScopeError> {
        let peers = match &self.link {
            None => RemoteHosts::Everyone,
            Some(link) => RemoteHosts::Only(vec![
                address(&link.to).ok_or_else(|| ScopeError::NoSuchPeer(link.to.clone()))?,
            ]),
        };
        let exempt = match self.clients {
            ClientTraffic::Included => Vec::new(),
            ClientTraffic::Exempt => clients.to_vec(),
        };
        Ok(Flow {
            peers,
            exempt,
            ..Flow::default()
        })
    }

    /// Returns the number of nodes with the role that are skipped.
    pub fn skipped(&self) -> usize {
        self.skip.map_or(0, usize::from)
    }

    /// Returns the affected node, if the scope names it directly or as the source of a link.
    pub fn sender(&self) -> Option<&NodeName> {
        let from = self.link.as_ref().map(|link| &link.from);
        self.node.as_ref().or(from)
    }

    /// Names the member that `to` selects, such as `the leader`.
    pub(crate) fn receiver_in_words(&self) -> Option<String> {
        let article = |role: Role| if role.leads() { "the" } else { "one" };
        self.to.map(|role| format!("{} {role}", article(role)))
    }

    /// Returns whether the scope is valid only for network faults.
    pub fn is_network_related(&self) -> bool {
        self.link.is_some() || self.to.is_some() || self.clients != ClientTraffic::Included
    }
}

impl Validate for FaultScope {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let given = [
            self.role.is_some(),
            self.node.is_some(),
            self.link.is_some(),
        ];
        if given.iter().filter(|given| **given).count() != 1 {
            problems.add_with_help(
                at.clone(),
                "expected either `role` or `node` or `link`",
                "`{role: follower}`, `{node: s2}`, or for network faults `{link: {from: s1, to: s2}}`",
            );
        }
        if self.link.as_ref().is_some_and(|link| link.from == link.to) {
            problems.add(at.key("link").key("to"), "a node has no link to itself");
        }
        if self.link.is_some() && self.clients == ClientTraffic::Exempt {
            problems.add(
                at.key("clients"),
                "`clients` can be used with `role` or `node`, but not with `link`",
            );
        }
        let is_replication = matches!(
            (self.role, self.to),
            (Some(Role::Follower), Some(Role::Leader)) | (Some(Role::Leader), Some(Role::Follower))
        );
        if self.to.is_some() && (!is_replication || self.resolve != Resolve::Once) {
            problems.add_with_help(
                at.key("to"),
                "`to` can only be used together with `role`, for a link between a follower and the leader, and without \
                 `resolve: track`",
                "name any other link by its nodes, as in `{link: {from: s1, to: s2}}`",
            );
        }
        if self.skip.is_some() && (self.role.is_none() || self.count != Count::default()) {
            problems.add(
                at.key("skip"),
                "`skip` can only be used with `role`, and without `count`",
            );
        }
        let named = self.node.is_some() || self.link.is_some();
        if named && self.count != Count::default() {
            problems.add(at.key("count"), "`count` can only be used with `role`");
        }
        if named && self.resolve == Resolve::Track {
            problems.add(at.key("resolve"), "`track` can only be used with `role`");
        }
    }
}

impl fmt::Display for FaultScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.node, &self.link, self.role) {
            (Some(node), ..) => write!(f, "{node}"),
            (None, Some(link), _) => write!(f, "the link from {} to {}", link.from, link.to),
            (None, None, Some(role)) if self.skipped() > 0 => {
                write!(f, "{role} number {}", self.skipped() + 1)
            }
            (None, None, Some(role)) if self.count == Count::default() => write!(f, "one {role}"),
            (None, None, Some(role)) if self.count == Count::Each => {
                write!(f, "each {role} in turn")
            }
            (None, None, Some(role)) => write!(f, "{} {role}s", self.count),
            (None, None, None) => f.write_str("nowhere"),
        }?;
        if let Some(receiver) = self.receiver_in_words() {
            return write!(f, " (only towards {receiver})");
        }
        match self.clients {
            ClientTraffic::Included => Ok(()),
            ClientTraffic::Exempt => f.write_str(" (not towards clients)"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(roles: &[Role]) -> Vec<(NodeName, Option<Role>)> {
        let name = |number: usize| format!("s{number}").parse().unwrap();
        let servers = roles.iter().enumerate();
        servers
            .map(|(i, role)| (name(i + 1), Some(*role)))
            .collect()
    }

    fn pick(scope: &str, roles: &[Role]) -> Result<Vec<String>, ScopeError> {
        let scope: FaultScope = serde_yaml::from_str(scope).unwrap();
        let picked = scope.pick(&cluster(roles))?;
        Ok(picked.iter().map(ToString::to_string).collect())
    }

    use Role::{Follower as F, Leader as L};

    #[test]
    fn nodes_are_picked_by_role_and_by_name() {
        assert_eq!(pick("{role: leader}", &[F, L, F]).unwrap(), ["s2"]);
        assert_eq!(pick("{role: follower}", &[F, L, F]).unwrap(), ["s1"]);
        assert_eq!(pick("{node: s3}", &[F, L, F]).unwrap(), ["s3"]);
        let five = [L, F, F, F, F];
        assert_eq!(
            pick("{role: follower, count: minority}", &five).unwrap(),
            ["s2", "s3"]
        );
        assert_eq!(pick("{role: leader}", &[L]).unwrap(), ["s1"]);
    }

    #[test]
    fn a_majority_is_spared_unless_asked_for() {
        let error = pick("{role: follower, count: 2}", &[F, L, F]).unwrap_err();
        assert!(error.to_string().contains("allow_majority"), "{error}");
        let picked = pick(
            "{role: follower, count: 2, allow_majority: true}",
            &[F, L, F],
        );
        assert_eq!(picked.unwrap(), ["s1", "s3"]);
    }

    #[test]
    fn a_flow_selects_a_link_or_exempts_the_clients() {
        let address = |node: &NodeName| match node.as_str() {
            "s2" => Some("10.0.0.2".parse().unwrap()),
            _ => None,
        };
        let flow = |scope: &str| {
            let scope: FaultScope = serde_yaml::from_str(scope).unwrap();
            scope.flow(address, &["10.0.0.9".parse().unwrap()])
        };
        assert!(flow("{role: leader}").unwrap().is_everything());
        let link = flow("{link: {from: s1, to: s2}}").unwrap();
        assert_eq!(link.to_string(), "10.0.0.2");
        let servers = flow("{node: s1, clients: exempt}").unwrap();
        assert_eq!(servers.to_string(), "everyone but 10.0.0.9");
        assert!(flow("{link: {from: s1, to: s7}}").is_err());
        assert_eq!(
            pick("{link: {from: s3, to: s2}}", &[F, L, F]).unwrap(),
            ["s3"]
        );
    }

    #[test]
    fn an_unmatched_scope_reports_the_available_nodes() {
        let error = pick("{node: s9}", &[F, L]).unwrap_err();
        assert!(error.to_string().contains("s1, s2"), "{error}");
        let error = pick("{role: leader}", &[F, F, F]).unwrap_err();
        assert_eq!(
            error,
            ScopeError::TooFew {
                role: L,
                wanted: 1,
                found: 0
            }
        );
    }
}
