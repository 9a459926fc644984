//! Causes and symptoms of trials with known numbers, and the lookalikes that must not be taken for them.

mod evidence;
mod shapes;

use depbench_results as results;
use results::record::{Activity, MemberObservation, ThreadSamples, Traffic};
use results::stats::{BoundVerdict, CellAnalysis, Symptom};
use results::{Absence, Analysis, EventKind, PhaseSpan, ProbeMoment, ProbeReading, Validity};
use vocab::ids::{FaultName, NodeName, Phase};
use vocab::units::Span;

use crate::support::{event, run, second, seconds, setup, wall};

/// A second of the leader s1, the slow s2 and the healthy s3. A write has 1000 bytes, and there are four clients.
#[derive(Clone, Copy)]
struct Moment {
    writes: u64,
    /// The writes that reach s2.
    taken: u64,
    /// The bytes that s2 sends to the leader.
    replies: u64,
    /// The leader's connection to s2 in ten samples.
    link: Traffic,
    leader_cpu_ms: u64,
    /// In how many of ten samples each member wanted a CPU.
    running: u64,
    /// The name and value of a probe reading on s2.
    probe: Option<(&'static str, f64)>,
    leader_reads: u64,
    growth: [u64; 3],
    requests_at_slow: u64,
    /// The number of reads and their latency in microseconds, if the load has any.
    reads: Option<(usize, u64)>,
    /// How long twenty of the writes take.
    stall_ms: Option<u64>,
    reports_term: bool,
    /// The clients' timeout and the time of the election, if there is one. Only the first second's values are used.
    timeout: Span,
    election_at: f64,
    /// When the fault begins and ends. Only the first second's value is used.
    holds: &'static [(f64, f64)],
    /// How many of the members exist.
    members: usize,
    /// The writes that time out.
    failed: u64,
    /// The first and last roles, and further events with their members. Only the first second's values are used.
    roles: &'static [&'static str],
    last_roles: &'static [&'static str],
    events: &'static [(f64, EventKind, usize)],
}

fn steady(writes: u64) -> Moment {
    Moment {
        writes,
        taken: writes,
        replies: 0,
        link: Traffic::default(),
        leader_cpu_ms: writes / 2,
        running: 0,
        probe: None,
        leader_reads: 0,
        growth: [0; 3],
        requests_at_slow: 0,
        reads: None,
        stall_ms: None,
        reports_term: true,
        timeout: Span::seconds(5),
        election_at: 12.0,
        holds: &[(10.0, 20.0)],
        members: 3,
        failed: 0,
        roles: &[],
        last_roles: &[],
        events: &[],
    }
}

/// Queues `writes` writes for s2, and marks the connection as full if `is_full`.
fn queued(writes: u64, is_full: bool, moment: Moment) -> Moment {
    let full = 10 * u64::from(is_full);
    let link = Traffic {
        undelivered_sum: 10_000 * writes,
        silent: 8,
        full,
        blocked: full,
        ..Traffic::default()
    };
    Moment { link, ..moment }
}

fn node(number: usize) -> NodeName {
    format!("s{number}").parse().unwrap()
}

fn activities(now: Moment) -> [Activity; 3] {
    let member = |cpu_ms: u64, members| Activity {
        length_ns: 1_000_000_000,
        cpu_ns: cpu_ms * 1_000_000,
        samples: 10,
        threads: Some(ThreadSamples {
            busy: cpu_ms / 100,
            running: now.running,
            ..ThreadSamples::default()
        }),
        memory_left_bytes: Some(300_000_000),
        members,
        ..Activity::default()
    };
    let sent = |writes: u64, link| Traffic {
        sent_bytes: 1000 * writes,
        ..link
    };
    let follower = |writes: u64, sent_bytes| {
        member(
            writes / 4,
            [(
                node(1),
                Traffic {
                    received_bytes: 1000 * writes,
                    sent_bytes,
                    ..Traffic::default()
                },
            )]
            .into(),
        )
    };
    let links = [
        (node(2), sent(now.taken, now.link)),
        (node(3), sent(now.writes, Traffic::default())),
    ];
    let from_clients_bytes = 1000 * (now.writes - now.requests_at_slow);
    [
        Activity {
            read_bytes: from_clients_bytes + now.leader_reads,
            from_clients_bytes,
            ..member(now.leader_cpu_ms, links.into())
        },
        Activity {
            from_clients_bytes: 1000 * now.requests_at_slow,
            ..follower(now.taken, now.replies)
        },
        follower(now.writes, 0),
    ]
}

