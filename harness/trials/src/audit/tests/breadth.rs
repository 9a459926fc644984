//! Audits of harm that no scenario expects, of systems with other shapes, and on several clusters at once.

use results::stats::Footprint;

use super::*;

const ETCD: &str = "{etcd: {}}";
const QUEUE: &str = "{command: {name: queue, start: [x], port: 1, driver: adapter, adapter: {command: [x]}, durability: memory, role: {text: peer}}}";

fn service(trial: &mut Observation) -> &mut LateService {
    trial.diagnosis.late_service.as_mut().unwrap()
}

fn show(trial: &mut Observation, symptom: Symptom) {
    trial
        .diagnosis
        .symptoms
        .insert(symptom, Sighting::Seen(String::new()));
}

fn text(audit: &Audit) -> String {
    audit.text("".as_ref(), None)
}

fn ids(audit: &Audit) -> Vec<&str> {
    Vec::from_iter(audit.scenarios.iter().map(|scenario| scenario.id.as_str()))
}

#[test]
fn a_symptom_is_a_suspect_although_the_scenario_does_not_list_it() {
    const ID: &str = "follower-packets-lost";
    for (symptom, harm) in [
        (Symptom::NeedlessElection, Harm::NeedlessElection),
        (Symptom::StaysBehind, Harm::LastingDamage),
        (Symptom::StaysSlow, Harm::LastingDamage),
        (Symptom::MemoryGrowth, Harm::LastingDamage),
        (Symptom::StaysDown, Harm::Outage),
    ] {
        let [once, always] = [1, 9].map(|trials| {
            audit(&[ID], None, |id, trial| {
                if id == ID && trial.number <= trials {
                    show(trial, symptom);
                }
            })
            .0
        });
        assert_eq!(once.verdict(), BoundVerdict::Inside, "{symptom}");
        assert_eq!(findings(&always), [(ID, harm, 3, 3)]);
    }
}

#[test]
fn a_heap_that_also_grows_without_a_fault_is_no_finding() {
    for (without_fault, count) in [(5e6, 1), (45e6, 0)] {
        let (audit, _) = audit(&["backlog"], None, |id, trial| {
            trial.diagnosis.memory_gain.0 = without_fault;
            if id == "follower-backlog" {
                show(trial, Symptom::MemoryGrowth);
                trial.diagnosis.memory_gain.0 = 50e6;
            }
        });
        assert_eq!(findings(&audit).len(), count);
    }
}

#[test]
fn a_follower_must_not_stop_the_service_even_if_a_dead_one_does() {
    let (audit, _) = audit(&["backlog"], None, |id, trial| match id {
        "follower-backlog" => serve(trial, 0.04),
        "killed-follower-backlog" => serve(trial, 0.0),
        _ => {}
    });
    assert_eq!(findings(&audit), [("follower-backlog", Harm::Outage, 3, 3)]);
    assert_eq!(audit.scenarios[0].coverage, Coverage::Complete);
}

#[test]
fn a_decline_at_the_end_lengthens_the_fault_and_its_reference() {
    let (audit, order) = audit(&["deaf"], None, |id, trial| {
        match (id, trial.fault.as_secs()) {
            ("leader-deaf", ..40) => service(trial).declined_to = Some(0.6),
            ("leader-deaf", _) => serve(trial, 0.2),
            _ => {}
        }
    });
    assert_eq!(findings(&audit), [("leader-deaf", Harm::Slowdown, 2, 2)]);
    let lengths = order
        .last_chunk()
        .unwrap()
        .each_ref()
        .map(|cell: &Cell| cell.phases.fault.unwrap());
    assert_eq!(lengths, [10, 20, 40, 40, 40].map(Span::seconds));
}

#[test]
fn a_backlog_is_fine_only_once_it_has_reached_its_size() {
    for (rate, verdict, words) in [
        (
            600,
            BoundVerdict::Inside,
            "15,000 writes with 60 MB in 25 s",
        ),
        (
            100,
            BoundVerdict::Inside,
            "15,000 writes with 60 MB in 150 s",
        ),
        (20, BoundVerdict::Undecided, "only 500 of the 12,000 writes"),
    ] {
        let (audit, _) = audit(&["backlog"], None, |_, trial| {
            service(trial).writes = rate * trial.fault.as_secs();
        });
        assert_eq!(audit.verdict(), verdict);
        assert!(text(&audit).contains(words), "{}", text(&audit));
    }
}

#[test]
fn a_variation_reports_under_the_name_of_its_scenario() {
    let (audit, order) = audit(&["follower-stutters"], Some(900), |id, trial| {
        if id == "varied-follower-stutters-3" {
            show(trial, Symptom::NeedlessElection);
        }
    });
    assert_eq!(
        findings(&audit),
        [("follower-stutters", Harm::NeedlessElection, 3, 3)]
    );
    let stutters = order
        .iter()
        .filter(|cell| cell.id.as_str().contains("stutters") && !cell.faults.is_empty());
    assert_eq!(
        BTreeSet::from_iter(stutters.map(scenario::in_words)).len(),
        4
    );
}

