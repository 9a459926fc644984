//! A symptom, its absence and a cause each need evidence.

use depbench_results::answer::outages;

use super::*;

fn judged(never: Symptom, cell: &CellAnalysis) -> results::AbsenceResult {
    Absence {
        never,
        target: None,
    }
    .judge(cell)
    .unwrap()
}

#[test]
fn reads_do_not_hide_an_outage_of_writes() {
    let down = cell(1, None, |at| Moment {
        reads: Some((5000, 100)),
        ..during(10..30, steady(0))(at)
    });
    assert_eq!(named(&down), "slow-leader stays-slow stays-down");
    assert_eq!(down.trials[0].effects.unavailable_for(), Span::seconds(20));
    assert_eq!(
        outages(&down)[0],
        "no write succeeded for 10.0 s of the fault phase"
    );
}

#[test]
fn a_collapse_at_the_end_of_a_fault_is_not_averaged_away() {
    use depbench_results::stats::{LateService, Sighting};

    for (seconds, is_fine) in [(17..20, false), (12..15, true)] {
        let trials = cell(2, None, during(seconds, steady(300))).evidence.trials;
        let service = trials[0].diagnosis.late_service.as_ref();
        assert!(!service.unwrap().needs_reference());
        assert_eq!(
            LateService::judge(service, &[]) == Sighting::Absent,
            is_fine
        );
    }
}

#[test]
fn writes_do_not_hide_reads_that_stay_slow() {
    let slow = cell(2, None, |at| Moment {
        reads: Some((50, if at < 20 { 100 } else { 2000 })),
        ..steady(1000)
    });
    assert_eq!(named(&slow), "stays-slow");
}

#[test]
fn gaps_between_rare_requests_are_no_outage() {
    let rare = cell(2, None, |at| Moment {
        reads: Some((usize::from(at % 10 == 0), 100)),
        ..steady(1000)
    });
    assert!(rare.trials[0].effects.unavailable.is_empty());
    for symptom in [Symptom::StaysDown, Symptom::StaysSlow] {
        assert!(
            judged(symptom, &rare)
                .found
                .contains("too few read requests")
        );
    }
}

#[test]
fn repeated_stalls_after_the_fault_count_as_stays_slow() {
    let pulsing = cell(2, None, |at| {
        steady(if at >= 20 && at % 3 != 2 { 0 } else { 1000 })
    });
    assert_eq!(
        judged(Symptom::StaysSlow, &pulsing).verdict,
        BoundVerdict::Outside
    );
}

#[test]
fn a_new_leader_may_grow_to_the_size_of_the_old_one() {
    for (new_leader, per_second, is_leak) in [
        (2, 2_000_000, false),
        (2, 8_000_000, true),
        (3, 2_000_000, true),
    ] {
        let cell = cell(1, Some(new_leader), |at| Moment {
            growth: match at {
                0 => [20_000_000, 0, 0],
                10..20 => [0, per_second, 0],
                _ => [0; 3],
            },
            ..steady(1000)
        });
        assert_eq!(
            named(&cell).contains("memory-growth"),
            is_leak,
            "{new_leader} {per_second}"
        );
    }
}

#[test]
fn a_member_keeps_up_by_the_standard_of_its_last_role() {
    for (taken_as_follower, verdict) in [(1000, BoundVerdict::Inside), (300, BoundVerdict::Outside)]
    {
        let swapped = cell(2, None, |at| Moment {
            roles: &["pilot", "copilot", "follower"],
            last_roles: &["pilot", "follower", "copilot"],
            taken: if at < 20 { 300 } else { taken_as_follower },
            ..steady(1000)
        });
        assert_eq!(judged(Symptom::StaysBehind, &swapped).verdict, verdict);
    }
}

#[test]
fn memory_growth_is_seen_without_a_successful_write() {
    let leak = cell(
        2,
        None,
        during(
            10..20,
            Moment {
                growth: [20_000_000, 0, 0],
                ..steady(0)
            },
        ),
    );
    assert_eq!(
        judged(Symptom::MemoryGrowth, &leak).verdict,
        BoundVerdict::Outside
    );
}