/// Ten seconds each of baseline, fault and recovery, with the fault on `slow`. Every fault on s2 is one on the
/// link from the leader to it, whose events name the leader.
fn cell(slow: usize, new_leader: Option<usize>, at: impl Fn(u64) -> Moment) -> CellAnalysis {
    const PHASES: [Phase; 3] = [Phase::Baseline, Phase::Fault, Phase::Recovery];
    let (run, mut setup) = (run(), setup("a", 1));
    setup.phases = PhaseSpan::in_turn(PHASES.map(|phase| (phase, Span::seconds(10))));
    setup.target = "store".to_owned();
    let mut trial = run.trial(setup, wall()).unwrap();
    trial.clients(4, at(0).timeout);
    let fault: FaultName = "slow".parse().unwrap();
    if slow != 1 {
        trial.link(fault.clone(), node(slow));
    }
    let mut events = vec![(0.0, EventKind::LoadStarted, 1)];
    for &(from, until) in at(0).holds {
        events.push((from, EventKind::FaultEffective, 1));
        events.push((until, EventKind::FaultCleared, 1));
    }
    events.extend(at(0).events);
    let by_node = |roles: &'static [&str]| {
        (1..)
            .map(node)
            .zip(roles.iter().map(|role| role.parse().unwrap()))
    };
    trial.roles(by_node(at(0).roles));
    trial.last_roles(by_node(at(0).last_roles));
    // No member's reads lag, so only its traffic can show that it is behind.
    trial.lags((1..=3).map(|index| (node(index), Span::ZERO)).collect());
    for (at, kind, on) in events
        .into_iter()
        .chain(new_leader.map(|on| (at(0).election_at, EventKind::LeaderChanged, on)))
    {
        trial
            .event(&event(at, kind).on(node(on)).of(fault.clone()))
            .unwrap();
    }
    let mut memory = [20_000_000; 3];
    for start in 0..30 {
        let now = at(start);
        if let Some((probe, value)) = now.probe {
            let reading = ProbeReading {
                at: seconds(start as f64),
                fault: fault.clone(),
                node: node(slow),
                moment: ProbeMoment::During,
                probe: probe.to_owned(),
                value,
                unit: "ms".to_owned(),
            };
            trial.probe(&reading).unwrap();
        }
        let mut latencies = vec![4_000_000 / now.writes.max(1); now.writes as usize];
        if let Some(stall_ms) = now.stall_ms {
            latencies[..20].fill(1000 * stall_ms);
        }
        let mut writes = second(PHASES[start as usize / 10], start as f64, &latencies);
        if now.failed > 0 {
            writes
                .errors
                .insert(results::ErrorKind::Timeout, now.failed);
        }
        trial.interval(&writes).unwrap();
        if let Some((count, micros)) = now.reads {
            let mut reads = second(
                PHASES[start as usize / 10],
                start as f64,
                &vec![micros; count],
            );
            reads.op = results::OpKind::Read.into();
            trial.interval(&reads).unwrap();
        }
        if now.reports_term {
            trial.term_seen(seconds(start as f64));
        }
        for (place, mut activity) in activities(now).into_iter().take(now.members).enumerate() {
            activity
                .members
                .retain(|peer, _| *peer <= node(now.members));
            memory[place] += now.growth[place];
            activity.memory_bytes = memory[place];
            trial
                .observation(&MemberObservation {
                    at: seconds(start as f64 + 1.0),
                    node: node(place + 1),
                    activity,
                })
                .unwrap();
        }
    }
    trial.finish(Validity::Valid, wall()).unwrap();
    Analysis::of(&run).unwrap().cells.remove(0)
}

