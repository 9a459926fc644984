//! Tests that the FUSE layer forwards operations correctly and delays the right ones.

use std::fs::{self, File, OpenOptions};
use std::io::{Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use depbench_faults::{
    DiskDelay, Effect, Fault, FaultContext, HelperProgram, LatencyLayer, residue,
};

use crate::common::{
    self, Rig, has_cgroups, in_a_mount_namespace, is_root_with, judged, kind, probe_until, refusal,
    until_confirmed, value, wait_for, with_disks, writing,
};

/// Returns whether the test can mount a FUSE file system.
fn has_fuse(test: &str) -> bool {
    is_root_with(test, |facts| &facts.fuse)
}

/// Runs `test` in a private mount namespace, if FUSE is available.
fn with_fuse(name: &str, test: impl FnOnce() + Send) {
    if has_fuse(name) {
        in_a_mount_namespace(test);
    }
}

/// A directory of ours with a layer over it.
fn layered(rig: &Rig) -> (LatencyLayer, PathBuf) {
    let dir = rig.disk_dir().join("depbench-data");
    fs::create_dir(&dir).unwrap();
    let context = rig.context();
    let (group, journal) = (context.cgroup.as_ref(), &context.journal);
    let layer = LatencyLayer::mount(&dir, group, journal, &context.helper);
    (layer.unwrap(), dir)
}

/// A fault on a node whose data has this layer.
fn prepare(rig: &Rig, layer: &LatencyLayer, text: &str) -> Fault {
    let context = FaultContext {
        latency: Some(DiskDelay::Layer(layer.clone())),
        ..rig.context()
    };
    Fault::prepare(&kind(text), &context).unwrap()
}

/// The `dd` options for a server that syncs, and so is affected by a delay.
const SYNCING: &str = "bs=4096 count=4 conv=notrunc,fsync";

/// Whether a process lives in a mount namespace that has `dir` mounted.
fn has_mounted(process: &str, dir: &Path) -> bool {
    let mounts = fs::read_to_string(format!("/proc/{process}/mountinfo"));
    mounts.unwrap_or_default().contains(dir.to_str().unwrap())
}

fn is_mounted(dir: &Path) -> bool {
    has_mounted("thread-self", dir)
}

#[test]
fn file_operations_pass_through_the_layer_unchanged() {
    with_fuse("files through the layer", || {
        let rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        assert!(is_mounted(&dir));

        // Write, read back, extend and truncate a file, and check its size.
        let path = dir.join("log");
        let mut log = OpenOptions::new()
            .read(true)
            .append(true)
            .create_new(true)
            .mode(0o640)
            .open(&path)
            .unwrap();
        let block: Vec<u8> = (0..300_000).map(|n| (n % 251) as u8).collect();
        log.write_all(&block).unwrap();
        log.write_all(b"tail").unwrap();
        log.sync_data().unwrap();
        log.sync_all().unwrap();
        log.seek(SeekFrom::Start(0)).unwrap();
        let mut back = Vec::new();
        log.read_to_end(&mut back).unwrap();
        assert!(back[..300_000] == block && &back[300_000..] == b"tail");
        let meta = fs::metadata(&path).unwrap();
        assert_eq!((meta.len(), meta.mode() & 0o7777), (300_004, 0o640));
        log.set_len(10).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().len(), 10);
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o7777, 0o600);

        // Rename an open file over another one, and then unlink it.
        fs::write(dir.join("other"), "old").unwrap();
        fs::rename(&path, dir.join("other")).unwrap();
        assert_eq!(fs::read(dir.join("other")).unwrap(), block[..10]);
        fs::remove_file(dir.join("other")).unwrap();
        let mut ten = [0; 10];
        log.read_exact_at(&mut ten, 0).unwrap();
        assert_eq!(ten, block[..10]);
        drop(log);

        // Preallocate a file, write into its middle, and sync it and its directory.
        let wal = File::create(dir.join("wal")).unwrap();
        nix::fcntl::fallocate(&wal, nix::fcntl::FallocateFlags::empty(), 0, 1 << 20).unwrap();
        wal.write_all_at(b"middle", 1000).unwrap();
        wal.sync_data().unwrap();
        File::open(&dir).unwrap().sync_all().unwrap();
        assert_eq!(wal.metadata().unwrap().len(), 1 << 20);

        // Check exclusive creation, links, and the removal of a non-empty directory.
        let error = OpenOptions::new()
            .write(true)
            .create_new(true)
            .open(dir.join("wal"));
        assert_eq!(error.unwrap_err().kind(), std::io::ErrorKind::AlreadyExists);
        symlink("wal", dir.join("link")).unwrap();
        assert_eq!(fs::read_link(dir.join("link")).unwrap(), Path::new("wal"));
        assert_eq!(fs::metadata(dir.join("link")).unwrap().len(), 1 << 20);
        fs::hard_link(dir.join("wal"), dir.join("twin")).unwrap();
        assert_eq!(fs::metadata(dir.join("twin")).unwrap().nlink(), 2);
        fs::create_dir_all(dir.join("deep/er")).unwrap();
        for number in 0..300 {
            fs::write(dir.join("deep/er").join(number.to_string()), "x").unwrap();
        }
        assert_eq!(fs::read_dir(dir.join("deep/er")).unwrap().count(), 300);
        let error = fs::remove_dir(dir.join("deep")).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::DirectoryNotEmpty);
        fs::remove_dir_all(dir.join("deep")).unwrap();

        layer.unmount().unwrap();
        assert!(!is_mounted(&dir));
        // All changes have reached the underlying directory.
        let mut names: Vec<_> = fs::read_dir(&dir)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        assert_eq!(names, ["link", "twin", "wal"]);
        let mut middle = [0; 6];
        File::open(dir.join("twin"))
            .unwrap()
            .read_exact_at(&mut middle, 1000)
            .unwrap();
        assert_eq!(&middle, b"middle");
        assert_eq!(rig.applied(), 0);
    });
}

