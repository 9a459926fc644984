//! Audits of model systems, whose trials take no time.

mod breadth;

use experiment::{Cell, from_text, read_document};
use results::audit::{Audit, Coverage, Harm};
use results::stats::{Cause, Diagnosis, LateService, Sighting, Symptom, Turn};
use results::{HistoryVerdict, InvalidCause, Ops};
use vocab::ids::Role;
use vocab::units::Span;

use super::evidence::Observation;
use super::*;

fn catalogue(text: &str) -> Catalogue {
    read_document("catalogue", text.into()).unwrap()
}

fn sound_trial(cell: &Cell, number: u32) -> Observation {
    let mut trial = Observation {
        number,
        fault: cell.phases.fault.map_or(Duration::ZERO, Span::duration),
        overhead: Duration::from_secs(3),
        diagnosis: Diagnosis {
            symptoms: Symptom::ALL
                .map(|symptom| (symptom, Sighting::Absent))
                .into(),
            peer_traffic: 5e4,
            ..Diagnosis::default()
        },
        baseline_rps: 200.0,
        warmed_up_after: Some(Span::ZERO),
        synced_files: vec!["*.wal".to_owned(), "db".to_owned()],
        ..Observation::default()
    };
    serve(&mut trial, 1.0);
    trial
}

fn serve(trial: &mut Observation, share: f64) {
    trial.diagnosis.late_service = Some(LateService {
        shares: [(Ops::All, share)].into(),
        writes: (600.0 * share * trial.fault.as_secs_f64()) as u64,
        fault_seconds: trial.fault.as_secs_f64(),
        ..LateService::default()
    });
}

/// Audits a system that is sound except for what `flaw` does to a trial. Returns the cells in the order in which they ran, too.
fn audit(
    only: &[&str],
    within: Option<u64>,
    flaw: impl Fn(&str, &mut Observation),
) -> (Audit, Vec<Cell>) {
    let (audit, batches) = audit_of("{etcd: {pre_vote: true}}", only, within, flaw);
    (audit, batches.concat())
}

/// Audits this target on a machine with two CPUs, and returns the cells that ran together. Only trials with a footprint do.
fn audit_of(
    target: &str,
    only: &[&str],
    within: Option<u64>,
    flaw: impl Fn(&str, &mut Observation),
) -> (Audit, Vec<Vec<Cell>>) {
    let text = format!("{{name: x, cluster: {{local: {{servers: 3}}}}, targets: [{target}]}}");
    let mut plan = AuditPlan::new(
        &from_text("x", text).unwrap(),
        catalogue(DEFAULT_CATALOGUE),
        Vec::new(),
    )
    .unwrap();
    plan.select(&Vec::from_iter(only.iter().map(ToString::to_string)))
        .unwrap();
    let (subject, catalogue) = (&plan.subjects[0], &plan.catalogue);
    let strategy = AuditStrategy {
        subject,
        catalogue,
        within: within.map(Duration::from_secs),
        lanes: Lanes::Fitting {
            cpus: 2.0,
            memory: 6 << 30,
        },
        progress: None,
    };
    let (mut evidence, mut order) = (Evidence::default(), Vec::new());
    while let Some(cells) = Some(strategy.choose(&evidence)).filter(|cells| !cells.is_empty()) {
        let now = evidence.time_spent();
        for cell in &cells {
            let trials = evidence.0.entry(cell.id.clone()).or_default();
            let mut trial = sound_trial(cell, trials.len() as u32 + 1);
            flaw(cell.id.as_str(), &mut trial);
            if let Some(used) = &mut trial.footprint {
                used.busy_cpus *= cells.len() as f64;
            }
            trial.time = now..now + cell.phases.total().duration() + trial.overhead;
            trials.push(trial);
        }
        order.push(cells);
        assert!(order.len() < 200, "the audit does not end");
    }
    let assessment = Assessment::of(subject, catalogue, &evidence);
    if let Some((_, document)) = assessment.reproducers.first() {
        let written = from_text(
            "x",
            reproducer::text(subject, document.clone(), "a: b\n#".to_owned()),
        );
        assert_eq!(
            written.unwrap().cells,
            subject.compile(document).unwrap().cells
        );
    }
    (assessment.audit, order)
}

fn findings(audit: &Audit) -> Vec<(&str, Harm, usize, usize)> {
    let all = audit.groups().into_iter().flat_map(|group| group.0);
    all.map(|(scenario, found)| (scenario.id.as_str(), found.harm, found.seen, found.of))
        .collect()
}

