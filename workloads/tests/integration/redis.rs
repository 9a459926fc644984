//! The RESP driver against a real redis-server.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use depbench_workloads::{
    Arrivals, DriverKind, Keys, LoadError, LoadJob, LoadReport, Mode, NoticeKind, ReadBack,
    Workload, read_back, run_worker,
};
use history::{Linearizability, check};
use records::{ErrorKind, OpKind};
use testenv::{folder_in_memory, reserve_address};
use vocab::ids::Phase;
use vocab::units::{Share, Span};

use crate::support::{Reported, Running, Server, job, run, run_while, sleep, small};

fn start_redis(address: SocketAddr, more: &[&str]) -> Option<Server> {
    let port = address.port().to_string();
    let fixed = [
        "--bind",
        "127.0.0.1",
        "--save",
        "",
        "--appendonly",
        "no",
        "--port",
        &port,
    ];
    let args: Vec<_> = fixed.iter().chain(more).map(ToString::to_string).collect();
    Server::start("redis-server", &args, address)
}

/// Sends one inline request and returns the first line of the reply.
fn ask(server: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(server).unwrap();
    stream
        .write_all(format!("{request}\r\n").as_bytes())
        .unwrap();
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).unwrap();
    line.trim_end().to_owned()
}

fn redis_job(servers: &[SocketAddr], workload: Workload) -> LoadJob {
    job(DriverKind::Resp, servers, workload)
}

fn notices(reported: &Reported, kind: NoticeKind) -> Vec<String> {
    let detail = |report: &LoadReport| match report {
        LoadReport::Notice(notice) if notice.kind == kind => Some(notice.detail.clone()),
        _ => None,
    };
    reported.0.iter().filter_map(detail).collect()
}

#[test]
fn the_closed_loop_reports_every_second_of_every_phase() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let reported = run(redis_job(&[server.address], small()));
    let segments = [
        (Phase::Warmup, 0, 300),
        (Phase::Baseline, 300, 1000),
        (Phase::Baseline, 1300, 200),
    ];
    assert_eq!(reported.segments(OpKind::Write), segments);
    assert_eq!(reported.segments(OpKind::Read), segments);
    assert!(reported.intervals().iter().all(|interval| interval.ok > 0));
    assert!(reported.totals().errors.is_empty());
    assert!(reported.totals().unfinished <= 16);
    assert!(matches!(reported.0[0], LoadReport::Ready { connected: 4 }));
    assert!(matches!(reported.0[1], LoadReport::Started { .. }));
}

#[test]
fn the_open_loop_keeps_its_rate() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    for arrivals in [Arrivals::Constant, Arrivals::Poisson] {
        let mode = Mode::Open {
            rate: "2000/s".parse().unwrap(),
            arrivals,
        };
        let workload = Workload { mode, ..small() };
        let reported = run(redis_job(&[server.address], workload));
        let totals = reported.totals();
        // 3000 in 1.5 s; Poisson's standard deviation is 55.
        let sent = totals.ok + totals.unfinished + totals.dropped;
        assert!((2700..3300).contains(&sent), "{arrivals:?} {totals:?}");
        assert!(totals.errors.is_empty());
    }
}

#[test]
fn clients_count_errors_and_reconnect_after_a_restart() {
    let address = reserve_address();
    let Some(server) = start_redis(address, &[]) else {
        return;
    };
    let mut again = None;
    let reported = run_while(redis_job(&[address], small()), || {
        sleep(300);
        drop(server);
        sleep(100);
        again = start_redis(address, &[]);
    });
    assert!(again.is_some());
    let lost = reported.errors(ErrorKind::Connection);
    assert!((1..=16).contains(&lost), "{:?}", reported.totals());
    let last = reported.intervals().pop().unwrap();
    assert!(last.ok > 0, "{last:?}");
    let notices = notices(&reported, NoticeKind::ConnectionLost);
    assert!((1..=2).contains(&notices.len()), "{notices:?}");
    assert!(notices[0].starts_with(&address.to_string()), "{notices:?}");
}

#[test]
fn waiting_for_a_stalled_server_shows_in_the_open_loop() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let workload = Workload {
        mode: Mode::Open {
            rate: "1000/s".parse().unwrap(),
            arrivals: Arrivals::Constant,
        },
        timeout: Span::millis(300),
        ..small()
    };
    let reported = run_while(redis_job(&[server.address], workload), || {
        sleep(400);
        server.stall(700);
    });
    let totals = reported.totals();
    assert!(reported.errors(ErrorKind::Timeout) > 0, "{totals:?}");
    assert!(totals.dropped > 0 && totals.late > 0, "{totals:?}");
    // Requests due in the stall waited.
    let intervals = reported.intervals();
    let longest = intervals
        .iter()
        .filter_map(|interval| interval.latency.max_ms());
    assert!(longest.fold(0.0, f64::max) > 50.0, "{intervals:?}");
}

