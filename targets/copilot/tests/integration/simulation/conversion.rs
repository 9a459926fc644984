//! The conversion of an old directory survives a crash at any step, and a second one while it is repeated.
//!
//! The pinned directories show that the old format is understood, but they are too large for thousands of crashes. So the
//! directories of a simulated group are rewritten in that format.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::{Buf, Bytes};
use depfast::NodeId;
use depfast::disk::Flush;
use depfast::disk::frame::aligned;
use depfast_copilot::Copilot;
use depfast_copilot::core::{Acceptor, ExecutedDeps, Index, PerPilot};
use depfast_copilot::roster::Roster;
use depfast_copilot::wire::Wire;
use kv::wal::{FIRST, FrameBuilder, write_checked, write_header};
use testkit::sim::operator::{Operated, Script};

use super::durable::frame;
use super::operator::Program;
use super::scene::millis;

const THREE: [u32; 3] = [1, 2, 3];
const KEYS: u64 = 20;
const LOG: &str = "copilot.log";
const END: &str = "copilot.end";
/// Unlike a pilot, this member adds nothing to its log when it restarts.
const FOLLOWER: NodeId = NodeId(3);
/// The node that keeps a copy of the follower's old directory.
const BACKUP: NodeId = NodeId(9);

/// The last releases before each change of the format.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
enum Release {
    Two,
    Five,
    Six,
}

const RELEASES: [Release; 3] = [Release::Two, Release::Five, Release::Six];

type Files = BTreeMap<String, Vec<u8>>;

fn files(script: &Script<Program>, node: NodeId) -> Files {
    let mut files = Files::new();
    script.sim.inspect_durable(node, |name, bytes| {
        files.insert(name.to_owned(), bytes.to_vec());
    });
    files
}

/// Returns a part as the release wrote it, and notes the owner that a roster names.
fn old_part(release: Release, part: &Bytes, owner: &mut Bytes) -> Option<Bytes> {
    match part[0] {
        2 => {
            let mut extra = PerPilot::<ExecutedDeps>::default().encode().len();
            if release == Release::Two {
                extra += PerPilot::<Index>::default().encode().len();
            }
            Some(part.slice(..part.len() - extra))
        }
        4 => {
            let roster = Roster::decode(part.slice(1..)).unwrap();
            *owner = write_checked(&roster.owner);
            let fields = (roster.own, roster.is_voter, roster.peers).encode();
            (release > Release::Two).then(|| [&[4], &fields[..]].concat().into())
        }
        _ => Some(part.clone()),
    }
}

fn rewrite(release: Release, files: &mut Files) {
    let log = &files[LOG];
    let (salt, mut old) = ((&log[8..]).get_u64_le(), vec![0; log.len()]);
    let mut put = |at: u64, bytes: &[u8]| old[at as usize..][..bytes.len()].copy_from_slice(bytes);
    put(0, &write_header(&[b"DFCOPLT\x01", &log[8..24]]));
    let (mut next, mut previous, mut end, mut owner) = (FIRST, 0, FIRST, Bytes::new());
    while let Some((mut body, after)) = frame(log, salt, next) {
        let mut builder = FrameBuilder::new(aligned(end), previous);
        while let Some(part) = <Bytes as Wire>::take(&mut body) {
            if let Some(part) = old_part(release, &part, &mut owner).map(|part| part.encode()) {
                builder.push(part.clone(), part.len());
            }
        }
        (next, previous, end) = (after, builder.place(), builder.end());
        put(previous, &builder.into_parts(salt).unwrap().concat());
    }
    if release == Release::Six {
        put(512, &owner);
    }
    files.insert(LOG.into(), old);
    files.remove(END);
    if release > Release::Two {
        files.insert(END.into(), write_checked(&(8_u64, (salt, end))).to_vec());
    }
}

/// A stopped group whose logs have a checkpoint and further records.
fn old_group(release: Release) -> Script<Program> {
    let script = Script::founded(1, Program::COMPACTING, &THREE, |_| {});
    script.write(&THREE, 1..KEYS);
    assert_eq!(script.ask(1, "SET 0 0"), "OK");
    script.sim.run_for(millis(2));
    script.kill(&THREE);
    for id in THREE {
        let mut old = files(&script, NodeId(id));
        assert_ne!(old[LOG][8..16], old[LOG][24..32], "the log was compacted");
        rewrite(release, &mut old);
        script.remove(id, |_| true);
        script.sim.start(NodeId(id), |env| async move {
            for (name, bytes) in old {
                let file = env.disk().open(&name).wait("old file").await.unwrap();
                let written = file.write(0, vec![bytes.into()], Flush::Data);
                written.wait("old file").await.unwrap();
            }
        });
        script.sim.run_for(millis(100));
    }
    script.sim.copy_files(FOLLOWER, BACKUP, |_| true);
    script
}

