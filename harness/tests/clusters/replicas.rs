//! Tests manually started replicas of the built-in systems. The drivers must survive the loss of their servers, and acknowledged
//! writes must survive `kill -9` of individual replicas and of all of them.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clusters::agent::clock;
use targets::{DepfastCopilot, DepfastRaft, TargetSpec};
use vocab::ids::Role;
use vocab::units::Span;
use workloads::DriverKind;

use crate::support::lab::Lab;
use crate::support::load::{Recorded, job, start};
use crate::support::replicas::Group;
use crate::support::wait_until;

/// The request timeout, which is the longest that a workload allows.
const TIMEOUT: Span = Span::seconds(60);

/// A load during which the holders of `roles` are killed in turn, followed by all replicas.
struct Case {
    test: &'static str,
    system: &'static str,
    target: TargetSpec,
    driver: DriverKind,
    length: Span,
    roles: [Role; 2],
    /// Whether clients repeat requests until they are answered, so that none fails.
    repeats: bool,
    /// The replicas that are restarted at the end.
    back: Range<usize>,
}

fn kill_under_load(case: Case) {
    let lab = Lab::new(case.test);
    let mut group = Group::start(&lab, case.system, case.target);
    let all_have_roles = |group: &mut Group<'_>| {
        for role in case.roles {
            group.holder(role);
        }
    };
    all_have_roles(&mut group);
    let out = lab.path().join("load.jsonl");
    let mut job = job(case.driver, group.clients(), case.length);
    if case.repeats {
        job.workload.exactly_once = case.driver == DriverKind::Resp;
        job.workload.timeout = TIMEOUT;
    }
    let load = start(job, &out);

    let seed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let seed = seed.subsec_nanos();
    let mut last_kill = clock::now();
    for (role, seed) in case.roles.into_iter().zip([seed, seed.rotate_left(16)]) {
        let moment = Duration::from_millis(500 + u64::from(seed % 1500));
        println!("the {role} is killed after {moment:?}");
        std::thread::sleep(moment);
        let victim = group.holder(role);
        group.kill(victim);
        last_kill = clock::now();
        assert!(!load.is_finished(), "the load ended before the kill");
        all_have_roles(&mut group);
        group.start_replica(victim);
    }
    load.join().unwrap().unwrap();
    let mut seen = Recorded::of(&out);
    println!("{:?}", seen.totals);
    assert!(seen.totals.ok > 100, "{:?}", seen.totals);
    assert!(
        !case.repeats || seen.totals.errors.is_empty(),
        "{:?}",
        seen.totals
    );
    assert!(
        seen.acknowledged(last_kill) > 0,
        "writes after the last kill"
    );
    // The last operations read every key once more.
    seen.assert_linearizable();

    (0..3).for_each(|index| group.kill(index));
    for index in case.back.clone() {
        group.start_replica(index);
    }
    seen.read_back(case.driver, &group.clients()[case.back], TIMEOUT.duration());
    seen.assert_linearizable();
}

fn raft(test: &'static str, repeats: bool) -> Case {
    Case {
        test,
        system: "raft",
        target: TargetSpec::DepfastRaft(DepfastRaft::default()),
        driver: DriverKind::Resp,
        length: Span::seconds(9),
        roles: [Role::Leader; 2],
        repeats,
        back: 0..3,
    }
}

#[test]
fn no_write_is_lost_when_leaders_die() {
    kill_under_load(raft("kept", false));
}

#[test]
fn in_a_session_no_request_fails_when_leaders_die() {
    kill_under_load(raft("once", true));
}

/// Clients send every request to both pilots and take the first answer, so that one can die unnoticed.
#[test]
fn no_request_fails_when_pilots_die() {
    kill_under_load(Case {
        test: "pilots",
        system: "copilot",
        target: TargetSpec::DepfastCopilot(DepfastCopilot::default()),
        driver: DriverKind::Pilots,
        length: Span::seconds(15),
        roles: [Role::Pilot, Role::Copilot],
        repeats: true,
        // One replica stays down.
        back: 1..3,
    });
}

#[test]
fn a_copilot_member_without_its_log_is_refused_and_can_be_replaced() {
    let lab = Lab::new("replace");
    let mut group = Group::start(
        &lab,
        "copilot",
        TargetSpec::DepfastCopilot(DepfastCopilot::default()),
    );
    let lost = group.holder(Role::Follower);
    let out = lab.path().join("load.jsonl");
    // Some write must be acknowledged, even if the disk stands still for most of the load.
    start(
        job(DriverKind::Pilots, group.clients(), Span::seconds(4)),
        &out,
    )
    .join()
    .unwrap()
    .unwrap();
    let mut seen = Recorded::of(&out);
    assert!(seen.totals.ok > 0, "{:?}", seen.totals);

    let wipe = || std::fs::remove_dir_all(lab.path().join(format!("replica-{lost}"))).unwrap();
    group.kill(lost);
    wipe();
    group
        .spawn(lost, &[])
        .end()
        .expect(4)
        .says(&["by another log", "--replace"]);
    wipe();
    let _replacement = group.spawn(lost, &["--replace"]);
    let mut clients = group.clients();
    wait_until("the replacement votes", || {
        info(clients[lost])
            .is_ok_and(|info| info.contains("role:") && !info.contains("role:learner"))
    });

    // From now on there is no majority without the replacement.
    let other = (lost + 1) % 3;
    group.kill(other);
    clients.remove(other);
    seen.read_back(DriverKind::Pilots, &clients, TIMEOUT.duration());
    seen.assert_linearizable();
}

#[test]
fn copilot_members_with_different_fast_quorums_refuse_each_other() {
    for (most, other) in [("all-but-one", "majority"), ("majority", "all-but-one")] {
        let lab = Lab::new("quorums");
        let target = TargetSpec::DepfastCopilot(DepfastCopilot::default());
        let group = Group::stopped(&lab, "copilot", target, 5);
        let spawn = |index, quorum: &str| group.spawn(index, &["--fast-quorum", quorum]);
        let minority = [3, 4].map(|index| spawn(index, other));
        let [pilot, _copilot, _follower] = [0, 1, 2].map(|index| spawn(index, most));
        for replica in minority {
            let refusal = format!("most members of the group run with `--fast-quorum {most}`");
            replica.end().expect(4).says(&[&refusal]);
        }
        wait_until("the majority serves", || {
            ask(group.clients()[0], "INCR n").is_ok_and(|reply| reply.starts_with(':'))
        });

        pilot.kill();
        let refusal = format!("the log was written with `--fast-quorum {most}`");
        spawn(0, other).end().expect(4).says(&[&refusal]);
    }
}

fn info(replica: SocketAddr) -> io::Result<String> {
    ask(replica, "INFO")
}

fn ask(replica: SocketAddr, command: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(replica)?;
    stream.set_read_timeout(Some(TIMEOUT.duration()))?;
    stream.write_all(format!("{command}\r\nQUIT\r\n").as_bytes())?;
    io::read_to_string(stream)
}
