//! Command lines of `tc`.

mod filter;
mod shaper;
mod tagged;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use filter::{
    Attach, EGRESS, Filter, FilterAction, Match, Preference, add_clsact, add_filter, forward_all,
    pass_forwarded, show_classifiers, show_filters,
};
pub use shaper::{Netem, Spread, Tbf};

pub(crate) use tagged::tagged;

use super::{Tool, ToolCall};
use crate::links::LinkName;

/// The handle of a qdisc of ours: major numbers `db00` to `dbff` are depbench's tag on qdiscs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct QdiscHandle(u8);

impl QdiscHandle {
    /// Returns one of our 256 handles.
    pub const fn ours(number: u8) -> QdiscHandle {
        QdiscHandle(number)
    }

    /// Returns the kernel's representation, which has the major number in the upper 16 bits.
    pub fn raw(self) -> u32 {
        (0xdb00 | u32::from(self.0)) << 16
    }
}

impl fmt::Display for QdiscHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}:", self.raw() >> 16)
    }
}

/// Where a qdisc is attached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Parent {
    /// The root of the link.
    Root,
    /// Class `minor` of a qdisc of ours.
    Class {
        /// The qdisc that the class belongs to.
        of: QdiscHandle,
        /// The class's minor number.
        minor: u16,
    },
}

impl Parent {
    /// Returns the numeric form that netlink messages use.
    pub fn raw(self) -> u32 {
        match self {
            Parent::Root => u32::MAX,
            Parent::Class { of, minor } => of.raw() | u32::from(minor),
        }
    }
}

impl fmt::Display for Parent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Parent::Root => f.write_str("root"),
            Parent::Class { of, minor } => write!(f, "{of}{minor:x}"),
        }
    }
}

/// A queueing discipline that a fault puts on a link.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Qdisc {
    /// The network emulator, which delays and drops packets.
    Netem(Netem),
    /// The token bucket filter, which limits the rate.
    Tbf(Tbf),
    /// A classful qdisc. Packets that no filter assigns to a class pass unshaped.
    Htb,
}

impl fmt::Display for Qdisc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Qdisc::Netem(netem) => netem.fmt(f),
            Qdisc::Tbf(tbf) => tbf.fmt(f),
            Qdisc::Htb => f.write_str("htb default 0"),
        }
    }
}

/// Adds `qdisc` to a link. Fails if something other than the default is there.
pub fn add(device: &LinkName, parent: Parent, handle: QdiscHandle, qdisc: &Qdisc) -> ToolCall {
    set("add", device, parent, handle, qdisc)
}

/// Changes the parameters of a qdisc that [`add`] made.
pub fn change(device: &LinkName, parent: Parent, handle: QdiscHandle, qdisc: &Qdisc) -> ToolCall {
    set("change", device, parent, handle, qdisc)
}

fn set(
    verb: &str,
    device: &LinkName,
    parent: Parent,
    handle: QdiscHandle,
    qdisc: &Qdisc,
) -> ToolCall {
    let place = match parent {
        Parent::Root => "root".to_owned(),
        Parent::Class { .. } => format!("parent {parent}"),
    };
    tc(&format!(
        "qdisc {verb} dev {device} {place} handle {handle} {qdisc}"
    ))
}

/// Adds class `minor` to an htb qdisc of ours; it slows nothing down itself.
pub fn add_class(device: &LinkName, of: QdiscHandle, minor: u16) -> ToolCall {
    let class = Parent::Class { of, minor };
    // The quantum only keeps the kernel from warning that it guesses a bad one.
    tc(&format!(
        "class add dev {device} parent {of} classid {class} htb rate 100gbit quantum 200000"
    ))
}

/// Shows the qdiscs of a link with their counters, as JSON.
pub fn show(device: &LinkName) -> ToolCall {
    tc(&format!("-s -j qdisc show dev {device}"))
}

fn tc(words: &str) -> ToolCall {
    ToolCall::new(Tool::Tc).words(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_attach_to_our_qdisc() {
        let link: LinkName = "eth0".parse().unwrap();
        let calls = [
            add(&link, Parent::Root, QdiscHandle::ours(16), &Qdisc::Htb),
            add_class(&link, QdiscHandle::ours(16), 1),
            show(&link),
        ];
        assert_eq!(
            calls.map(|call| call.to_string()),
            [
                "tc qdisc add dev eth0 root handle db10: htb default 0",
                "tc class add dev eth0 parent db10: classid db10:1 htb rate 100gbit quantum 200000",
                "tc -s -j qdisc show dev eth0",
            ]
        );
    }
}
