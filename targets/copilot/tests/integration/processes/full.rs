//! Replicas whose writes have filled a real file system.

use std::fs;

use testkit::process::{DEFAULTS, Group, SmallDisk};
use testkit::reply::command;

#[test]
fn replicas_start_on_a_full_disk_and_go_on_when_there_is_room() {
    let Some(small) = SmallDisk::mount(48 << 20) else {
        return;
    };
    let other = small.place.join("somebody else's");
    fs::write(&other, vec![1; 32 << 20]).unwrap();
    let mut group = Group::start(tempfile::tempdir_in(&small.place).unwrap(), 3, &DEFAULTS);
    let all = group.ids();
    assert_eq!(group.retry_until_served(&all, &["SET", "first", "v"]), "OK");
    // Both logs of all replicas need 18 MB for these, but a replica takes them all in at once.
    let mut client = group.connect(0).unwrap();
    client.send(&command(&["SET", "long", &"x".repeat(50_000)]).repeat(60));
    group.find(&all, |info| info.contains("disk_full:1"));
    for id in all.iter().copied() {
        group.kill(id);
    }
    for id in all.iter().copied() {
        group.start_replica(id);
        group.find(&[id], |info| info.contains("role:"));
    }
    fs::remove_file(other).unwrap();
    assert_eq!(group.retry_until_served(&all, &["GET", "first"]), "v");
}