#[test]
fn a_check_without_evidence_is_undecided_and_says_why() {
    use Symptom::{MemoryGrowth, NeedlessElection, StaysBehind, StaysDown, StaysSlow};

    let sound = cell(2, None, |_| steady(1000));
    for symptom in [
        MemoryGrowth,
        NeedlessElection,
        StaysBehind,
        StaysDown,
        StaysSlow,
    ] {
        assert_eq!(
            judged(symptom, &sound).verdict,
            BoundVerdict::Inside,
            "{symptom}"
        );
    }
    let no_term = Moment {
        reports_term: false,
        ..steady(1000)
    };
    for (symptom, slow, within, moment, reason) in [
        (NeedlessElection, 2, 0..30, no_term, "`term` question"),
        (NeedlessElection, 2, 15..30, no_term, "after 14 s"),
        (
            NeedlessElection,
            1,
            0..30,
            steady(1000),
            "no healthy leader",
        ),
        (StaysBehind, 1, 0..30, steady(1000), "none could be behind"),
        (StaysDown, 2, 17..20, steady(0), "a longer fault"),
        (StaysDown, 2, 18..20, steady(0), "the last 2 s"),
        (StaysSlow, 2, 25..30, steady(100), "too brief"),
        (StaysSlow, 2, 20..29, steady(100), "very end"),
        (
            MemoryGrowth,
            2,
            0..30,
            Moment {
                reads: Some((100, 100)),
                ..steady(0)
            },
            "no writes",
        ),
        (
            MemoryGrowth,
            2,
            15..20,
            Moment {
                growth: [9_000_000, 0, 0],
                ..steady(1000)
            },
            "levelled off",
        ),
        (
            MemoryGrowth,
            2,
            10..20,
            Moment {
                growth: [100_000, 0, 0],
                taken: 0,
                ..steady(100)
            },
            "fell behind by only",
        ),
    ] {
        let result = judged(symptom, &cell(slow, None, during(within, moment)));
        assert!(
            result.verdict == BoundVerdict::Undecided && result.found.contains(reason),
            "{reason}: {result}"
        );
    }
}

#[test]
fn an_outage_counts_in_any_of_several_holds() {
    for (outage, verdict) in [
        (0..0, BoundVerdict::Inside),
        (10..15, BoundVerdict::Outside),
        (15..20, BoundVerdict::Outside),
    ] {
        let held_twice = cell(1, None, |at| Moment {
            holds: &[(10.0, 14.6), (15.4, 20.0)],
            ..during(outage.clone(), steady(0))(at)
        });
        let result = judged(Symptom::StaysDown, &held_twice);
        assert_eq!(result.verdict, verdict, "{outage:?}: {result}");
    }
}

#[test]
fn a_dip_that_ends_while_the_fault_lasts_gets_no_cause() {
    let dip = cell(1, None, during(12..17, steady(100)));
    assert_eq!(named(&dip), "unknown");
    assert!(!dip.diagnosis().unwrap().hurt);
}

#[test]
fn requests_that_are_faster_than_the_delay_did_not_wait_for_it() {
    for (slow, probe, cause) in [
        (1, ("round_trip", 300.0), "unknown"),
        (1, ("round_trip", 36.0), "slow-leader"),
        (2, ("pending_write", 1500.0), "unknown"),
    ] {
        let moment = queued(
            4,
            false,
            Moment {
                probe: Some(probe),
                ..steady(100)
            },
        );
        assert_eq!(named(&cell(slow, None, during(10..20, moment))), cause);
    }
}

#[test]
fn a_single_server_needs_no_traffic_between_members() {
    let alone = cell(1, None, |at| Moment {
        members: 1,
        ..during(10..20, steady(100))(at)
    });
    assert_eq!(named(&alone), "slow-leader");
    assert_eq!(alone.trials[0].diagnosis.blind, None);
}

#[test]
fn an_election_does_not_explain_a_loss_that_outlasts_it() {
    for (until, cause) in [(15, "election"), (20, "unknown")] {
        let found = named(&cell(1, Some(3), during(10..until, steady(50))));
        assert!(found.starts_with(cause), "{found}");
    }
}

#[test]
fn an_election_explains_a_loss_only_until_pending_requests_time_out() {
    for (timeout, cause) in [(5, "election"), (2, "unknown")] {
        let found = named(&cell(1, Some(3), |at| Moment {
            timeout: Span::seconds(timeout),
            election_at: 14.0,
            ..during(10..20, steady(50))(at)
        }));
        assert!(found.starts_with(cause), "{found}");
    }
}

