//! Lets adapters and load programs resolve the names of the services, which many servers advertise to their clients.

use std::fs::{self, File};
use std::io;

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};

use super::plan::Planned;
use crate::Node;

const HOSTS: &str = "/etc/hosts";

/// Covers `/etc/hosts` in the private mount namespace of a local node, with which the mount ends.
pub(super) fn publish(client: &Node, services: &[Planned]) -> io::Result<()> {
    let lines = services
        .iter()
        .map(|service| format!("{} {}\n", service.address, service.host_names.join(" ")));
    let file = std::path::absolute(client.logs().with_file_name("hosts"))?;
    let is_mounted = file.exists();
    fs::write(
        &file,
        [String::from_iter(lines).into_bytes(), fs::read(HOSTS)?].concat(),
    )?;
    if is_mounted {
        return Ok(());
    }
    let namespace = client.agent_pid().map(|pid| format!("/proc/{pid}/ns/mnt"));
    let namespace = namespace
        .filter(|path| fs::read_link(path).ok() != fs::read_link("/proc/self/ns/mnt").ok());
    let namespace = File::open(
        namespace.ok_or_else(|| io::Error::other("the node has no mounts of its own"))?,
    )?;
    // A thread can enter another mount namespace once it no longer shares its root with the others.
    let mounter = std::thread::spawn(move || {
        unshare(CloneFlags::CLONE_FS)?;
        setns(namespace, CloneFlags::CLONE_NEWNS)?;
        mount(
            Some(&file),
            HOSTS,
            None::<&str>,
            MsFlags::MS_BIND,
            None::<&str>,
        )
    });
    Ok(mounter.join().expect("it only makes system calls")?)
}
