//! Any directory on which a replica starts can be rebuilt, and one that lacks a file is refused or safe.

use std::cell::Cell;
use std::rc::Rc;

use depfast::NodeId;
use testkit::sim::operator::Script;
use testkit::sim::{ask, client_address, stored_number};

use super::operator::Program;
use super::scene::millis;

const THREE: [u32; 3] = [1, 2, 3];

fn three(seed: u64) -> Script<Program> {
    let script = Script::founded(seed, Program::USUAL, &THREE, |_| {});
    script.write(&THREE, 0..100);
    script
}

#[test]
fn a_pilot_that_came_back_alone_is_rebuilt() {
    let script = three(1);
    script.kill(&THREE);
    script.start(1, &THREE);
    script.sim.run_for(millis(500));
    script.kill(&[1]);
    script.rebuild(&[1], &THREE);
    script.start_all(&THREE);
    assert_eq!(script.missing(&THREE, 0..100), 0);
}

#[test]
fn every_directory_is_rebuilt_after_a_pilot_has_paused_under_load() {
    for seed in 0..24 {
        let (script, acknowledged) = (three(seed), Rc::new(Cell::new(0)));
        for id in THREE.repeat(4) {
            let stream = script.sim.connect(&client_address(NodeId(id))).unwrap();
            let acknowledged = Rc::clone(&acknowledged);
            script.sim.env().spawn(async move {
                while let Some(Ok(count)) = ask(&stream, &["INCR", "n"])
                    .await
                    .map(|reply| reply.parse())
                {
                    acknowledged.set(acknowledged.get().max(count));
                }
            });
        }
        script.sim.run_for(millis(10));
        script.sim.pause(NodeId(2), millis(50));
        script.sim.run_for(millis(50) + millis(seed) / 10);
        script.kill(&THREE);
        for id in THREE {
            assert!(script.rebuild(&[id], &[]).store.len() > 100);
            let others = Vec::from_iter(THREE.into_iter().filter(|other| *other != id));
            let count = stored_number(&script.rebuild(&others, &[]).store, "n").unwrap();
            // Each client has at most one increment in flight.
            assert!(
                (acknowledged.get()..=acknowledged.get() + 12).contains(&count),
                "{seed}: {count} for {acknowledged:?}"
            );
        }
    }
}

#[test]
fn writes_after_a_gap_are_kept() {
    let script = three(1);
    script.kill(&[3]);
    script.write(&[1], 100..110);
    let session = script.sim.connect(&client_address(NodeId(1))).unwrap();
    session.try_write(b"DF.SESSION 7\r\n").unwrap();
    script.sim.run_for(millis(10));
    // Member 3 then hears of new entries, but cannot ask for those that it has missed.
    script.start(3, &THREE);
    script.sim.run_for(millis(10));
    script.sim.cut(NodeId(3), NodeId(1));
    script.sim.cut(NodeId(3), NodeId(2));
    session.try_write(b"DF.DO 1 INCR session\r\n").unwrap();
    let plain = script.sim.connect(&client_address(NodeId(1))).unwrap();
    plain.try_write(b"INCR plain\r\nINCR plain\r\n").unwrap();
    script.write(&[1], 110..120);
    let salvage = script.rebuild(&[3], &[]);
    let counters = ["session", "plain"].map(|key| stored_number(&salvage.store, key));
    assert!(salvage.gaps >= 10, "{salvage:?}");
    assert_eq!((salvage.store.len(), counters), (112, [Some(1), Some(2)]));
}

#[test]
fn a_log_without_its_owner_file_still_knows_its_members() {
    let script = three(1);
    script.remove(1, |name| name == "copilot.owner");
    script.start(1, &[1, 2, 3, 4, 5]);
    assert!(script.stop_message(1).contains("names the members 1, 2, 3"));
    script.run(1, script.line(4, &[2, 3, 4]));
    assert!(script.stop_message(1).contains("belongs to replica 1"));
    script.start(1, &THREE);
    assert_eq!(script.missing(&[1], 0..100), 0);
}

