//! Shared code of the network faults. They act on outgoing packets, unless they have a `direction`.

use node::tool::Tool;
use vocab::units::{Share, Span};

use super::prelude::*;
use crate::backend::{lacks, lacks_link};
use crate::injector::both_directions::BothDirections;
use crate::injector::delay_line::DelayLine;
use crate::injector::qdisc::QdiscImpairment;
use crate::net::flow::TrafficDirection;
use crate::net::packet_fault::PacketFault;

/// A user-space delay line in the hub.
pub(super) const HUB_LINE: Backend = Backend {
    name: "delay line in the hub",
    needs: "a hub, iptables, kernel module nfnetlink_queue",
    site: Site::Hub,
    missing: |facts, topology| match topology {
        Topology::Direct => Some(
            "the nodes are not connected through a hub (the router of a local cluster)".to_owned(),
        ),
        _ => lacks_link(facts, topology).or_else(|| lacks(&facts.nfqueue)),
    },
};

/// A user-space delay line on the node, which uses a tap device for outgoing packets and a kernel queue for incoming
/// ones.
pub(super) const NODE_LINE: Backend = Backend {
    name: "delay line on the node",
    needs: "root, tc, TUN/TAP, kernel modules ifb and act_mirred",
    site: Site::Node,
    missing: |facts, topology| {
        let package = Tool::Tc.package();
        lacks_link(facts, topology).or_else(|| match facts.program(Tool::Tc) {
            _ if !facts.is_root() => Some("creating network links needs root".to_owned()),
            None => Some(format!(
                "program `tc` is not installed: install the package {package}"
            )),
            Some(_) => lacks(&facts.tap),
        })
    },
};

/// The backends for the faults that a packet queue implements.
pub(super) const QUEUES: &[Backend] = &[Backend::NETEM, HUB_LINE, NODE_LINE];

/// Why `backend` cannot act on packets in this direction; `None` if it can.
pub(super) fn obstacle(
    direction: Direction,
    backend: Backend,
    facts: &Facts,
    topology: Topology,
) -> Option<String> {
    let lacks_incoming = || match backend {
        _ if backend != NODE_LINE => {
            Some("the kernel's qdiscs act only on outgoing packets".to_owned())
        }
        _ if !facts.is_root() => Some("diverting incoming packets needs root".to_owned()),
        _ => lacks(&facts.nfqueue),
    };
    direction.ways().iter().rev().find_map(|way| match way {
        TrafficDirection::In if backend != HUB_LINE => {
            lacks_link(facts, topology).or_else(lacks_incoming)
        }
        _ => (backend.missing)(facts, topology),
    })
}

/// Creates the injector that applies a fault to packets with `backend`.
pub(super) fn queue(
    fault: PacketFault,
    backend: Backend,
    context: &FaultContext,
) -> InjectorResult {
    if [HUB_LINE, NODE_LINE].contains(&backend) {
        let line = |way| DelayLine::new(fault.clone(), backend.site, way, context);
        return Ok(match fault.impairment().direction() {
            Direction::Out => Box::new(line(TrafficDirection::Out)?),
            Direction::In => Box::new(line(TrafficDirection::In)?),
            Direction::Both => Box::new(BothDirections {
                outgoing: line(TrafficDirection::Out)?,
                incoming: line(TrafficDirection::In)?,
            }),
        });
    }
    Ok(Box::new(QdiscImpairment::new(fault, backend, context)?))
}

/// The longest delay: packets in flight are kept by the kernel, and no protocol waits longer.
const MAX_PACKET_DELAY: Span = Span::seconds(30);

pub(super) fn check_delay(delay: Span, at: &FieldPath, problems: &mut Problems) {
    if delay == Span::ZERO {
        problems.add(at.clone(), "0s has no effect, expected above 0s");
    }
    if delay > MAX_PACKET_DELAY {
        problems.add(
            at.clone(),
            format!("{delay} is too long, expected at most {MAX_PACKET_DELAY}"),
        );
    }
}

pub(super) fn check_share(share: Share, at: &FieldPath, problems: &mut Problems) {
    if share == Share::NONE {
        problems.add(
            at.key("share"),
            "0% has no effect, expected above 0% and below 100%",
        );
    }
    if share == Share::ALL {
        problems.add_with_help(
            at.key("share"),
            "100% lets nothing through, expected above 0% and below 100%",
            "use `net.partition` to cut the node off",
        );
    }
}

pub(super) fn check_correlation(correlation: Share, at: &FieldPath, problems: &mut Problems) {
    if correlation == Share::ALL {
        problems.add(
            at.key("correlation"),
            "a correlation of 100% repeats the first value forever, expected below 100%",
        );
    }
}

/// Returns a failing verdict if no packet passed through the fault's queue, or if the queue overflowed.
pub(super) fn queue_flaw(readings: &BeforeAndAfter<'_>, way: TrafficDirection) -> Option<Effect> {
    let (probes, packet) = (way.probes(), way.packet());
    let dropped = readings.now(probes.dropped);
    if let Some(dropped) = dropped.filter(|dropped| *dropped > 0.0) {
        return Some(Effect::impure(format!(
            "its queue had no room for {dropped} {packet}s"
        )));
    }
    let through = readings.now(probes.packets);
    (through == Some(0.0))
        .then(|| Effect::none(format!("no {packet} passed through the faulty link")))
}

/// The network alone may explain a smaller increase in affected echoes, in percentage points.
const MIN_RESIDUE_POINTS: f64 = 5.0;

/// From this percentage of the fault's share on, a reading is closer to the fault than to the baseline.
const MIN_RESIDUE_PERCENT: f64 = 50.0;

/// Reports a residue if the share of affected echoes exceeds the baseline by at least half of the fault's share, and by
/// more than the network alone could explain.
pub(super) fn echo_residue(
    share: Share,
    echoes: Probe,
    done: &str,
    readings: &BeforeAndAfter<'_>,
) -> Option<String> {
    let more = readings.gained(echoes)?;
    let much = (MIN_RESIDUE_PERCENT * share.fraction()).max(MIN_RESIDUE_POINTS);
    (more >= much)
        .then(|| format!("{more:.1}% more of the probe packets are still {done} than before"))
}