/// A server that runs a Python script in the layer's directory.
fn python(layer: &LatencyLayer, script: &str, argument: &str) -> Command {
    let mut command = Command::new("python3");
    command
        .args(["-c", script, argument])
        .current_dir(layer.dir());
    layer.intercept_syncs(&mut command);
    command
}

const DURABLE_WRITES: &str = include_str!("disk_latency/durable_writes.py");

#[test]
fn every_way_to_sync_is_delayed_once_or_reported() {
    if !has_fuse("ways to sync") {
        return;
    }
    // On a shared disk, `syncfs` would wait for the writes of other programs.
    with_disks("ways to sync", || {
        let mut rig = Rig::with_disk(1.0);
        let (layer, _) = layered(&rig);
        rig.serve(common::idle());
        let mut fault = prepare(&rig, &layer, "{disk.latency: {delay: 1ms}}");
        // Each way is used three times.
        for (way, delayed, undelayed) in [
            ("plain", 0, 0),
            ("fsync", 3, 0),
            ("fdatasync", 3, 0),
            ("directory", 3, 0),
            ("O_SYNC", 3, 0),
            ("O_DSYNC", 3, 0),
            ("RWF_SYNC", 3, 0),
            ("RWF_DSYNC", 3, 0),
            ("syncfs", 3, 0),
            ("msync", 3, 0),
            ("O_DIRECT O_DSYNC", 3, 0),
            ("O_DIRECT fdatasync", 3, 0),
            ("aio_fsync", 3, 0),
            ("O_DIRECT O_DSYNC aio_write", 3, 0),
            ("uring_fsync", 3, 0),
            ("O_DSYNC uring_write", 3, 0),
            ("O_DIRECT O_DSYNC uring_write", 3, 0),
            ("sync_file_range", 0, 3),
            ("elsewhere", 0, 3),
            // A sync may still follow the last write.
            ("O_DIRECT", 0, 2),
            ("O_DIRECT aio_write", 0, 2),
        ] {
            fault.inject().unwrap();
            assert!(
                python(&layer, DURABLE_WRITES, way)
                    .status()
                    .unwrap()
                    .success(),
                "{way}"
            );
            let during = fault.probe_passively(Duration::ZERO).unwrap();
            let counts =
                ["delayed_operations", "undelayed_syncs"].map(|probe| value(&during, probe) as u64);
            assert_eq!(counts, [delayed, undelayed], "{way}");
            let effect = judged(&fault, &[], &during).to_string();
            assert_eq!(
                effect.contains("cannot delay"),
                undelayed > 0,
                "{way}: {effect}"
            );
            fault.clear().unwrap();
        }
        // `sync` would flush the whole machine, so its caller is killed while it is held.
        fault = prepare(&rig, &layer, "{disk.stall: {files: '*.wal'}}");
        fault.inject().unwrap();
        let mut server = python(&layer, DURABLE_WRITES, "sync").spawn().unwrap();
        wait_for("a stalled sync", || {
            value(
                &fault.probe_passively(Duration::ZERO).unwrap(),
                "delayed_operations",
            ) == 1.0
        });
        server.kill().unwrap();
        assert_eq!(server.wait().unwrap().code(), None);
        drop(fault);
        layer.unmount().unwrap();
    });
}