#[test]
fn a_redirect_is_an_error_and_followed_by_the_next_request() {
    let files = folder_in_memory();
    let dir = files.path().to_str().unwrap();
    let start = |name| {
        let fixed = ["--cluster-enabled", "yes", "--dir", dir];
        let file = ["--cluster-config-file", name];
        start_redis(reserve_address(), &[&fixed[..], &file].concat())
    };
    let Some(owner) = start("owner") else {
        return;
    };
    let other = start("other").unwrap();
    let slots = ask(owner.address, "CLUSTER ADDSLOTSRANGE 0 16383");
    assert_eq!(slots, "+OK");
    let port = owner.address.port();
    ask(other.address, &format!("CLUSTER MEET 127.0.0.1 {port}"));
    let redirects = |_| {
        sleep(100);
        ask(other.address, "GET x").starts_with("-MOVED")
    };
    assert!((0..200).any(redirects), "the nodes do not meet");

    let workload = Workload {
        sample_keys: 5,
        ..small()
    };
    let reported = run(redis_job(&[other.address, owner.address], workload));
    let operations = reported.operations();
    let last = operations.last().unwrap();
    assert_eq!(last.key, 4, "read back over the redirect");
    assert_eq!(check(&operations), Linearizability::Ok);
    let totals = reported.totals();
    let redirects = reported.errors(ErrorKind::Redirect);
    assert_eq!(redirects, 4, "one for each connection: {totals:?}");
    assert_eq!(totals.errors.len(), 1, "{totals:?}");
    assert!(totals.ok > 100, "{totals:?}");
    let expected = format!("from {} to {}", other.address, owner.address);
    assert_eq!(notices(&reported, NoticeKind::Redirected), [expected]);
}

#[test]
fn a_cluster_that_is_down_is_not_flooded() {
    let files = folder_in_memory();
    let dir = files.path().to_str().unwrap();
    let Some(server) = start_redis(
        reserve_address(),
        &["--cluster-enabled", "yes", "--dir", dir],
    ) else {
        return;
    };
    let reported = run(redis_job(&[server.address], small()));
    let totals = reported.totals();
    assert_eq!(totals.ok, 0);
    // 4 connections, each with one request every 20 ms for 1.5 s, the first ones faster.
    let errors = reported.errors(ErrorKind::ClusterDown);
    assert!((100..400).contains(&errors), "{totals:?}");
}

#[test]
fn fails_if_no_server_is_reachable() {
    let (result, reported) = Running::start(redis_job(&[reserve_address()], small())).finish();
    assert!(matches!(result, Err(LoadError::Unreachable { .. })));
    let [LoadReport::Failed { message }] = &reported.0[..] else {
        panic!("{reported:?}");
    };
    assert!(message.contains("Connection refused"), "{message}");
}

#[test]
fn sampled_keys_are_recorded_and_can_be_checked() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let workload = Workload {
        keys: Keys::Uniform { count: 20 },
        sample_keys: 10,
        mode: Mode::Open {
            rate: "3000/s".parse().unwrap(),
            arrivals: Arrivals::Poisson,
        },
        ..small()
    };
    let reported = run(redis_job(&[server.address], workload.clone()));
    let operations = reported.operations();
    let (_, read_back) = operations.split_at(operations.len() - 10);
    let keys = read_back.iter().map(|read| read.key);
    assert!(keys.eq(0..10), "each once more");
    assert!(operations.len() > 1000, "{}", operations.len());
    assert!(operations.iter().all(|operation| operation.key < 10));
    ask(server.address, "FLUSHALL");
    assert_eq!(check(&operations), Linearizability::Ok);

    let reported = run_while(redis_job(&[server.address], workload), || {
        sleep(500);
        ask(server.address, "FLUSHALL");
    });
    let Linearizability::Violated(violation) = check(&reported.operations()) else {
        panic!("a server that forgets was not found out");
    };
    let count = violation.operations.len();
    assert_eq!(count, 2, "a write and a read of nothing: {violation}");
}

#[test]
fn detects_a_lost_write_in_a_write_only_load() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let workload = Workload {
        write: Share::ALL,
        keys: Keys::Uniform { count: 1000 },
        sample_keys: 3,
        ..small()
    };
    let reported = run(redis_job(&[server.address], workload));
    let mut operations = reported.operations();
    assert_eq!(check(&operations), Linearizability::Ok);

    ask(server.address, "DEL key:000000000001");
    let Some(LoadReport::Started { at, .. }) = reported.0.get(1) else {
        panic!("{reported:?}");
    };
    let again = ReadBack {
        settings: &Default::default(),
        driver: DriverKind::Resp,
        servers: &[server.address],
        sample_keys: 3,
        start: *at,
        timeout: Duration::from_millis(500),
    };
    operations.extend(read_back(again).unwrap());
    let Linearizability::Violated(violation) = check(&operations) else {
        panic!("not found");
    };
    assert_eq!(violation.key, 1);

    drop(server);
    let error = read_back(again).unwrap_err();
    assert!(error.to_string().contains("Connection refused"), "{error}");
}