#[test]
fn a_log_from_before_a_compaction_is_refused() {
    let script = three(1);
    script.sim.copy_files(NodeId(1), NodeId(9), |_| true);
    script.write(&THREE, 0..1000);
    script
        .sim
        .copy_files(NodeId(9), NodeId(1), |name| name == "copilot.log");
    script.start(1, &THREE);
    assert!(
        script
            .stop_message(1)
            .contains("older than the other files")
    );
}

#[test]
fn a_replacement_says_whom_it_waits_for() {
    let script = three(1);
    script.kill(&[2]);
    script.remove(3, |_| true);
    let mut line = script.line(3, &THREE);
    line.is_newcomer = true;
    script.run(3, line);
    script.sim.run_for(millis(7000));
    let warnings = script.sim.warnings();
    assert!(
        warnings
            .iter()
            .any(|(_, text)| text.contains("and member 2 has not")),
        "{warnings:?}"
    );
}

#[test]
fn a_backup_beside_a_survivor_with_a_gap_costs_no_write() {
    let script = three(1);
    script.sim.copy_files(NodeId(1), NodeId(9), |_| true);
    script.kill(&[3]);
    script.write(&[1], 100..110);
    script.start(3, &THREE);
    script.sim.run_for(millis(10));
    script.sim.cut(NodeId(3), NodeId(1));
    script.sim.cut(NodeId(3), NodeId(2));
    let stream = script.sim.connect(&client_address(NodeId(1))).unwrap();
    stream.try_write(&b"INCR n\r\n".repeat(150)).unwrap();
    script.sim.run_for(millis(300));
    assert_eq!(script.ask(1, "GET n"), "150");
    for from in [&[3][..], &[3, 9], &[9, 3]] {
        let salvage = script.rebuild(from, &[]);
        assert!(salvage.gaps > 0, "{from:?}");
        assert_eq!(stored_number(&salvage.store, "n"), Some(150), "{from:?}");
    }
}

#[test]
fn backups_of_a_majority_do_not_hide_the_votes_of_a_survivor() {
    for survivor in THREE {
        let script = three(1);
        let others = THREE.into_iter().filter(|id| *id != survivor);
        for (id, backup) in others.zip([8, 9]) {
            script.sim.copy_files(NodeId(id), NodeId(backup), |_| true);
        }
        assert_eq!(script.ask(survivor, "SET last 1"), "OK");
        script.sim.run_for(millis(2));
        script.kill(&THREE);
        for from in [&[survivor][..], &[8, 9, survivor]] {
            let store = &script.rebuild(from, &[]).store;
            assert_eq!(stored_number(store, "last"), Some(1), "{from:?}");
        }
    }
}

#[test]
fn a_proposal_that_the_group_has_dropped_undoes_no_write_or_deletion() {
    let script = three(1);
    script.sim.partition(&[NodeId(1)]);
    let stream = script.sim.connect(&client_address(NodeId(1))).unwrap();
    stream.try_write(b"MSET 100 1 other 1\r\n").unwrap();
    script.sim.run_for(millis(50));
    script.kill(&[1]);
    script.write(&[2], 100..101);
    script.ask(2, "SET other 2");
    assert_eq!(script.ask(2, "DEL other"), "1");
    script.sim.run_for(millis(2000));
    let values = |from: &[u32]| {
        let store = &script.rebuild(from, &[]).store;
        ["100", "other"].map(|key| stored_number(store, key))
    };
    assert_eq!(values(&[1]), [Some(1), Some(1)]);
    assert_eq!(values(&[1, 2]), [Some(100), None]);
    assert_eq!(script.rebuild(&[1, 2], &[]).dropped, 1);
}

#[test]
fn a_log_of_another_group_is_refused() {
    let script = three(1);
    script.kill(&THREE);
    script.sim.copy_files(NodeId(1), NodeId(9), |_| true);
    script.rebuild(&[1], &THREE);
    script.start_all(&THREE);
    script.write(&THREE, 100..110);
    script
        .sim
        .copy_files(NodeId(9), NodeId(1), |name| name == "copilot.log");
    script.start(1, &THREE);
    let said = script.stop_message(1);
    assert!(said.contains("does not belong to the same log"), "{said}");
}
