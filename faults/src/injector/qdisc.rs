use std::time::{Duration, Instant};

use node::tool::tc::{self, Netem, Qdisc, QdiscHandle, Tbf};
use vocab::units::Share;

use super::delay_line::MAX_PACKET_BYTES;
use super::link_probe::LinkProbe;
use super::passage::Passage;
use super::placement::{HANDLE, QdiscLocation, place};
use crate::applied::AppliedChanges;
use crate::backend::{Backend, Site};
use crate::context::{FaultContext, FaultLink};
use crate::error::FaultError;
use crate::kind::{FaultKind, Injector};
use crate::net::flow::{Flow, TrafficDirection};
use crate::net::impairment::AffectedPackets;
use crate::net::interface::mtu;
use crate::net::packet_fault::PacketFault;
use crate::probes::{
    ALLOWED_RATE, DELAYED_PACKETS, DROPPED_PACKETS, HIT_PACKETS, PACED_PACKETS, SENT_RATE,
};
use crate::reading::{Reading, seconds_since};

/// Impairs a node's outgoing packets with a kernel qdisc.
pub(crate) struct QdiscImpairment {
    fault: PacketFault,
    backend: Backend,
    /// The qdisc, which is adapted to the link when it is attached.
    qdisc: Qdisc,
    link: FaultLink,
    flow: Flow,
    probe: LinkProbe,
    passage: Passage,
    applied: AppliedChanges,
    placed: Option<QdiscLocation>,
    start: Instant,
    /// The counters at the last mark.
    counted: QdiscCounters,
}

/// Packets that wait for longer than this are dropped when the fault is cleared.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

impl QdiscImpairment {
    pub(crate) fn new(
        fault: PacketFault,
        backend: Backend,
        context: &FaultContext,
    ) -> Result<Self, FaultError> {
        let link = context.link(fault.name())?;
        let impairment = fault.impairment();
        Ok(QdiscImpairment {
            qdisc: netem(&fault),
            passage: Passage::of(&link.device, TrafficDirection::Out)?,
            probe: LinkProbe::of_impairment(&link, &context.flow, Site::Node, impairment),
            fault,
            backend,
            link,
            flow: context.flow.clone(),
            applied: AppliedChanges::new(&context.journal),
            placed: None,
            start: Instant::now(),
            counted: QdiscCounters::default(),
        })
    }

    /// Describes the applied settings for the user.
    fn detail(&self, placed: &QdiscLocation) -> String {
        format!(
            "packets leaving through {} to {} are {}{placed}{}",
            self.link.device,
            self.flow,
            self.fault.impairment().done(),
            match &self.qdisc {
                Qdisc::Netem(netem) => format!(" in a queue of at most {} packets", netem.limit),
                Qdisc::Tbf(tbf) => format!(" in bursts of at most {} bytes", tbf.burst),
                Qdisc::Htb => String::new(),
            }
        )
    }

