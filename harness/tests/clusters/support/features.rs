//! Short uses of a delay, `explain`, `audit`, a comparison and an adapter, which must work on every kind of cluster.
//!
//! They start from the shipped examples, and change the cluster only on the command line.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use results::RunDir;
use trials::run::RunReport;

use super::needs_program;
use super::program::Ended;
use super::repeat::repeat_if_stalled;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../experiments");

const ONE_SECOND: &str = "--set=phases={warmup: 0s, baseline: 1s}";

/// A way to run depbench, and the cluster that it uses.
pub struct Testbed<'a> {
    /// The working directory of `depbench`.
    pub dir: &'a Path,
    /// The name of the experiment, by which its leftovers are found.
    pub name: &'a str,
    /// The value of the field `cluster`.
    pub cluster: &'a str,
    pub depbench: &'a dyn Fn(&[&str]) -> Ended,
}

/// Needs three servers.
pub fn delay(bed: &Testbed<'_>) {
    if !bed.copy_store() {
        return;
    }
    bed.decided(&[
        "run",
        "store.yaml",
        "--set=phases={warmup: 0s, baseline: 1s, fault: 3s}",
        "--set=faults.slow.type.net.delay.direction=both",
    ])
    .expect(0)
    .says(&["the packets to and from one follower"]);
    let trial = bed.results().trials().unwrap().remove(0);
    let probes = fs::read_to_string(trial.path().join("probes.csv")).unwrap();
    assert!(probes.contains("delayed_packets_in"), "{probes}");
}

/// Needs two servers.
pub fn explain(bed: &Testbed<'_>) {
    if !bed.copy_store() {
        return;
    }
    // Other tests keep the machine busy, so the delay and the time are generous.
    bed.decided(&[
        "explain",
        "store.yaml",
        "--set=targets.store.env.ACKS='1'",
        "--set=faults=[]",
        "--delay=100ms",
        "--within=4m",
    ])
    .expect(0)
    .says(&["round trip to the follower s2"]);
}

/// Needs three servers. etcd keeps a leader whose database file hangs.
pub fn audit(bed: &Testbed<'_>) {
    if !needs_program(bed.name, "etcd") {
        return;
    }
    bed.decided(&[
        "audit",
        "--target=etcd",
        "--set=targets.etcd.endpoints=leader",
        "--only=file-hangs",
    ])
    .expect(1)
    .says(&["*.wal", "Outage with each sync of db"])
    // A leader with a hanging log is replaced, although it still claims to lead.
    .never_says(&["Outage with each sync of *.wal"]);
    let page = fs::read_to_string(bed.dir.join("out/report.html")).unwrap();
    assert!(page.contains("timeline-killed-leader"));
    (bed.depbench)(&["audit", "--resume=out", "--accept=out/accept.yaml"])
        .expect(0)
        .says(&["Outage (accepted)"])
        .never_says(&["testing with"]);
    fs::rename(bed.dir.join("out"), bed.dir.join("audit")).unwrap();
    let finding = "audit/findings/leader-file-hangs-db.worse-than-dead.yaml";
    bed.decided(&["run", finding, "--trials=1"])
        .expect(1)
        .says(&["with that member killed"]);
}

/// Needs one server.
pub fn comparison(bed: &Testbed<'_>) {
    if !needs_program(bed.name, "redis-server") {
        return;
    }
    bed.copy("two-builds.yaml");
    for build in ["old", "new"] {
        let script = format!("#!/bin/sh\necho the {build} build\nexec redis-server \"$@\"\n");
        let program = bed.dir.join(build).join("server");
        fs::create_dir(bed.dir.join(build)).unwrap();
        fs::write(&program, script).unwrap();
        fs::set_permissions(program, Permissions::from_mode(0o755)).unwrap();
    }
    // The candidate is offered a fifth of the load, so it is worse on any machine.
    bed.decided(&[
        "run",
        "two-builds.yaml",
        ONE_SECOND,
        "--set=targets=[{redis: {durability: memory}}]",
        "--set=workload={clients: 4, mode: {open: {rate: 200/s}}}",
        "--set=compare.reference.targets.redis.path=old/server",
        "--set=compare.candidate.targets.redis.path=new/server",
        "--set=compare.candidate.workload.mode.open.rate=40/s",
    ])
    .expect(1)
    .says(&["is worse than the reference"]);
    assert!(RunReport::of(&bed.results()).unwrap().analysis.comparisons[0].pairs >= 3);
    for (side, build) in [
        ("reference", "the old build"),
        ("candidate", "the new build"),
    ] {
        let log = format!("out/trials/redis,side={side}/1/logs/s1-redis-out.log");
        let log = fs::read_to_string(bed.dir.join(log)).unwrap();
        assert!(log.contains(build), "{log}");
    }
}

/// Needs one server.
pub fn adapter(bed: &Testbed<'_>) {
    if !needs_program(bed.name, "redis-server") || !needs_program(bed.name, "python3") {
        return;
    }
    bed.copy("adapter.yaml");
    let short = ["adapter.yaml", ONE_SECOND, "--set=faults=[]", "--trials=1"];
    // Without reads, nothing but the test of the adapter starts a client.
    let check = [&["check"][..], &short, &["--set=workload={clients: 1}"]].concat();
    bed.call(&check)
        .expect(4)
        .says(&["adapter.py", "No such file"]);
    bed.copy("adapter.py");
    bed.call(&check).expect(0).says(&["the adapter starts"]);
    bed.decided(
        &[
            &["run"][..],
            &short,
            &["--set=workload.mode.open.rate=100/s"],
        ]
        .concat(),
    )
    .expect(0)
    .says(&["the latencies include the adapter"]);
}

impl Testbed<'_> {
    fn copy_store(&self) -> bool {
        self.copy("tutorial/store.yaml");
        self.copy("tutorial/store.py");
        needs_program(self.name, "python3")
    }

    fn copy(&self, example: &str) {
        let from = Path::new(EXAMPLES).join(example);
        fs::copy(&from, self.dir.join(from.file_name().unwrap())).unwrap();
    }

    /// The cluster comes last, because it must also decide what the paths before it mean.
    fn call(&self, arguments: &[&str]) -> Ended {
        let name = format!("--set=name={}", self.name);
        let cluster = format!("--set=cluster={}", self.cluster);
        (self.depbench)(&[arguments, &[&name, &cluster]].concat())
    }

    fn decided(&self, arguments: &[&str]) -> Ended {
        repeat_if_stalled(&self.dir.join("out"), || {
            self.call(&[arguments, &["--out=out"]].concat()).decided()
        })
    }

    fn results(&self) -> RunDir {
        RunDir::open(&self.dir.join("out")).unwrap()
    }
}
