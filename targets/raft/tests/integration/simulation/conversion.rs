//! The directory of an earlier release is converted whole, wherever the conversion and its repetition crash.
//!
//! The files in `conversion` were computed from the description of the first release's format, not by this code. The directories
//! that the releases have really written are too large to be copied after every step, and are opened by the program's tests.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use depfast::disk::Flush;
use depfast::handshake::{Identity, Incarnation};
use depfast::sim::Sim;
use depfast::wire::Wire;
use depfast::{Env, NodeId};
use depfast_raft::rebuild::OldLogs;
use depfast_raft::storage::{HardState, LogPlace};
use depfast_raft::{Config, LogIndex, Raft, Term};
use kv::wal::{Sidecar, write_checked, write_header};
use testkit::sim::operator::Script;
use testkit::sim::salvage;

use super::directories::{THREE, three_with_snapshots};
use super::operator::Program;

type Files = BTreeMap<String, Vec<u8>>;

const NODE: NodeId = NodeId(1);
const SECOND: Duration = Duration::from_secs(1);
const OLD_MAGIC: &[u8] = b"DFRAFT\x00\x01";
/// How often each write is interrupted, so that it is lost, torn and kept.
const TEARS: u64 = 6;

const OWN: Incarnation = Incarnation { id: 11, epoch: 0 };
const PEER: Incarnation = Incarnation { id: 21, epoch: 5 };

/// A snapshot of one entry, and two segments with a vote and two more entries.
fn first_release() -> Files {
    let files: [(_, &[u8]); 3] = [
        (
            "0000000001.log",
            include_bytes!("conversion/0000000001.log"),
        ),
        (
            "0000000002.log",
            include_bytes!("conversion/0000000002.log"),
        ),
        ("snapshot", include_bytes!("conversion/snapshot")),
    ];
    files
        .map(|(name, bytes)| (name.into(), bytes.into()))
        .into()
}

fn with_sidecar(mut files: Files, name: &str, value: impl Wire) -> Files {
    files.insert(name.into(), write_checked(&(0_u64, value)).into());
    files
}

/// The same log as version 0.5.0 has it, with a promise of 3 s.
fn with_identity() -> Files {
    let identity = (OWN, vec![(NodeId(2), PEER)], true, Vec::<NodeId>::new());
    let files = with_sidecar(first_release(), "raft.identity", identity);
    with_sidecar(files, "raft.promise", 3_000_000_000_u64)
}

/// Gives a member's directory the headers, the snapshot and the `raft.end` of version 0.6.0.
fn as_version_6(script: &Script<Program>, id: u32) -> Files {
    let mut files = files_of(&script.sim, NodeId(id));
    let read = async |env: Env| Sidecar::<LogPlace>::read(&env.disk(), "raft.end").await;
    let end = finish(&loaded(0, &files), read).unwrap().unwrap();
    for (name, bytes) in &mut files {
        if name == "snapshot" {
            bytes.truncate(bytes.len() - 33);
        } else if name.starts_with('0') {
            let header = write_header(&[OLD_MAGIC, &bytes[8..28]]);
            bytes[..40].copy_from_slice(&[&header[..], &[0; 8]].concat());
        }
    }
    with_sidecar(files, "raft.end", end.durable.0)
}

fn files_of(sim: &Sim, node: NodeId) -> Files {
    let mut files = Files::new();
    sim.inspect_durable(node, |name, bytes| {
        files.insert(name.into(), bytes.into());
    });
    files
}

/// Starts a process, whose result appears in the returned cell.
fn begin<T: 'static>(
    sim: &Sim,
    node: NodeId,
    main: impl AsyncFnOnce(Env) -> T + 'static,
) -> Rc<RefCell<Option<T>>> {
    let result = Rc::new(RefCell::new(None));
    let out = Rc::clone(&result);
    sim.crash(node);
    sim.start(node, |env| async move {
        out.replace(Some(main(env).await));
    });
    result
}

fn finish<T: 'static>(sim: &Sim, main: impl AsyncFnOnce(Env) -> T + 'static) -> T {
    let result = begin(sim, NODE, main);
    assert!(sim.run_until(SECOND, || result.borrow().is_some()));
    result.take().unwrap()
}

