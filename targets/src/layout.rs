use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use vocab::ids::NodeName;

use crate::Question;

/// Where the members of a target run.
#[derive(Debug, Clone)]
pub struct Layout {
    /// One per member, in the order of their ids.
    pub members: Vec<MemberAddress>,
    /// The depbench program as the nodes know it.
    pub program: PathBuf,
}

impl Layout {
    pub(crate) fn ips(&self) -> Vec<IpAddr> {
        self.members.iter().map(|member| member.ip).collect()
    }
}

/// One member's node.
#[derive(Debug, Clone)]
pub struct MemberAddress {
    /// The node that it runs on.
    pub node: NodeName,
    /// The address at which the other nodes reach it.
    pub ip: IpAddr,
    /// An empty directory on the node, on the disk that the experiment measures.
    pub data: PathBuf,
}

/// What to start on one node, and what belongs to it. All programs get its environment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct MemberCommand {
    /// Program and arguments; never seen by a shell.
    pub argv: Vec<String>,
    /// Added to the environment.
    pub env: BTreeMap<String, String>,
    /// The account as which its programs see themselves, instead of root.
    pub user: Option<String>,
    /// Written before it starts: paths below the member's data directory, and the content.
    pub files: BTreeMap<String, String>,
    /// Runs to its end before it starts, after the files are written; empty for nothing.
    pub prepare: Vec<String>,
    /// Makes the members a group: runs once, on the first one, when all are ready; empty for nothing.
    pub form: Vec<String>,
    /// Asks it to stop; empty for SIGTERM.
    pub stop: Vec<String>,
    /// Whether it is ready, if [`crate::Target::status`] alone cannot tell.
    pub ready: Option<Question>,
    /// Whether it leads, if [`crate::Target::status`] cannot tell.
    pub leader: Option<Question>,
    /// Asks for its term while it leads.
    pub term: Option<Question>,
    /// Whether it is in one group with the others, if [`crate::membership()`] and the roles cannot tell.
    pub group: Option<Question>,
    /// What it reports of itself.
    pub metrics: Option<crate::OwnMetrics>,
}

impl MemberCommand {
    /// A program with arguments and nothing added to its environment.
    pub(crate) fn of(argv: Vec<String>) -> MemberCommand {
        MemberCommand {
            argv,
            ..MemberCommand::default()
        }
    }
}

impl MemberAddress {
    /// A directory of its own below the member's data, as text for an argument.
    pub(crate) fn data(&self, sub: &str) -> String {
        self.data.join(sub).to_string_lossy().into_owned()
    }
}

#[cfg(test)]
pub(crate) fn example(members: usize) -> Layout {
    Layout {
        members: (1..=members)
            .map(|i| MemberAddress {
                node: format!("s{i}").parse().unwrap(),
                ip: IpAddr::from([10, 0, 0, i as u8]),
                data: "/data".into(),
            })
            .collect(),
        program: "/opt/depbench".into(),
    }
}
