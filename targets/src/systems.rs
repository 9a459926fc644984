//! The systems under test, one file each. A new one is a file beside the others, and its lines in this one.

mod command;
mod depfast_copilot;
mod depfast_cpp;
mod depfast_raft;
mod etcd;
mod mongodb;
mod redis;
mod reference_copilot;
mod rethinkdb;
mod shipped;
mod tidb;
mod zookeeper;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};

#[cfg(test)]
pub(crate) use self::command::example;
pub use self::command::{CommandTarget, Driver, MemberFilter, MemberList};
pub use self::depfast_copilot::DepfastCopilot;
pub use self::depfast_cpp::DepfastCpp;
pub use self::depfast_raft::DepfastRaft;
pub use self::etcd::Etcd;
pub use self::mongodb::Mongodb;
pub use self::redis::Redis;
pub use self::reference_copilot::ReferenceCopilot;
pub use self::rethinkdb::Rethinkdb;
pub use self::shipped::{NoSettings, Shipped};
pub use self::tidb::Tidb;
pub use self::zookeeper::Zookeeper;
use crate::{Durability, Target};

/// A system under test and its settings, as written in the experiment file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum TargetSpec {
    /// DepFast-Raft, built in.
    DepfastRaft(DepfastRaft),
    /// DepFast-Copilot, built in.
    DepfastCopilot(DepfastCopilot),
    /// etcd v3.
    Etcd(Etcd),
    /// ZooKeeper.
    Zookeeper(Zookeeper),
    /// One unreplicated Redis: the upper bound of what the machine and the client can do.
    Redis(Redis),
    /// Any system, described here.
    Command(Box<CommandTarget>),
    /// The authors' Go implementation of Copilot, from your own build.
    ReferenceCopilot(ReferenceCopilot),
    /// The papers' C++ artifact, from your own build.
    DepfastCpp(DepfastCpp),
    /// A replica set of MongoDB.
    Mongodb(Mongodb),
    /// TiDB.
    Tidb(Tidb),
    /// RethinkDB.
    Rethinkdb(Rethinkdb),
    /// One unreplicated Valkey.
    Valkey(NoSettings),
    /// The key-value store of NATS JetStream.
    Nats(NoSettings),
    /// MariaDB with Galera.
    Galera(NoSettings),
}

impl TargetSpec {
    /// Every target that has defaults for all its settings.
    pub fn all() -> Vec<TargetSpec> {
        vec![
            TargetSpec::DepfastRaft(DepfastRaft::default()),
            TargetSpec::DepfastCopilot(DepfastCopilot::default()),
            TargetSpec::Etcd(Etcd::default()),
            TargetSpec::Zookeeper(Zookeeper::default()),
            TargetSpec::Redis(Redis::default()),
            TargetSpec::ReferenceCopilot(ReferenceCopilot::default()),
            TargetSpec::DepfastCpp(DepfastCpp::default()),
            TargetSpec::Mongodb(Mongodb::default()),
            TargetSpec::Tidb(Tidb::default()),
            TargetSpec::Rethinkdb(Rethinkdb::default()),
            TargetSpec::Valkey(NoSettings {}),
            TargetSpec::Nats(NoSettings {}),
            TargetSpec::Galera(NoSettings {}),
        ]
    }

    /// The system itself.
    pub fn target(&self) -> &dyn Target {
        match self {
            TargetSpec::DepfastRaft(target) => target,
            TargetSpec::DepfastCopilot(target) => target,
            TargetSpec::Etcd(target) => target,
            TargetSpec::Zookeeper(target) => target,
            TargetSpec::Redis(target) => target,
            TargetSpec::Command(target) => target.as_ref(),
            TargetSpec::ReferenceCopilot(target) => target,
            TargetSpec::DepfastCpp(target) => target,
            TargetSpec::Mongodb(target) => target,
            TargetSpec::Tidb(target) => target,
            TargetSpec::Rethinkdb(target) => target,
            TargetSpec::Valkey(_) => shipped::VALKEY.target(),
            TargetSpec::Nats(_) => shipped::NATS.target(),
            TargetSpec::Galera(_) => shipped::GALERA.target(),
        }
    }

    /// Its description, if that is part of the program.
    pub fn shipped(&self) -> Option<&'static Shipped> {
        match self {
            TargetSpec::Valkey(_) => Some(&shipped::VALKEY),
            TargetSpec::Nats(_) => Some(&shipped::NATS),
            TargetSpec::Galera(_) => Some(&shipped::GALERA),
            _ => None,
        }
    }

    /// The same with acknowledged writes as durable as asked, if it has such a setting.
    #[must_use]
    pub fn with_durability(mut self, durability: Durability) -> TargetSpec {
        let own = match &mut self {
            TargetSpec::DepfastRaft(target) => &mut target.durability,
            TargetSpec::DepfastCopilot(target) => &mut target.durability,
            TargetSpec::Etcd(target) => &mut target.durability,
            TargetSpec::Zookeeper(target) => &mut target.durability,
            TargetSpec::Redis(target) => &mut target.durability,
            TargetSpec::ReferenceCopilot(target) => &mut target.durability,
            TargetSpec::DepfastCpp(target) => &mut target.durability,
            TargetSpec::Mongodb(target) => &mut target.durability,
            TargetSpec::Rethinkdb(target) => &mut target.durability,
            TargetSpec::Tidb(_)
            | TargetSpec::Command(_)
            | TargetSpec::Valkey(_)
            | TargetSpec::Nats(_)
            | TargetSpec::Galera(_) => return self,
        };
        *own = durability;
        self
    }
}

impl Validate for TargetSpec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let target = self.target();
        let key = match self {
            TargetSpec::Command(_) => "command",
            _ => target.name(),
        };
        target.validate(&at.key(key), problems);
    }
}

/// The settings of a system as they are written in the experiment file, all but the path of its program.
fn settings(system: &impl Serialize) -> BTreeMap<String, String> {
    let settings = serde_json::to_value(system).expect("settings are numbers and texts");
    let settings = settings.as_object().into_iter().flatten();
    let settings = settings.filter(|(name, _)| *name != "path");
    settings
        .map(|(name, value)| {
            let text = value.as_str().map(str::to_owned);
            (name.clone(), text.unwrap_or_else(|| value.to_string()))
        })
        .collect()
}

/// Refuses an empty program path.
fn check_program(program: Option<&str>, at: &FieldPath, problems: &mut Problems) {
    if program.is_some_and(|path| path.trim().is_empty()) {
        problems.add_with_help(
            at.key("path"),
            "the path of the program is empty",
            "leave `path` out to use the program found on PATH",
        );
    }
}
