//! A system that the experiment file describes, so that it needs no code here.

mod check;
mod compose;
mod driver_name;
mod form_output;
mod members;
mod size;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::num::{NonZeroU16, NonZeroU32};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::{Role, TargetName};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Span;
use workloads::{AdapterSpec, Destination, DriverKind, DriverSettings, HttpSpec, Login, Workload};

pub use compose::ComposeSpec;
pub use form_output::FormOutput;
pub use members::{MemberFilter, MemberList};

use self::members::MemberTemplate;
use crate::protocols::ProtocolQueries;
use crate::{
    Durability, Endpoints, Layout, LoadProblem, MemberCommand, Question, ReadGuarantee,
    RoleAnswers, RoleQuestion, Status, StatusError, StatusFuture, Target, WriteGuarantee, status,
};

/// Any system, described by the commands that start it. Its commands, files and questions can use placeholders such as
/// `{address}`, `{port}`, `{data}` and `{folder}`. Commands are not passed through a shell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommandTarget {
    /// The name of the system in the results.
    pub name: TargetName,
    /// The protocol that its clients speak.
    #[serde(deserialize_with = "driver_name::read")]
    #[schemars(schema_with = "driver_name::schema")]
    pub driver: DriverKind,
    /// The requests that `driver: http` sends, and what their responses mean.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<HttpSpec>,
    /// The program that performs the operations for `driver: adapter`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adapter: Option<AdapterSpec>,
    /// How depbench's clients log in. With `driver: http`, the login is also sent with questions and metrics whose host is
    /// `{address}`. A request's own `Authorization` header takes precedence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Login>,
    /// Makes depbench's clients use TLS. It also applies to questions and metrics at `https://`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<crate::TlsSpec>,
    /// The port on which each member accepts clients.
    pub port: NonZeroU16,
    /// Declares where the system has synced a write when it acknowledges it. This does not configure the system, so its settings
    /// must match.
    pub durability: WriteGuarantee,
    /// Declares which members confirm that a read is up to date. The results point out if the compared systems differ in this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads: Option<ReadGuarantee>,
    /// A note of up to 400 characters for readers of the results, which is shown below tables and figures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// The number of servers to run on, starting with the first. The default is all servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<NonZeroU32>,
    /// The largest supported number of members. An experiment with more is rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_members: Option<NonZeroU32>,
    /// The members that clients connect to: `all`, which is the default, `leader` or the name of a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoints: Option<Endpoints>,
    /// Named lists with one entry per member, such as the peer addresses. Use them as `{NAME}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub lists: BTreeMap<String, MemberList>,
    /// Files to write before the start, by their path below `{data}`. A file that begins with `#!` is made executable.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// Variables that are added to the environment of all programs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// The account that the programs run as instead of root, such as `nobody`. It owns `{data}`, and can read every file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// What `{folder}` stands for. The default is the folder of the experiment file. Over SSH, an absolute path is one on
    /// the machines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// A program that runs to its end on each member before `start`, for example to make an empty database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prepare: Vec<String>,
    /// The server's program and its arguments. It must stay in the foreground. This field is required unless `compose` is set.
    #[schemars(length(min = 1))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub start: Vec<String>,
    /// The Compose project that runs the system, in place of `start`, `prepare`, `files`, `user`, `members` and `version`.
    /// The other commands then run inside a member's container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compose: Option<ComposeSpec>,
    /// Checks whether a member is ready. By default it is ready once its `port` accepts connections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready: Option<Question>,
    /// The time limit for each of these steps: all members become ready, a leader appears, the members form one group, and writes
    /// wait for a follower.
    #[serde(default = "start_within")]
    pub start_within: Span,
    /// A program that joins the members into a group. It runs once, on the first member, when all are ready.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub form: Vec<String>,
    /// Secrets that `form` prints, such as a token. Later questions, `stop` and the load use them as `{secret:NAME}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub form_secrets: BTreeMap<String, FormOutput>,
    /// Checks every second whether a member is the leader. By default depbench finds out through the protocol of `driver`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<Question>,
    /// Asks every second for a member's role, in place of `leader`. Select it with `json`, or with the first group of `matches`.
    /// `{text: peer}` describes a system without a leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Question>,
    /// The possible answers to `role`: a list of roles, or a map from the system's own words to roles. The default is the
    /// question's `text`, or else `[leader, follower]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<RoleAnswers>,
    /// Asks the leader every second for its term: a whole number that rises with each election. Select it with `json`, or with the
    /// first group of `matches`. Without a term, depbench cannot see an election that the previous leader wins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub term: Option<Question>,
    /// Checks before each trial that the members form one group. With `status`, `is` or `matches`, every member must answer yes. Without
    /// them, all must give the same answer. By default depbench checks through the protocol of `driver`, if that is possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<Question>,
    /// The system's own metrics, which are recorded every second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<crate::OwnMetrics>,
    /// A program that stops a member. By default the member is sent SIGTERM. It is killed if it still runs 3 s later.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stop: Vec<String>,
    /// A program that prints the version, for the results.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub version: Vec<String>,
}

