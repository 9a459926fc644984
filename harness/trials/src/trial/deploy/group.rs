//! Checks whether the members are one group. If they are not, a fault on one of them means nothing for the others, and
//! the system would seem to tolerate it.

use std::collections::BTreeMap;

use clusters::NodeError;
use futures_util::future::join_all;
use targets::Membership;
use vocab::ids::NodeName;
use vocab::terminal::escape_control;

use super::Member;

/// Whether the members form one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::trial) enum Grouping {
    /// The members are one group, and the text gives the evidence.
    One(String),
    /// There is no evidence either way.
    Unknown,
    /// The members are not one group, at least not yet.
    Apart {
        /// The evidence and a remedy.
        reason: String,
        /// Whether waiting cannot change the result.
        is_final: bool,
    },
}

/// The source of the load.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::trial) enum Clients {
    /// depbench's own clients, which send all requests to one group.
    Own,
    /// A load program, which may know where each key belongs.
    Program,
}

impl Clients {
    pub(in crate::trial) fn of(workload: &workloads::Workload) -> Clients {
        match workload.command {
            Some(_) => Clients::Program,
            None => Clients::Own,
        }
    }
}

/// Queries the group of each member. The members must be ready, and `leaders` are those that claim to lead.
pub(super) async fn ask(
    members: &[Member],
    leaders: &[&NodeName],
    clients: Clients,
) -> Result<Grouping, NodeError> {
    let names = members.iter().map(|member| member.node().name());
    let [first, _, ..] = members else {
        return Ok(Grouping::One("there is only one".to_owned()));
    };
    if let Some(question) = &first.plan.group {
        let answers = join_all(members.iter().map(Member::group_answer)).await;
        let answers = answers.into_iter().collect::<Result<Vec<_>, _>>()?;
        return Ok(match by_answers(names.zip(answers)) {
            // A fixed text is no evidence, because no member was queried.
            Grouping::One(_) if question.text.is_some() => Grouping::Unknown,
            grouping => grouping,
        });
    }
    let told = join_all(members.iter().map(Member::membership)).await;
    let told = told.into_iter().collect::<Result<Vec<_>, _>>()?;
    // A question about roles may be a mere convention, and says nothing of whom the others follow.
    let roles_are_own = first.plan.role.is_none() && !leaders.is_empty();
    let told: Vec<_> = names.zip(told).collect();
    Ok(by_protocol(&told, leaders, roles_are_own, clients))
}

/// Judges by the answers to the description's `group` question. An error is an answer that means no, or the lack of one.
fn by_answers<'n>(
    answers: impl Iterator<Item = (&'n NodeName, Result<String, String>)>,
) -> Grouping {
    let answers: Vec<_> = answers.collect();
    if let [(_, Ok(first)), ..] = answers.as_slice()
        && answers
            .iter()
            .all(|(_, answer)| answer.as_ref() == Ok(first))
    {
        return Grouping::One(escape_control(&format!("each {first} to `group`")));
    }
    let said = answers.into_iter();
    let said = listed(said.map(|(node, Ok(said) | Err(said))| (node, said)));
    Grouping::Apart {
        reason: format!("they do not agree on the `group` question ({said})"),
        is_final: false,
    }
}

/// Judges by the group that each member reports through its protocol, and by the number of leaders.
fn by_protocol(
    told: &[(&NodeName, Option<Membership>)],
    leaders: &[&NodeName],
    roles_are_own: bool,
    clients: Clients,
) -> Grouping {
    const REMEDY: &str = "check that each is given the addresses of the others. If they are meant to run like this, describe \
                          what they have in common with `group`";
    let all = told
        .iter()
        .map(|(node, membership)| Some((*node, membership.as_ref()?)));
    let all: Vec<_> = all.collect::<Option<_>>().unwrap_or_default();
    let common = all.first().map(|(_, first)| *first);
    if all
        .iter()
        .any(|(_, membership)| common.is_some_and(|first| first.group != membership.group))
    {
        let groups = listed(
            all.iter()
                .map(|(node, membership)| (*node, membership.group.clone())),
        );
        return Grouping::Apart {
            reason: format!("they belong to different groups ({groups}); {REMEDY}"),
            is_final: all.iter().all(|(_, membership)| membership.is_final),
        };
    }
    let shards = all
        .iter()
        .filter_map(|(_, membership)| membership.shards)
        .max();
    if let (Some(shards @ 2..), Clients::Own) = (shards, clients) {
        return Grouping::Apart {
            reason: format!(
                "they are a Redis Cluster of {shards} shards, and depbench's own clients would be served by only one of them; \
                 give all slots to one primary, or make the load with a program that follows slots (`workload.command`)"
            ),
            is_final: true,
        };
    }
    if leaders.len() > 1 && shards.is_none() {
        let leaders: Vec<&str> = leaders.iter().map(|node| node.as_str()).collect();
        return Grouping::Apart {
            reason: format!(
                "each of {} says that it leads; {REMEDY}",
                leaders.join(", ")
            ),
            is_final: false,
        };
    }
    match common {
        Some(common) => Grouping::One(escape_control(&format!("each names {}", common.group))),
        None if roles_are_own => Grouping::One("one leads, and the others follow".to_owned()),
        None => Grouping::Unknown,
    }
}

