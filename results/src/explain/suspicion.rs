//! Tests the cause that a run has named against what small delays show in a nearly idle system.
//!
//! Some causes mean that even a single request waits for the slow member. The others mean that it does not, because they need a
//! backlog or other clients. The delays decide which is true, independently of everything that the run observed.

use evidence::Cause;
use serde::Serialize;
use vocab::ids::{CellId, NodeName};

use super::{Component, Explanation, Quorum, RequestPath};

/// The cause that a run has diagnosed for one of its cells.
#[derive(Debug, Clone, Serialize)]
pub struct Suspicion {
    /// The cell whose diagnosis is tested.
    pub cell: CellId,
    /// `None` if the fault hurt for an unknown reason.
    pub cause: Option<Cause>,
    /// The members that had a fault, each with whether it was the leader.
    #[serde(skip)]
    pub slow: Vec<(NodeName, bool)>,
    /// The components that the fault delayed.
    #[serde(skip)]
    pub components: Vec<Component>,
}

/// The outcome of testing a suspected cause with delays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Support {
    /// The measurements show the cause directly.
    Confirmed,
    /// The measurements rule out a plain wait, which is the main alternative.
    Supported,
    /// The measurements contradict the suspected cause.
    Refuted,
    /// The measurements neither confirm nor contradict it.
    Open,
}

impl Suspicion {
    /// Tests the suspected cause, and returns the outcome with its explanation.
    pub fn test(&self, found: &Explanation) -> (Support, String) {
        const WAITS: &str = "even a single write waits for a member in that position";
        const FREE: &str =
            "a single write at the leader does not wait for a member in that position";
        let waits = found
            .requests
            .first()
            .and_then(|path| self.is_waited_for(path));
        let (support, why) = match (self.cause, waits) {
            (Some(Cause::Election | Cause::SharedMachine | Cause::SlowLeader), _) => (
                Support::Open,
                "That was observed directly, and small delays cannot test it.".to_owned(),
            ),
            (_, None) => (
                Support::Open,
                "The delays did not show whether a write waits for a member in that position."
                    .to_owned(),
            ),
            (None, Some(true)) => (
                Support::Open,
                format!("The delays reveal a cause: {WAITS}."),
            ),
            (None, Some(false)) => (
                Support::Open,
                format!("The delays rule out one cause: {FREE}."),
            ),
            (Some(Cause::WaitsForSlowMember), Some(true)) => {
                (Support::Confirmed, format!("This is confirmed: {WAITS}."))
            }
            (Some(Cause::NoSpareMember), Some(true)) if self.slow.len() > 1 => {
                (Support::Confirmed, format!("This is confirmed: {WAITS}."))
            }
            (Some(Cause::WaitsForSlowMember), Some(false)) => (
                Support::Refuted,
                format!(
                    "This is refuted: {FREE}. Either requests wait only under load, as with flow control, or there is a different cause."
                ),
            ),
            (Some(_), Some(true)) => (
                Support::Refuted,
                format!("There is a simpler cause: {WAITS}."),
            ),
            (Some(_), Some(false)) => (
                Support::Supported,
                format!("This is supported: {FREE}, so the harm must come another way."),
            ),
        };
        let named = self.cause.map_or("found no cause".to_owned(), |cause| {
            format!("named the cause `{cause}`")
        });
        (
            support,
            format!("For {}, the run {named}. {why}", self.cell),
        )
    }

    fn is_waited_for(&self, path: &RequestPath) -> Option<bool> {
        // The leader may have changed. If a slow follower of the run is now the leader, a member that was healthy
        // stands in for it.
        let is_spare = |node: &&NodeName| {
            **node != path.entry && self.slow.iter().all(|(slow, led)| *led || slow != *node)
        };
        let now = self.slow.iter().map(|(node, led)| match led {
            true => Some(&path.entry),
            false if *node == path.entry => path.roles.keys().find(is_spare),
            false => Some(node),
        });
        let now: Vec<&NodeName> = now.collect::<Option<_>>()?;
        let blocks = |quorum: &Quorum| {
            quorum.of.iter().filter(|node| !now.contains(node)).count() < quorum.needed
        };
        let tried = || {
            self.components
                .iter()
                .filter_map(|component| path.components.get(component))
        };
        if tried().any(|found| found.quorums.iter().any(blocks)) {
            return Some(true);
        }
        // A special member, such as a synchronous standby, may be another one at each start.
        let is_special =
            |quorum: &Quorum| quorum.needed == quorum.of.len() && !quorum.of.contains(&path.entry);
        let is_known = tried().all(|found| {
            found.unknown.is_none()
                && now.iter().all(|node| found.members.contains(*node))
                && !found.quorums.iter().any(is_special)
        });
        is_known.then_some(false)
    }
}

#[cfg(test)]
mod tests {
    use records::OpKind;

    use super::*;
    use crate::explain::{Estimate, Inference, Members};

    fn support(cause: Cause, slow: &str, needed: usize, of: &[&str]) -> Support {
        let members =
            |names: &[&str]| Members::from_iter(names.iter().map(|name| name.parse().unwrap()));
        let mut links = Inference::among(members(&["s2", "s3"]));
        let gradient = Estimate {
            value: 1.0,
            low: 0.9,
            high: 1.1,
        };
        links.quorums.push(Quorum {
            needed,
            of: members(of),
            gradient,
        });
        let path = RequestPath {
            operation: OpKind::Write,
            entry: "s1".parse().unwrap(),
            roles: members(&["s1", "s2", "s3"])
                .into_iter()
                .map(|node| (node, None))
                .collect(),
            latency_ms: 1.0,
            delay_ms: 40.0,
            contradictions: Vec::new(),
            components: [(Component::Link, links)].into(),
        };
        let suspicion = Suspicion {
            cell: CellId::new("a"),
            cause: Some(cause),
            slow: vec![(slow.parse().unwrap(), false)],
            components: vec![Component::Link],
        };
        suspicion
            .test(&Explanation {
                requests: vec![path],
                ..Explanation::default()
            })
            .0
    }

    #[test]
    fn the_quorums_decide_between_a_wait_and_a_backlog() {
        let both = ["s2", "s3"];
        // s1 was a follower in the run, and leads now.
        for slow in ["s1", "s2"] {
            assert_eq!(
                support(Cause::WaitsForSlowMember, slow, 2, &both),
                Support::Confirmed
            );
            assert_eq!(
                support(Cause::WaitsForSlowMember, slow, 1, &both),
                Support::Refuted
            );
            assert_eq!(
                support(Cause::FlowControl, slow, 1, &both),
                Support::Supported
            );
            assert_eq!(
                support(Cause::FlowControl, slow, 2, &both),
                Support::Refuted
            );
        }
        assert_eq!(
            support(Cause::WaitsForSlowMember, "s2", 1, &["s3"]),
            Support::Open
        );
    }
}
