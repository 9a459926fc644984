use std::collections::BTreeMap;
use std::path::Path;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::Role;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Span;
use workloads::genericsmr::{MAX_CLIENT_IDS, Protocol};
use workloads::{DriverKind, Workload};

use crate::supervisor::reference_copilot::CopilotMember;
use crate::{
    CpuShortage, Durability, Layout, LoadProblem, MemberCommand, MemberTask, ReadGuarantee, Target,
};

/// The authors' Go implementation of Copilot, with the protocols beside it, from your own build; 3, 5 or 7 servers.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ReferenceCopilot {
    /// The directory that contains the programs `master` and `server`. It is required.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The replication protocol that the servers run.
    pub protocol: Protocol,
    /// With `fsync`, the replicas sync their log (`-durable`). With `memory`, they write no log, as in the paper.
    pub durability: Durability,
    /// Whether the load waits until fast takeover is on, with which a pilot takes over the other one's work when it is 10 ms
    /// late. The default is `always`.
    #[serde(skip_serializing_if = "FastTakeover::is_default")]
    pub fast_takeover: FastTakeover,
    /// Asks for a fair measurement of replicas that poll without pause. Without this field, `path` runs on any machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build: Option<CopilotBuild>,
}

/// The authors' replicas poll without pause, so a part of a core slows them far more than it slows other systems.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CopilotBuild {
    /// The programs at `path` run, and a cluster without a whole core for each replica is rejected.
    Original,
    /// The programs in this directory run instead. You have changed their idle loops to sleep, and the results say so.
    Sleeping(String),
}

/// The authors' replicas switch their fast takeover on 35 s after they start. Without a core for each, it then fires all the time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FastTakeover {
    /// The load starts once fast takeover is on.
    #[default]
    Always,
    /// Like `always`, but a cluster without a whole core for each replica is rejected.
    WithWholeCores,
    /// The load ends before fast takeover is on. That works on few cores, but a slow pilot is not tolerated.
    Never,
}

impl FastTakeover {
    fn is_default(&self) -> bool {
        *self == FastTakeover::Always
    }
}

impl ReferenceCopilot {
    fn sleeping_build(&self) -> Option<&str> {
        match self.build.as_ref()? {
            CopilotBuild::Sleeping(folder) => Some(folder),
            CopilotBuild::Original => None,
        }
    }

    fn folder(&self) -> Option<&str> {
        self.sleeping_build().or(self.path.as_deref())
    }

    fn takes_over(&self) -> bool {
        self.protocol.has_pilots() && self.fast_takeover != FastTakeover::Never
    }
}

/// A replica accepts only about 1200 connections in its lifetime.
const MAX_CONNECTIONS: u32 = 1000;

/// The client IDs that are reserved for reading values back after the load.
const SPARE_IDS: u32 = 20;

impl Validate for ReferenceCopilot {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let folder = "where its programs `master` and `server` are";
        match self.sleeping_build() {
            None => super::check_build(self.path.as_deref(), folder, at, problems),
            Some(sleeping) if sleeping.trim().is_empty() => problems.add_with_help(
                at.key("build"),
                "the folder of the changed build is missing",
                format!("write `build: {{sleeping: FOLDER}}`, {folder}"),
            ),
            Some(_) => {}
        }
    }
}