fn load(sim: &Sim, node: NodeId, files: &Files) {
    sim.copy_files(NodeId(99), node, |_| true);
    let files = files.clone();
    let done = begin(sim, node, async |env: Env| {
        for (name, bytes) in files {
            let file = env.disk().open(&name).wait("open").await.unwrap();
            let written = file.write(0, vec![Bytes::from(bytes)], Flush::Data);
            written.wait("write").await.unwrap();
        }
    });
    assert!(sim.run_until(SECOND, || done.borrow().is_some()));
}

fn loaded(seed: u64, files: &Files) -> Sim {
    let sim = Sim::new(seed);
    load(&sim, NODE, files);
    sim
}

fn config(members: &[u32]) -> Config {
    let line = Script::founded(0, Program::USUAL, &[], |_| {}).line(1, members);
    Program::USUAL.config(line)
}

/// All that a replica must find again.
#[derive(Clone, Debug, PartialEq)]
struct Found {
    hard_state: HardState,
    entries: Vec<(LogIndex, Term, Vec<u8>)>,
    store: u64,
    identity: Identity,
    has_promised: bool,
}

fn open(files: &Files, members: &[u32]) -> Result<(Found, Files), String> {
    let (sim, config) = (loaded(0, files), config(members));
    let found = finish(&sim, async move |env: Env| {
        let raft = Raft::start(&env, &config).await?;
        let mut entries = Vec::new();
        raft.inspect_log(LogIndex::ZERO, |index, term, entry| {
            entries.push((index, term, entry.unwrap().to_vec()));
        });
        std::io::Result::Ok(Found {
            hard_state: raft.hard_state(),
            entries,
            store: raft.inspect_store(kv::Store::digest),
            identity: raft.identity(),
            has_promised: false,
        })
    });
    let mut found = found.map_err(|error| error.to_string())?;
    let mut warnings = sim.warnings().into_iter();
    found.has_promised = warnings.any(|(_, text)| text.contains("no election for the next 3.0 s"));
    Ok((found, files_of(&sim, NODE)))
}

/// Runs the start of a replica until `ends`, which gets the number of steps so far, and then cuts the power.
fn run_start(seed: u64, files: &Files, mut ends: impl FnMut(u64, &Sim) -> bool) -> Files {
    let (sim, config) = (loaded(seed, files), config(&THREE));
    begin(&sim, NODE, async move |env: Env| {
        Raft::start(&env, &config).await.unwrap();
    });
    let first = sim.steps();
    assert!(sim.run_until(SECOND, || ends(sim.steps() - first, &sim)));
    sim.crash(NODE);
    files_of(&sim, NODE)
}

/// Returns the directories that a crash during or after any write of the conversion leaves.
fn interrupted(files: &Files) -> BTreeSet<Files> {
    let (mut left, mut writes, mut latest) = (BTreeSet::new(), Vec::new(), files.clone());
    run_start(0, files, |steps, sim| {
        let now = files_of(sim, NODE);
        if now != latest {
            writes.push(steps);
            left.insert(now.clone());
            latest = now;
        }
        is_converted(&latest)
    });
    for done in writes {
        left.extend((0..TEARS).map(|seed| run_start(seed, files, |steps, _| steps + 1 >= done)));
    }
    left
}

fn segments(files: &Files) -> impl Iterator<Item = &Vec<u8>> {
    let all = files.iter();
    all.filter_map(|(name, bytes)| name.starts_with('0').then_some(bytes))
}

fn is_converted(files: &Files) -> bool {
    let is_new = |bytes: &Vec<u8>| kv::wal::read_header(bytes, 40, b"DFRAFT\x00\x02").is_some();
    let old_files = ["raft.roster", "raft.identity", "raft.promise"];
    segments(files).all(is_new) && !old_files.iter().any(|name| files.contains_key(*name))
}

/// What a rebuild takes from a directory, which it must not change.
fn rebuilt(files: &Files) -> (u64, u64) {
    let sim = loaded(0, files);
    let salvage = salvage::<OldLogs>(&sim, &[NODE]).unwrap();
    assert!(files_of(&sim, NODE) == *files);
    (salvage.entries, salvage.store.digest())
}