/// Groups nodes by their answer, as in `s1, s2: this; s3: that`.
fn listed<'n>(said: impl Iterator<Item = (&'n NodeName, String)>) -> String {
    let mut by_text: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (node, text) in said {
        by_text.entry(text).or_default().push(node.as_str());
    }
    let parts = by_text.iter();
    let mut parts: Vec<String> = parts
        .map(|(text, nodes)| format!("{}: {text}", nodes.join(", ")))
        .collect();
    parts.sort();
    escape_control(&parts.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes() -> [NodeName; 3] {
        ["s1", "s2", "s3"].map(|name| name.parse().unwrap())
    }

    /// Three members with these groups, of which the first `leaders` lead.
    fn judged(
        groups: [Option<&str>; 3],
        shards: Option<usize>,
        leaders: usize,
        clients: Clients,
    ) -> Grouping {
        let nodes = nodes();
        let told = groups.map(|group| {
            group.map(|group| Membership {
                group: group.to_owned(),
                is_final: false,
                shards,
            })
        });
        let told: Vec<_> = nodes.iter().zip(told).collect();
        let leaders: Vec<_> = nodes.iter().take(leaders).collect();
        by_protocol(&told, &leaders, !leaders.is_empty(), clients)
    }

    #[track_caller]
    fn assert_apart(grouping: &Grouping, words: &str) {
        let is_expected =
            matches!(grouping, Grouping::Apart { reason, .. } if reason.contains(words));
        assert!(is_expected, "{grouping:?}");
    }

    #[test]
    fn members_must_name_one_group_and_have_one_leader() {
        let (a, b, own) = (Some("a"), Some("b"), Clients::Own);
        let one = |shown: &str| Grouping::One(shown.to_owned());
        assert_eq!(judged([a; 3], None, 1, own), one("each names a"));
        assert_apart(&judged([a, b, a], None, 1, own), "(s1, s3: a; s2: b)");
        assert_apart(&judged([a; 3], None, 2, own), "each of s1, s2 says");
        assert_apart(&judged([None; 3], None, 3, own), "each of s1, s2, s3 says");
        let by_roles = one("one leads, and the others follow");
        assert_eq!(judged([a, None, None], None, 1, own), by_roles);
        assert_eq!(judged([None; 3], None, 0, own), Grouping::Unknown);
    }

    #[test]
    fn shards_need_clients_that_follow_slots() {
        let cluster = [Some("a"); 3];
        let one = Grouping::One("each names a".to_owned());
        assert_apart(&judged(cluster, Some(3), 3, Clients::Own), "of 3 shards");
        assert_eq!(judged(cluster, Some(3), 3, Clients::Program), one);
        assert_eq!(judged(cluster, Some(1), 3, Clients::Own), one);
    }

    #[test]
    fn every_member_must_give_the_same_answer() {
        let nodes = nodes();
        let judged = |answers: [Result<&str, &str>; 3]| {
            let answers = answers.map(|answer| answer.map(str::to_owned).map_err(str::to_owned));
            by_answers(nodes.iter().zip(answers))
        };
        assert!(matches!(judged([Ok("x"); 3]), Grouping::One(_)));
        assert_apart(&judged([Ok("x"), Ok("x"), Ok("y")]), "s1, s2: x; s3: y");
        assert_apart(&judged([Err("no"); 3]), "s1, s2, s3: no");
    }
}