#[test]
fn the_load_ends_when_its_reports_are_no_longer_read() {
    struct Closed;
    impl Write for Closed {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(io::ErrorKind::BrokenPipe.into())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let mut job = redis_job(&[server.address], small());
    job.segments[1].length = Span::seconds(3600);
    run_worker(&job, Closed).unwrap();
}

/// Returns the counter that follows `name` in the server's `INFO`.
fn counter(server: SocketAddr, name: &str) -> u64 {
    let mut stream = TcpStream::connect(server).unwrap();
    stream.write_all(b"INFO all\r\nQUIT\r\n").unwrap();
    let info = io::read_to_string(stream).unwrap();
    let (_, rest) = info.split_once(name).unwrap();
    rest.split([',', '\r']).next().unwrap().parse().unwrap()
}

fn load(server: &Server, workload: &str) -> Reported {
    run(redis_job(
        &[server.address],
        serde_json::from_str(workload).unwrap(),
    ))
}

#[test]
fn preloaded_keys_are_stored_but_not_counted() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let reported = load(
        &server,
        r#"{"write": "0%", "preload": 5000, "keys": {"zipfian": {"count": 5000}}}"#,
    );
    assert!(matches!(
        reported.0[0],
        LoadReport::Preloading { done: 0, of: 5000 }
    ));
    assert_eq!(reported.segments(OpKind::Write), []);
    assert_eq!(counter(server.address, "cmdstat_set:calls="), 5000);
    assert_eq!(counter(server.address, "keyspace_misses:"), 0);
}

#[test]
fn a_read_modify_write_sends_two_requests_and_counts_once() {
    for mode in [r#"{"closed": {}}"#, r#"{"open": {"rate": "1000/s"}}"#] {
        let Some(server) = start_redis(reserve_address(), &[]) else {
            return;
        };
        let reported = load(
            &server,
            &format!(r#"{{"clients": 16, "write": "0%", "modify": "100%", "mode": {mode}}}"#),
        );
        let done = reported.totals().ok;
        assert!(done > 16 && !reported.segments(OpKind::Modify).is_empty());
        for calls in ["cmdstat_get:calls=", "cmdstat_set:calls="] {
            assert!(
                (done..=done + 16).contains(&counter(server.address, calls)),
                "{calls}, {done}"
            );
        }
    }
}

#[test]
fn clients_think_and_reconnect_without_errors() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let reported = load(
        &server,
        r#"{"clients": 20, "connections": 2, "think": "100ms", "reconnect_every": "100ms"}"#,
    );
    // 300 requests and 30 connections, if the server took no time.
    assert!(
        (21..380).contains(&reported.totals().ok),
        "{:?}",
        reported.totals()
    );
    assert!((6..=35).contains(&counter(server.address, "total_connections_received:")));
    assert_eq!(
        reported.errors(ErrorKind::Server) + reported.errors(ErrorKind::Protocol),
        0
    );
    let is_loss = |report: &LoadReport| matches!(report, LoadReport::Notice(notice) if notice.kind == NoticeKind::ConnectionLost);
    assert!(!reported.0.iter().any(is_loss));
}

#[test]
fn a_load_for_the_leader_goes_to_the_primary_and_not_to_its_replica() {
    let Some(primary) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let port = primary.address.port().to_string();
    // Neither server is to leave a snapshot in the working directory.
    let folder = folder_in_memory();
    let dir = folder.path().to_str().unwrap();
    assert_eq!(
        ask(primary.address, "CONFIG SET repl-diskless-sync yes"),
        "+OK"
    );
    let replica = start_redis(
        reserve_address(),
        &["--dir", dir, "--replicaof", "127.0.0.1", &port],
    )
    .unwrap();
    let to_leader = |servers: &[SocketAddr]| LoadJob {
        to_leader: true,
        ..redis_job(servers, small())
    };
    let reported = run(to_leader(&[replica.address, primary.address]));
    let totals = reported.totals();
    assert!(totals.ok > 0 && totals.errors.is_empty(), "{totals:?}");

    let (result, _) = Running::start(to_leader(&[replica.address])).finish();
    let said = result.unwrap_err().to_string();
    assert!(
        said.ends_with(&format!("it is a replica of {}", primary.address)),
        "{said}"
    );
}

#[test]
fn ycsb_d_reads_only_keys_that_exist() {
    let Some(server) = start_redis(reserve_address(), &[]) else {
        return;
    };
    let workload: Workload =
        serde_json::from_str(r#"{"ycsb": "d", "keys": {"ycsb": {"count": 100}}}"#).unwrap();
    run(redis_job(&[server.address], workload.with_ycsb_expanded()));
    assert!(counter(server.address, "cmdstat_set:calls=") > 100);
    assert_eq!(counter(server.address, "keyspace_misses:"), 0);
}