fn during(within: std::ops::Range<u64>, moment: Moment) -> impl Fn(u64) -> Moment {
    move |at| {
        if within.contains(&at) {
            moment
        } else {
            steady(1000)
        }
    }
}

fn named(cell: &CellAnalysis) -> String {
    let found = cell.diagnosis().unwrap();
    let causes = found
        .causes
        .iter()
        .map(|cause| cause.name.as_str())
        .chain(found.unknown.as_ref().map(|_| "unknown"));
    Vec::from_iter(causes.chain(found.symptoms.iter().map(|symptom| symptom.name.as_str())))
        .join(" ")
}

#[test]
fn each_signature_names_its_cause_and_a_loss_without_one_is_unknown() {
    let left_behind = |writes| {
        queued(
            500,
            true,
            Moment {
                taken: 10,
                ..steady(writes)
            },
        )
    };
    for (expected, moment) in [
        ("", left_behind(1000)),
        // The stuck thread serves only s2, because s3 gets far more.
        ("unknown", left_behind(100)),
        ("unknown", steady(400)),
        ("waits-for-slow-member", queued(4, false, steady(100))),
        ("flow-control", queued(100, false, steady(100))),
        ("blocked-sender", queued(500, true, steady(100))),
        (
            "backlog-from-disk",
            Moment {
                leader_reads: 50_000,
                leader_cpu_ms: 500,
                ..left_behind(300)
            },
        ),
        // A member that receives every write on time has no backlog, whatever the leader reads.
        (
            "unknown",
            Moment {
                leader_reads: 50_000,
                leader_cpu_ms: 500,
                ..steady(400)
            },
        ),
        (
            "",
            Moment {
                leader_reads: 50_000,
                ..left_behind(1000)
            },
        ),
        (
            "costly-catch-up",
            Moment {
                leader_cpu_ms: 500,
                ..left_behind(300)
            },
        ),
        (
            "unbounded-buffer memory-growth",
            Moment {
                growth: [2_000_000, 0, 0],
                leader_cpu_ms: 500,
                ..left_behind(300)
            },
        ),
        // The leader has time to spare, so neither its reads nor its buffer hold the clients up.
        (
            "unknown",
            Moment {
                leader_reads: 50_000,
                ..left_behind(300)
            },
        ),
        (
            "unknown memory-growth",
            Moment {
                growth: [2_000_000, 0, 0],
                ..left_behind(300)
            },
        ),
    ] {
        assert_eq!(named(&cell(2, None, during(10..20, moment))), expected);
    }
    assert_eq!(
        named(&cell(1, None, during(10..20, steady(100)))),
        "slow-leader"
    );
    assert_eq!(
        named(&cell(2, Some(2), during(10..15, steady(100)))),
        "election needless-election"
    );
    let attached = |at| {
        let requests_at_slow = if (10..20).contains(&at) { 20 } else { 400 };
        Moment {
            requests_at_slow,
            ..steady(600 + requests_at_slow)
        }
    };
    assert_eq!(named(&cell(2, None, attached)), "attached-clients");
    let in_turn = |at| {
        let writes = if (10..20).contains(&at) { 600 } else { 1000 };
        Moment {
            requests_at_slow: writes / 3,
            ..steady(writes)
        }
    };
    assert_eq!(named(&cell(2, None, in_turn)), "attached-clients");
}

#[test]
fn only_memory_that_keeps_growing_because_of_the_fault_is_reported() {
    let growing = |within, growth| {
        cell(
            2,
            None,
            during(
                within,
                Moment {
                    growth,
                    ..steady(1000)
                },
            ),
        )
    };
    let leak = growing(10..20, [3_000_000, 0, 0]);
    let said = leak.diagnosis().unwrap().sentences().concat();
    assert!(
        said.contains("still growing by 3.00 MB/s")
            && said.ends_with("would last for about 100 s."),
        "{said}"
    );
    let never = Absence {
        never: Symptom::MemoryGrowth,
        target: None,
    };
    assert_eq!(never.judge(&leak).unwrap().verdict, BoundVerdict::Outside);
    for (within, growth) in [
        (10..16, [3_000_000, 0, 0]),
        (18..19, [30_000_000, 0, 0]),
        (0..30, [3_000_000; 3]),
        (10..20, [0, 3_000_000, 0]),
    ] {
        assert_eq!(
            never
                .judge(&growing(within.clone(), growth))
                .unwrap()
                .verdict,
            BoundVerdict::Inside,
            "{within:?}"
        );
    }
}

