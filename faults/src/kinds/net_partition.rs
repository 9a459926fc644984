use std::sync::atomic::{AtomicU32, Ordering};

use node::journal::Undo;
use node::tool::iptables::{Chain, FilterTool, Hook, IpVersion, Table};
use vocab::units::Share;

use super::net::echo_residue;
use super::prelude::*;
use crate::applied::AppliedChanges;
use crate::backend::{lacks, lacks_link};
use crate::context::FaultLink;
use crate::injector::link_probe::LinkProbe;
use crate::net::filter;
use crate::net::flow::{Flow, TrafficDirection, chain_name, versions};

/// Parameters of `net.partition`.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetPartition {
    /// The direction in which packets are dropped.
    #[serde(default)]
    pub direction: Direction,
}

/// Rules in a packet filter chain of depbench's own.
const PACKET_FILTER: Backend = Backend {
    name: "packet filter",
    needs: "a link of the node, iptables or nft",
    site: Site::Hub,
    missing: |facts, topology| lacks_link(facts, topology).or_else(|| lacks(&facts.packet_filter)),
};

/// Packets that a partition kept from arriving.
const CUT_PACKETS: Probe = Probe::new("cut_packets", "");

const CASES: &[FidelityCase] = &[FidelityCase::new(
    "net.partition",
    Work::Wait,
    Measure::During(LOST_ECHOES),
    100.0,
)];

impl FaultKind for NetPartition {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "cuts the node off from other nodes, in one or both directions",
            examples: &["net.partition"],
            backends: &[PACKET_FILTER],
            tolerance: Some(Tolerance::Points(0.0)),
            cases: CASES,
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn note(&self, _: Backend, _: &Facts, topology: Topology) -> Option<String> {
        (topology == Topology::Direct).then(|| {
            "on a separate machine, the node's sends fail with an error instead of being dropped silently".to_owned()
        })
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(Partition::new(self, context)?))
    }

    fn in_words(&self, place: &Place) -> String {
        let peers = place.peers().unwrap_or("the network");
        match self.direction {
            Direction::Both => format!("{place} cut off from {peers}"),
            Direction::Out => format!("{place} unable to send to {peers}"),
            Direction::In => format!("{place} unable to receive from {peers}"),
        }
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let lost = readings.now(LOST_ECHOES);
        let reached = lost
            .zip(readings.before(LOST_ECHOES))
            .filter(|(now, before)| *now < 100.0 && *before < 100.0);
        if let Some((lost, _)) = reached {
            return Effect::none(format!(
                "{:.0}% of the probe packets still got through",
                100.0 - lost
            ));
        }
        match readings.now(CUT_PACKETS) {
            Some(0.0) => Effect::none("there was no traffic for the partition to drop"),
            // Echoes that came back before and no longer do prove the partition without its counter.
            None if readings.gained(LOST_ECHOES) > Some(0.0) => Effect::Confirmed,
            _ => readings.confirmed_by(&[CUT_PACKETS]),
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        echo_residue(Share::ALL, LOST_ECHOES, "lost", readings)
    }
}

impl fmt::Display for NetPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.direction {
            Direction::Both => "both ways",
            Direction::Out => "of what it sends",
            Direction::In => "of what it receives",
        })
    }
}

/// Drops packets with rules that precede all others, so that established connections are cut too.
struct Partition {
    direction: Direction,
    link: FaultLink,
    flow: Flow,
    site: Site,
    probe: LinkProbe,
    applied: AppliedChanges,
    chains: Vec<Chain>,
}

impl Partition {
    fn new(spec: &NetPartition, context: &FaultContext) -> Result<Self, FaultError> {
        let link = context.link(NetPartition::NAME)?;
        let site = match context.topology {
            Topology::Hub => Site::Hub,
            Topology::Direct | Topology::Shared => Site::Node,
        };
        Ok(Partition {
            direction: spec.direction,
            probe: LinkProbe::of_partition(&link, &context.flow, site, spec.direction),
            link,
            flow: context.flow.clone(),
            site,
            applied: AppliedChanges::new(&context.journal),
            chains: Vec::new(),
        })
    }

    /// Drops the packets of one direction.
    fn cut(&mut self, version: IpVersion, way: TrafficDirection) -> Result<(), FaultError> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed) & 0xffff;
        let name = chain_name(&format!("cut-{:x}-{count:x}", std::process::id()));
        let (table, hook, [flag, field]) = hook(self.site, way);
        let chain = Chain::new(table, hook, name).of(version);
        // A hub's tables disappear with the run, and other faults create chains in them concurrently.
        if self.site == Site::Node && chain.creates_table() {
            self.applied.note(Undo::DeleteTable { version, table })?;
        }
        let (flow, device) = (&self.flow, &self.link.device);
        let rules = |tool| match tool {
            FilterTool::Iptables => {
                flow.iptables(version, way, &format!("{flag} {device}"), "-j DROP")
            }
            FilterTool::Nft => flow.nft(version, way, &format!("{field} \"{device}\"")),
        };
        self.chains
            .push(filter::install(&chain, &mut self.applied, rules)?);
        Ok(())
    }
}

/// Returns the table and hook that see the node's packets in this direction before any delay line does, and the
/// interface options for `iptables` and `nft`.
fn hook(site: Site, way: TrafficDirection) -> (Table, Hook, [&'static str; 2]) {
    let (from, to) = (["-i", "iifname"], ["-o", "oifname"]);
    match (site, way) {
        (Site::Hub, TrafficDirection::Out) | (Site::Node, TrafficDirection::In) => {
            (Table::Raw, Hook::Prerouting, from)
        }
        (Site::Hub, TrafficDirection::In) => (Table::Mangle, Hook::Forward, to),
        (Site::Node, TrafficDirection::Out) => (Table::Raw, Hook::Output, to),
    }
}

impl Injector for Partition {
    fn inject(&mut self) -> Result<String, FaultError> {
        for version in versions() {
            for &way in self.direction.ways() {
                self.cut(version, way)?;
            }
        }
        let (device, flow) = (&self.link.device, &self.flow);
        Ok(format!(
            "packets over {device} to and from {flow} are dropped, {}",
            match self.direction {
                Direction::Both => "both ways",
                Direction::Out => "those that the node sends",
                Direction::In => "those that the node receives",
            }
        ))
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let mut readings = self.probe.without()?;
        let mut cut = 0;
        for chain in &self.chains {
            cut += chain.dropped()?;
        }
        if !self.chains.is_empty() {
            readings.push(CUT_PACKETS.reading(cut as f64));
        }
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        self.chains.clear();
        self.applied.undo()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_partition_is_confirmed_when_nothing_comes_through() {
        let table = "
            0 | 100 7 | the fault took effect
            0 | 0   0 | no effect: 100% of the probe packets
              | -   0 | no effect: there was no traffic
        ";
        assert_effects("net.partition", [LOST_ECHOES, CUT_PACKETS], table);
    }
}
