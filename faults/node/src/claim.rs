//! The claims of runs on a machine, which keep one run from measuring the faults and the load of another.
//!
//! A claim is the name of an abstract socket that accepts no connections. Every account sees it, whatever its state directory
//! and its mount namespace, and the kernel removes it with the last process that holds it.

use std::fs;
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::{Duration, Instant};

use nix::sys::socket::{AddressFamily, SockFlag, SockType, UnixAddr, bind, socket};
use vocab::ids::RunName;

use crate::error::{SystemError, cannot};
use crate::identity::ProcessId;

const PREFIX: &str = "depbench-claim/";

/// How long another run may take to leave, so that one can be started right after another was killed.
const PATIENCE: Duration = Duration::from_secs(3);

/// How much of a machine a run claims.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The machine is a node, so the run's faults and servers use its own network.
    Whole,
    /// The machine hosts a local cluster, beside which there may be others.
    Part,
}

impl Extent {
    fn word(self) -> &'static str {
        match self {
            Extent::Whole => "whole",
            Extent::Part => "part",
        }
    }
}

/// A claim, which lasts until this process and all that were forked from it have dropped it or ended.
#[derive(Debug)]
pub struct Claim {
    _socket: OwnedFd,
}

/// A machine could not be claimed.
#[derive(Debug, thiserror::Error)]
pub enum ClaimError {
    /// Another run has a claim.
    #[error(
        "the run {0} is using this machine, and each run would measure the other's faults and load: wait until it has ended"
    )]
    Taken(RunName),
    /// A system call failed.
    #[error(transparent)]
    System(#[from] SystemError),
}

impl Claim {
    /// Claims the machine for `run`. The claim is made before the others are read, so two rivals cannot both succeed.
    ///
    /// # Errors
    /// Fails if another run has a claim, unless both claim only a part.
    pub fn take(run: &RunName, extent: Extent) -> Result<Claim, ClaimError> {
        let claim = Claim::announce(run, extent)?;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let sockets = fs::read("/proc/self/net/unix").map_err(cannot("list the sockets"))?;
            match rival(&String::from_utf8_lossy(&sockets), run, extent) {
                None => return Ok(claim),
                Some(other) if Instant::now() > deadline => return Err(ClaimError::Taken(other)),
                Some(_) => std::thread::sleep(Duration::from_millis(50)),
            }
        }
    }

    fn announce(run: &RunName, extent: Extent) -> Result<Claim, SystemError> {
        let attempt = || -> std::io::Result<Claim> {
            let ProcessId { pid, start_ticks } = ProcessId::current()?;
            let flags = SockFlag::SOCK_CLOEXEC;
            let held = socket(AddressFamily::Unix, SockType::Stream, flags, None)?;
            // A run has a claim for each of its agents and clusters.
            let holder = format!("{pid}-{start_ticks}-{}", held.as_raw_fd());
            let name = format!("{PREFIX}{}/{run}/{holder}", extent.word());
            bind(held.as_raw_fd(), &UnixAddr::new_abstract(name.as_bytes())?)?;
            Ok(Claim { _socket: held })
        };
        attempt().map_err(cannot("claim this machine"))
    }
}

/// Finds a claim in the kernel's table of sockets that excludes ours.
fn rival(sockets: &str, run: &RunName, extent: Extent) -> Option<RunName> {
    sockets.lines().find_map(|row| {
        let name = row.split_whitespace().nth(7)?.strip_prefix('@')?;
        let mut parts = name.strip_prefix(PREFIX)?.split('/');
        let (theirs, other): (_, RunName) = (parts.next()?, parts.next()?.parse().ok()?);
        let can_share = extent == Extent::Part && theirs == Extent::Part.word();
        (other != *run && !can_share).then_some(other)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_parts_and_the_agents_of_one_run_share_a_machine() {
        use Extent::{Part, Whole};
        for (theirs, other, ours, is_rival) in [
            (Whole, "other", Whole, true),
            (Whole, "other", Part, true),
            (Part, "other", Whole, true),
            (Part, "other", Part, false),
            (Whole, "own", Whole, false),
        ] {
            let table = format!(
                "0: 2 0 0 1 1 77 /run/x\n0: 2 0 0 1 1 78\n0: 2 0 0 1 1 79 @{PREFIX}{}/{other}/1-2-3\n",
                theirs.word()
            );
            assert_eq!(
                rival(&table, &"own".parse().unwrap(), ours),
                is_rival.then(|| other.parse().unwrap()),
                "{theirs:?} {other} {ours:?}"
            );
        }
    }
}