#[test]
fn a_sound_system_passes_with_one_trial_for_each_scenario() {
    catalogue(DEFAULT_CATALOGUE).validate().unwrap();
    let (audit, order) = audit(&["leader", "follower"], None, |_, _| {});
    assert_eq!(
        audit.verdict(),
        BoundVerdict::Inside,
        "{}",
        audit.text("".as_ref(), None)
    );
    assert_eq!(
        order.len(),
        BTreeSet::from_iter(order.iter().map(|cell| &cell.id)).len()
    );
}

#[test]
fn a_suspect_counts_only_if_fresh_servers_confirm_it() {
    use BoundVerdict::{Inside, Outside, Undecided};
    for (shares, verdict) in [
        (&[0.4, 1.0, 1.0][..], Inside),
        (&[0.0, 1.0, 1.0, 1.0, 1.0], Undecided),
        (&[0.4, 0.4, 0.6, 0.6, 0.6], Undecided),
        (&[0.4, 0.6, 0.4, 0.4], Outside),
        (&[0.0, 1.0, 1.0, 0.0], Outside),
    ] {
        let (audit, _) = audit(&["deaf"], None, |id, trial| {
            if id == "leader-deaf" {
                serve(trial, shares[trial.number as usize - 1]);
            }
        });
        assert_eq!(audit.verdict(), verdict, "{shares:?}");
    }
}

#[test]
fn elections_need_more_evidence_if_they_also_happen_without_a_fault() {
    for (is_unstable, verdict) in [
        (false, BoundVerdict::Outside),
        (true, BoundVerdict::Undecided),
    ] {
        let (audit, _) = audit(&["returns"], None, |id, trial| {
            trial.diagnosis.has_early_election = is_unstable;
            if id == "follower-returns" && trial.number != 2 {
                trial
                    .diagnosis
                    .symptoms
                    .insert(Symptom::NeedlessElection, Sighting::Seen(String::new()));
            }
        });
        assert_eq!(audit.verdict(), verdict);
    }
}

#[test]
fn scheduled_elections_are_not_blamed_on_a_fault() {
    let (audit, order) = audit(&["returns"], None, |id, trial| {
        trial.diagnosis.has_early_election = id.starts_with("control-");
        let symptoms = &mut trial.diagnosis.symptoms;
        symptoms.insert(Symptom::NeedlessElection, Sighting::Seen(String::new()));
    });
    assert_eq!(audit.verdict(), BoundVerdict::Undecided);
    let [scenario, control] = order.last_chunk().unwrap();
    assert_eq!((scenario.faults.len(), control.faults.len()), (1, 0));
    assert_eq!(control.phases.total(), scenario.phases.total());
}

#[test]
fn a_collapse_under_the_load_alone_is_not_blamed_on_a_fault() {
    for (share, verdict) in [(1.0, BoundVerdict::Outside), (0.5, BoundVerdict::Undecided)] {
        let (audit, _) = audit(&["retry-storm"], None, |id, trial| {
            if id.starts_with("control-") {
                trial.baseline_rps *= share;
            }
            let symptoms = &mut trial.diagnosis.symptoms;
            symptoms.insert(Symptom::StaysSlow, Sighting::Seen(String::new()));
        });
        assert_eq!(audit.verdict(), verdict);
    }
}

#[test]
fn only_a_system_without_failover_needs_no_term() {
    for (service, election, verdict) in [
        (0.0, None, BoundVerdict::Inside),
        (0.0, Some(Span::seconds(2)), BoundVerdict::Undecided),
        (1.0, None, BoundVerdict::Undecided),
    ] {
        let (audit, _) = audit(&["returns"], None, |id, trial| {
            if id.starts_with("learn-failover") {
                serve(trial, service);
                trial.leader_changed_after = election;
            }
            let symptoms = &mut trial.diagnosis.symptoms;
            symptoms.insert(
                Symptom::NeedlessElection,
                Sighting::Undecided(String::new()),
            );
        });
        assert_eq!(audit.verdict(), verdict, "{service} {election:?}");
    }
}

#[test]
fn the_exit_of_a_slow_member_is_mentioned_but_passes() {
    let (audit, _) = audit(&["disk-hangs"], None, |id, trial| {
        trial.has_allowed_exit = id == "leader-disk-hangs";
    });
    assert!(
        audit
            .text("".as_ref(), None)
            .contains("exited in leader-disk-hangs.")
    );
    assert_eq!(audit.verdict(), BoundVerdict::Inside);
}