fn start_within() -> Span {
    Span::seconds(60)
}

impl CommandTarget {
    /// Creates a description without any commands.
    ///
    /// # Panics
    /// Panics if the name is invalid or the port is 0.
    pub(super) fn new(
        name: &str,
        driver: DriverKind,
        port: u16,
        durability: Durability,
    ) -> CommandTarget {
        CommandTarget {
            name: name.parse().expect("a name"),
            driver,
            port: NonZeroU16::new(port).expect("a port"),
            durability: durability.into(),
            reads: None,
            note: None,
            user: None,
            folder: None,
            http: None,
            adapter: None,
            login: None,
            tls: None,
            members: None,
            max_members: None,
            endpoints: None,
            lists: BTreeMap::new(),
            files: BTreeMap::new(),
            env: BTreeMap::new(),
            prepare: Vec::new(),
            start: Vec::new(),
            compose: None,
            ready: None,
            start_within: start_within(),
            form: Vec::new(),
            form_secrets: BTreeMap::new(),
            leader: None,
            role: None,
            roles: None,
            term: None,
            group: None,
            metrics: None,
            stop: Vec::new(),
            version: Vec::new(),
        }
    }

    /// Every program with its arguments, and the field it is in.
    fn programs_by_field(&self) -> [(&'static str, &[String]); 10] {
        fn asked(question: &Option<Question>) -> &[String] {
            question.as_ref().map_or(&[], |question| &question.command)
        }
        [
            ("start", &self.start),
            ("prepare", &self.prepare),
            ("form", &self.form),
            ("stop", &self.stop),
            ("ready", asked(&self.ready)),
            ("leader", asked(&self.leader)),
            ("role", asked(&self.role)),
            ("term", asked(&self.term)),
            ("group", asked(&self.group)),
            (
                "metrics",
                self.metrics
                    .as_ref()
                    .map_or(&[], |metrics| &metrics.command),
            ),
        ]
    }

    /// The `role` or `leader` question, with its placeholders.
    fn role_question(&self) -> Option<RoleQuestion> {
        match &self.role {
            Some(role) => Some(RoleQuestion::named(role.clone(), self.roles.as_ref())),
            None => self.leader.clone().map(RoleQuestion::leader),
        }
    }

    fn is_alone(&self) -> bool {
        self.fixed_size() == Some(1)
    }

    /// The number of members, unless it follows that of the servers.
    fn fixed_size(&self) -> Option<usize> {
        let of_project = self
            .compose
            .as_ref()
            .map(|compose| compose.members.len().max(1));
        of_project.or(self.members.map(|members| members.get() as usize))
    }

    /// Returns a status that is based only on whether the member's port accepts connections.
    async fn status_of_port(&self, address: SocketAddr) -> Result<Status, StatusError> {
        status::connect(address).await?;
        Ok(Status {
            role: self.is_alone().then_some(Role::Leader),
            term: None,
            ready: true,
            impairment: None,
        })
    }
}

impl Validate for CommandTarget {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        check::check(self, at, problems);
        self.driver_settings().check(self.driver, at, problems);
        if self.endpoints.is_some() && self.endpoints().is_none() {
            problems.add_with_help(
                at.key("endpoints"),
                "with this driver clients cannot choose a member",
                "leave `endpoints` out",
            );
        }
    }
}

impl Target for CommandTarget {
    fn name(&self) -> &str {
        self.name.as_str()
    }