/// Runs the follower until `is_over`, cuts its power, and returns how many steps it has taken.
fn run_follower(script: &Script<Program>, mut is_over: impl FnMut(u64) -> bool) -> u64 {
    let (line, sim) = (script.line(3, &THREE), &script.sim);
    sim.start(FOLLOWER, |env| async move {
        panic!("{}", Program::COMPACTING.serve(env, line).await);
    });
    let began = sim.steps();
    assert!(sim.run_until(millis(1000), || is_over(sim.steps() - began)));
    sim.crash(FOLLOWER);
    sim.steps() - began
}

/// Starts the follower, and returns all that it must remember.
fn recovered(script: &Script<Program>) -> (Acceptor, u64, Roster) {
    let config = Program::COMPACTING.config(script.line(3, &THREE));
    let found = Rc::new(RefCell::new(None));
    let told = Rc::clone(&found);
    script.sim.start(FOLLOWER, |env| async move {
        let replica = Copilot::start(&env, &config).await.unwrap();
        let (core, digest) =
            replica.inspect(|core, machine| (core.clone(), machine.store.digest()));
        told.replace(Some((core, digest, replica.roster())));
    });
    script
        .sim
        .run_until(millis(1000), || found.borrow().is_some());
    script.kill(&[3]);
    found.take().unwrap()
}

#[test]
fn a_conversion_survives_two_crashes_at_any_steps() {
    for release in RELEASES {
        let script = old_group(release);
        let restore = || script.sim.copy_files(BACKUP, FOLLOWER, |_| true);
        let old = files(&script, BACKUP);
        let steps = run_follower(&script, |_| {
            files(&script, FOLLOWER).get(END) != old.get(END)
        });
        restore();
        let expected = recovered(&script);
        let mut unfinished = 0;
        for (first, second) in (0..=steps).flat_map(|one| (0..=steps).map(move |two| (one, two))) {
            restore();
            run_follower(&script, |taken| taken >= first);
            run_follower(&script, |taken| taken >= second);
            unfinished +=
                u32::from(files(&script, FOLLOWER).contains_key("copilot.log.unfinished"));
            let mut found = recovered(&script);
            if release == Release::Two {
                // Each conversion draws the ID that such a log lacks.
                found.2.own.id = expected.2.own.id;
            }
            assert!(found == expected, "{release:?}: {first}, {second}");
        }
        assert!(
            unfinished > 10,
            "{release:?}: {unfinished} of {steps} steps"
        );
        assert_eq!(script.rebuild(&[3], &[]).store.len() as u64, KEYS);
        script.start_all(&THREE);
        assert_eq!(script.missing(&THREE, 0..KEYS), 0, "{release:?}");
    }
}

#[test]
fn a_rebuild_takes_old_and_converted_directories_and_changes_none() {
    for release in RELEASES {
        let script = old_group(release);
        let old = files(&script, NodeId(3));
        for id in [1, 2] {
            script.start(id, &THREE);
            script.kill(&[id]);
            assert_eq!(files(&script, NodeId(id))[LOG][7], 2, "it is converted");
        }
        for from in [&[3][..], &[1, 2], &[1, 2, 3, BACKUP.0]] {
            assert!(script.rebuild(from, &[]).store.len() as u64 >= KEYS - 1);
        }
        assert!(files(&script, NodeId(3)) == old);
    }
}

#[test]
fn an_old_directory_that_is_refused_stays_as_it_is() {
    let script = old_group(Release::Six);
    script.remove(3, |name| name == "copilot.owner");
    let old = files(&script, FOLLOWER);
    script.run(3, script.line(2, &THREE));
    assert!(script.stop_message(3).contains("belongs to replica 3"));
    assert!(files(&script, FOLLOWER) == old);
}

#[test]
fn the_old_log_is_refused_in_a_converted_directory() {
    for release in RELEASES {
        let script = old_group(release);
        script.start_all(&THREE);
        script.write(&THREE, 0..1);
        script.sim.copy_files(BACKUP, FOLLOWER, |name| name == LOG);
        script.start(3, &THREE);
        let said = script.stop_message(3);
        assert!(said.contains("older than the other files"), "{said}");
    }
}