#[test]
fn a_reproducer_finds_the_users_files_from_anywhere() {
    let text = include_str!("../../../../experiments/tutorial/store.yaml");
    let subject = Subject::new(
        "store".to_owned(),
        from_text("store.yaml", text.to_owned()).unwrap(),
    );
    let moved = from_text(
        "/finding.yaml",
        reproducer::text(&subject, subject.document(), String::new()),
    );
    assert_eq!(moved.unwrap().spec.targets, subject.experiment.spec.targets);
}

#[test]
fn a_short_audit_confirms_an_outage_and_lists_what_it_missed() {
    let (mut audit, _) = audit(&["leader"], Some(200), |id, trial| {
        if id == "leader-file-hangs-db" {
            serve(trial, 0.0);
        }
    });
    assert_eq!(
        findings(&audit),
        [("leader-file-hangs-db", Harm::Outage, 2, 2)]
    );
    assert!(audit.seconds <= 200);
    assert_eq!(
        audit.scenarios.last().unwrap().coverage,
        Coverage::NotReached
    );
    let accepted: Accepted = read_document("x", Accepted::file_of(&audit).into()).unwrap();
    accepted.apply(&mut audit);
    assert_eq!(audit.verdict(), BoundVerdict::Undecided);

    // Milder outcomes do not excuse the outage.
    let milder = Accepted::file_of(&audit).replace("[outage]", "[slowdown, undecided]");
    let accepted: Accepted = read_document("x", milder.into()).unwrap();
    accepted.apply(&mut audit);
    assert_eq!(audit.verdict(), BoundVerdict::Outside);
}

#[test]
fn rare_wrong_data_is_reported_first_and_a_milder_fault_is_found() {
    let (audit, _) = audit(
        &["leader-disk-slow", "leader-pauses"],
        Some(600),
        |id, trial| match id {
            "leader-pauses" if trial.number == 1 => {
                trial.history = Some(HistoryVerdict::Violated {
                    key: 0,
                    operations: Vec::new(),
                    summary: None,
                });
            }
            "leader-disk-slow" | "milder-leader-disk-slow-0.5" => serve(trial, 0.2),
            _ => {}
        },
    );
    assert_eq!(
        findings(&audit),
        [
            ("leader-pauses", Harm::WrongData, 1, 5),
            ("leader-disk-slow", Harm::Slowdown, 2, 2)
        ]
    );
    let mildest = audit.scenarios[0].findings[0].mildest.as_ref().unwrap();
    assert!(mildest.contains("delayed by 4"), "{mildest}");
}

#[test]
fn faults_scale_with_failover_and_cover_each_differing_follower() {
    let (_, order) = audit(&["follower-disk-slow"], None, |id, trial| match id {
        "learn-failover-frozen-10s" => serve(trial, 0.0),
        "learn-failover-frozen-60s" => trial.leader_changed_after = Some(Span::seconds(12)),
        "learn-followers-1" | "learn-followers-3" => {
            let turn = |(node, rps): (&str, f64)| Turn {
                node: node.parse().unwrap(),
                rps,
                p99_ms: None,
            };
            trial.turns = [("s3", 50.0), ("s2", 200.0)].map(turn).into();
        }
        _ => {}
    });
    let cell = order.last().unwrap();
    let roles = [
        ("s1", Role::Follower),
        ("s2", Role::Leader),
        ("s3", Role::Follower),
    ]
    .map(|(node, role)| (node.parse().unwrap(), Some(role)));
    assert_eq!(
        cell.faults[0].on.pick(&roles).unwrap(),
        [roles[2].0.clone()]
    );
    assert_eq!(cell.phases.fault, Some(Span::seconds(48)));
    assert_eq!(
        scenario::in_words(cell),
        "each sync on the disk of follower number 2 delayed by 500 ms"
    );
}

#[test]
fn the_time_limit_holds_for_a_system_that_starts_slowly() {
    for limit in [300, 330, 360] {
        let (audit, _) = audit(&["leader"], Some(limit), |_, trial| {
            trial.overhead += Duration::from_secs(70);
        });
        assert!(audit.seconds <= limit, "{} of {limit}", audit.seconds);
    }
}

#[test]
fn a_load_that_overwhelms_the_healthy_system_is_halved() {
    let (audit, order) = audit(&["retry-storm"], None, |id, trial| {
        if id == "leader-retry-storm" && trial.number == 1 {
            trial.invalid = Some((InvalidCause::Unhealthy, String::new()));
        }
    });
    let last = order.last_chunk::<2>().unwrap().each_ref();
    let rates = last.map(|cell| serde_json::json!(cell.workload)["mode"]["open"]["rate"].take());
    assert_eq!(rates, ["100/s", "50/s"]);
    assert_eq!(audit.verdict(), BoundVerdict::Inside);
}

