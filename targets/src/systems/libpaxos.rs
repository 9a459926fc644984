use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use workloads::{Destination, DriverKind, Workload};

use super::paxos_library;
use crate::{
    Durability, Layout, LoadProblem, MemberCommand, Question, ReadGuarantee, RoleQuestion,
    StatusFuture, Target,
};

const PORT: u16 = 8800;

/// The sample replica of libPaxos 3, from your own build. It keeps its log in memory, and has no reads.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Libpaxos {
    /// The directory that contains `sample/replica` and `evpaxos/libevpaxos.so`. It is required.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
}

impl Libpaxos {
    fn built(&self, file: &str) -> String {
        format!("{}/{file}", self.path.as_deref().unwrap_or_default())
    }
}

impl Validate for Libpaxos {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        super::check_build(
            self.path.as_deref(),
            "the build with `sample/replica`",
            at,
            problems,
        );
    }
}

impl Target for Libpaxos {
    fn name(&self) -> &'static str {
        "libpaxos"
    }

    fn about(&self) -> &'static str {
        "libPaxos 3, from your own build; writes only"
    }

    fn durability(&self) -> Durability {
        Durability::Memory
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        None
    }

    fn driver(&self) -> DriverKind {
        DriverKind::Libpaxos
    }

    fn can_restart(&self) -> bool {
        false
    }

    fn needs_own_link(&self) -> bool {
        true
    }

    fn size_problem(&self, members: usize) -> Option<String> {
        paxos_library::size_problem(self.name(), members)
    }

    fn load_problem(&self, workload: &Workload) -> Option<LoadProblem> {
        let reconnects = workload.reconnect_every.map(|_| LoadProblem {
            field: "reconnect_every",
            problem: "the clients of `libpaxos` would miss votes while they reconnect".to_owned(),
        });
        reconnects.or_else(|| paxos_library::load_problem(self.name(), workload))
    }

    fn limitation(&self) -> Option<&'static str> {
        Some(
            "libpaxos orders writes without executing them, and its clients share one connection to each replica, whatever `connections` says",
        )
    }

    fn client_address(&self, ip: IpAddr) -> SocketAddr {
        SocketAddr::new(ip, PORT)
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        let replicas = layout.ips().into_iter().enumerate();
        let replicas = replicas.map(|(id, ip)| format!("replica {id} {ip} {PORT}\n"));
        let config = layout.members[index].data("paxos.conf");
        MemberCommand {
            files: [("paxos.conf".to_owned(), replicas.collect())].into(),
            // The program looks for its library where it was built, which is wrong after a move or an upload.
            env: [("LD_LIBRARY_PATH".to_owned(), self.built("evpaxos"))].into(),
            // There are no elections. The clients submit their writes to the first replica.
            role: Some(RoleQuestion::leader(Question {
                text: Some(index.to_string()),
                is: Some("0".to_owned()),
                ..Question::default()
            })),
            // Each replica connects to every replica, including itself.
            group: Some(paxos_library::has_connections(
                PORT,
                2 * layout.members.len(),
            )),
            ..MemberCommand::of(vec![
                self.built("sample/replica"),
                index.to_string(),
                config,
            ])
        }
    }

    fn status(&self, member: Destination) -> StatusFuture<'_> {
        paxos_library::status(member.address)
    }

    fn constants(&self) -> BTreeMap<String, String> {
        [("durability".to_owned(), self.durability().to_string())].into()
    }

    fn how_to_install(&self) -> String {
        "build commit d255f8b of https://github.com/usi-systems/libpaxos in ./libpaxos/build"
            .to_owned()
    }

    fn build_files(&self) -> Vec<String> {
        vec![
            self.built("sample/replica"),
            self.built("evpaxos/libevpaxos.so"),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout;

    #[test]
    fn replicas_are_numbered_from_zero_and_find_their_library() {
        let path = Some("/build".to_owned());
        let member = Libpaxos { path }.member(&layout::example(9), 8);
        assert_eq!(
            member.argv,
            ["/build/sample/replica", "8", "/data/paxos.conf"]
        );
        assert_eq!(member.env["LD_LIBRARY_PATH"], "/build/evpaxos");
        assert!(member.files["paxos.conf"].ends_with("\nreplica 8 10.0.0.9 8800\n"));
    }
}