#[test]
fn a_full_connection_does_not_explain_a_loss_that_outlasts_it() {
    let at = |at| {
        during(
            10..30,
            if at < 20 {
                queued(500, true, steady(100))
            } else {
                steady(100)
            },
        )(at)
    };
    assert_eq!(named(&cell(2, None, at)), "unknown stays-slow");
}

#[test]
fn stays_slow_is_undecided_when_members_are_starved_of_cpu() {
    let starved = cell(
        2,
        None,
        during(
            20..30,
            Moment {
                running: 10,
                ..steady(400)
            },
        ),
    );
    let never = Absence {
        never: Symptom::StaysSlow,
        target: None,
    };
    assert_eq!(
        never.judge(&starved).unwrap().verdict,
        BoundVerdict::Undecided
    );
}

#[test]
fn fast_requests_at_the_start_of_a_fault_do_not_hide_a_wait() {
    let late = queued(
        4,
        false,
        Moment {
            probe: Some(("round_trip", 400.0)),
            ..steady(10)
        },
    );
    let at = |at| {
        if at == 10 {
            steady(200)
        } else {
            during(10..20, late)(at)
        }
    };
    assert_eq!(named(&cell(2, None, at)), "waits-for-slow-member");
}

#[test]
fn recovery_symptoms_must_last_to_the_end_of_the_phase() {
    for (symptom, moment) in [
        (
            "stays-behind",
            Moment {
                taken: 0,
                ..steady(1000)
            },
        ),
        ("stays-slow", steady(300)),
    ] {
        assert_eq!(named(&cell(2, None, during(20..30, moment))), symptom);
        assert_eq!(named(&cell(2, None, during(20..28, moment))), "");
    }
}

#[test]
fn stays_down_requires_a_lasting_outage() {
    let stays_down = |within, writes| {
        named(&cell(1, None, during(within, steady(writes)))).contains("stays-down")
    };
    assert!(stays_down(10..20, 0));
    assert!(!stays_down(10..17, 0), "it failed over");
    assert!(!stays_down(10..20, 2), "it is only slow");
}

#[test]
fn an_election_is_needless_only_if_the_leader_was_healthy() {
    assert_eq!(
        named(&cell(2, Some(3), |_| steady(1000))),
        "needless-election"
    );
    assert!(!named(&cell(1, Some(3), |_| steady(1000))).contains("needless-election"));
}

#[test]
fn writes_that_succeed_after_a_disk_has_stalled_show_flow_control() {
    for (more, cause) in [(4, "waits-for-slow-member"), (100, "flow-control")] {
        let stalled = queued(
            0,
            false,
            Moment {
                probe: Some(("delayed_operations", 1.0)),
                ..steady(0)
            },
        );
        let at = |at| match at {
            10 => steady(more),
            _ => during(10..20, stalled)(at),
        };
        assert_eq!(named(&cell(2, None, at)), format!("{cause} stays-down"));
    }
}

#[test]
fn a_catch_up_that_pauses_has_not_ended() {
    for (last, symptom) in [(0, "stays-behind"), (1000, "")] {
        let taken = |at| match at {
            ..20 => 1000,
            20..28 => 6000,
            _ => last,
        };
        assert_eq!(
            named(&cell(2, None, |at| Moment {
                taken: taken(at),
                ..steady(1000)
            })),
            symptom
        );
    }
}

#[test]
fn ignores_memory_growth_of_a_few_megabytes() {
    let grown = |growth| {
        named(&cell(
            2,
            None,
            during(
                10..20,
                Moment {
                    growth,
                    ..steady(1000)
                },
            ),
        ))
    };
    assert_eq!(grown([450_000; 3]), "");
    assert_eq!(grown([450_000, 0, 0]), "");
    assert_eq!(grown([1_500_000, 0, 0]), "memory-growth");
}