    /// Stops delaying new packets and waits for the queue to drain, because deleting a qdisc drops its queued packets.
    fn release(&self, placed: &QdiscLocation) {
        let longest = self.fault.impairment().longest();
        let open = match &self.qdisc {
            Qdisc::Netem(netem) => Qdisc::Netem(Netem::idle(netem.limit)),
            Qdisc::Tbf(tbf) => Qdisc::Tbf(tbf.unlimited()),
            Qdisc::Htb => return,
        };
        let change = tc::change(placed.device(), placed.parent(), HANDLE, &open);
        // If the link is gone, there is nothing to drain.
        if longest.is_zero() || change.run().is_err() {
            return;
        }
        let end = Instant::now() + longest.min(DRAIN_TIMEOUT);
        while Instant::now() < end {
            let shown = tc::show(placed.device()).run().unwrap_or_default();
            let waiting =
                QdiscCounters::find(&shown, HANDLE).map_or(0.0, |counters| counters.waiting);
            if waiting == 0.0 {
                return;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// Returns the qdisc's counters, or `None` if it is not attached.
    fn counters(&self) -> Result<Option<QdiscCounters>, FaultError> {
        let Some(placed) = &self.placed else {
            return Ok(None);
        };
        let shown = tc::show(placed.device()).run()?;
        Ok(QdiscCounters::find(&shown, HANDLE))
    }

    /// Returns the bytes that may pass in excess of the rate: a full token bucket and one packet in flight.
    fn ahead(&self) -> f64 {
        MAX_PACKET_BYTES
            + match &self.qdisc {
                Qdisc::Tbf(tbf) => f64::from(tbf.burst),
                Qdisc::Netem(_) | Qdisc::Htb => 0.0,
            }
    }
}

impl Injector for QdiscImpairment {
    fn inject(&mut self) -> Result<String, FaultError> {
        self.qdisc = qdisc(&self.fault, self.backend, &self.link)?;
        let device = &self.link.device;
        let placed = place(
            device,
            &self.flow,
            &self.qdisc,
            &mut self.applied,
            &mut self.passage.enter(),
        )?;
        let detail = self.detail(&placed);
        self.placed = Some(placed);
        Ok(detail)
    }

    /// Changes the qdisc in place, because replacing it would drop the queued packets.
    fn change(&mut self, kind: &dyn FaultKind) -> Result<Option<String>, FaultError> {
        let Some(fault) = kind.packet_fault() else {
            return Ok(None);
        };
        let Some(placed) = self.placed.clone() else {
            return Ok(None);
        };
        self.qdisc = qdisc(&fault, self.backend, &self.link)?;
        tc::change(placed.device(), placed.parent(), HANDLE, &self.qdisc).run()?;
        let impairment = fault.impairment();
        self.probe = LinkProbe::of_impairment(&self.link, &self.flow, Site::Node, impairment);
        self.fault = fault;
        Ok(Some(self.detail(&placed)))
    }

    fn mark(&mut self) {
        self.start = Instant::now();
        // If the counters cannot be read, the next probe reports the error.
        self.counted = self.counters().ok().flatten().unwrap_or_default();
    }

    fn probe(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        if self.placed.is_none() {
            return self.probe.without();
        }
        Ok([
            self.probe.within(patience)?,
            self.probe_passively(patience)?,
        ]
        .concat())
    }

    fn probe_passively(&mut self, _: Duration) -> Result<Vec<Reading>, FaultError> {
        let mut readings = Vec::new();
        if let Some(counters) = self.counters()? {
            let seconds = seconds_since(self.start);
            let since = counters.since(&self.counted);
            readings.extend(since.readings(&self.fault, seconds));
            if let AffectedPackets::Above(rate) = self.fault.impairment().extent() {
                let allowed = rate.bytes_per_second() + self.ahead() / seconds;
                readings.push(ALLOWED_RATE.reading(allowed));
            }
        }
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        if let Some(placed) = self.placed.take() {
            self.release(&placed);
        }
        self.passage.leave(|_| self.applied.undo())
    }
}

/// Returns the qdisc that implements `fault`, which is a token bucket for that backend and netem otherwise.
fn qdisc(fault: &PacketFault, backend: Backend, link: &FaultLink) -> Result<Qdisc, FaultError> {
    match fault.impairment().extent() {
        AffectedPackets::Above(rate) if backend == Backend::TBF => {
            let failed = FaultError::system(format!("inspect link {}", link.device));
            let mtu = mtu(&link.device).map_err(failed)?;
            let bucket = Tbf::new(rate.rate, rate.queue.duration());
            Ok(Qdisc::Tbf(bucket.on_link(mtu)))
        }
        _ => Ok(netem(fault)),
    }
}

fn netem(fault: &PacketFault) -> Qdisc {
    let impairment = fault.impairment();
    let idle = Netem::idle(impairment.queue_length());
    Qdisc::Netem(impairment.netem(idle))
}

/// The kernel's statistics for a qdisc.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
struct QdiscCounters {
    bytes: f64,
    packets: f64,
    /// Packets that still wait.
    waiting: f64,
    drops: f64,
    overlimits: f64,
}

impl QdiscCounters {
    /// Parses the counters of the qdisc with `handle`.
    fn find(shown: &str, handle: QdiscHandle) -> Option<QdiscCounters> {
        let all: Vec<serde_json::Value> = serde_json::from_str(shown).ok()?;
        let ours = all
            .iter()
            .find(|qdisc| qdisc["handle"] == handle.to_string())?;
        Some(QdiscCounters {
            bytes: ours["bytes"].as_f64()?,
            packets: ours["packets"].as_f64()?,
            waiting: ours["qlen"].as_f64().unwrap_or_default(),
            drops: ours["drops"].as_f64()?,
            overlimits: ours["overlimits"].as_f64().unwrap_or_default(),
        })
    }

    /// The increase of the counters since `earlier`.
    fn since(self, earlier: &QdiscCounters) -> QdiscCounters {
        QdiscCounters {
            bytes: self.bytes - earlier.bytes,
            packets: self.packets - earlier.packets,
            waiting: self.waiting,
            drops: self.drops - earlier.drops,
            overlimits: self.overlimits - earlier.overlimits,
        }
    }

    fn readings(self, fault: &PacketFault, seconds: f64) -> Vec<Reading> {
        // The kernel counts packets only when they leave, so add those that are still queued.
        let through = DELAYED_PACKETS.reading(self.packets + self.waiting);
        let dropped = DROPPED_PACKETS.reading(self.drops);
        if let AffectedPackets::Above(_) = fault.impairment().extent() {
            let paced = PACED_PACKETS.reading(self.overlimits);
            return vec![
                through,
                dropped,
                paced,
                SENT_RATE.reading(self.bytes / seconds),
            ];
        }
        match netem(fault) {
            // netem counts intentional losses as drops.
            Qdisc::Netem(netem) if netem.loss > Share::NONE => {
                let share = 100.0 * self.drops / (self.packets + self.drops).max(1.0);
                vec![through, HIT_PACKETS.reading(share)]
            }
            _ => vec![through, dropped],
        }
    }
}

#[cfg(test)]
mod tests {
    use node::links::LinkName;

    use super::*;
    use crate::testing::packet_fault;

    const SHOWN: &str = r#"[{"kind":"htb","handle":"db10:","root":true,"packets":5,"drops":0},
        {"kind":"netem","handle":"db01:","parent":"db10:1","bytes":1200,"packets":12,"drops":3,"overlimits":4,"qlen":2}]"#;

    #[test]
    fn reads_the_counters_of_our_qdisc() {
        let found = QdiscCounters::find(SHOWN, HANDLE).unwrap();
        let expected = QdiscCounters {
            bytes: 1200.0,
            packets: 12.0,
            waiting: 2.0,
            drops: 3.0,
            overlimits: 4.0,
        };
        assert_eq!(found, expected);
        assert_eq!(QdiscCounters::find(SHOWN, QdiscHandle::ours(2)), None);
        assert_eq!(QdiscCounters::find("nonsense", HANDLE), None);
    }

    #[test]
    fn intentional_losses_do_not_count_as_overflow() {
        let counters = QdiscCounters::find(SHOWN, HANDLE).unwrap();
        let of = |fault: &str| counters.readings(&packet_fault(fault), 2.0);
        assert_eq!(of("net.loss=20%")[1], HIT_PACKETS.reading(20.0));
        let delay = of("net.delay=1ms");
        assert_eq!(delay[0], DELAYED_PACKETS.reading(14.0));
        assert_eq!(delay[1], DROPPED_PACKETS.reading(3.0));
        assert_eq!(of("net.rate=1KB/s")[3], SENT_RATE.reading(600.0));
    }

    #[test]
    fn only_a_rate_can_be_a_token_bucket() {
        let link = FaultLink {
            device: LinkName::loopback(),
            peer: std::net::Ipv4Addr::LOCALHOST.into(),
        };
        let is_bucket = |fault: &str, backend| {
            let qdisc = qdisc(&packet_fault(fault), backend, &link).unwrap();
            matches!(qdisc, Qdisc::Tbf(_))
        };
        assert!(is_bucket("net.rate=1.5MB/s", Backend::TBF));
        assert!(!is_bucket("net.rate=1.5MB/s", Backend::NETEM));
        assert!(!is_bucket("net.loss=1%", Backend::TBF));
    }
}
