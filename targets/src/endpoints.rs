use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::{NameError, NodeName};
use workloads::Workload;

use crate::TargetSpec;

/// The members that clients connect to, in a system whose members all take requests: `all`, the `leader`, or one by the
/// name of its node.
///
/// Followers pass writes on. With `all`, requests are spread over the members, so a slow follower slows the clients that
/// use it, whatever the others do.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
pub enum Endpoints {
    /// Spread over all members.
    #[default]
    All,
    /// All at the leader, and at the next one when it has changed.
    Leader,
    /// All at the member on this node.
    Member(NodeName),
}

impl Endpoints {
    /// Whether clients connect to the member on `node`, now or later.
    pub fn include(&self, node: &NodeName) -> bool {
        match self {
            Endpoints::All | Endpoints::Leader => true,
            Endpoints::Member(only) => only == node,
        }
    }
}

impl TryFrom<String> for Endpoints {
    type Error = NameError;

    fn try_from(text: String) -> Result<Endpoints, NameError> {
        Ok(match text.as_str() {
            "all" => Endpoints::All,
            "leader" => Endpoints::Leader,
            _ => Endpoints::Member(text.try_into()?),
        })
    }
}

impl From<Endpoints> for String {
    fn from(endpoints: Endpoints) -> String {
        match endpoints {
            Endpoints::All => "all".to_owned(),
            Endpoints::Leader => "leader".to_owned(),
            Endpoints::Member(node) => node.into(),
        }
    }
}

/// Returns a note on the systems whose clients connect to all members, and so are directly affected by a slow follower.
pub fn spread_clients<'t>(targets: impl IntoIterator<Item = &'t TargetSpec>) -> Option<String> {
    let targets = targets.into_iter().map(TargetSpec::target);
    let spread = targets.filter(|target| target.endpoints() == Some(Endpoints::All));
    let names: BTreeSet<_> = spread.map(crate::Target::name).collect();
    (!names.is_empty()).then(|| {
        let names = names.into_iter().collect::<Vec<_>>().join(" and ");
        format!(
            "clients of {names} connect to all members: those at a slow follower are slowed by it directly (`endpoints: \
             leader` avoids that)"
        )
    })
}

/// Returns a note on the systems that get more connections than their workload specifies, if there are any.
pub fn unshared_connections<'t>(
    cells: impl Iterator<Item = (&'t TargetSpec, &'t Workload)>,
) -> Option<String> {
    let shared =
        cells.filter(|(_, load)| load.command.is_none() && load.connections < load.clients);
    let unable = shared
        .map(|(spec, _)| spec.target())
        .filter(|target| !target.driver().capabilities().shares_connections);
    let names: BTreeSet<_> = unable.map(crate::Target::name).collect();
    let names = Vec::from_iter(names).join(", ");
    (!names.is_empty()).then(|| format!("each client has a connection of its own with {names}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Etcd, Redis};

    #[test]
    fn endpoints_are_written_as_one_word() {
        for (text, endpoints) in [
            ("all", Endpoints::All),
            ("leader", Endpoints::Leader),
            ("s2", Endpoints::Member("s2".parse().unwrap())),
        ] {
            let json = format!("{text:?}");
            assert_eq!(serde_json::from_str::<Endpoints>(&json).unwrap(), endpoints);
            assert_eq!(serde_json::to_string(&endpoints).unwrap(), json);
        }
        assert!(serde_json::from_str::<Endpoints>("\"s 2\"").is_err());
    }

    #[test]
    fn only_the_member_that_is_named_gets_clients() {
        let node = |name: &str| name.parse().unwrap();
        let single = Endpoints::Member(node("s2"));
        assert!(single.include(&node("s2")) && !single.include(&node("s1")));
        assert!(Endpoints::Leader.include(&node("s1")));
    }

    #[test]
    fn notes_clients_that_a_slow_follower_affects_directly() {
        let etcd = |endpoints| {
            TargetSpec::Etcd(Etcd {
                endpoints,
                ..Etcd::default()
            })
        };
        let redis = TargetSpec::Redis(Redis::default());
        let told = spread_clients([&redis, &etcd(Endpoints::All)]).unwrap();
        assert!(told.starts_with("clients of etcd connect"), "{told}");
        assert_eq!(spread_clients([&redis, &etcd(Endpoints::Leader)]), None);
    }
}