#[test]
fn a_refused_filter_is_reported_when_writes_lack_a_sync() {
    with_fuse("refused filter", || {
        let mut rig = Rig::bare();
        let (layer, _) = layered(&rig);
        rig.serve(common::idle());
        let mut fault = prepare(&rig, &layer, "{disk.latency: {delay: 1ms}}");
        fault.inject().unwrap();
        assert!(
            python(&layer, DURABLE_WRITES, "fsync")
                .status()
                .unwrap()
                .success()
        );
        wait_for("a doubt about the fault", || {
            let mut server = python(&layer, DURABLE_WRITES, "plain");
            // The kernel refuses a second filter with a listener, as an old one refuses the first.
            layer.intercept_syncs(&mut server);
            assert!(server.status().unwrap().success());
            let during = fault.probe_passively(Duration::ZERO).unwrap();
            matches!(judged(&fault, &[], &during), Effect::Unproven { .. })
        });
        drop(fault);
        layer.unmount().unwrap();
    });
}

#[test]
fn a_stalled_sync_blocks_neither_writes_nor_other_syncs_of_its_file() {
    with_fuse("writes beside a stalled sync", || {
        let mut rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        rig.serve(common::idle());
        let mut fault = prepare(&rig, &layer, "{disk.stall: {}}");
        fault.inject().unwrap();
        // Each of them writes to the same file before it syncs.
        let servers = [1.0, 2.0].map(|stalled| {
            let server = python(&layer, DURABLE_WRITES, "fsync").spawn().unwrap();
            wait_for("a stalled sync", || {
                value(
                    &fault.probe_passively(Duration::ZERO).unwrap(),
                    "delayed_operations",
                ) >= stalled
            });
            server
        });
        fs::write(dir.join("fsync"), "more").unwrap();
        drop(fault);
        for mut server in servers {
            assert!(server.wait().unwrap().success());
        }
        layer.unmount().unwrap();
    });
}

#[test]
fn attributes_users_and_names_behave_as_on_the_disk_below() {
    with_fuse("semantics of the layer", || {
        let rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        for place in [rig.disk_dir(), dir] {
            let mut script = python(&layer, include_str!("disk_latency/semantics.py"), "checks");
            assert!(
                script.current_dir(&place).status().unwrap().success(),
                "{place:?}"
            );
        }
        layer.unmount().unwrap();
    });
}

#[test]
fn files_outnumber_the_descriptors_of_the_layer() {
    with_fuse("many files", || {
        let rig = Rig::bare();
        let dir = rig.disk_dir().join("depbench-data");
        fs::create_dir(&dir).unwrap();
        let limited = HelperProgram::new(
            "prlimit",
            [
                "--nofile=100".into(),
                common::example("fault_helper").into(),
            ],
        );
        let layer = LatencyLayer::mount(&dir, None, &rig.journal, &limited).unwrap();
        let mut handles = Vec::new();
        for number in 0..200 {
            let folder = dir.join(number.to_string());
            fs::create_dir(&folder).unwrap();
            fs::write(dir.join("new"), [number]).unwrap();
            fs::hard_link(dir.join("new"), folder.join("key")).unwrap();
            fs::remove_file(dir.join("new")).unwrap();
            handles.push(File::open(dir.join("0/key")).unwrap());
        }
        for number in 0..200 {
            assert_eq!(
                fs::read(dir.join(format!("{number}/key"))).unwrap(),
                [number]
            );
        }
        drop(handles);
        layer.unmount().unwrap();
    });
}

#[test]
fn delays_syncs_while_the_fault_is_active() {
    with_fuse("disk.latency", || {
        let mut rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        rig.serve(writing(&dir.join("wal"), SYNCING));
        let text = "{disk.latency: {delay: 30ms}}";
        let mut fault = prepare(&rig, &layer, text);
        std::thread::sleep(Duration::from_millis(300));
        let before = fault.probe().unwrap();
        println!("{}", fault.inject().unwrap().detail);
        let during = probe_until(&mut fault, "a delay", |during| {
            value(during, "delayed_operations") > 0.0
        });
        assert!(value(&during, "synced_write") >= 30.0);
        assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
        fault.clear().unwrap();
        // Operations that were in progress may still be counted, but later ones are not.
        wait_for("an end of the delays", || {
            let mut again = prepare(&rig, &layer, text);
            std::thread::sleep(Duration::from_millis(300));
            residue(fault.kind(), &before, &again.probe().unwrap()).is_none()
        });
        rig.servers.clear();
        drop(fault);
        layer.unmount().unwrap();
    });
}

