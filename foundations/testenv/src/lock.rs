//! Locks on resources that all tests of a machine share.
//!
//! A mutex would not do, because nextest runs each test in its own process. A lock is a bound abstract socket: it leaves no
//! file behind, works across user accounts, and is released by the kernel however its holder ends. It is valid within one
//! network namespace.

use std::io::ErrorKind;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

/// Exclusive use of a named resource, until this value is dropped.
#[must_use]
pub struct MachineLock {
    _socket: UnixDatagram,
}

impl MachineLock {
    /// Waits until no other test holds `resource`.
    pub fn acquire(resource: &str) -> Self {
        loop {
            if let Some(lock) = Self::try_acquire(resource) {
                return lock;
            }
            std::thread::sleep(Duration::from_millis(25));
        }
    }

    /// Locks swap space. It serves the whole machine, so one test could rely on a device that another is about to remove.
    pub fn swap() -> Self {
        Self::acquire("swap")
    }

    pub(super) fn try_acquire(resource: &str) -> Option<Self> {
        let name = SocketAddr::from_abstract_name(format!("db-test-{resource}")).unwrap();
        match UnixDatagram::bind_addr(&name) {
            Ok(socket) => Some(Self { _socket: socket }),
            Err(error) if error.kind() == ErrorKind::AddrInUse => None,
            Err(error) => panic!("cannot lock {resource}: {error}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excludes_others_until_dropped() {
        let resource = format!("lock-{}", std::process::id());
        let held = MachineLock::acquire(&resource);
        assert!(MachineLock::try_acquire(&resource).is_none());
        drop(held);
        assert!(MachineLock::try_acquire(&resource).is_some());
    }
}
