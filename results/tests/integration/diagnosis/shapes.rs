//! Symptoms of systems with several leaders, with none, or with tiers.

use EventKind::{LeaderChanged, LeaderReelected, LeaderSteppedDown};
use vocab::ids::Role;

use super::*;

const SHARDS: &[&str] = &["leader", "leader", "follower"];
const GROUP: &[&str] = &["leader", "follower", "follower"];
const PEERS: &[&str] = &["peer"; 3];
const TIERS: &[&str] = &["gateway", "storage", "storage"];
const FAILOVER: &[(f64, EventKind, usize)] =
    &[(12.0, LeaderChanged, 3), (21.0, LeaderSteppedDown, 2)];

#[track_caller]
fn assert_sighting(cell: &CellAnalysis, symptom: Symptom, expected: &str) {
    let found = format!("{:?}", cell.trials[0].diagnosis.symptoms[&symptom]);
    assert!(found.contains(expected), "expected {expected}: {found}");
}

#[test]
fn an_election_is_needless_only_if_a_healthy_leader_loses() {
    for (roles, slow, events, expected) in [
        (SHARDS, 2, FAILOVER, "Absent"),
        (SHARDS, 1, FAILOVER, "The leader s2 was deposed"),
        (SHARDS, 2, &[(12.0, LeaderReelected, 2)], "Absent"),
        (
            SHARDS,
            2,
            &[(12.0, LeaderReelected, 1)],
            "The leader s1 had to",
        ),
        (SHARDS, 3, &[(12.0, LeaderChanged, 3)], "Undecided"),
        (
            GROUP,
            2,
            &[(12.0, LeaderChanged, 3)],
            "The leader s1 was deposed",
        ),
        (PEERS, 2, &[], "Absent"),
    ] {
        let cell = cell(slow, None, |_| Moment {
            roles,
            events,
            ..steady(100)
        });
        assert_sighting(&cell, Symptom::NeedlessElection, expected);
    }
}

#[test]
fn steady_failures_are_an_outage_unless_clients_only_stay_with_the_faulty_member() {
    for (roles, events, requests_at_slow, failing, expected) in [
        (SHARDS, &[][..], 30, 10..20, "A shard stayed down: 33"),
        (SHARDS, &[], 30, 10..18, "Absent"),
        (SHARDS, &[], 30, 0..20, "Absent"),
        (SHARDS, FAILOVER, 30, 10..20, "Absent"),
        (GROUP, &[], 30, 10..20, "Absent"),
        (TIERS, &[], 0, 10..20, "stayed partly down"),
        (PEERS, &[], 30, 10..20, "Undecided"),
    ] {
        let cell = cell(2, None, |at| Moment {
            roles,
            events,
            requests_at_slow,
            failed: if failing.contains(&at) { 50 } else { 0 },
            ..steady(100)
        });
        assert_sighting(&cell, Symptom::StaysDown, expected);
    }
}

#[test]
fn the_diagnosis_knows_every_role_and_every_leader() {
    for (holds, slow) in [
        (&[(10.0, 20.0)][..], vec![(node(2), true)]),
        (&[], Vec::new()),
    ] {
        let cell = cell(2, None, |_| Moment {
            roles: SHARDS,
            holds,
            ..steady(100)
        });
        let found = &cell.trials[0].diagnosis;
        assert_eq!(found.roles, [Role::Leader, Role::Follower]);
        assert_eq!(found.slow, slow);
    }
}