#[test]
fn a_leaderless_queue_gets_each_scenario_once() {
    let (audit, batches) = audit_of(
        QUEUE,
        &["frozen", "peer-deaf", "loses-leader", "packets-lost"],
        None,
        |id, trial| {
            trial.invalid = (id == "learn-warm-up-6s")
                .then(|| (InvalidCause::SetupFailed, crate::trial::NO_READS.to_owned()));
        },
    );
    assert_eq!(
        ids(&audit),
        [
            "peer-frozen",
            "peer-deaf",
            "peer-packets-lost",
            "loses-leader"
        ]
    );
    assert!(
        audit.scenarios[..3]
            .iter()
            .all(|scenario| !scenario.has_gap())
    );
    assert!(
        batches.concat()[1..]
            .iter()
            .all(|cell| !cell.workload.has_reads())
    );
    assert!(text(&audit).contains("the load only wrote"));
}

#[test]
fn a_service_that_never_recovers_has_no_failover_time() {
    let (audit, _) = audit(&["deaf"], None, |id, trial| {
        if id.starts_with("learn-failover-frozen") {
            serve(trial, 0.0);
        }
    });
    assert!(text(&audit).contains("frozen for 60 s, the service never recovered"));
    assert!(!audit.learned.concat().contains("fails over"));
}

#[test]
fn one_noisy_trial_does_not_make_followers_differ() {
    let (audit, _) = audit(&["follower-frozen"], None, |id, trial| {
        let turn = |rps| Turn {
            node: "s2".parse().unwrap(),
            rps,
            p99_ms: None,
        };
        trial.turns = [
            if id == "learn-followers-1" {
                50.0
            } else {
                190.0
            },
            200.0,
        ]
        .map(turn)
        .into();
    });
    assert_eq!(ids(&audit), ["follower-frozen"]);
}

#[test]
fn printed_names_can_be_selected_and_others_do_not_pass() {
    let (one, _) = audit(&["leader-file-hangs-wal"], None, |_, _| {});
    assert_eq!(
        (ids(&one), one.verdict()),
        (vec!["leader-file-hangs-wal"], BoundVerdict::Inside)
    );
    for name in ["leader-file-hangs-other", "follower-frozen-no7"] {
        assert_eq!(
            audit(&[name], None, |_, _| {}).0.verdict(),
            BoundVerdict::Undecided
        );
    }
    for name in ["frozen-wal", "peer-frozen", "follower-deaf"] {
        assert!(
            catalogue(DEFAULT_CATALOGUE)
                .select(&[name.to_owned()], |_| false)
                .is_err(),
            "{name}"
        );
    }
}

#[test]
fn an_accepted_finding_that_is_gone_is_mentioned() {
    let (mut audit, _) = audit(&["deaf"], None, |_, _| {});
    let accepted: Accepted = read_document("x", "etcd: {leader-deaf: [outage]}".into()).unwrap();
    accepted.apply(&mut audit);
    assert!(text(&audit).contains("remove them: `outage` in leader-deaf."));
}

#[test]
fn only_first_trials_under_a_light_load_share_an_idle_machine() {
    for (busy_cpus, memory, lanes) in [(0.4, 0, 4), (0.77, 0, 2), (0.4, 1 << 30, 2), (1.9, 0, 1)] {
        let only = [
            "leader-disk-hangs",
            "frozen",
            "deaf",
            "cpu-slow",
            "backlog",
            "retry-storm",
        ];
        let (audit, batches) = audit_of(ETCD, &only, None, |id, trial| {
            trial.footprint = Some(Footprint { busy_cpus, memory });
            if id == "leader-deaf" {
                serve(trial, 0.0);
            }
        });
        assert_eq!(findings(&audit), [("leader-deaf", Harm::Outage, 2, 2)]);
        assert_eq!(batches.iter().map(Vec::len).max(), Some(lanes));
        let mut seen = BTreeSet::new();
        for batch in &batches {
            for cell in batch {
                assert!(
                    (seen.insert(&cell.id) && cell.workload.clients.get() == 6) || batch.len() == 1,
                    "{}",
                    cell.id
                );
            }
        }
    }
}

#[test]
fn a_baseline_that_neighbours_slowed_down_hides_no_loss() {
    let (audit, _) = audit_of(ETCD, &["deaf", "frozen"], None, |id, trial| {
        trial.footprint = Some(Footprint::default());
        match (id, trial.number) {
            ("leader-deaf", 1) => trial.baseline_rps *= 0.3,
            ("leader-deaf", _) => serve(trial, 0.3),
            _ => {}
        }
    });
    assert_eq!(findings(&audit), [("leader-deaf", Harm::Slowdown, 3, 3)]);
}

