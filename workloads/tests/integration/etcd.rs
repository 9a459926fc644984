//! Tests the etcd driver and the status query against a real etcd.

use std::io;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::Path;

use depbench_workloads::etcd::{MemberStatus, member_status};
use depbench_workloads::{
    Arrivals, DriverKind, Keys, LoadError, LoadJob, LoadReport, Mode, NoticeKind, ReadBack,
    Workload, read_back,
};
use history::{Linearizability, check};
use records::{ErrorKind, OpKind};
use testenv::{folder_in_memory, reserve_address};
use vocab::ids::Phase;
use vocab::time::Monotonic;
use vocab::units::{Bytes, Share, Span};

use crate::support::{self, Running, Server, job, run, run_while, sleep};

fn start_etcd(data: &Path, more: &[&str]) -> Option<Server> {
    let server = start(data, more)?;
    let client = server.address;
    let polled = (0..100).any(|_| {
        sleep(100);
        poll(client).is_ok_and(|status| status.is_leader())
    });
    assert!(polled, "etcd does not elect itself");
    Some(server)
}

fn start(data: &Path, more: &[&str]) -> Option<Server> {
    let client = reserve_address();
    let peer = SocketAddr::from((client.ip(), client.port() + 10_000));
    let fixed = [
        "--name=m1".to_owned(),
        // These loads last a second or two, and a shared disk can stall for as long.
        "--unsafe-no-fsync".to_owned(),
        format!("--data-dir={}", data.display()),
        format!("--listen-client-urls=http://{client}"),
        format!("--advertise-client-urls=http://{client}"),
        format!("--listen-peer-urls=http://{peer}"),
        format!("--initial-advertise-peer-urls=http://{peer}"),
        format!("--initial-cluster=m1=http://{peer}"),
    ];
    let more = more.iter().map(ToString::to_string);
    let args: Vec<_> = fixed.into_iter().chain(more).collect();
    Server::start("etcd", &args, client)
}

fn poll(server: SocketAddr) -> io::Result<MemberStatus> {
    support::answer_to(member_status(server.into()))
}

fn small() -> Workload {
    Workload {
        keys: Keys::Uniform { count: 50 },
        sample_keys: 20,
        ..support::small()
    }
}

fn unsampled() -> Workload {
    Workload {
        sample_keys: 0,
        ..small()
    }
}

fn etcd_job(servers: &[SocketAddr], workload: Workload) -> LoadJob {
    job(DriverKind::Etcd, servers, workload)
}

#[test]
fn closed_and_open_loops_run_and_etcd_is_linearizable() {
    let data = folder_in_memory();
    let Some(server) = start_etcd(data.path(), &[]) else {
        return;
    };
    let status = poll(server.address).unwrap();
    assert!(status.is_leader() && status.term > 0, "{status:?}");
    assert!(status.version.starts_with("3."), "{status:?}");

    let reported = run(etcd_job(&[server.address], small()));
    assert_eq!(reported.segments(OpKind::Write).len(), 3);
    assert_eq!(
        reported.segments(OpKind::Read)[2],
        (Phase::Baseline, 1300, 200)
    );
    assert!(matches!(reported.0[0], LoadReport::Ready { connected: 4 }));
    let totals = reported.totals();
    assert!(totals.ok > 50 && totals.errors.is_empty(), "{totals:?}");
    let operations = reported.operations();
    assert!(!operations.is_empty());
    assert_eq!(check(&operations), Linearizability::Ok);
    assert_eq!(operations.last().unwrap().key, 19, "read back");

    let mode = Mode::Open {
        rate: "100/s".parse().unwrap(),
        arrivals: Arrivals::Constant,
    };
    let workload = Workload {
        mode,
        sample_keys: 0,
        ..small()
    };
    let reported = run(etcd_job(&[server.address], workload));
    let totals = reported.totals();
    assert!((1..=150).contains(&totals.ok), "{totals:?}");
}

