//! Tests the settings that name a machine's network interface, its block device, and a disk to format.

use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

use results::RunDir;

use super::QUIET;
use super::hosts::Hosts;
use crate::support::leftovers::{pids, texts};
use crate::support::{enter_private_mount_namespace, skip, wait_until};

#[test]
fn reports_a_missing_interface_or_device() {
    let Some(hosts) = Hosts::up(2) else { return };
    for (fields, part) in [
        (
            "interface: eth7",
            "there is no interface `eth7`, only eth0, eth1, lo",
        ),
        (
            "device: /dev/null",
            "/dev/null is not a block device; the block devices are: ",
        ),
        (
            "prepare: {mkfs: {device: /dev/null}}",
            "/dev/null is not formatted: it is not a block device",
        ),
    ] {
        let file = hosts.experiment_with("absent", fields, QUIET);
        hosts.check(&file).expect(4).says(&["h1", part]);
        let mut run = vec!["run", file.to_str().unwrap()];
        if fields.starts_with("prepare") {
            run.extend(["--yes-format", "/dev/null"]);
        }
        hosts.depbench(&run).expect(4).says(&["h1", part]);
    }
    let file = hosts.experiment_with("present", "interface: eth0", QUIET);
    hosts.check(&file).expect(0);
}

/// A disk of this machine, which the hosts share.
pub(super) struct SpareDisk(String);

impl SpareDisk {
    pub(super) fn make(hosts: &Hosts) -> Option<SpareDisk> {
        let image = hosts.file("disk", "");
        let open = File::options().write(true).open(&image).unwrap();
        open.set_len(128 << 20).unwrap();
        let mut losetup = Command::new("losetup");
        let made = losetup.args(["--find", "--show"]).arg(&image).output();
        let made = made.unwrap();
        if !made.status.success() {
            let reason = format!("no loop device: {made:?}");
            skip("a spare disk", &reason);
            return None;
        }
        let name = String::from_utf8(made.stdout).unwrap();
        Some(SpareDisk(name.trim().to_owned()))
    }

    pub(super) fn name(&self) -> &str {
        &self.0
    }

    /// Returns the output of `blkid` for the disk.
    fn holds(&self) -> String {
        let told = Command::new("blkid").args(["-p", self.name()]).output();
        String::from_utf8_lossy(&told.unwrap().stdout).into_owned()
    }

    /// Returns whether the disk is mounted in any namespace. It does not open the disk, which could make a concurrent mount fail.
    fn is_mounted(&self) -> bool {
        let device = format!(" {} ", self.name());
        pids().any(|pid| texts(pid, "mountinfo").contains(&device))
    }

    fn does(&self, program: &str, arguments: &[&str]) {
        let done = Command::new(program)
            .args(arguments)
            .arg(self.name())
            .output()
            .unwrap();
        assert!(done.status.success(), "{program}: {done:?}");
    }
}

impl Drop for SpareDisk {
    fn drop(&mut self) {
        let mut losetup = Command::new("losetup");
        let _detached = losetup.args(["--detach", self.name()]).status();
    }
}

