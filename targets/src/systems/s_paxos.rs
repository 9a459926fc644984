use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use workloads::{Destination, DriverKind, Workload};

use super::paxos_library;
use crate::{
    Durability, Endpoints, Layout, LoadProblem, MemberCommand, Question, ReadGuarantee,
    RoleQuestion, StatusFuture, Target,
};

const CLIENT_PORT: u16 = 3001;
const PEER_PORT: u16 = 2021;

/// The properties that differ from the defaults, whose timers would hold each request for tens of milliseconds.
const PROPERTIES: [(&str, &str); 4] = [
    ("CrashModel", "CrashStop"),
    ("MaxBatchDelay", "0"),
    ("replica.ForwardMaxBatchDelay", "0"),
    // With 0, a thread would spin.
    ("replica.ClientBatchAckTimeout", "1"),
];

/// At the level INFO, a replica logs every request. Only the batcher keeps that level, because it tells when a leader steps down.
const LOGGING: &str = "\
handlers=java.util.logging.ConsoleHandler
.level=WARNING
lsr.paxos.ActiveBatcher.level=INFO
lsr.paxos.handlers=java.util.logging.FileHandler
java.util.logging.FileHandler.pattern=replica.log
java.util.logging.FileHandler.formatter=java.util.logging.SimpleFormatter
";

/// A replica exits when its standard input ends, so it reads from a pipe that it holds open itself.
const START: &str = "mkfifo input && exec java -Xmx1g -Djava.net.preferIPv4Stack=true \
    -Djava.util.logging.config.file=logging.properties -cp \"$1\" lsr.paxos.test.SimplifiedMapServer \"$2\" <>input";

/// S-Paxos with its map service, from your own build. It keeps its log in memory, and has no reads.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SPaxos {
    /// The directory that contains `jpaxos.jar`, the archive of the compiled classes. It is required.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The members that clients connect to: `all`, `leader` or the name of a node.
    pub endpoints: Endpoints,
}

impl SPaxos {
    fn jar(&self) -> String {
        format!("{}/jpaxos.jar", self.path.as_deref().unwrap_or_default())
    }
}

/// Asks a replica's log for the view that it leads. No request reveals this.
fn led_view(log: &str) -> Question {
    let last_change = "/View prepared|Suspend batcher/h; ${x;p}";
    Question {
        command: ["sed", "-nE", last_change, log].map(str::to_owned).into(),
        matches: Some(r"View prepared (\d+)".to_owned()),
        ..Question::default()
    }
}

impl Validate for SPaxos {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        super::check_build(self.path.as_deref(), "where `jpaxos.jar` is", at, problems);
    }
}

impl Target for SPaxos {
    fn name(&self) -> &'static str {
        "s-paxos"
    }

    fn about(&self) -> &'static str {
        "S-Paxos, from your own build; writes only"
    }

    fn durability(&self) -> Durability {
        Durability::Memory
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        None
    }

    fn driver(&self) -> DriverKind {
        DriverKind::SPaxos
    }

    fn endpoints(&self) -> Option<Endpoints> {
        Some(self.endpoints.clone())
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
        paxos_library::load_problem(self.name(), workload)
    }

    fn limitation(&self) -> Option<&'static str> {
        Some(
            "s-paxos holds finished replies for up to 10 ms, and has no reads with which its writes could be checked",
        )
    }

    fn client_address(&self, ip: IpAddr) -> SocketAddr {
        SocketAddr::new(ip, CLIENT_PORT)
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        let replicas = layout.ips().into_iter().enumerate();
        let properties: String = replicas
            .map(|(id, ip)| format!("process.{id}={ip}:{PEER_PORT}:{CLIENT_PORT}\n"))
            .chain(PROPERTIES.map(|(name, value)| format!("{name}={value}\n")))
            .collect();
        let view = led_view(&layout.members[index].data("replica.log"));
        let argv = ["sh", "-c", START, "sh", &self.jar(), &index.to_string()].map(str::to_owned);
        MemberCommand {
            files: [
                ("paxos.properties".to_owned(), properties),
                ("logging.properties".to_owned(), LOGGING.to_owned()),
            ]
            .into(),
            role: Some(RoleQuestion::leader(view.clone())),
            term: Some(view),
            group: Some(paxos_library::has_connections(
                PEER_PORT,
                layout.members.len() - 1,
            )),
            ..MemberCommand::of(argv.into())
        }
    }

    fn status(&self, member: Destination) -> StatusFuture<'_> {
        paxos_library::status(member.address)
    }

    fn constants(&self) -> BTreeMap<String, String> {
        let mut constants = super::settings(self);
        constants.insert("durability".to_owned(), self.durability().to_string());
        constants.extend(PROPERTIES.map(|(name, value)| (name.to_owned(), value.to_owned())));
        constants
    }

    fn how_to_install(&self) -> String {
        "build https://github.com/nfsantos/S-Paxos with Java, and put `jpaxos.jar` into ./S-Paxos"
            .to_owned()
    }

    fn programs(&self) -> Vec<&str> {
        vec!["java"]
    }

    fn build_files(&self) -> Vec<String> {
        vec![self.jar()]
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::layout;

    #[test]
    fn replicas_are_numbered_from_zero() {
        let target = SPaxos {
            path: Some("/my build".to_owned()),
            ..SPaxos::default()
        };
        let member = target.member(&layout::example(9), 8);
        assert_eq!(member.argv[4..], ["/my build/jpaxos.jar", "8"]);
        assert!(member.files["paxos.properties"].contains("\nprocess.8=10.0.0.9:2021:3001\n"));
    }

    #[test]
    fn a_replica_leads_from_preparing_a_view_until_it_steps_down() {
        let question = led_view("-");
        let mut log = String::new();
        for (line, view) in [
            ("WARNING: Preparing view: 2\n", None),
            ("WARNING: View prepared 2\n", Some(2)),
            ("INFO: Resuming batcher.\n", Some(2)),
            ("INFO: Suspend batcher.\n", None),
            ("WARNING: View prepared 11\n", Some(11)),
        ] {
            log.push_str(line);
            let mut shell = Command::new("sh");
            shell.args(["-c", r#"printf %s "$0" | "$@""#, &log]);
            let said = shell.args(&question.command).output().unwrap().stdout;
            assert_eq!(
                question.number(str::from_utf8(&said).unwrap()),
                view,
                "{log}"
            );
        }
    }
}
