//! The ZooKeeper driver and the status against real ensembles.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use depbench_workloads::zookeeper::{ServerMode, member_status};
use depbench_workloads::{
    Arrivals, DriverKind, Keys, LoadError, LoadJob, LoadReport, LoadTotals, Mode as Loop,
    NoticeKind, Workload,
};
use history::{Linearizability, check};
use records::{ErrorKind, OpKind, Ops};
use testenv::{folder_in_memory, reserve_address};
use vocab::units::{Bytes, Share, Span};

use crate::support::{self, Running, Server, job, run, run_while, sleep};

/// The class path, with Debian's ZooKeeper and a logging backend.
const CLASSES: &str = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar";

/// Starts an ensemble that follows a leader; `None`, with the reason printed, when ZooKeeper is not installed.
fn start_ensemble(dir: &Path, members: usize) -> Option<Vec<Server>> {
    if !Path::new("/usr/share/java/zookeeper.jar").exists() {
        println!("skipped: zookeeper is not installed");
        return None;
    }
    let addresses: Vec<_> = (0..members)
        .map(|_| (reserve_address(), reserve_address().port()))
        .collect();
    let servers: String = (1..)
        .zip(&addresses)
        .map(|(id, (client, election))| {
            let peer = client.port() + 10_000;
            format!("server.{id}=127.0.0.1:{peer}:{election}\n")
        })
        .collect();
    let start = |(id, (client, _)): (i32, &(SocketAddr, u16))| {
        let data = dir.join(id.to_string());
        fs::create_dir(&data).unwrap();
        fs::write(data.join("myid"), id.to_string()).unwrap();
        // With a shorter `syncLimit`, a stall of the disk that the tests share would end the leader's term.
        let configuration = format!(
            "tickTime=200\ninitLimit=20\nsyncLimit=50\ndataDir={}\nclientPortAddress=127.0.0.1\nclientPort={}\n\
             admin.enableServer=false\n4lw.commands.whitelist=srvr\nforceSync=no\n{servers}",
            data.display(),
            client.port()
        );
        let file = data.join("zoo.cfg");
        fs::write(&file, configuration).unwrap();
        let main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
        let file = file.to_string_lossy();
        let args = ["-Xmx200m", "-cp", CLASSES, main, &file].map(str::to_owned);
        Server::start("java", &args, *client)
    };
    let started: Option<Vec<Server>> = (1..).zip(&addresses).map(start).collect();
    let started = started?;
    let ready = (0..300).any(|_| {
        sleep(100);
        started.iter().all(|server| mode(server.address).is_some())
    });
    assert!(ready, "the members elect no leader");
    Some(started)
}

fn mode(server: SocketAddr) -> Option<ServerMode> {
    support::answer_to(member_status(server.into())).ok()?.mode
}

fn small() -> Workload {
    Workload {
        keys: Keys::Uniform { count: 50 },
        sample_keys: 20,
        ..support::small()
    }
}

fn zookeeper_job(servers: &[Server], workload: Workload) -> LoadJob {
    let addresses: Vec<_> = servers.iter().map(|server| server.address).collect();
    job(DriverKind::Zookeeper, &addresses, workload)
}

/// A request that waits for half of these short phases counts as a timeout, which a busy machine can cause.
fn none_failed(totals: &LoadTotals) -> bool {
    totals.errors.keys().all(|kind| *kind == ErrorKind::Timeout)
}

#[test]
fn closed_and_open_loops_run_and_the_ensemble_is_linearizable() {
    let dir = folder_in_memory();
    let Some(servers) = start_ensemble(dir.path(), 3) else {
        return;
    };
    let leaders = servers
        .iter()
        .filter(|server| mode(server.address) == Some(ServerMode::Leader));
    assert_eq!(leaders.count(), 1);

    let reported = run(zookeeper_job(&servers, small()));
    assert!(matches!(reported.0[0], LoadReport::Ready { connected: 4 }));
    let totals = reported.totals();
    assert!(totals.ok > 0 && none_failed(totals), "{totals:?}");
    let operations = reported.operations();
    assert_eq!(check(&operations), Linearizability::Ok);
    assert_eq!(operations.last().unwrap().key, 19, "read back");

    // The keys are there already, and values may be as long as in any other system.
    let workload = Workload {
        mode: Loop::Open {
            rate: "2/s".parse().unwrap(),
            arrivals: Arrivals::Constant,
        },
        value: Bytes(900_000),
        sample_keys: 0,
        ..small()
    };
    let mut job = zookeeper_job(&servers, workload);
    // On a busy machine, the first of these 15 requests can take seconds.
    job.segments[1].length = Span::millis(7200);
    let reported = run(job);
    let totals = reported.totals();
    assert!(
        (1..=15).contains(&totals.ok) && none_failed(totals),
        "{totals:?}"
    );
}

#[test]
fn connections_follow_the_leader() {
    let dir = folder_in_memory();
    let Some(mut servers) = start_ensemble(dir.path(), 3) else {
        return;
    };
    let leads = |server: &Server| mode(server.address) == Some(ServerMode::Leader);
    let job = LoadJob {
        to_leader: true,
        ..zookeeper_job(&servers, small())
    };
    let leader = servers.iter().position(leads).unwrap();
    let mut job = job;
    // An election that goes wrong is repeated only after `initLimit`.
    job.segments[1].length = Span::seconds(12);
    let reported = run_while(job, || {
        sleep(500);
        drop(servers.remove(leader));
    });
    assert!(reported.errors(ErrorKind::Connection) > 0, "{reported:?}");
    let intervals = reported.intervals();
    let broken = intervals
        .iter()
        .find(|interval| interval.errors.contains_key(&ErrorKind::Connection));
    let broken = broken.unwrap().start;
    let goes_on = intervals
        .iter()
        .any(|interval| interval.start > broken && interval.ok > 0);
    assert!(
        goes_on,
        "no answer of the next leader: {:?}",
        reported.totals()
    );
    let operations = reported.operations();
    assert_eq!(check(&operations), Linearizability::Ok);
}

#[test]
fn a_stalled_member_makes_requests_time_out() {
    let dir = folder_in_memory();
    let Some(servers) = start_ensemble(dir.path(), 1) else {
        return;
    };
    assert_eq!(mode(servers[0].address), Some(ServerMode::Standalone));
    let workload = Workload {
        timeout: Span::millis(200),
        write: Share::ALL,
        ..small()
    };
    // A write succeeds only if its znode was created with the same prefix.
    let mut job = zookeeper_job(&servers, workload);
    job.settings.key_prefix = "own:".parse().unwrap();
    let reported = run_while(job, || servers[0].stall(600));
    assert!(reported.errors(ErrorKind::Timeout) > 0, "{reported:?}");
    let mut writes = reported.intervals().into_iter();
    let last = writes.rfind(|interval| interval.op == Ops::Only(OpKind::Write));
    assert!(last.unwrap().ok > 0, "it goes on afterwards");
    let lost = reported.0.iter().filter(|report| {
        matches!(report, LoadReport::Notice(notice) if notice.kind == NoticeKind::ConnectionLost)
    });
    assert!(lost.count() > 0);
}

#[test]
fn fails_if_no_member_is_reachable() {
    let job = job(DriverKind::Zookeeper, &[reserve_address()], small());
    let (result, _) = Running::start(job).finish();
    assert!(matches!(result, Err(LoadError::Unreachable { .. })));
}
