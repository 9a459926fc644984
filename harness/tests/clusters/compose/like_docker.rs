//! Tests that a project finds in its private copy what it would find under Docker.

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};

use super::{Project, docker};
use crate::support::program::Program;
use crate::support::{PROGRAM, wait_for};

const SERVICES: usize = 7;
const SHORT_RUN: &str = "run compose.yaml --out out --rate 20 --clients 2 --set phases.baseline=2s --set phases.warmup=0s \
    --set cluster.local.disk=shared --set cluster.local.budget=none";

impl Project {
    fn shell(&self, script: &str) -> String {
        let ended = Program::start(
            self.lab.command("bash", &["-ec", script, PROGRAM]),
            self.lab.path(),
        )
        .end();
        ended.expect(0).said()
    }
}

/// The project as Docker runs it, until this is dropped.
struct UnderDocker<'a>(&'a Project);

impl UnderDocker<'_> {
    fn compose(&self, words: &str) -> String {
        let program =
            docker(&["compose", "version"]).map_or("docker-compose", |_| "docker compose");
        self.0.shell(&format!("{program} {words}"))
    }
}

impl Drop for UnderDocker<'_> {
    fn drop(&mut self) {
        self.compose("down --volumes --timeout 0 || true");
    }
}

/// The lines of the probes, once all of them are complete.
fn facts(logs: &str) -> Option<BTreeSet<String>> {
    let lines = logs
        .lines()
        .filter_map(|line| Some(line.split_once("PROBE ")?.1.trim().to_owned()));
    (logs.matches(" end: complete").count() == SERVICES).then(|| lines.collect())
}

#[test]
fn a_probe_finds_only_the_differences_that_the_guide_lists() {
    let Some(project) = Project::new("compose-probe", "probe") else {
        return;
    };
    project.shell("mkdir -m 751 bound empty; echo db bound >bound/file; chown 7:8 bound/file; echo HUSH-secret >secret");
    project.shell("echo FROM_ENV_FILE=HUSH-variable >>.env");
    // Neither the descriptor, nor the mask, nor the ignored signal of the user's shell may reach a container.
    let logs = project.shell(&format!(
        "exec 7<bound; umask 077; trap '' HUP; \"$0\" {SHORT_RUN} || [ $? = 2 ]; grep -rh ^PROBE out/trials/*/1"
    ));
    let ours = facts(&logs).unwrap_or_else(|| panic!("{logs}"));
    assert_eq!(project.shell("ls empty").trim(), "");
    project.assert_clean();
    let original = UnderDocker(&project);
    original.compose("up --detach");
    let theirs = wait_for("the probes end", || {
        facts(&original.compose("logs --no-color"))
    });
    for fact in [
        "member memory-limit: 314572800",
        "plain subnet: 1",
        "plain dev: a terminal works",
    ] {
        assert!(theirs.contains(fact), "{fact}: {theirs:#?}");
    }
    let guide = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/guides/compose.md"
    ))
    .unwrap();
    let unlisted = ours.symmetric_difference(&theirs).filter(|fact| {
        let topic = fact.split([' ', ':']).nth(1).unwrap();
        !guide.contains(&format!("\n| `{topic}` |"))
    });
    let unlisted = Vec::from_iter(unlisted.map(|fact| {
        format!(
            "{}: {fact}",
            if ours.contains(fact) {
                "depbench"
            } else {
                "Docker"
            }
        )
    }));
    assert!(unlisted.is_empty(), "{unlisted:#?}");
}

#[test]
fn a_standby_without_a_volume_follows_a_primary_that_admits_only_its_subnet() {
    let Some(project) = Project::new("compose-pg", "postgres") else {
        return;
    };
    project.lab.valid(|| project.start(SHORT_RUN).end());
    assert_eq!(
        project.derived()["compose"]["data"],
        json!(["/home/db/data"])
    );
    project.shell("grep -rq 'started streaming WAL' out/trials");
    project.assert_clean();
}

fn bson(fields: &mut dyn Iterator<Item = (String, Value)>) -> Vec<u8> {
    let sized = |more: usize, bytes: &[u8]| {
        [&((bytes.len() + more) as u32).to_le_bytes(), bytes, &[0]].concat()
    };
    let elements = fields.flat_map(|(name, value)| {
        let (kind, bytes) = match value {
            Value::String(text) => (2, sized(1, text.as_bytes())),
            Value::Object(fields) => (3, bson(&mut fields.into_iter())),
            Value::Array(items) => (
                4,
                bson(&mut (0..).map(|index: u8| index.to_string()).zip(items)),
            ),
            number => (18, number.as_i64().unwrap().to_le_bytes().into()),
        };
        [&[kind], name.as_bytes(), &[0], &bytes].concat()
    });
    sized(5, &Vec::from_iter(elements))
}

#[test]
fn mongodb_runs_with_an_arbiter_a_key_file_and_a_memory_limit() {
    const OP_MSG: u32 = 2013;
    let Some(project) = Project::new("compose-mongo", "mongodb") else {
        return;
    };
    let members = json!([{"_id": 0, "host": "first"}, {"_id": 1, "host": "second"}, {"_id": 2, "host": "voter", "arbiterOnly": 1}]);
    let set =
        json!({"_id": "set", "members": members, "settings": {"electionTimeoutMillis": 4000}});
    let body = bson(
        &mut [
            ("replSetInitiate".into(), set),
            ("$db".into(), json!("admin")),
        ]
        .into_iter(),
    );
    let header = [body.len() as u32 + 21, 0, 0, OP_MSG, 0].map(u32::to_le_bytes);
    fs::write(
        project.lab.path().join("initiate"),
        [header.as_flattened(), &[0], &body].concat(),
    )
    .unwrap();
    project.lab.valid(|| project.start(SHORT_RUN).end());
    project.shell("grep -q '\"s3\": *\"arbiter' out/trials/*/1/trial.json; grep -rq cache_size=256M out/trials");
    project.assert_clean();
}

#[test]
fn an_adapter_resolves_the_names_of_the_services() {
    let Some(project) = Project::new("compose-names", "redis") else {
        return;
    };
    let hosts = fs::read("/etc/hosts").unwrap();
    project.check(&format!("x-depbench:
  driver: adapter
  adapter: {{command: [sh, -c, 'redis-cli -h store -e ping >&2 && exec /usr/bin/python3 \"$$0\"', {}/../experiments/adapter.py]}}
services: {{store: {{image: $IMAGE, command: redis-server --protected-mode no}}}}", env!("CARGO_MANIFEST_DIR"))).expect(0);
    assert_eq!(fs::read("/etc/hosts").unwrap(), hosts);
}