/// Returns what the directory holds, which is the same after any two crashes, and the directories that those leave. Only an ID
/// that it lacked may differ.
fn assert_crashes_change_nothing(old: &Files, has_id: bool) -> (Found, BTreeSet<Files>) {
    let whole = open(old, &THREE).unwrap().0;
    let once = interrupted(old);
    let mut twice = BTreeSet::from_iter(once.iter().flat_map(interrupted));
    twice.extend(once.iter().cloned());
    let is_torn = |files: &Files| {
        let has = |bytes, length, magic| kv::wal::read_header(bytes, length, magic).is_some();
        segments(files)
            .any(|bytes| !has(bytes, 32, b"DFRAFT\x00\x01") && !has(bytes, 40, b"DFRAFT\x00\x02"))
    };
    assert!(
        once.len() > 8 && twice.iter().any(is_torn),
        "{}",
        once.len()
    );
    for files in &twice {
        let (mut found, converted) = open(files, &THREE).unwrap();
        assert!(is_converted(&converted));
        assert_eq!(open(&converted, &THREE).unwrap().0, found);
        if !has_id {
            found.identity.log.id = whole.identity.log.id;
        }
        assert_eq!(found, whole);
    }
    (whole, twice)
}

#[test]
fn a_log_with_a_roster_survives_any_two_crashes() {
    let old = with_sidecar(first_release(), "raft.roster", vec![NodeId(1), NodeId(3)]);
    let (found, _) = assert_crashes_change_nothing(&old, false);
    let vote = HardState {
        term: Term(3),
        voted_for: Some(NodeId(2)),
    };
    let entry = |index, bytes: &[u8]| (LogIndex(index), Term(3), bytes.to_vec());
    assert_eq!(found.hard_state, vote);
    assert_eq!(found.entries, [entry(2, b"two"), entry(3, &[b'3'; 300])]);
    assert_ne!(found.store, kv::Store::default().digest());
    assert_eq!(found.identity.log.epoch, 1);
    assert_eq!(
        found.identity.peer_logs,
        [(NodeId(3), Incarnation::default())].into()
    );
}

#[test]
fn a_log_with_an_identity_and_a_promise_survives_any_two_crashes() {
    let (found, _) = assert_crashes_change_nothing(&with_identity(), true);
    assert_eq!(found.identity.log, OWN);
    assert_eq!(found.identity.peer_logs, [(NodeId(2), PEER)].into());
    assert!(found.has_promised);
}

#[test]
fn a_log_with_a_manifest_survives_any_two_crashes() {
    let script = three_with_snapshots();
    script.kill(&THREE);
    let before = open(&files_of(&script.sim, NODE), &THREE).unwrap().0;
    let old = as_version_6(&script, 1);
    let (found, left) = assert_crashes_change_nothing(&old, true);
    assert_eq!(found, before);
    let salvaged = rebuilt(&files_of(&script.sim, NODE));
    assert!(
        left.iter()
            .chain([&old])
            .all(|files| rebuilt(files) == salvaged)
    );
}

#[test]
fn a_converted_group_serves_its_writes() {
    let script = three_with_snapshots();
    script.kill(&THREE);
    for id in THREE {
        load(&script.sim, NodeId(id), &as_version_6(&script, id));
    }
    for round in 1..3 {
        script.start_all(&THREE);
        assert_eq!(script.missing(&THREE, 0..round * 100), 0);
        script.write(&THREE, round * 100..(round + 1) * 100);
    }
}

#[test]
fn old_files_are_not_mixed_with_new_ones() {
    let script = three_with_snapshots();
    script.kill(&THREE);
    let (old, new) = (as_version_6(&script, 1), files_of(&script.sim, NODE));
    for name in ["snapshot", "0000000001.log", "0000000002.log"] {
        for (whole, other) in [(&old, &new), (&new, &old)] {
            let mut mixed = whole.clone();
            mixed.insert(name.into(), other[name].clone());
            let said = open(&mixed, &THREE).unwrap_err();
            assert!(said.contains("copy all its files again"), "{name}: {said}");
        }
    }
}

#[test]
fn an_old_log_needs_the_peers_that_it_has_met() {
    let mut old = with_identity();
    old.remove("snapshot");
    let said = open(&old, &[1]).unwrap_err();
    assert!(said.contains("names the members 2"), "{said}");
    open(&old, &THREE).unwrap();
}
