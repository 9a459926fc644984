//! Names that show that a process is alive, to every process of its network namespace.
//!
//! A beacon is a socket with an abstract name. Unlike a locked file, it cannot be deleted, and is seen from other mount and PID
//! namespaces. The kernel frees the name when the last process that holds the socket has ended.

use std::collections::BTreeSet;
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::PathBuf;

const PREFIX: &str = "depbench/";

/// A name that this process and its forks hold in the network namespace of the thread that took it.
#[derive(Debug)]
pub(super) struct Beacon {
    pub(super) name: String,
    _socket: UnixDatagram,
}

impl Beacon {
    /// Takes a name; `None` if it is held already.
    pub(super) fn named(name: &str) -> io::Result<Option<Beacon>> {
        match UnixDatagram::bind_addr(&address(name)?) {
            Ok(socket) => Ok(Some(Beacon {
                name: name.to_owned(),
                _socket: socket,
            })),
            Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Takes a name that nobody has held before.
    pub(super) fn unique() -> io::Result<Beacon> {
        let random = RandomState::new().hash_one(std::process::id());
        Beacon::named(&format!("{random:x}"))?.ok_or_else(|| ErrorKind::AddrInUse.into())
    }
}

/// Whether a name is certainly free in the calling thread's network namespace.
pub(super) fn is_out(name: &str) -> bool {
    let connect = || UnixDatagram::unbound()?.connect_addr(&address(name)?);
    connect().is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
}

/// The beacons in the calling thread's network namespace, as the links in `/proc/PID/fd` name them.
pub(super) fn descriptors() -> BTreeSet<PathBuf> {
    let table = fs::read("/proc/thread-self/net/unix").unwrap_or_default();
    let descriptor = |line: &str| {
        let (columns, _) = line.split_once(&format!(" @{PREFIX}"))?;
        let inode = columns.split_whitespace().next_back()?;
        Some(PathBuf::from(format!("socket:[{inode}]")))
    };
    let table = String::from_utf8_lossy(&table);
    table.lines().filter_map(descriptor).collect()
}

fn address(name: &str) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(format!("{PREFIX}{name}"))
}
