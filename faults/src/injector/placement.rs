//! Attaches our qdisc to a link without affecting other packets or existing qdiscs.

use std::fmt;
use std::sync::atomic::{AtomicU32, Ordering};

use node::journal::Undo;
use node::links::{LinkName, Links};
use node::tool::tc::{self, Attach, FilterAction, Parent, Preference, Qdisc, QdiscHandle};

use super::passage::Occupants;
use super::redirect::EgressHook;
use crate::applied::AppliedChanges;
use crate::error::FaultError;
use crate::net::flow::Flow;

/// The handle of the qdisc that does the fault's work.
pub(super) const HANDLE: QdiscHandle = QdiscHandle::ours(1);

/// The handle of the classful parent qdisc, which is used if some packets are exempt.
const CLASSES: QdiscHandle = QdiscHandle::ours(16);

const HIT: u16 = 1;

/// The class of the packets that the fault affects.
const HIT_CLASS: Parent = Parent::Class {
    of: CLASSES,
    minor: HIT,
};

/// Where the qdisc was put.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum QdiscLocation {
    /// The qdisc is the link's root qdisc.
    Root(LinkName),
    /// The qdisc is attached to a class of the root qdisc.
    Class(LinkName),
    /// The qdisc is on another link, through which packets are redirected before they reach the original link's qdisc.
    Detour(LinkName),
}

impl QdiscLocation {
    /// Returns the link that the qdisc is attached to.
    pub(super) fn device(&self) -> &LinkName {
        match self {
            QdiscLocation::Root(device)
            | QdiscLocation::Class(device)
            | QdiscLocation::Detour(device) => device,
        }
    }

    /// Returns the attachment point on that link.
    pub(super) fn parent(&self) -> Parent {
        match self {
            QdiscLocation::Root(_) | QdiscLocation::Detour(_) => Parent::Root,
            QdiscLocation::Class(_) => HIT_CLASS,
        }
    }
}

impl fmt::Display for QdiscLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            QdiscLocation::Root(_) => Ok(()),
            QdiscLocation::Class(_) => f.write_str(", others pass by,"),
            QdiscLocation::Detour(over) => write!(f, " on a detour over {over}"),
        }
    }
}

/// Applies `qdisc` to the packets of `flow` that leave through `device`. Each undo is journaled before its change.
///
/// # Errors
/// Fails if the link does not exist, privileges are missing, or the kernel lacks a required feature.
pub(super) fn place(
    device: &LinkName,
    flow: &Flow,
    qdisc: &Qdisc,
    applied: &mut AppliedChanges,
    occupants: &mut Occupants,
) -> Result<QdiscLocation, FaultError> {
    if has_configured_root(&tc::show(device).run()?) {
        return detour(device, flow, qdisc, applied, occupants);
    }
    let mut add = |handle, qdisc: &Qdisc| {
        let undo = Undo::DeleteQdisc {
            device: device.clone(),
            parent: Parent::Root,
            handle,
        };
        let add = tc::add(device, Parent::Root, handle, qdisc);
        applied.make(undo, || Ok(add.run().map(drop)?))
    };
    if flow.is_everything() {
        add(HANDLE, qdisc)?;
        return Ok(QdiscLocation::Root(device.clone()));
    }
    add(CLASSES, &Qdisc::Htb)?;
    tc::add_class(device, CLASSES, HIT).run()?;
    tc::add(device, HIT_CLASS, HANDLE, qdisc).run()?;
    for filter in flow.filters(FILTER_PREFERENCES, &FilterAction::Class(HIT_CLASS)) {
        tc::add_filter(device, Attach::Qdisc(CLASSES), &filter).run()?;
    }
    Ok(QdiscLocation::Class(device.clone()))
}

/// The filter preferences within our own qdisc, where they cannot collide with other filters.
const FILTER_PREFERENCES: [Preference; 2] = [Preference::ours(4), Preference::ours(6)];

fn detour(
    device: &LinkName,
    flow: &Flow,
    qdisc: &Qdisc,
    applied: &mut AppliedChanges,
    occupants: &mut Occupants,
) -> Result<QdiscLocation, FaultError> {
    let over = detour_name();
    let links = Links::open()?;
    let undo = Undo::DeleteLink { name: over.clone() };
    applied.make(undo, || Ok(links.create_ifb(&over)?))?;
    links.set_up(&over)?;
    tc::add(&over, Parent::Root, HANDLE, qdisc).run()?;
    EgressHook::open(device, applied, occupants)?.redirect(flow, &over, applied)?;
    Ok(QdiscLocation::Detour(over))
}

/// Returns a unique link name, built from the process ID and a counter.
pub(super) fn detour_name() -> LinkName {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed) & 0xff;
    let name = format!("{}{:x}-{count:x}", LinkName::PREFIX, std::process::id());
    name.parse().expect("at most 14 letters, digits and dashes")
}

/// Returns whether the link has an explicitly configured root qdisc. The kernel's default qdisc has no handle.
fn has_configured_root(shown: &str) -> bool {
    let qdiscs: Vec<serde_json::Value> = serde_json::from_str(shown).unwrap_or_default();
    qdiscs.iter().any(|qdisc| {
        let handle = qdisc["handle"].as_str().unwrap_or("0:");
        qdisc["root"].as_bool() == Some(true) && handle != "0:"
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT: &str =
        r#"[{"kind":"noqueue","handle":"0:","root":true,"refcnt":2,"options":{}}]"#;
    const CHOSEN: &str =
        r#"[{"kind":"netem","handle":"db01:","root":true,"refcnt":2,"options":{}}]"#;
    const CLSACT: &str = r#"[{"kind":"noqueue","handle":"0:","root":true},{"kind":"clsact","handle":"ffff:","parent":"ffff:fff1"}]"#;

    #[test]
    fn distinguishes_a_configured_root_qdisc_from_the_default() {
        assert!(!has_configured_root(DEFAULT) && !has_configured_root(CLSACT));
        assert!(has_configured_root(CHOSEN));
        assert!(!has_configured_root("[{}]") && !has_configured_root("nonsense"));
    }

    #[test]
    fn every_detour_has_its_own_name() {
        let (first, other) = (detour_name(), detour_name());
        assert!(first.is_ours() && first != other, "{first} {other}");
    }
}
