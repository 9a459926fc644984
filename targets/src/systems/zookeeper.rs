use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::{Bytes, Span};
use workloads::{Destination, DriverKind};

use crate::{
    Durability, Endpoints, Layout, MemberCommand, ReadGuarantee, StatusFuture, Target, status,
};

/// ZooKeeper may not start with less.
const MIN_HEAP: Bytes = Bytes(64 << 20);

const CLIENT_PORT: u16 = 2181;
const PEER_PORT: u16 = 2888;
const ELECTION_PORT: u16 = 3888;

/// The class path of Debian's package, including a logging backend.
const DEBIAN_CLASSES: &str = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar";

/// The znodes of all keys are in memory, and are created before each trial.
const MAX_KEYS: u64 = 1_000_000;

/// ZooKeeper, from a package or a folder on the node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Zookeeper {
    /// The path of the Java program. The default is `java` on the node's PATH.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The location of ZooKeeper's classes, as `java -cp` takes it. The default suits Debian's package.
    pub classpath: String,
    /// The maximum heap size of each member (`-Xmx`). It must be at least 64MiB.
    pub heap: Bytes,
    /// Sets `tickTime`, in whole milliseconds from 10ms to 60s. The leader sends two heartbeats per tick, and drops a
    /// follower that is five ticks behind.
    pub tick: Span,
    /// The members that clients connect to: `all`, `leader` or the name of a node.
    pub endpoints: Endpoints,
    /// With `memory`, ZooKeeper writes its log but never syncs it (`forceSync=no`).
    pub durability: Durability,
}

impl Default for Zookeeper {
    fn default() -> Self {
        // These defaults come from ZooKeeper's own scripts and sample configuration.
        Zookeeper {
            path: None,
            classpath: DEBIAN_CLASSES.to_owned(),
            heap: Bytes(1000 << 20),
            tick: Span::millis(2000),
            endpoints: Endpoints::default(),
            durability: Durability::default(),
        }
    }
}

impl Validate for Zookeeper {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        super::check_program(self.path.as_deref(), at, problems);
        if self.classpath.trim().is_empty() {
            problems.add_with_help(
                at.key("classpath"),
                "without its classes, Java cannot start ZooKeeper",
                "leave `classpath` out to use those of Debian's package",
            );
        }
        if !(Span::millis(10)..=Span::seconds(60)).contains(&self.tick) {
            problems.add(
                at.key("tick"),
                format!("a tick of {} is not from 10ms to 60s", self.tick),
            );
        }
        if self.heap < MIN_HEAP {
            problems.add(
                at.key("heap"),
                format!(
                    "ZooKeeper does not start with a heap of {}, give it 64MiB or more",
                    self.heap
                ),
            );
        }
    }
}

impl Zookeeper {
    fn java(&self, more: &[&str]) -> Vec<String> {
        let java = self.path.as_deref().unwrap_or("java");
        let start = [java, "-cp", &self.classpath];
        let argv = start.iter().chain(more);
        argv.map(ToString::to_string).collect()
    }

    /// The configuration file of member `index`.
    fn configuration(&self, layout: &Layout, index: usize) -> String {
        let own = &layout.members[index];
        let force_sync = match self.durability {
            Durability::Fsync => "yes",
            Durability::Memory => "no",
        };
        let mut lines = vec![
            format!("tickTime={}", self.tick.duration().as_millis()),
            // In ticks: how long a follower may take to catch up at first, and how far it may fall behind later.
            "initLimit=10".to_owned(),
            "syncLimit=5".to_owned(),
            format!("dataDir={}", own.data("zookeeper")),
            format!("clientPortAddress={}", own.ip),
            format!("clientPort={CLIENT_PORT}"),
            // The default allows only 60 connections from one address.
            "maxClientCnxns=0".to_owned(),
            // The admin server would listen on port 8080 of every address.
            "admin.enableServer=false".to_owned(),
            "4lw.commands.whitelist=srvr".to_owned(),
            format!("forceSync={force_sync}"),
        ];
        for (id, member) in (1..).zip(&layout.members) {
            let peer = SocketAddr::new(member.ip, PEER_PORT);
            lines.push(format!("server.{id}={peer}:{ELECTION_PORT}"));
        }
        lines.join("\n") + "\n"
    }
}

impl Target for Zookeeper {
    fn name(&self) -> &'static str {
        "zookeeper"
    }

    fn about(&self) -> &'static str {
        "ZooKeeper (Debian: zookeeper), its own protocol"
    }

    fn durability(&self) -> Durability {
        self.durability
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        Some(ReadGuarantee::Leader)
    }

    fn driver(&self) -> DriverKind {
        DriverKind::Zookeeper
    }

    fn endpoints(&self) -> Option<Endpoints> {
        Some(self.endpoints.clone())
    }

    fn max_keys(&self) -> Option<u64> {
        Some(MAX_KEYS)
    }

    fn client_address(&self, ip: IpAddr) -> SocketAddr {
        SocketAddr::new(ip, CLIENT_PORT)
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        let own = &layout.members[index];
        let files = [
            ("zookeeper/zoo.cfg", self.configuration(layout, index)),
            ("zookeeper/myid", format!("{}\n", index + 1)),
        ];
        let heap = format!("-Xmx{}k", self.heap.0 >> 10);
        MemberCommand {
            files: files.map(|(path, content)| (path.into(), content)).into(),
            ..MemberCommand::of(self.java(&[
                &heap,
                // This limit is in bytes. The default is too small for a value of 1 MiB plus its path.
                "-Djute.maxbuffer=2097152",
                "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                &own.data("zookeeper/zoo.cfg"),
            ]))
        }
    }

    fn status(&self, member: Destination) -> StatusFuture<'_> {
        Box::pin(status::from_zookeeper(member))
    }

    fn constants(&self) -> BTreeMap<String, String> {
        super::settings(self)
    }

    fn package(&self) -> Option<&'static str> {
        Some("zookeeper")
    }

    fn version_command(&self) -> Option<Vec<String>> {
        Some(self.java(&["org.apache.zookeeper.Version", "--short"]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout;

    #[test]
    fn members_know_each_other_and_themselves() {
        let plan = Zookeeper::default().member(&layout::example(3), 1);
        let argv = plan.argv.join(" ");
        let end = "org.apache.zookeeper.server.quorum.QuorumPeerMain /data/zookeeper/zoo.cfg";
        assert!(argv.starts_with("java -cp /usr/share/java/"), "{argv}");
        assert!(argv.ends_with(end), "{argv}");
        let file = |path: &str| plan.files[path].as_str();
        assert_eq!(file("zookeeper/myid"), "2\n");
        let lines: Vec<_> = file("zookeeper/zoo.cfg").lines().collect();
        for line in [
            "tickTime=2000",
            "dataDir=/data/zookeeper",
            "clientPortAddress=10.0.0.2",
            "forceSync=yes",
            "server.1=10.0.0.1:2888:3888",
            "server.3=10.0.0.3:2888:3888",
        ] {
            assert!(lines.contains(&line), "{line} is not in {lines:#?}");
        }
    }

    #[test]
    fn rejects_invalid_settings() {
        let refused = |zookeeper: Zookeeper| {
            let mut problems = Problems::default();
            zookeeper.validate(&FieldPath::root(), &mut problems);
            problems.into_vec().len()
        };
        assert_eq!(refused(Zookeeper::default()), 0);
        let wrong = Zookeeper {
            classpath: " ".to_owned(),
            heap: Bytes(1 << 20),
            tick: Span::millis(1),
            ..Zookeeper::default()
        };
        assert_eq!(refused(wrong), 3);
    }
}
