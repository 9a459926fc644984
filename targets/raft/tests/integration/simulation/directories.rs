//! Slips with one file or one member are refused or harmless.

use std::time::Duration;

use depfast::NodeId;
use depfast::sim::DiskFault;
use depfast_raft::Mutation;
use testkit::sim::operator::Script;

use super::operator::Program;

const SECOND: Duration = Duration::from_secs(1);
pub(crate) const THREE: [u32; 3] = [1, 2, 3];

/// Returns a group of three that has the keys up to 100, and in which member 1 leads.
pub(crate) fn three() -> Script<Program> {
    let script = Script::founded(1, Program::USUAL, &THREE, |_| {});
    script.write(&THREE, 0..100);
    lead(&script, 1, &THREE);
    script
}

fn lead(script: &Script<Program>, id: u32, machines: &[u32]) {
    script.ask(script.leader(machines), &format!("DF.TRANSFER {id}"));
    script.leader(&[id]);
}

#[test]
fn a_founder_refuses_other_members_with_or_without_its_owner_file() {
    let script = three();
    for _ in 0..2 {
        for members in [&[2][..], &[1, 2], &[1, 2, 3, 4]] {
            script.start(2, members);
            let said = script.stop_message(2);
            assert!(
                said.contains("the members 1, 2, 3") && !said.contains("remove"),
                "{said}"
            );
        }
        script.run(2, script.line(4, &[4]));
        assert!(script.stop_message(2).contains("belongs to replica 2"));
        script.remove(2, |name| name == "raft.owner");
    }
    script.join(2, 2);
    assert!(script.stop_message(2).contains("belongs to a founder"));
    script.start(2, &THREE);
    script.kill(&[3]);
    assert_eq!(script.missing(&[1, 2], 0..100), 0);
}

#[test]
fn a_command_stays_valid_when_the_members_change() {
    let mut script = three();
    script.program.snapshot_bytes = 256;
    script.join(4, 4);
    assert_eq!(script.add(1, 4, 4), "OK");
    let four = [1, 2, 3, 4];
    script.start(2, &four);
    script.join(5, 5);
    assert_eq!(script.add(1, 5, 5), "OK");
    script.write(&[1], 100..400);
    for (members, is_accepted) in [
        (&four[..], true),
        (&[1, 2, 3, 4, 5], true),
        (&THREE, true),
        (&[1, 2, 3, 4, 5, 6], false),
        (&four, false),
    ] {
        script.start(2, members);
        let said = script.stop_message(2);
        assert_eq!(said.is_empty(), is_accepted, "{members:?}: {said}");
    }
    assert!(
        script
            .stop_message(2)
            .contains("the members 1, 2, 3, 4, 5,")
    );
}

#[test]
fn an_older_log_is_refused_although_it_was_never_idle() {
    let script = three();
    script.sim.copy_files(NodeId(2), NodeId(9), |_| true);
    for _ in 0..20 {
        assert_eq!(script.ask(1, "SET k v"), "OK");
        script.sim.run_for(SECOND / 100);
    }
    script
        .sim
        .copy_files(NodeId(9), NodeId(2), |name| name == "0000000001.log");
    script.start(2, &THREE);
    assert!(script.stop_message(2).contains("the log is damaged"));
}

/// Returns a group like [`three`] whose members take snapshots often.
pub(crate) fn three_with_snapshots() -> Script<Program> {
    let mut program = Program::USUAL;
    program.snapshot_bytes = 2 << 10;
    let script = Script::founded(1, program, &THREE, |_| {});
    script.write(&THREE, 0..100);
    script
}

#[test]
fn each_file_of_another_member_is_refused() {
    for file in ["snapshot", "raft.end", "0000000001.log", "0000000002.log"] {
        let script = three_with_snapshots();
        script
            .sim
            .copy_files(NodeId(3), NodeId(2), |name| name == file);
        script.start(2, &THREE);
        let said = script.stop_message(2);
        assert!(said.contains(file) && said.contains("were mixed"), "{said}");
    }
}

#[test]
fn a_snapshot_reveals_an_earlier_log() {
    let script = three_with_snapshots();
    script.sim.copy_files(NodeId(2), NodeId(9), |_| true);
    script.write(&THREE, 100..300);
    script
        .sim
        .copy_files(NodeId(9), NodeId(2), |name| name != "snapshot");
    script.start(2, &THREE);
    assert!(script.stop_message(2).contains("the log is damaged"));
}

#[test]
fn a_removal_is_refused_if_the_new_majority_needs_a_full_disk() {
    let script = three();
    script.sim.set_disk_fault(NodeId(3), DiskFault::Full);
    while !script.ask(3, "INFO").contains("disk_full:1") {
        script.write(&[1], 0..100);
    }
    assert!(
        script
            .ask(1, "DF.MEMBER REMOVE 2")
            .contains("cannot store this change")
    );
    assert_eq!(script.ask(1, "DF.MEMBER REMOVE 3"), "OK");
    script.write(&[1], 0..1);
}

#[test]
fn a_removed_member_that_still_runs_does_not_stop_a_newcomer() {
    let script = three();
    script.join(4, 4);
    assert_eq!(script.add(1, 4, 4), "OK");
    assert_eq!(script.ask(1, "DF.MEMBER REMOVE 3"), "OK");
    script.remove(2, |_| true);
    assert_eq!(script.ask(1, "DF.MEMBER REMOVE 2"), "OK");
    script.join(2, 2);
    script.sim.run_for(2 * SECOND);
    assert_eq!(script.stop_message(2), "");
    assert_eq!(script.add(1, 2, 2), "OK");
    script.kill(&[1]);
    assert_eq!(script.missing(&[2, 4], 0..100), 0);
}

#[test]
fn a_leader_with_an_old_command_does_not_pass_on_its_addresses() {
    for (mutation, address) in [
        (None, "n4:7000"),
        (Some(Mutation::PassOnAnyAddress), "n3:7000"),
    ] {
        let mut script = three();
        script.kill(&[3]);
        assert_eq!(script.ask(1, "DF.MEMBER REMOVE 3"), "OK");
        script.join(3, 4);
        assert_eq!(script.add(1, 3, 4), "OK");
        script.program.mutation = mutation;
        script.start(1, &THREE);
        script.sim.run_for(2 * SECOND);
        lead(&script, 1, &[1, 2, 4]);
        script.join(5, 5);
        assert_eq!(script.add(1, 5, 5), "OK");
        let listed = script.ask(2, "DF.MEMBER LIST");
        assert!(listed.contains(address), "{listed}");
    }
}
