//! Tests of full disks, with real processes and a real file system on a separate disk.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use testkit::process::{Group, pause};

use super::{QUICK, ask_leader, expect_all, write};

const DISK_BYTES: u64 = 24 << 20;
/// The limit on retries, which is far more than any step needs.
const ATTEMPTS: usize = 1200;

/// A file system on a small disk. Only this thread and its child processes see it, and both the disk and the file
/// system disappear with them.
struct SmallDisk {
    place: PathBuf,
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // The directory cannot be removed while it is mounted.
        let _gone = umount2(&self.place, MntFlags::MNT_DETACH);
    }
}

/// Makes the disk in `directory`.
fn mount_small(directory: &Path) -> Result<SmallDisk, String> {
    let (image, place) = (directory.join("disk"), directory.join("mounted"));
    fs::create_dir(&place).unwrap();
    let done = |output: std::io::Result<Output>| match output {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
        Err(error) => Err(error.to_string()),
    };
    let private = || {
        unshare(CloneFlags::CLONE_NEWNS)?;
        let none = None::<&str>;
        mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)
    };
    private().map_err(|error| error.to_string())?;
    File::create(&image)
        .and_then(|file| file.set_len(DISK_BYTES))
        .unwrap();
    done(
        Command::new("mkfs.ext4")
            .args(["-q", "-m", "0"])
            .arg(&image)
            .output(),
    )?;
    done(
        Command::new("mount")
            .args(["-o", "loop"])
            .args([&image, &place])
            .output(),
    )?;
    Ok(SmallDisk { place })
}

/// Fills the file system, and returns how much was written.
fn fill_disk(path: &Path) -> usize {
    let mut file = File::create(path).unwrap();
    let mut taken = 0;
    for piece in [vec![1; 64 << 10], vec![1; 512]] {
        loop {
            match file.write(&piece) {
                Ok(count) => taken += count,
                Err(error) => {
                    assert_eq!(error.kind(), ErrorKind::StorageFull, "{error}");
                    break;
                }
            }
        }
    }
    file.sync_all().unwrap();
    taken
}

/// Writes consecutive keys from `key` on, and returns the first one that is refused.
fn write_until_refused(group: &Group, mut key: u32) -> u32 {
    let mut client = None;
    loop {
        let (name, value) = (format!("k{key}"), format!("v{key}"));
        match ask_leader(group, &mut client, &["SET", &name, &value]).as_str() {
            "OK" => key += 1,
            refusal => {
                assert!(refusal.starts_with("-MISCONF"), "{refusal}");
                return key;
            }
        }
    }
}

/// Returns whether each replica reports a full disk.
fn reports_full_disk(group: &Group) -> Vec<bool> {
    let of = |id| {
        let info = group.info(id);
        info.unwrap().contains("disk_full:1\r\n")
    };
    group.ids().into_iter().map(of).collect()
}

#[test]
fn a_group_whose_disk_is_full_refuses_writes_and_forgets_none() {
    let outside = tempfile::tempdir().unwrap();
    let small = match mount_small(outside.path()) {
        Ok(small) => small,
        Err(why) => {
            println!("skipped: mounting a small file system needs root and mkfs.ext4 ({why})");
            return;
        }
    };
    let directory = tempfile::tempdir_in(&small.place).unwrap();
    let other = small.place.join("somebody else's");
    let mut group = Group::start(directory, 3, &QUICK);
    write(&group, 0..100);
    assert!(fill_disk(&other) > 1 << 20);
    let full = write_until_refused(&group, 100);
    expect_all(&group, 0..full);
    assert!(
        reports_full_disk(&group).contains(&true),
        "whose disk it is"
    );

    // A replica that starts on a full disk neither loses data nor exits.
    for id in group.ids() {
        group.kill(id);
        group.start_replica(id);
        expect_all(&group, 0..full);
    }
    for id in group.ids() {
        group.kill(id);
    }
    for id in 0..3 {
        group.start_replica(id);
    }
    expect_all(&group, 0..full);

    fs::remove_file(other).unwrap();
    let mut client = None;
    let written = (0..ATTEMPTS).any(|_| {
        pause();
        ask_leader(&group, &mut client, &["SET", "after", "all"]) == "OK"
    });
    assert!(written, "there is room again");
    let room_everywhere = (0..ATTEMPTS).any(|_| {
        pause();
        !reports_full_disk(&group).contains(&true)
    });
    assert!(room_everywhere, "and everybody says so");
    write(&group, full..full + 100);
    expect_all(&group, 0..full + 100);
}
