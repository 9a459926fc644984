//! Tests of full disks, with real processes and a real file system on a separate disk.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use testkit::process::{Group, SmallDisk, pause, pipeline};

use super::group::PATIENT;
use super::{QUICK, ask_leader, expect_all, write};

/// The limit on retries, which is far more than any step needs.
const ATTEMPTS: usize = 1200;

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
    let Some(small) = SmallDisk::mount(24 << 20) else {
        return;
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

#[test]
fn reads_are_served_after_a_pipeline_of_long_values_has_filled_the_disks() {
    let Some(small) = SmallDisk::mount(200 << 20) else {
        return;
    };
    let group = Group::start(tempfile::tempdir_in(&small.place).unwrap(), 3, &PATIENT);
    write(&group, 0..1);
    let value = "x".repeat(1_000_000);
    let keys = Vec::from_iter((0..100).map(|key| format!("long{key}")));
    let sets = Vec::from_iter(keys.iter().map(|key| vec!["SET", key, &value]));
    let replies = pipeline(&mut group.connect_to_leader(), &sets);
    assert!(replies.iter().any(|reply| reply.starts_with("-MISCONF")));
    let mut client = None;
    for (key, reply) in keys.iter().zip(replies) {
        let length = ask_leader(&group, &mut client, &["STRLEN", key]);
        match reply.split(' ').next().unwrap() {
            "OK" => assert_eq!(length, "1000000"),
            "-MISCONF" => assert_eq!(length, "0"),
            _ => panic!("{reply}"),
        }
    }
    expect_all(&group, 0..1);
}
