//! Compose projects, whose images are imported from the programs of this machine.

mod like_docker;

use std::fs;
use std::process::Command;

use crate::secrets::public_text;
use crate::support::lab::Lab;
use crate::support::leftovers::{pids, texts};
use crate::support::program::{Ended, Program};
use crate::support::{skip, wait_until_none};

/// A lab with `compose.yaml` and its image.
struct Project {
    lab: Lab,
    image: String,
}

fn docker(arguments: &[&str]) -> Option<String> {
    let output = Command::new("docker").args(arguments).output().ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

impl Project {
    fn new(test: &str, kind: &str) -> Option<Project> {
        let lab = Lab::as_root(test)?;
        if docker(&["info"]).is_none() {
            skip(test, "Docker is not running");
            return None;
        }
        let (folder, image) = (
            concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clusters/compose"),
            format!("depbench-{}", lab.name()),
        );
        Program::start(
            lab.command("bash", &[&format!("{folder}/image.sh"), kind, &image]),
            lab.path(),
        )
        .end()
        .expect(0);
        fs::write(
            lab.path().join(".env"),
            format!("IMAGE={image}\nCOMPOSE_PROJECT_NAME={}\n", lab.name()),
        )
        .unwrap();
        fs::copy(
            format!("{folder}/{kind}.yaml"),
            lab.path().join("compose.yaml"),
        )
        .unwrap();
        Some(Project { lab, image })
    }

    fn start(&self, line: &str) -> Program {
        self.lab.depbench(&Vec::from_iter(line.split(' ')))
    }

    fn check(&self, file: &str) -> Ended {
        fs::write(self.lab.path().join("compose.yaml"), file).unwrap();
        self.start("check compose.yaml").end()
    }

    fn derived(&self) -> serde_json::Value {
        let text = fs::read_to_string(
            self.lab
                .path()
                .join(format!("runs/{}.yaml", self.lab.name())),
        )
        .unwrap();
        serde_yaml::from_str::<serde_json::Value>(&text).unwrap()["targets"][0]["command"].take()
    }

    fn containers(&self) -> String {
        docker(&[
            "ps",
            "--all",
            "--quiet",
            "--no-trunc",
            "--filter",
            &format!("ancestor={}", self.image),
        ])
        .unwrap()
    }

    fn assert_clean(&self) {
        self.lab.assert_clean();
        assert_eq!(
            fs::read_dir(self.lab.state().join("nodes"))
                .unwrap()
                .count(),
            0
        );
        assert_eq!(self.containers(), "");
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        for container in self.containers().lines() {
            docker(&["rm", "--force", "--volumes", container]);
        }
        docker(&["volume", "rm", &format!("{}-data", self.image)]);
        docker(&["image", "rm", &self.image]);
    }
}

#[test]
fn etcd_needs_no_extra_line_and_its_faults_take_effect() {
    let Some(project) = Project::new("compose-etcd", "etcd") else {
        return;
    };
    project.lab.valid(|| {
        project.start("run compose.yaml --out out --rate 50 --clients 4 --on s3 --fault disk.latency=30ms \
            --fault process.kill=restart=1s --set phases.baseline=2s --set phases.fault=4s --set phases.warmup=0s --set cluster.local.disk.own=256MiB").end()
    });
    assert_eq!(project.lab.validities().len(), 2);
    let derived = project.derived();
    assert_eq!(
        derived["compose"]["members"],
        serde_json::json!(["etcd1", "etcd2", "etcd3"])
    );
    assert_eq!(derived["compose"]["data"], serde_json::json!(["/data"]));
    assert!(!project.lab.path().join("two").exists());
    project.assert_clean();
}

#[test]
fn zookeeper_needs_no_extra_line() {
    let Some(project) = Project::new("compose-zk", "zookeeper") else {
        return;
    };
    project
        .start("check compose.yaml")
        .end()
        .expect(0)
        .says(&["zoo1 (s1), zoo2 (s2), zoo3 (s3)"]);
    assert_eq!(project.derived()["driver"], "zookeeper");
    project.assert_clean();
}

#[test]
fn the_owners_files_volumes_and_containers_survive_a_run_that_is_killed() {
    let Some(project) = Project::new("compose-own", "redis") else {
        return;
    };
    let (kept, volume) = (
        project.lab.path().join("conf/kept"),
        format!("{}-data:/data", project.image),
    );
    fs::create_dir(kept.parent().unwrap()).unwrap();
    fs::write(&kept, "mine").unwrap();
    let own = docker(&[
        "run",
        "--detach",
        "--network=none",
        "--volume",
        &volume,
        &project.image,
        "sh",
        "-c",
        "echo mine >kept; sleep 900",
    ])
    .unwrap();
    let mut run = project.start("run compose.yaml --out out --keep --rate 50 --set phases.baseline=2s --set phases.warmup=0s --set cluster.local.disk=shared");
    run.until("stays up until Ctrl-C", 1);
    assert_eq!(project.lab.validities(), [results::Validity::Valid]);
    let mark = project.lab.name();
    let inside =
        || Vec::from_iter(pids().filter(|pid| texts(*pid, "root/etc/hosts").contains(mark)));
    assert!(inside().len() >= 2);
    run.kill();
    wait_until_none("processes of the containers", inside);
    wait_until_none("files of the run", || {
        project.start("heal").end();
        project.lab.leftovers()
    });
    let has = |text| {
        project
            .lab
            .command("grep", &["-rqF", text, "out", "runs"])
            .status()
            .unwrap()
            .success()
    };
    assert!(has("starting with ***") && !has("HUSH"));
    assert_eq!(fs::read_to_string(kept).unwrap(), "mine");
    assert_eq!(docker(&["exec", &own, "cat", "kept"]).unwrap(), "mine");
    docker(&["rm", "--force", &own]).unwrap();
    project.assert_clean();
}

#[test]
fn the_derived_experiment_reads_its_passwords_from_the_project() {
    let Some(project) = Project::new("compose-login", "redis") else {
        return;
    };
    let variables = project.lab.path().join(".env");
    let others = fs::read_to_string(&variables).unwrap();
    let set = |suffix: &str| {
        let own = format!("DB_PASSWORD='k7;HUSH,{suffix}'\nAPI_TOKEN='(HUSH) {suffix}'\n");
        fs::write(&variables, others.clone() + &own).unwrap();
    };
    set("first");
    let file = "x-depbench:
  driver: redis
  login: {password: '${DB_PASSWORD}'}
  ready: {command: [sh, -c, 'echo length $${#0}', '${API_TOKEN}']}
services: {a: {image: $IMAGE, command: [redis-server, --requirepass, '${DB_PASSWORD}']}}";
    project.check(file).expect(0).never_says(&["HUSH"]);
    let saved = public_text(&project.lab.path().join("runs"));
    assert!(
        !saved.contains("HUSH") && !saved.contains("first"),
        "{saved}"
    );

    set("second");
    let again = project.start(&format!("check runs/{}.yaml", project.lab.name()));
    again
        .end()
        .expect(0)
        .says(&["said `length 13`"])
        .never_says(&["HUSH", "first"]);
    project.assert_clean();
}

#[test]
fn what_goes_wrong_is_named() {
    let Some(project) = Project::new("compose-wrong", "redis") else {
        return;
    };
    for (service, named) in [
        (
            "image: $IMAGE, command: [sh, -c, 'echo no schema; exit 7']",
            &["`odd` failed", "no schema"][..],
        ),
        (
            "image: $IMAGE, command: [sleep, '900']",
            &["add `background: [odd]`"],
        ),
        (
            "image: $IMAGE, read_only: true, entrypoint: [sh, -c, ': >/file']",
            &["Read-only file system"],
        ),
        ("image: $IMAGE, pid: host", &["`odd` uses `pid`"]),
        ("image: $IMAGE-absent", &["docker compose pull"]),
    ] {
        let within = if service.contains("sleep") {
            "3s"
        } else {
            "60s"
        };
        project
            .check(&format!(
                "x-depbench: {{start_within: {within}}}\nservices: {{odd: {{{service}}}}}"
            ))
            .expect(3)
            .says(named);
    }
    project.assert_clean();
}

#[test]
fn members_may_differ_in_ports_share_a_folder_and_answer_questions_inside() {
    let Some(project) = Project::new("compose-ports", "redis") else {
        return;
    };
    project.check("x-depbench: {ready: {command: [cat, /etc/hostname]}}
services:
  a: {image: $IMAGE, command: redis-server --protected-mode no --port 7001 --repl-diskless-sync-delay 0 --appendonly yes, volumes: [./both:/data]}
  b: {image: $IMAGE, command: redis-server --protected-mode no --port 7002 --replicaof a 7001, hostname: second, volumes: [./both:/data]}").expect(0).says(&["said `second`"]);
    assert_eq!(project.derived()["compose"]["ports"]["b"], 7002);
    assert_eq!(project.derived()["compose"]["data"][0], "/data");
}

#[test]
fn check_refuses_a_system_without_writes_and_can_be_interrupted() {
    let Some(project) = Project::new("compose-stop", "redis") else {
        return;
    };
    project.check("services: {a: {image: $IMAGE, command: redis-server --protected-mode no --min-replicas-to-write 1}}").expect(4).says(&["no write was acknowledged"]);
    let mut again = project.start("check compose.yaml");
    again.wait_until("the member's node is up", || {
        let mut nodes = fs::read_dir(project.lab.state().join("nodes"))
            .unwrap()
            .flatten();
        nodes.any(|node| {
            node.file_name()
                .to_string_lossy()
                .starts_with("depbench-check")
        })
    });
    again.interrupt().expect(130);
    assert_eq!(
        fs::read_dir(project.lab.path().join("runs"))
            .unwrap()
            .count(),
        1
    );
    project.assert_clean();
}

#[test]
fn a_link_does_not_lead_out_of_the_copy() {
    let Some(project) = Project::new("compose-link", "redis") else {
        return;
    };
    let file = format!("services:
  a: {{image: $IMAGE, volumes: [./all:/all], entrypoint: [sh, -c, 'rm -r /all/part; ln -s {} /all/part']}}
  b: {{image: $IMAGE, volumes: [./all/part:/part], entrypoint: [rm, /part/.env], depends_on: {{a: {{condition: service_completed_successfully}}}}}}", project.lab.path().display());
    project
        .check(&file)
        .expect(3)
        .says(&["could lead out of the copy"]);
    assert!(project.lab.path().join(".env").exists());
}
