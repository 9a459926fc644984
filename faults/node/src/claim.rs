//! The claims of runs on a machine, which keep one run from measuring the faults and the load of another.
//!
//! A claim is a beacon, so every account sees it, whatever its state directory, and it ends with the last process that holds it.

use std::time::{Duration, Instant};

use vocab::ids::RunName;

use crate::beacon::{self, Beacon};
use crate::error::{SystemError, cannot};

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
    _beacon: Beacon,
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
        let beacon = Beacon::unique(&format!("run/{}/{run}/", extent.word()));
        let _beacon = beacon.map_err(cannot("claim this machine"))?;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let beacons = beacon::all().map_err(cannot("list the claims on this machine"))?;
            match beacons.values().find_map(|name| rival(name, run, extent)) {
                None => return Ok(Claim { _beacon }),
                Some(other) if Instant::now() > deadline => return Err(ClaimError::Taken(other)),
                Some(_) => std::thread::sleep(Duration::from_millis(50)),
            }
        }
    }
}

/// Returns the run whose claim this beacon is, if that excludes ours.
fn rival(beacon: &str, run: &RunName, extent: Extent) -> Option<RunName> {
    let mut parts = beacon.strip_prefix("run/")?.split('/');
    let (theirs, other): (_, RunName) = (parts.next()?, parts.next()?.parse().ok()?);
    let can_share = extent == Extent::Part && theirs == Extent::Part.word();
    (other != *run && !can_share).then_some(other)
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
            let beacon = format!("run/{}/{other}/1f", theirs.word());
            assert_eq!(
                rival(&beacon, &"own".parse().unwrap(), ours),
                is_rival.then(|| other.parse().unwrap()),
                "{theirs:?} {other} {ours:?}"
            );
        }
    }
}
