//! Names that show that a process is alive, to every process of its network namespace.
//!
//! A beacon is a socket with an abstract name. Unlike a locked file, it cannot be deleted, and is seen from other mount and PID
//! namespaces. The kernel frees the name when the last process that holds the socket has ended.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::PathBuf;

const PREFIX: &str = "depbench/";

/// A name that this process and its forks hold in the network namespace of the thread that took it.
#[derive(Debug)]
pub(crate) struct Beacon {
    pub(crate) name: String,
    _socket: UnixDatagram,
}

impl Beacon {
    /// Takes a name; `None` if it is held already.
    pub(crate) fn named(name: &str) -> io::Result<Option<Beacon>> {
        match UnixDatagram::bind_addr(&address(name)?) {
            Ok(socket) => Ok(Some(Beacon {
                name: name.to_owned(),
                _socket: socket,
            })),
            Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Takes a name that nobody has held before, and that begins with `start`.
    pub(crate) fn unique(start: &str) -> io::Result<Beacon> {
        let random = RandomState::new().hash_one(std::process::id());
        Beacon::named(&format!("{start}{random:x}"))?.ok_or_else(|| ErrorKind::AddrInUse.into())
    }
}

/// Whether a name is certainly free in the calling thread's network namespace.
pub(crate) fn is_out(name: &str) -> bool {
    let connect = || UnixDatagram::unbound()?.connect_addr(&address(name)?);
    connect().is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
}

/// The beacons in the calling thread's network namespace: the link in `/proc/PID/fd` of each, and its name.
pub(crate) fn all() -> io::Result<BTreeMap<PathBuf, String>> {
    let table = fs::read("/proc/thread-self/net/unix")?;
    let beacon = |line: &str| {
        let (columns, name) = line.split_once(&format!(" @{PREFIX}"))?;
        let inode = columns.split_whitespace().next_back()?;
        Some((format!("socket:[{inode}]").into(), name.to_owned()))
    };
    let table = String::from_utf8_lossy(&table);
    Ok(table.lines().filter_map(beacon).collect())
}

fn address(name: &str) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(format!("{PREFIX}{name}"))
}