#[test]
fn a_stall_holds_the_chosen_files_until_it_is_cleared_and_spares_the_others() {
    // This exceeds the number of the layer's threads.
    const WRITERS: u8 = 50;
    with_fuse("disk.stall", || {
        let mut rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        rig.serve(common::idle());
        let mut fault = prepare(&rig, &layer, "{disk.stall: {files: '*.wal'}}");
        let before = fault.probe().unwrap();
        fault.inject().unwrap();
        File::create(dir.join("other")).unwrap().sync_all().unwrap();
        let missed = fault.probe().unwrap();
        let missed = judged(&fault, &before, &missed).to_string();
        assert!(missed.contains("a file that matches `*.wal`"), "{missed}");
        let writers = Vec::from_iter((0..WRITERS).map(|number| {
            // Servers prepare a log under another name, and keep it open.
            let file = File::create(dir.join("next.tmp")).unwrap();
            fs::rename(dir.join("next.tmp"), dir.join(format!("{number}.wal"))).unwrap();
            std::thread::spawn(move || file.sync_all())
        }));
        let during = probe_until(&mut fault, "all writers", |during| {
            value(during, "delayed_operations") >= f64::from(WRITERS)
        });
        assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
        File::create(dir.join("other")).unwrap().sync_all().unwrap();
        assert!(!writers.iter().any(std::thread::JoinHandle::is_finished));
        fault.clear().unwrap();
        for writer in writers {
            writer.join().unwrap().unwrap();
        }
        let after = fault.probe().unwrap();
        assert_eq!(residue(fault.kind(), &before, &after), None);
        drop(fault);
        layer.unmount().unwrap();
    });
}

#[test]
fn only_every_third_sync_is_delayed() {
    with_fuse("disk.latency of every third sync", || {
        let mut rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        rig.serve(common::idle());
        let mut fault = prepare(&rig, &layer, "{disk.latency: {delay: 20ms, every: 3}}");
        let before = fault.probe().unwrap();
        fault.inject().unwrap();
        for _ in 0..10 {
            File::create(dir.join("log")).unwrap().sync_all().unwrap();
        }
        let during = fault.probe().unwrap();
        assert_eq!(
            ["delayed_operations", "skipped_operations"].map(|probe| value(&during, probe) as u64),
            [3, 7]
        );
        assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
        drop(fault);
        layer.unmount().unwrap();
    });
}

#[test]
fn a_delay_of_seconds_is_measured_and_affects_new_processes() {
    with_fuse("disk.latency of seconds", || {
        let mut rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        rig.serve(common::idle());
        let mut fault = prepare(&rig, &layer, "{disk.latency: {delay: 2s}}");
        let before = fault.probe().unwrap();
        fault.inject().unwrap();
        rig.serve(writing(&dir.join("wal"), SYNCING));
        let during = probe_until(&mut fault, "a sync of who came later", |during| {
            value(during, "delayed_operations") > 0.0
        });
        assert!(value(&during, "synced_write") >= 2000.0, "{during:?}");
        assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
        // A probe that has no time for a complete write does not count against the fault.
        let short = fault.probe_within(Duration::ZERO).unwrap();
        assert!(value(&short, "pending_write") > 0.0, "{short:?}");
        let unproven = judged(&fault, &before, &short);
        assert!(matches!(unproven, Effect::Unproven { .. }), "{unproven}");
        rig.servers.clear();
        drop(fault);
        layer.unmount().unwrap();
    });
}

#[test]
fn delays_reads_and_writes_only_when_all_operations_are_selected() {
    with_fuse("disk.latency on all", || {
        let mut rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        rig.serve(common::idle());
        let file = File::create(dir.join("data")).unwrap();
        let mut injected = Vec::new();
        for text in [
            "{disk.latency: {delay: 20ms}}",
            "{disk.latency: {delay: 20ms, on: all}}",
        ] {
            let mut fault = prepare(&rig, &layer, text);
            fault.inject().unwrap();
            let start = Instant::now();
            file.write_all_at(b"x", 0).unwrap();
            let took = start.elapsed();
            let count = value(&fault.probe().unwrap(), "delayed_operations");
            injected.push((took, count));
        }
        // A lower bound on the time holds even on a busy machine. The count shows that the first operation was not
        // delayed.
        assert_eq!(injected[0].1, 0.0, "{injected:?}");
        assert!(injected[1].0 >= Duration::from_millis(20), "{injected:?}");
        assert!(injected[1].1 >= 1.0, "{injected:?}");
        drop(file);
        layer.unmount().unwrap();
    });
}

