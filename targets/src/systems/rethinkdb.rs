use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use workloads::rethinkdb::{create_table, member_role};
use workloads::{Destination, DriverKind};

use crate::{
    Durability, Endpoints, FormFuture, Layout, MemberCommand, MemberTask, ReadGuarantee,
    StatusFuture, Target, TargetSpec, status,
};

const CLIENT_PORT: u16 = 28015;
const PEER_PORT: u16 = 29015;

/// RethinkDB with one shard and a replica on every server: writes and reads wait for a majority.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Rethinkdb {
    /// The path of the server program. The default is `rethinkdb` on the node's PATH.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The members that clients connect to: `all`, `leader` or the name of a node.
    pub endpoints: Endpoints,
    /// The durability of the table: `fsync` selects RethinkDB's `hard`, and `memory` selects `soft`.
    pub durability: Durability,
}

impl Validate for Rethinkdb {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        super::check_program(self.path.as_deref(), at, problems);
    }
}

impl Rethinkdb {
    fn command(&self, arguments: &[&str]) -> Vec<String> {
        let program = [self.path.as_deref().unwrap_or("rethinkdb")];
        program
            .iter()
            .chain(arguments)
            .map(ToString::to_string)
            .collect()
    }
}

impl Target for Rethinkdb {
    fn name(&self) -> &'static str {
        "rethinkdb"
    }

    fn about(&self) -> &'static str {
        "RethinkDB: one shard, majority writes and reads"
    }

    fn durability(&self) -> Durability {
        self.durability
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        None
    }

    fn driver(&self) -> DriverKind {
        DriverKind::Rethinkdb
    }

    fn how_to_install(&self) -> String {
        "install `rethinkdb` 2.4, from https://github.com/rethinkdb/rethinkdb".to_owned()
    }

    fn constants(&self) -> BTreeMap<String, String> {
        super::settings(self)
    }

    fn client_address(&self, ip: IpAddr) -> SocketAddr {
        SocketAddr::new(ip, CLIENT_PORT)
    }

    fn needs_own_link(&self) -> bool {
        true
    }

    fn endpoints(&self) -> Option<Endpoints> {
        Some(self.endpoints.clone())
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        let own = &layout.members[index];
        let peer = |ip| SocketAddr::new(ip, PEER_PORT).to_string();
        let mut argv = self.command(&["--no-update-check", "--no-http-admin", "--no-default-bind"]);
        let options = [
            ("--directory", own.data("rethinkdb")),
            ("--server-name", format!("member{}", index + 1)),
            ("--bind", own.ip.to_string()),
            ("--canonical-address", peer(own.ip)),
        ];
        let others = layout.ips().into_iter().filter(|ip| *ip != own.ip);
        for (option, value) in options
            .into_iter()
            .chain(others.map(|ip| ("--join", peer(ip))))
        {
            argv.extend([option.to_owned(), value]);
        }
        MemberCommand {
            form: MemberTask::Form(TargetSpec::Rethinkdb(self.clone()), layout.ips()).argv(layout),
            ..MemberCommand::of(argv)
        }
    }

    fn form<'a>(&'a self, members: &'a [SocketAddr]) -> FormFuture<'a> {
        Box::pin(create_table(
            members[0].into(),
            members.len(),
            self.durability == Durability::Fsync,
        ))
    }

    fn status(&self, member: Destination) -> StatusFuture<'_> {
        Box::pin(status::from_role(member_role(member)))
    }

    fn version_command(&self) -> Option<Vec<String>> {
        Some(self.command(&["--version"]))
    }
}