#[test]
fn a_stalled_member_makes_requests_time_out() {
    let data = folder_in_memory();
    let Some(server) = start_etcd(data.path(), &[]) else {
        return;
    };
    let workload = Workload {
        timeout: Span::millis(200),
        ..small()
    };
    let reported = run_while(etcd_job(&[server.address], workload), || server.stall(600));
    assert!(reported.errors(ErrorKind::Timeout) > 0, "{reported:?}");
    let last = reported.intervals().pop().unwrap();
    assert!(last.ok > 0, "it goes on afterwards");
}

#[test]
fn a_killed_member_loses_connections() {
    let data = folder_in_memory();
    let Some(server) = start_etcd(data.path(), &[]) else {
        return;
    };
    let address = server.address;
    let reported = run_while(etcd_job(&[address], unsampled()), || {
        sleep(300);
        drop(server);
    });
    let lost = reported.errors(ErrorKind::Connection);
    // 16 clients, each with an attempt every 20 ms for 1.2 s at most.
    assert!((1..1200).contains(&lost), "{:?}", reported.totals());
    assert!(poll(address).is_err());
}

#[test]
fn fails_if_no_member_is_reachable() {
    let (result, _) = Running::start(etcd_job(&[reserve_address()], small())).finish();
    assert!(matches!(result, Err(LoadError::Unreachable { .. })));
}

#[test]
fn the_member_and_the_load_report_an_exceeded_quota() {
    let data = folder_in_memory();
    let Some(server) = start_etcd(data.path(), &["--quota-backend-bytes=1000000"]) else {
        return;
    };
    let workload = Workload {
        write: Share::ALL,
        value: Bytes(64 << 10),
        sample_keys: 0,
        ..small()
    };
    let reported = run(etcd_job(&[server.address], workload));
    assert!(reported.errors(ErrorKind::Overload) > 0, "{reported:?}");
    let told = reported.0.iter().filter(|report| {
        matches!(report, LoadReport::Notice(notice) if notice.kind == NoticeKind::OutOfSpace)
    });
    assert_eq!(told.count(), 1, "{:?}", reported.0);
    assert_eq!(poll(server.address).unwrap().alarms, ["NOSPACE"]);
}

#[test]
fn all_kinds_of_operation_reach_a_preloaded_store() {
    let dir = folder_in_memory();
    let Some(server) = start_etcd(dir.path(), &[]) else {
        return;
    };
    let workload = r#"{"clients": 16, "connections": 2, "write": "10%", "insert": "10%", "modify": "30%", "scan": {"share": "30%"},
        "keys": {"latest": {"count": 50}}, "preload": 50, "sample_keys": 20, "think": "1ms", "reconnect_every": "200ms"}"#;
    let reported = run(etcd_job(
        &[server.address],
        serde_json::from_str(workload).unwrap(),
    ));
    let served = reported
        .intervals()
        .into_iter()
        .filter(|interval| interval.ok > 0);
    let kinds: std::collections::BTreeSet<_> = served.map(|interval| interval.op).collect();
    assert_eq!(
        (kinds.len(), reported.errors(ErrorKind::Server)),
        (4, 0),
        "{:?}",
        reported.totals()
    );
    assert_eq!(check(&reported.operations()), Linearizability::Ok);
}

#[test]
fn one_client_takes_the_members_in_turn_and_skips_one_that_is_down() {
    let data = [(); 2].map(|()| folder_in_memory());
    // The servers do not form a cluster, so each stores only the writes that it received.
    let [Some(one), Some(other)] = data.each_ref().map(|data| start_etcd(data.path(), &[])) else {
        return;
    };
    let workload = Workload {
        clients: NonZeroU32::MIN,
        connections: NonZeroU32::MIN,
        write: Share::ALL,
        keys: Keys::Uniform { count: 1 },
        ..unsampled()
    };
    let reported = run(etcd_job(
        &[one.address, other.address, reserve_address()],
        workload,
    ));
    assert_eq!(reported.errors(ErrorKind::Connection), 1, "{reported:?}");
    for server in [&one, &other] {
        let found = read_back(ReadBack {
            driver: DriverKind::Etcd,
            settings: &Default::default(),
            servers: &[server.address],
            sample_keys: 1,
            start: Monotonic::from_nanos(0),
            timeout: Span::seconds(10).duration(),
        });
        assert!(matches!(
            found.unwrap()[0].output,
            history::Output::Value(Some(_))
        ));
    }
}
