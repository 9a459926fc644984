//! Claims on chains, qdiscs, filters and links, whose tags have no room for the name of an owner.
//!
//! A claim is a beacon that is named after the object. An owner holds it from before the change until after the undo, and so does
//! whoever undoes the change for a dead owner. An object whose claim can be taken therefore belongs to no live run.

use std::io;
use std::time::{Duration, Instant};

use super::undo::Undo;
use crate::beacon::Beacon;

/// How long to wait for a claim. That is enough for a clean-up that holds it to run its programs on a busy machine.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(5);

/// The name of the claim on the object of `undo`, if it is a tagged part of a network.
pub(super) fn name(undo: &Undo) -> Option<String> {
    Some(match undo {
        Undo::DeleteChain { chain } => format!("chain/{}", chain.identity()),
        Undo::DeleteQdisc { device, handle, .. } => format!("qdisc/{device}/{handle}"),
        Undo::DeleteFilters { device, preference } => format!("filters/{device}/{preference}"),
        Undo::DeleteLink { name } => format!("link/{name}"),
        _ => return None,
    })
}

/// Takes a claim as soon as it is free; `None` if another process keeps it.
pub(super) fn wait_for(name: &str) -> io::Result<Option<Beacon>> {
    let deadline = Instant::now() + CLAIM_TIMEOUT;
    loop {
        let claim = Beacon::named(name)?;
        if claim.is_some() || Instant::now() > deadline {
            return Ok(claim);
        }
        std::thread::sleep(Duration::from_millis(5));
    }
}