#[test]
fn io_through_the_layer_is_charged_to_the_server() {
    let test = "charged through the layer";
    if !has_fuse(test) {
        return;
    }
    with_disks(test, || {
        let mut rig = Rig::with_disk(1.0);
        let (layer, dir) = layered(&rig);
        let options = "bs=4096 count=16 conv=notrunc oflag=dsync";
        rig.serve(writing(&dir.join("wal"), options));
        let mut fault = prepare(&rig, &layer, "{disk.throughput: {rate: 64KB/s}}");
        std::thread::sleep(Duration::from_millis(300));
        let before = fault.probe().unwrap();
        fault.inject().unwrap();
        // The allowance that accumulated earlier is spent in one burst.
        until_confirmed(&mut fault, &before, |during| {
            (1.0..64e3 * 1.25).contains(&value(during, "disk_write_rate"))
        });
        drop(fault);
        rig.servers.clear();
        layer.unmount().unwrap();
    });
}

#[test]
fn unmounts_a_layer_whose_helper_was_killed() {
    if !has_fuse("killed layer") || !has_cgroups("killed layer") {
        return;
    }
    in_a_mount_namespace(|| {
        let rig = Rig::bare();
        let (layer, dir) = layered(&rig);
        let tree = node::procfs::ProcessTree::under(std::process::id() as i32).unwrap();
        let processes = tree.processes.iter().map(|sample| sample.process);
        let layers = processes.filter(|process| {
            let line = fs::read_to_string(format!("/proc/{}/cmdline", process.pid));
            let is_layer = line.is_ok_and(|line| line.contains("latency-layer"));
            is_layer && has_mounted(&process.pid.to_string(), &dir)
        });
        let [mine] = layers.collect::<Vec<_>>()[..] else {
            panic!("there is not one layer");
        };
        mine.signal(nix::sys::signal::Signal::SIGKILL).unwrap();
        layer.unmount().unwrap();
        assert!(!is_mounted(&dir));
        assert_eq!(rig.applied(), 0);
    });
}

#[test]
fn without_the_layer_the_fault_is_refused() {
    let mut rig = Rig::bare();
    rig.serve(common::idle());
    if !has_fuse("no layer") {
        return;
    }
    let error = refusal("{disk.latency: {delay: 30ms}}", &rig.context());
    assert!(
        error.contains("must be mounted over the servers' data"),
        "{error}"
    );
    let unmountable = LatencyLayer::mount(
        Path::new("/nowhere/depbench-x"),
        None,
        &rig.journal,
        &common::helper(),
    );
    let error = unmountable.unwrap_err().to_string();
    assert!(error.contains("cannot open the directory"), "{error}");
    assert_eq!(rig.applied(), 0);
}

/// Returns the median latency of writing and syncing one block.
fn median_sync(dir: &Path) -> Duration {
    let file = File::create(dir.join("cost")).unwrap();
    file.set_len(1 << 20).unwrap();
    file.sync_all().unwrap();
    let mut times: Vec<Duration> = (0..500)
        .map(|number| {
            let start = Instant::now();
            file.write_all_at(&[7; 4096], number % 256 * 4096).unwrap();
            file.sync_data().unwrap();
            start.elapsed()
        })
        .collect();
    times.sort();
    times[times.len() / 2]
}

#[test]
#[ignore = "a measurement: prints what the layer costs at zero delay"]
fn measures_the_layers_overhead_at_zero_delay() {
    with_disks("cost of the layer", || {
        let rig = Rig::with_disk(1.0);
        let (layer, dir) = layered(&rig);
        for round in 1..=5 {
            // Measure both close together, so that noise from other machines affects them equally.
            let plain = median_sync(&rig.disk_dir());
            let through = median_sync(&dir);
            let ratio = through.as_secs_f64() / plain.as_secs_f64();
            println!(
                "round {round}: 4 KiB and fdatasync: {plain:?} without, {through:?} through the layer, ratio {ratio:.2}"
            );
        }
        layer.unmount().unwrap();
    });
}