#[test]
fn a_buffer_gets_time_to_reach_its_bound() {
    let (audit, order) = audit(&["backlog"], None, |id, trial| {
        if id == "follower-backlog" && trial.fault < Duration::from_secs(40) {
            let symptoms = &mut trial.diagnosis.symptoms;
            symptoms.insert(Symptom::MemoryGrowth, Sighting::Seen(String::new()));
        }
    });
    let backlogs = order
        .iter()
        .filter(|cell| cell.id.as_str() == "follower-backlog");
    assert_eq!(
        Vec::from_iter(backlogs.filter_map(|cell| cell.phases.fault)),
        [25, 50].map(Span::seconds)
    );
    assert_eq!(audit.verdict(), BoundVerdict::Inside);
}

#[test]
fn a_late_election_is_not_the_cause_of_the_loss_before_it() {
    for (after, cause) in [(2, Cause::Election), (8, Cause::SlowLeader)] {
        let (audit, _) = audit(&["deaf"], None, |id, trial| {
            if id == "leader-deaf" {
                serve(trial, 0.2);
                trial.diagnosis.late_service.as_mut().unwrap().fault_seconds = 10.0;
                trial.diagnosis.slow = vec![("s1".parse().unwrap(), true)];
                trial.leader_changed_after = Some(Span::seconds(after));
                trial.cause = Some(Cause::Election);
            }
        });
        assert_eq!(audit.scenarios[0].findings[0].cause, Some(cause));
    }
}

#[test]
fn unchecked_scenarios_do_not_pass() {
    for cause in [
        InvalidCause::Impossible,
        InvalidCause::NoEffect,
        InvalidCause::Unhealthy,
    ] {
        let (audit, _) = audit(&["leader-disk-slow"], None, |id, trial| {
            trial.invalid = (id == "leader-disk-slow").then(|| (cause, "a reason".to_owned()));
        });
        assert_eq!(audit.verdict(), BoundVerdict::Undecided, "{cause}");
    }
    let (without_failover, _) = audit(&["deaf", "leader-frozen"], None, |_, trial| {
        serve(trial, 0.0);
    });
    assert!(
        without_failover
            .scenarios
            .iter()
            .all(|scenario| scenario.verdict() == BoundVerdict::Undecided)
    );
}

#[test]
fn an_overview_shows_the_worst_scenario_of_each_entry() {
    let root = tempfile::tempdir().unwrap();
    let (flawed, _) = audit(&["file-hangs", "follower-frozen"], None, |id, trial| {
        if id == "leader-file-hangs-db" {
            serve(trial, 0.0);
        }
    });
    let (unchecked, _) = audit(&["file-hangs", "deaf"], None, |id, trial| {
        trial.invalid =
            (id == "leader-file-hangs-db").then(|| (InvalidCause::Unhealthy, String::new()));
    });
    let dirs = [("<old>", flawed), ("new", unchecked)].map(|(name, audit)| {
        let dir = root.path().join(name);
        directory::create(&dir).unwrap();
        std::fs::write(
            dir.join(directory::RESULT),
            serde_json::to_vec(&audit).unwrap(),
        )
        .unwrap();
        dir
    });
    let audits = overview::read(&dirs).unwrap();
    assert_eq!(
        Vec::from_iter(audits.sheet().lines().cloned()),
        [
            ["scenario", "<old>", "new"],
            ["leader-file-hangs", "outage", "undecided"],
            ["leader-deaf", "", "fine"],
            ["follower-frozen", "fine", ""],
        ]
    );
    overview::report(&audits, root.path()).unwrap();
    let page = std::fs::read_to_string(root.path().join("report.html")).unwrap();
    assert!(page.contains("Outage with each sync of db") && !page.contains("<old>"));
    let refusal = overview::read(&[root.path().to_owned()]).unwrap_err();
    assert!(refusal.contains("does not hold the audit"), "{refusal}");
}

#[test]
fn mistakes_in_a_catalogue_name_their_scenario() {
    for (from, to, expected) in [
        ("\"{delay}\"", "\"{dealy}\"", "did you mean `delay`"),
        ("share: 30%", "shore: 30%", "scenario `packets-lost`"),
        ("name: deaf", "name: frozen", "listed twice"),
        ("on: {to: leader}", "on: leader", "must be a map"),
    ] {
        let problem = catalogue(&DEFAULT_CATALOGUE.replace(from, to))
            .validate()
            .unwrap_err();
        assert!(problem.contains(expected), "{problem}");
    }
}
