//! Removes the tagged chains, qdiscs, filters and links that no live owner claims.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::beacon::{self, Beacon};
use crate::journal::heal::HealReport;
use crate::journal::undo::Undo;
use crate::journal::{claim, owner};
use crate::namespace::{Namespace, NamespaceId, numbered};
use crate::tool::tc::Parent;
use crate::tool::{ToolError, ip, iptables, tc};

/// Sweeps the calling thread's network namespace.
pub(in crate::journal) fn sweep(report: &mut HealReport) {
    let mut unread = Vec::new();
    let mut claims = BTreeMap::new();
    for name in find(&mut unread).iter().filter_map(claim::name) {
        match Beacon::named(&name) {
            Ok(claim) => claims.extend(claim.map(|claim| (name, claim))),
            Err(error) => report.left.push(format!("cannot claim {name}: {error}")),
        }
    }
    if !claims.is_empty() {
        // An owner may have undone its change between the first look and the claim.
        let mut unclaimed = || {
            let mut undos = find(&mut unread);
            undos.retain(|undo| claim::name(undo).is_some_and(|name| claims.contains_key(&name)));
            undos
        };
        match agent_without_claims() {
            None => super::remove(unclaimed, report),
            Some(pid) => report.left.extend(unclaimed().iter().map(|undo| {
                format!(
                    "did not {undo}, because process {pid} is a live agent that may own it: heal again when its run has ended"
                )
            })),
        }
    }
    for (what, error) in unread {
        // An account that may not read these could not have changed them either.
        let (list, line) = if error.is_denied() {
            let line = format!("{what}, which only root may read: use `sudo` if a run did");
            (&mut report.unchecked, line)
        } else {
            (&mut report.left, format!("cannot inspect {what}: {error}"))
        };
        if !list.contains(&line) {
            list.push(line);
        }
    }
}

/// Returns the undos of all tagged objects, and adds to `unread` what could not be listed. Filters come before the links to which
/// they lead.
fn find(unread: &mut Vec<(&'static str, ToolError)>) -> Vec<Undo> {
    let mut undos = Vec::new();
    for chains in iptables::tagged() {
        let chains = listed("the firewall rules", chains, unread);
        undos.extend(chains.into_iter().map(|chain| Undo::DeleteChain { chain }));
    }
    let queues = listed("the network queues", tc::tagged(), unread);
    let filters = queues.filters.into_iter();
    undos.extend(filters.map(|(device, preference)| Undo::DeleteFilters { device, preference }));
    let roots = queues.roots.into_iter();
    undos.extend(roots.map(|(device, handle)| Undo::DeleteQdisc {
        device,
        parent: Parent::Root,
        handle,
    }));
    let links = listed("the network links", ip::detours(), unread);
    undos.extend(links.into_iter().map(|name| Undo::DeleteLink { name }));
    undos
}

fn listed<T: Default>(
    what: &'static str,
    list: Result<T, ToolError>,
    unread: &mut Vec<(&'static str, ToolError)>,
) -> T {
    list.unwrap_or_else(|error| {
        // Without the program or the kernel's support, no run has made such a change.
        if !error.is_unsupported() {
            unread.push((what, error));
        }
        T::default()
    })
}

/// Finds an agent in this network namespace that has a journal open but holds no beacon here. It belongs to an earlier release, or
/// the namespace is its own. Either way it does not claim what it makes.
fn agent_without_claims() -> Option<String> {
    let here = NamespaceId::current(Namespace::Net).ok();
    let is_agent_here = |process: &PathBuf| {
        let arguments = || fs::read(process.join("cmdline")).unwrap_or_default();
        NamespaceId::of_file(&process.join("ns/net")).ok() == here
            && arguments().split(|byte| *byte == 0).nth(1) == Some(b"agent".as_slice())
    };
    let claims_nothing = |process: &PathBuf| {
        let descriptors = numbered(&process.join("fd"));
        let open: Vec<_> = descriptors.flat_map(fs::read_link).collect();
        let beacons = beacon::all().unwrap_or_default();
        open.iter().any(|file| owner::is_lock(file))
            && !open.iter().any(|file| beacons.contains_key(file))
    };
    let agents = numbered(Path::new("/proc")).filter(is_agent_here);
    // The second look excludes an agent that was just ending.
    let agent = agents.filter(claims_nothing).find(claims_nothing)?;
    Some(agent.file_name()?.to_string_lossy().into_owned())
}