impl Target for ReferenceCopilot {
    fn name(&self) -> &'static str {
        "reference-copilot"
    }

    fn about(&self) -> &'static str {
        "the authors' Copilot, Latent Copilot, EPaxos, Multi-Paxos and Mencius, from your own build"
    }

    fn durability(&self) -> Durability {
        self.durability
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        Some(ReadGuarantee::Quorum)
    }

    fn driver(&self) -> DriverKind {
        DriverKind::Genericsmr
    }

    fn can_restart(&self) -> bool {
        false
    }

    fn roles(&self) -> Vec<Role> {
        if self.protocol.has_pilots() {
            vec![Role::Pilot, Role::Copilot, Role::Follower]
        } else {
            vec![Role::Leader, Role::Follower]
        }
    }

    fn size_problem(&self, members: usize) -> Option<String> {
        let possible = matches!(members, 3 | 5 | 7);
        (!possible)
            .then(|| format!("reference-copilot runs on 3, 5 or 7 servers, not on {members}"))
    }

    fn load_problem(&self, workload: &Workload) -> Option<LoadProblem> {
        let (most, reason) = if self.protocol.has_pilots() {
            (
                MAX_CLIENT_IDS - SPARE_IDS,
                "its replicas support no more clients",
            )
        } else {
            (MAX_CONNECTIONS, "its replicas accept no more")
        };
        let connections = workload.connections.get();
        if connections > most {
            let problem = format!("{connections} connections are more than {most}: {reason}");
            return Some(LoadProblem {
                field: "connections",
                problem,
            });
        }
        let is_blind = self.protocol == Protocol::Mencius && workload.sample_keys > 0;
        is_blind.then(|| LoadProblem {
            field: "sample_keys",
            problem: "the reference Mencius answers reads without their value, so there is nothing to check"
                .to_owned(),
        })
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        let supervisor = CopilotMember {
            programs: self.folder().unwrap_or_default().into(),
            protocol: self.protocol,
            durability: self.durability,
            waits_for_takeover: self.takes_over(),
            index,
            members: layout.ips(),
            data: layout.members[index].data("reference-copilot").into(),
        };
        MemberCommand::of(MemberTask::ReferenceCopilot(supervisor).argv(layout))
    }

    fn how_to_install(&self) -> String {
        if self.sleeping_build().is_some() {
            return "correct the folder in `build: {sleeping: FOLDER}`. To run the original instead, remove `build` and put the original into ./copilot/bin".to_owned();
        }
        "build https://github.com/princeton-sns/copilot with Go, and put `master` and `server` into ./copilot/bin".to_owned()
    }

    fn constants(&self) -> BTreeMap<String, String> {
        let mut settings = super::settings(self);
        // A folder is no setting, and differs between machines.
        settings.extend(
            self.sleeping_build()
                .map(|_| ("build".to_owned(), "sleeping".to_owned())),
        );
        settings
    }

    fn change(&self) -> Option<&'static str> {
        self.sleeping_build().map(
            |_| "reference-copilot is a changed build, whose idle loops sleep instead of polling",
        )
    }

    fn limitation(&self) -> Option<&'static str> {
        let polls = self.protocol.has_pilots() && self.sleeping_build().is_none();
        Some(if polls {
            "reference-copilot stores keys and values as integers of 8 bytes, whatever `value` says, and each of its \
                 replicas keeps a CPU busy even when it is idle"
        } else {
            "reference-copilot stores keys and values as integers of 8 bytes, whatever `value` says"
        })
    }

    fn longest_load(&self) -> Option<(Span, &'static str)> {
        // The load begins when the replicas are about 5 s old.
        let why = "the replicas switch their fast takeover on by themselves after 35 s, and `fast_takeover: never` asks for a load that ends before that";
        (self.protocol.has_pilots() && !self.takes_over()).then_some((Span::seconds(29), why))
    }

    fn cpu_shortage(&self, cpus: f64) -> Option<CpuShortage> {
        let shortage = match self.build {
            Some(CopilotBuild::Sleeping(_)) => None,
            Some(CopilotBuild::Original) => Some(CpuShortage {
                consequence: "its replicas would spend their share on polling, and seem far slower than they are",
                is_refused: true,
            }),
            None => self.takes_over().then_some(CpuShortage {
                consequence: "its fast takeover fires all the time, and a pilot hangs or crashes without any fault",
                is_refused: self.fast_takeover == FastTakeover::WithWholeCores,
            }),
        };
        shortage.filter(|_| cpus < 1.0)
    }

    fn overhead(&self) -> Span {
        // The pilots are not ready until fast takeover is enabled.
        Span::seconds(if self.takes_over() { 40 } else { 8 })
    }

    fn build_files(&self) -> Vec<String> {
        let folder = Path::new(self.folder().unwrap_or_default());
        let programs = ["server", "master"].map(|name| folder.join(name));
        let programs = programs.map(|program| program.to_string_lossy().into_owned());
        programs.into()
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use super::*;
    use crate::layout;

    fn running(protocol: Protocol) -> ReferenceCopilot {
        ReferenceCopilot {
            path: Some("/opt/copilot/bin".into()),
            protocol,
            ..ReferenceCopilot::default()
        }
    }

    #[test]
    fn a_build_must_be_named() {
        let count = |target: ReferenceCopilot| {
            let mut problems = Problems::default();
            target.validate(&FieldPath::root(), &mut problems);
            problems.into_vec().len()
        };
        assert_eq!(count(ReferenceCopilot::default()), 1);
        assert_eq!(count(running(Protocol::Copilot)), 0);
        let sleeping = |folder: &str| ReferenceCopilot {
            build: Some(CopilotBuild::Sleeping(folder.to_owned())),
            ..ReferenceCopilot::default()
        };
        assert_eq!([count(sleeping("")), count(sleeping("/opt/bin"))], [1, 0]);
    }

    #[test]
    fn each_member_has_a_supervisor() {
        let argv = running(Protocol::MultiPaxos)
            .member(&layout::example(3), 2)
            .argv;
        assert_eq!(argv[..2], ["/opt/depbench", "member-task"]);
        let Ok(MemberTask::ReferenceCopilot(supervisor)) = serde_json::from_str(&argv[2]) else {
            panic!("{argv:?}")
        };
        assert_eq!((supervisor.index, supervisor.members.len()), (2, 3));
        assert_eq!(supervisor.programs, Path::new("/opt/copilot/bin"));
        assert_eq!(supervisor.protocol, Protocol::MultiPaxos);
    }

    #[test]
    fn only_a_build_that_is_labelled_as_changed_is_measured_fairly_on_part_of_a_core() {
        let with = |build| ReferenceCopilot {
            build: Some(build),
            fast_takeover: FastTakeover::Never,
            ..running(Protocol::Copilot)
        };
        let original = with(CopilotBuild::Original);
        assert!(original.cpu_shortage(0.33).unwrap().is_refused);
        assert!(original.cpu_shortage(1.0).is_none() && original.change().is_none());
        let sleeping = with(CopilotBuild::Sleeping("/opt/sleeping".into()));
        assert!(sleeping.cpu_shortage(0.33).is_none() && sleeping.change().is_some());
        assert_eq!(sleeping.build_files()[0], "/opt/sleeping/server");
        assert_eq!(sleeping.constants()["build"], "sleeping");
    }

    #[test]
    fn rejects_unsupported_workloads() {
        let field = |protocol, connections, sample_keys| {
            let workload = Workload {
                connections: NonZeroU32::new(connections).unwrap(),
                sample_keys,
                ..Workload::default()
            };
            let problem = running(protocol).load_problem(&workload);
            problem.map(|problem| problem.field)
        };
        assert_eq!(field(Protocol::Copilot, 80, 8), None);
        assert_eq!(field(Protocol::Copilot, 81, 8), Some("connections"));
        assert_eq!(field(Protocol::Epaxos, 1000, 8), None);
        assert_eq!(field(Protocol::MultiPaxos, 1001, 0), Some("connections"));
        assert_eq!(field(Protocol::Mencius, 16, 8), Some("sample_keys"));
        assert_eq!(field(Protocol::Mencius, 16, 0), None);
    }
}