#[test]
fn a_crash_is_a_finding_unless_the_member_still_has_its_fault() {
    const ID: &str = "follower-falls-behind";
    for (node, is_late, verdict) in [
        ("s1", false, BoundVerdict::Outside),
        ("s2", true, BoundVerdict::Outside),
        ("s2", false, BoundVerdict::Undecided),
    ] {
        let (audit, _) = audit(&[ID], None, |id, trial| {
            if id == ID {
                trial.invalid = Some((InvalidCause::MemberEnded, String::new()));
                trial.diagnosis.slow = vec![("s2".parse().unwrap(), false)];
                trial
                    .diagnosis
                    .late_exits
                    .extend(is_late.then(|| node.parse().unwrap()));
                trial.crash = Some(results::Crash {
                    node: node.parse().unwrap(),
                    cause: String::new(),
                    last_words: String::new(),
                });
            }
        });
        assert_eq!(audit.verdict(), verdict, "{node} {is_late}");
        assert_eq!(
            audit.scenarios[0].has_gap(),
            verdict == BoundVerdict::Undecided
        );
    }
}

#[test]
fn a_slow_system_gets_more_time_to_catch_up() {
    let (audit, order) = audit(&["falls-behind"], None, |_, trial| {
        service(trial).writes /= 4;
    });
    let phases = &order.last().unwrap().phases;
    assert_eq!(
        [phases.fault, phases.recovery],
        [100, 50].map(|seconds| Some(Span::seconds(seconds)))
    );
    assert_eq!(audit.verdict(), BoundVerdict::Inside);
}

#[test]
fn a_fault_that_gets_the_leader_replaced_is_also_tried_in_milder_forms() {
    const ID: &str = "leader-cpu-slow";
    // The leader is harmful from the first severity, and is replaced from the second.
    for (harmful, replaced, is_found) in [
        (0.4, 0.9, true),
        (0.2, 0.4, true),
        (0.7, 0.9, true),
        (0.6, 0.6, false),
    ] {
        let (audit, _) = audit(&[ID], None, |id, trial| {
            let severity: f64 = match id.strip_prefix("softened-leader-cpu-slow-") {
                Some(number) => number.parse().unwrap(),
                None if id == ID => 1.0,
                None => return,
            };
            trial.diagnosis.slow = vec![("s1".parse().unwrap(), true)];
            if severity >= replaced {
                trial.leader_changed_after = Some(Span::seconds(2));
            } else if severity >= harmful {
                serve(trial, 0.2);
            }
        });
        assert_eq!(
            findings(&audit),
            is_found.then_some((ID, Harm::Slowdown, 2, 2)).as_slice()
        );
        assert_eq!(audit.scenarios[0].coverage, Coverage::Complete);
        assert_eq!(audit.scenarios[0].faults.contains("10 %"), !is_found);
    }
}

#[test]
fn growth_is_excused_only_if_large_values_reach_a_higher_bound() {
    for (gain, still_grows, verdict) in [
        (120e6, false, BoundVerdict::Inside),
        (120e6, true, BoundVerdict::Outside),
        (10e6, false, BoundVerdict::Outside),
    ] {
        let (audit, _) = audit(&["falls-behind"], None, |id, trial| {
            let (gain, grows) = match id {
                "follower-falls-behind" => (25e6, true),
                "large-values-follower-falls-behind" => (gain, still_grows),
                _ => return,
            };
            trial.diagnosis.memory_gain.0 = gain;
            if grows {
                show(trial, Symptom::MemoryGrowth);
            }
        });
        assert_eq!(audit.verdict(), verdict, "{gain} {still_grows}");
    }
}

#[test]
fn proven_wrong_data_is_not_repeated_once_the_spare_time_is_used() {
    let (audit, _) = audit(&["leader", "follower"], None, |id, trial| {
        trial.history = (id == "leader-deaf").then(|| HistoryVerdict::Violated {
            key: 0,
            operations: Vec::new(),
            summary: None,
        });
    });
    assert_eq!(findings(&audit), [("leader-deaf", Harm::WrongData, 1, 1)]);
}

#[test]
fn a_shard_is_fine_only_if_the_load_reaches_it() {
    for (is_unused, verdict) in [
        (false, BoundVerdict::Inside),
        (true, BoundVerdict::Undecided),
    ] {
        let (audit, order) = audit(&["isolated", "isolated-in-turn"], None, |_, trial| {
            trial.leaders = 3;
            trial.diagnosis.slow_shard_unused = is_unused;
        });
        assert_eq!(audit.verdict(), verdict);
        let isolated = order
            .iter()
            .filter(|cell| cell.id.as_str().starts_with("leader-isolated"));
        assert_eq!(
            Vec::from_iter(isolated.map(|cell| cell.workload.sample_keys)),
            [15, 15]
        );
    }
}

#[test]
fn an_audit_says_where_it_could_not_test_a_follower() {
    for is_tested in [false, true] {
        let (audit, _) = audit(&["returns"], None, |_, trial| {
            if !is_tested {
                let sighting = Sighting::Undecided(Sighting::NO_POSITION.to_owned());
                trial
                    .diagnosis
                    .symptoms
                    .insert(Symptom::StaysBehind, sighting);
            }
        });
        assert_eq!(
            audit
                .limits
                .concat()
                .contains("In follower-returns, depbench could not"),
            !is_tested
        );
    }
}