    fn about(&self) -> &'static str {
        "any system, described in the experiment file"
    }

    fn durability(&self) -> Durability {
        match self.durability {
            WriteGuarantee::Fsync | WriteGuarantee::FsyncOne => Durability::Fsync,
            WriteGuarantee::Memory | WriteGuarantee::Unknown => Durability::Memory,
        }
    }

    fn guarantee(&self) -> WriteGuarantee {
        self.durability
    }

    fn reports_membership(&self) -> bool {
        let asks = ProtocolQueries::of(self.driver);
        match &self.group {
            Some(question) => question.text.is_none(),
            // The roles also reveal the group, unless a question takes their place.
            None => {
                asks.membership.is_some() || asks.status.is_some() && self.role_question().is_none()
            }
        }
    }

    fn limitation(&self) -> Option<&str> {
        self.note.as_deref()
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        self.reads
    }

    fn driver(&self) -> DriverKind {
        self.driver
    }

    fn driver_settings(&self) -> DriverSettings {
        DriverSettings {
            http: self.http.clone(),
            adapter: self
                .adapter
                .clone()
                .map(|adapter| members::with_folder(adapter, self.folder.as_deref())),
            ..DriverSettings::default()
        }
    }

    fn endpoints(&self) -> Option<Endpoints> {
        let endpoints = self.endpoints.clone().unwrap_or_default();
        // Replicas of Redis neither take writes nor redirect them, so their clients have to look for the primary.
        let finds_primary = self.driver() == DriverKind::Resp && endpoints == Endpoints::Leader;
        (self.driver().capabilities().any_member_serves || finds_primary).then_some(endpoints)
    }

    /// Returns no roles if neither a question nor the driver can find them.
    fn roles(&self) -> Vec<Role> {
        match self.role_question() {
            _ if self.is_alone() && self.role.is_none() => vec![Role::Leader],
            Some(question) => question.roles(),
            None if ProtocolQueries::of(self.driver).status.is_some() => {
                vec![Role::Leader, Role::Follower]
            }
            None => Vec::new(),
        }
    }

    fn may_have_shards(&self) -> bool {
        self.role.is_some()
    }

    fn members(&self, servers: usize) -> usize {
        servers.min(self.fixed_size().unwrap_or(servers))
    }

    fn size_problem(&self, members: usize) -> Option<String> {
        if let Some(most) = self
            .max_members
            .filter(|most| members > most.get() as usize)
        {
            return Some(format!(
                "`{}` can have at most {most} members, but there are {members} servers",
                self.name
            ));
        }
        if let Some(too_long) = size::problem(self, members) {
            return Some(too_long);
        }
        let wanted = self.fixed_size().filter(|wanted| *wanted > members)?;
        Some(format!(
            "`{}` is configured for {wanted} members, but there are {members} servers",
            self.name
        ))
    }

    fn load_problem(&self, workload: &Workload) -> Option<LoadProblem> {
        let is_used = self.adapter.is_some() && workload.command.is_none();
        let problem = AdapterSpec::clients_problem(workload).filter(|_| is_used)?;
        Some(LoadProblem {
            field: "clients",
            problem,
        })
    }

    fn client_address(&self, ip: IpAddr) -> SocketAddr {
        SocketAddr::new(ip, self.port.get())
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        let member = MemberTemplate {
            layout,
            index,
            port: &|index| {
                self.compose()
                    .and_then(|compose| compose.port_of(index))
                    .unwrap_or(self.port.get())
            },
            lists: &self.lists,
            folder: self.folder.as_deref(),
        };
        let question = |question: &Option<Question>| {
            question.as_ref().map(|template| member.question(template))
        };
        MemberCommand {
            argv: member.arguments(&self.start),
            env: member.texts(&self.env),
            user: self.user.clone(),
            files: member.texts(&self.files),
            prepare: member.arguments(&self.prepare),
            form: member.arguments(&self.form),
            stop: member.arguments(&self.stop),
            ready: question(&self.ready),
            role: self.role_question().map(|mut role| {
                role.question = member.question(&role.question);
                role
            }),
            login: self.login.clone().unwrap_or_default(),
            tls: self
                .tls
                .as_ref()
                .map(|tls| tls.filled(|text| member.text(text))),
            term: question(&self.term),
            group: question(&self.group),
            metrics: self.metrics.clone().map(|metrics| {
                let Question {
                    http,
                    headers,
                    command,
                    ..
                } = member.question(&metrics.source());
                crate::OwnMetrics {
                    http,
                    headers,
                    command,
                    ..metrics
                }
            }),
        }
    }

    fn folder(&self) -> Option<&str> {
        self.folder.as_deref()
    }

    fn compose(&self) -> Option<&ComposeSpec> {
        self.compose.as_ref()
    }

    /// The first process of a container ignores SIGTERM unless it handles it.
    fn is_killed_at_end(&self) -> bool {
        self.compose.is_some()
    }

    fn form_secrets(&self) -> BTreeMap<String, FormOutput> {
        self.form_secrets.clone()
    }

    fn start_within(&self) -> Span {
        self.start_within
    }

    fn status(&self, member: Destination) -> StatusFuture<'_> {
        match ProtocolQueries::of(self.driver).status {
            Some(ask) if self.role_question().is_none() => ask(member),
            _ => Box::pin(self.status_of_port(member.address)),
        }
    }

    fn constants(&self) -> BTreeMap<String, String> {
        let constants = [
            ("durability", self.durability.to_string()),
            match &self.compose {
                Some(compose) => ("services", compose.members.join(" ")),
                None => ("start", self.start.join(" ")),
            },
        ];
        constants
            .map(|(name, value)| (name.to_owned(), value))
            .into()
    }

    fn programs(&self) -> Vec<&str> {
        let programs = self.programs_by_field().into_iter();
        let programs = programs.filter_map(|(_, argv)| argv.first());
        // A program with a placeholder in its path does not exist on the node yet, and neither does one in a container.
        let mut programs: Vec<&str> = programs
            .map(String::as_str)
            .filter(|program| !program.contains('{') && self.compose.is_none())
            .collect();
        programs.sort_unstable();
        programs.dedup();
        programs
    }

    fn version_command(&self) -> Option<Vec<String>> {
        (!self.version.is_empty()).then(|| self.version.clone())
    }
}

