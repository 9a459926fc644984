//! A lease holds only for the voters that granted it, and only a lease makes a restarted replica wait.

use std::time::Duration;

use depfast::NodeId;
use depfast_raft::Mutation;
use testkit::sim::operator::Script;

use super::directories::{THREE, three};
use super::operator::Program;

const SECOND: Duration = Duration::from_secs(1);

fn with_long_leases(program: Program, founders: &[u32]) -> Script<Program> {
    let mut script = Script::founded(1, program, founders, |settings| {
        (settings.timeout, settings.has_shortcut) = (3 * SECOND, true);
    });
    script.write(founders, 0..1);
    script.settings.timeout = SECOND / 2;
    script
}

#[test]
fn a_lease_ends_when_the_group_grows() {
    for mutation in [None, Some(Mutation::LeaseOfFormerVoters)] {
        let mut program = Program::USUAL;
        program.mutation = mutation;
        let script = with_long_leases(program, &[1]);
        for id in [2, 3] {
            script.join(id, id);
            assert_eq!(script.add(1, id, id), "OK");
        }
        assert_eq!(script.ask(1, "SET k old"), "OK");
        script.sim.partition(&[NodeId(1)]);
        assert_eq!(script.ask(script.leader(&[2, 3]), "SET k new"), "OK");
        assert_eq!(script.ask(1, "GET k") == "old", mutation.is_some());
    }
}

#[test]
fn a_mistyped_timeout_is_over_when_it_is_corrected() {
    for has_leases in [false, true] {
        let mut script = three();
        script.settings.has_shortcut = has_leases;
        script.start_all(&THREE);
        // The others hear from this leader while their timeout is wrong.
        let leader = script.leader(&THREE);
        script.settings.timeout = 500 * SECOND;
        for id in THREE.into_iter().filter(|id| *id != leader).chain([leader]) {
            script.start(id, &THREE);
            script.sim.run_for(SECOND);
        }
        script.settings.timeout = SECOND / 2;
        script.start_all(&THREE);
        assert_eq!(script.missing(&THREE, 0..100), 0);
        assert_eq!(script.sim.warnings(), []);
    }
}

#[test]
fn a_replica_says_how_long_it_keeps_an_earlier_promise() {
    let script = with_long_leases(Program::USUAL, &THREE);
    let restarted = script.sim.now();
    script.start_all(&THREE);
    let warnings = script.sim.warnings();
    let says_so = |(_, text): &&(NodeId, String)| text.contains("no election for the next 3.0 s");
    assert_eq!(warnings.iter().filter(says_so).count(), 2, "{warnings:?}");
    script.write(&THREE, 1..2);
    assert!(script.sim.now().since(restarted) > 3 * SECOND);

    // The long promises have run out by now.
    script.start_all(&THREE);
    assert_eq!(script.sim.warnings(), warnings);
}
