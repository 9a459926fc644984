use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use vocab::ids::NodeName;

use crate::{Question, RoleQuestion};

/// The account that the built-in targets run as.
pub(crate) const UNPRIVILEGED: &str = "nobody";

/// Where the members of a target run.
#[derive(Debug, Clone)]
pub struct Layout {
    /// The members' locations, in the order of their ids.
    pub members: Vec<MemberAddress>,
    /// The path of the depbench program on the nodes.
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
    /// Whether the node belongs to a local cluster, whose nodes share one machine.
    pub is_local: bool,
}

/// The commands, files and status queries of one member. All its programs get the same environment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct MemberCommand {
    /// The program and its arguments, which are not passed through a shell.
    pub argv: Vec<String>,
    /// Additional environment variables.
    pub env: BTreeMap<String, String>,
    /// The account that its programs run as, instead of root.
    pub user: Option<String>,
    /// The contents of the files to write before the member starts, keyed by their paths in its data directory.
    pub files: BTreeMap<String, String>,
    /// A command that runs to completion after the files are written and before the member starts. It may be empty.
    pub prepare: Vec<String>,
    /// A command that forms the group. It runs once, on the first member, when all members are ready. It may be empty.
    pub form: Vec<String>,
    /// A command that asks the member to stop. If it is empty, SIGTERM is sent instead.
    pub stop: Vec<String>,
    /// Asks whether the member is ready, if [`crate::Target::status`] alone cannot tell.
    pub ready: Option<Question>,
    /// Asks for the member's role, if [`crate::Target::status`] cannot tell.
    pub role: Option<RoleQuestion>,
    /// Asks the leader for its term.
    pub term: Option<Question>,
    /// Asks whether the member is in one group with the others, if [`crate::membership()`] and the roles cannot tell.
    pub group: Option<Question>,
    /// The metrics that the member exposes.
    pub metrics: Option<crate::OwnMetrics>,
    /// How clients log in to the member.
    pub login: workloads::Login,
    /// How clients encrypt their connections to the member.
    pub tls: Option<crate::TlsSpec>,
}

impl MemberCommand {
    /// All of its command lines, including the empty ones.
    pub fn programs_mut(&mut self) -> impl Iterator<Item = &mut Vec<String>> {
        let questions = [
            self.ready.as_mut(),
            self.role.as_mut().map(|role| &mut role.question),
            self.term.as_mut(),
            self.group.as_mut(),
        ];
        let asked = questions
            .into_iter()
            .flatten()
            .map(|question| &mut question.command);
        [
            &mut self.argv,
            &mut self.prepare,
            &mut self.form,
            &mut self.stop,
        ]
        .into_iter()
        .chain(asked)
        .chain(self.metrics.as_mut().map(|metrics| &mut metrics.command))
    }

    /// A program with arguments that runs without privileges, and with nothing added to its environment.
    pub(crate) fn of(argv: Vec<String>) -> MemberCommand {
        MemberCommand {
            argv,
            user: Some(UNPRIVILEGED.to_owned()),
            ..MemberCommand::default()
        }
    }
}

impl MemberAddress {
    /// Returns the path `sub` within the member's data directory, as a string for a command line.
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
                is_local: true,
            })
            .collect(),
        program: "/opt/depbench".into(),
    }
}