#[test]
fn writes_that_succeed_are_not_paced_by_a_member_that_sends_nothing() {
    for (backlog, replies, cause) in [
        (4, 10, "waits-for-slow-member"),
        (100, 10, "flow-control"),
        (4, 0, "unknown"),
        (100, 0, "unknown"),
    ] {
        let found = cell(2, None, |at| match at {
            10..20 => Moment {
                replies,
                ..queued(backlog, false, steady(100))
            },
            _ => Moment {
                replies: 100,
                ..steady(1000)
            },
        });
        assert_eq!(named(&found), cause);
    }
}

#[test]
fn a_fault_on_a_member_without_traffic_is_pointed_out() {
    for taken in [0, 1] {
        let found = cell(2, None, |_| Moment {
            taken,
            ..steady(1000)
        });
        assert_eq!(found.trials[0].diagnosis.slow_members_unused, taken == 0);
    }
}

#[test]
fn steady_background_reads_are_no_backlog() {
    let found = cell(2, None, |at| Moment {
        leader_reads: 500_000,
        leader_cpu_ms: 500,
        ..during(10..20, queued(4, false, steady(100)))(at)
    });
    assert_eq!(named(&found), "waits-for-slow-member");
}

#[test]
fn stalls_that_the_baseline_had_too_are_no_harm() {
    for (first_stall, is_harmed) in [(9, false), (10, true)] {
        let found = cell(2, None, |at| Moment {
            stall_ms: (first_stall..20)
                .contains(&at)
                .then_some(if at < 10 { 300 } else { 250 }),
            ..steady(1000)
        });
        assert_eq!(
            found.trials[0]
                .diagnosis
                .beyond_noise
                .contains(&results::Metric::P99),
            is_harmed
        );
    }
}

/// Four clients write in a closed loop, and s2 is 50 ms late.
#[test]
fn only_writes_that_gain_the_delay_have_waited_for_the_slow_member() {
    for (before, during, has_waited) in [
        (1000, 74, true),
        (1000, 20, true),
        (1000, 6, false),
        (74, 50, false),
    ] {
        let cell = cell(2, None, |second| match second {
            10..20 => Moment {
                probe: Some(("round_trip", 50.0)),
                ..steady(during)
            },
            _ => steady(before),
        });
        let causes = &cell.trials[0].diagnosis.causes;
        assert_eq!(
            causes.contains_key(&depbench_results::stats::Cause::WaitsForSlowMember),
            has_waited,
            "{before} to {during}: {causes:?}"
        );
    }
}

#[test]
fn an_exit_is_late_only_once_its_member_is_free_of_the_fault() {
    use EventKind::{FaultCommanded, OomKill, ProcessExited};

    for (events, is_late) in [
        (&[(25.0, ProcessExited, 1)][..], true),
        (&[(25.0, OomKill, 1)], true),
        (&[(15.0, ProcessExited, 1)], false),
        (&[(25.0, ProcessExited, 3)], false),
        (
            &[(22.0, FaultCommanded, 1), (25.0, ProcessExited, 1)],
            false,
        ),
    ] {
        let cell = cell(1, None, |_| Moment {
            events,
            ..steady(1000)
        });
        let late = &cell.trials[0].diagnosis.late_exits;
        assert_eq!(late, is_late.then(|| node(1)).as_slice(), "{events:?}");
    }
}

#[test]
fn clients_that_keep_restarting_are_not_blamed_on_the_system() {
    use EventKind::{ClientsBack, ClientsMissing};
    use depbench_results::stats::Sighting;

    let sighting = |events| {
        let cell = cell(2, None, |at| Moment {
            events,
            ..during(10..30, steady(40))(at)
        });
        cell.trials[0].diagnosis.symptoms[&Symptom::StaysSlow].clone()
    };
    let early = sighting(&[(12.1, ClientsMissing, 1), (12.9, ClientsBack, 1)]);
    assert!(matches!(early, Sighting::Seen(_)), "{early:?}");
    let late = sighting(&[(28.1, ClientsMissing, 1), (28.9, ClientsBack, 1)]);
    assert!(
        matches!(&late, Sighting::Undecided(why) if why.contains("restarting")),
        "{late:?}"
    );
}