#[test]
fn a_disk_is_formatted_only_if_that_is_confirmed_and_nothing_is_lost() {
    let Some(hosts) = Hosts::up(2) else { return };
    let Some(disk) = SpareDisk::make(&hosts) else {
        return;
    };
    let name = disk.name();
    let mkfs = format!("prepare: {{mkfs: {{device: {name}}}}}");
    let file = hosts.experiment_with("disk", &mkfs, QUIET);
    let path = file.to_str().unwrap();
    let full = format!("h1:{name}");
    let confirmed = |out: &'static str| ["run", path, "--out", out, "--yes-format", &full];

    // The confirmation is missing, or names another disk.
    let confirm = format!("--yes-format h1:{name}");
    let run = ["run", path, "--out", "no"];
    hosts.depbench(&run).expect(3).says(&["h1", &confirm]);
    let other = [&run[..], &["--yes-format", "/dev/loop999"]].concat();
    let unasked = "/dev/loop999: the experiment does not ask";
    hosts.depbench(&other).expect(3).says(&[&confirm, unasked]);
    hosts.check(&file).expect(0).says(&["h1", &confirm]);
    assert_eq!(disk.holds(), "");

    // The disk holds someone else's data.
    for (program, arguments) in [
        ("mkfs.ext4", &["-q", "-L", "data"][..]),
        ("mkswap", &["-L", "depbench"][..]),
    ] {
        disk.does(program, arguments);
        let before = disk.holds();
        for verb in [&["check", path][..], &confirmed("no")[..]] {
            let refused = hosts.depbench(verb);
            refused
                .expect(4)
                .says(&["h1", "it holds ", "wipefs --all", name]);
        }
        assert_eq!(disk.holds(), before);
        disk.does("wipefs", &["--all"]);
    }

    // The disk is blank.
    hosts.depbench(&confirmed("yes")).expect(0);
    let held = disk.holds();
    assert!(held.contains("LABEL=\"depbench\""), "{held}");
    assert!(!disk.is_mounted(), "it is still mounted");
    let run = RunDir::open(&file.with_file_name("yes")).unwrap();
    let mut nodes = run.environment().nodes.iter();
    let h1 = nodes.find(|node| node.node.as_str() == "h1").unwrap();
    assert_eq!(h1.disk, format!("{name}, formatted for the run: ext4"));

    // A mounted disk is refused, even if depbench formatted it.
    let mounted: PathBuf = hosts.dir().join("mounted");
    std::fs::create_dir(&mounted).unwrap();
    let mounted = mounted.to_str().unwrap();
    let does = |program: &str, arguments: &[&str]| {
        let done = Command::new(program).args(arguments).status();
        assert!(done.unwrap().success(), "{program} {arguments:?}");
    };
    // Use a separate thread, because the hosts must be removed in the namespace in which they were made.
    std::thread::scope(|scope| {
        scope.spawn(|| {
            enter_private_mount_namespace();
            does("mount", &[name, mounted]);
            let refused = hosts.depbench(&confirmed("no"));
            does("umount", &[mounted]);
            refused.expect(4).says(&["h1", "it is in use"]);
        });
    });

    // An unmounted disk that depbench formatted is formatted again, and is released when the controller is killed.
    let mut controller = hosts.start(&confirmed("killed"));
    controller.wait_until("the disk is mounted", || disk.is_mounted());
    controller.kill();
    hosts.assert_clean();
    wait_until("the disk is let go", || !disk.is_mounted());
}

/// An overlay file system does not reveal its disk, so the experiment must name the disk for the fault to limit.
#[test]
fn a_fault_is_on_the_disk_that_is_named() {
    let Some(hosts) = Hosts::up(2) else { return };
    let Some(disk) = SpareDisk::make(&hosts) else {
        return;
    };
    let name = disk.name();
    disk.does("mkfs.ext4", &["-q"]);
    hosts.on(
        1,
        &format!(
            "mkdir /run/disk && mount {name} /run/disk && mkdir /run/disk/up /run/disk/work && mount -t overlay overlay -o \
             lowerdir=/var/lib/depbench,upperdir=/run/disk/up,workdir=/run/disk/work /var/lib/depbench"
        ),
    );
    let fault = "faults: [{name: slow, type: {disk.throughput: {rate: 1MiB/s}}, on: {node: h1, allow_majority: true}}]\n";
    let slow = QUIET.replace("baseline: 1s", "baseline: 1s, fault: 5s") + fault;
    let run = |name: &str, fields: &str| {
        let file = hosts.experiment_with(name, fields, &slow);
        let ended = hosts.start_run(&file).end();
        let events = file
            .with_extension("out")
            .join("trials/depfast-raft/1/events.csv");
        (ended, std::fs::read_to_string(events).unwrap_or_default())
    };
    let (ended, limited) = run("named", &format!("device: {name}"));
    let short = name.trim_start_matches("/dev/");
    for part in ["server limited to 1048576 bytes", short] {
        assert!(limited.contains(part), "{part}: {ended}{limited}");
    }
    let (ended, limited) = run("unnamed", "data_address: 10.78.0.11");
    assert!(!limited.contains("server limited to"), "{ended}{limited}");
    ended.says(&["h1", "device"]);
    hosts.assert_clean();
    hosts.on(1, "umount /var/lib/depbench /run/disk");
}