#[cfg(test)]
pub(crate) fn example(fields: &serde_json::Value) -> CommandTarget {
    let mut target = serde_json::json!({
        "name": "valkey",
        "driver": "redis",
        "port": 6379,
        "durability": "memory",
        "start": ["valkey-server"],
    });
    let own = target.as_object_mut().expect("it is a map");
    own.extend(fields.as_object().expect("it is a map").clone());
    serde_json::from_value(target).expect("a command target")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::layout;

    #[test]
    fn expands_templates_for_each_member() {
        let target = example(&json!({
            "files": {"conf/my.conf": "bind {address}\ndir {data}\n"},
            "env": {"NODE": "{index}"},
            "start": ["valkey-server", "{data}/valkey.conf"],
            "leader": {"command": ["valkey-cli", "-h", "{address}", "role"], "matches": "^master"},
        }));
        let plan = target.member(&layout::example(3), 2);
        assert_eq!(plan.argv, ["valkey-server", "/data/valkey.conf"]);
        assert_eq!(plan.env["NODE"], "3");
        assert_eq!(plan.files["conf/my.conf"], "bind 10.0.0.3\ndir /data\n");
        let leader = plan.role.unwrap().question;
        assert_eq!(leader.command, ["valkey-cli", "-h", "10.0.0.3", "role"]);
        assert_eq!(target.programs(), ["valkey-cli", "valkey-server"]);
    }

    #[test]
    fn offers_only_roles_that_can_be_detected() {
        let roles = |fields| example(&fields).roles().len();
        assert_eq!(roles(json!({})), 2);
        assert_eq!(roles(json!({"members": 1})), 1);
        assert_eq!(roles(json!({"driver": "none"})), 0);
        let leader = json!({"driver": "none", "leader": {"text": "{name}", "is": "s1"}});
        assert_eq!(roles(leader), 2);
    }

    #[test]
    fn the_answer_to_the_role_question_is_a_label() {
        let asked = json!({"command": ["x"], "matches": "^\\w+"});
        let words = json!({"master": "leader", "slave": "follower", "sync": "follower"});
        for (fields, roles, answer, role) in [
            (json!({"role": {"text": "peer"}}), 1, "peer", "peer"),
            (json!({"role": asked}), 2, "follower of s1", "follower"),
            (
                json!({"role": asked, "roles": ["a", "b", "c"]}),
                3,
                "b",
                "b",
            ),
            (
                json!({"role": asked, "roles": words}),
                2,
                "master\n0",
                "leader",
            ),
        ] {
            let target = example(&fields);
            assert_eq!(target.roles().len(), roles);
            let question = target.member(&layout::example(3), 0).role.unwrap();
            assert_eq!(question.role(answer, true), role.parse().ok());
            assert_eq!(question.role("candidate", true), None);
        }
    }

    #[test]
    fn nats_has_at_most_five_replicas() {
        let nats = crate::TargetSpec::Nats(crate::NoSettings {});
        assert_eq!(nats.target().size_problem(1), None);
        assert_eq!(nats.target().size_problem(5), None);
        assert_eq!(
            nats.target().size_problem(7).unwrap(),
            "`nats` can have at most 5 members, but there are 7 servers"
        );
    }

    #[test]
    fn uses_the_configured_number_of_members() {
        let target = example(&json!({"members": 3}));
        assert_eq!((target.members(5), target.members(2)), (3, 2));
        assert_eq!(target.size_problem(3), None);
        let problem = target.size_problem(2).unwrap();
        assert_eq!(
            problem,
            "`valkey` is configured for 3 members, but there are 2 servers"
        );
    }
}
