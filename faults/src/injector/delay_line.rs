use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::divert::Diversion;
use super::link_probe::LinkProbe;
use super::passage::{Line, Passage, lock};
use super::placement::detour_name;
use super::redirect::EgressHook;
use crate::applied::AppliedChanges;
use crate::backend::Site;
use crate::context::{FaultContext, FaultLink};
use crate::error::FaultError;
use crate::helpers::delay_line::{Ingress, LineJob, LineOrder, LineState, Medium, NextLine};
use crate::kind::{FaultKind, Injector};
use crate::net::flow::{Flow, TrafficDirection};
use crate::net::impairment::AffectedPackets;
use crate::net::nfqueue;
use crate::net::packet_fault::PacketFault;
use crate::process::{HelperProcess, HelperProgram};
use crate::reading::{Reading, seconds_since};

const VERB: &str = "delay-line";

/// Queues the packets of one direction in a helper process, which receives them through a kernel queue. Packets that
/// leave the helper's own node are redirected to a tap device instead, because a kernel queue there would starve TCP.
pub(crate) struct DelayLine {
    fault: PacketFault,
    site: Site,
    way: TrafficDirection,
    link: FaultLink,
    flow: Flow,
    probe: LinkProbe,
    program: HelperProgram,
    passage: Passage,
    running: Option<RunningLine>,
    /// The delay line's process, and the way out for the packets that it releases.
    line: AppliedChanges,
    /// The rules or filters that divert packets to the delay line.
    detour: AppliedChanges,
}

struct RunningLine {
    helper: Arc<Mutex<HelperProcess>>,
    entrance: Ingress,
    since: Instant,
    /// The byte count at the last mark.
    counted: u64,
    /// What the entrance had dropped before any packet was led to it.
    lost_before: u64,
}

/// The maximum packet size in bytes. The measured traffic may exceed the rate by one such packet.
pub(super) const MAX_PACKET_BYTES: f64 = 9_000.0;

impl DelayLine {
    pub(crate) fn new(
        fault: PacketFault,
        site: Site,
        way: TrafficDirection,
        context: &FaultContext,
    ) -> Result<Self, FaultError> {
        let link = context.link(fault.name())?;
        Ok(DelayLine {
            probe: LinkProbe::of_impairment(&link, &context.flow, site, fault.impairment()),
            passage: Passage::of(&link.device, way)?,
            fault,
            site,
            way,
            link,
            flow: context.flow.clone(),
            program: context.helper.clone(),
            running: None,
            line: AppliedChanges::new(&context.journal),
            detour: AppliedChanges::new(&context.journal),
        })
    }

    fn uses_tap(&self) -> bool {
        (self.site, self.way) == (Site::Node, TrafficDirection::Out)
    }

    /// Describes the applied settings for the user.
    fn detail(&self, entrance: &Ingress, state: &LineState) -> String {
        let impairment = self.fault.impairment();
        let (device, flow) = (&self.link.device, &self.flow);
        let (done, length) = (impairment.done(), impairment.queue_length());
        let most = format!("of at most {length} packets, {} priority", state.priority);
        match entrance {
            Ingress::Queue(queue) => {
                let path = match self.way {
                    TrafficDirection::Out => format!("from {device} to {flow}"),
                    TrafficDirection::In => format!("from {flow} to {device}"),
                };
                format!("packets {path} are {done} in queue {queue} {most}")
            }
            Ingress::Tap(tap) => format!(
                "packets leaving through {device} to {flow} are {done} behind link {tap} in a queue {most}"
            ),
        }
    }
}

impl Injector for DelayLine {
    fn inject(&mut self) -> Result<String, FaultError> {
        let command = self.program.command(VERB);
        let mut helper = HelperProcess::start_journaled(VERB, command, &mut self.line)?;
        let process = helper.id()?;
        let (tap, device) = (detour_name(), self.link.device.clone());
        let state: LineState = helper.send_order(&LineJob {
            fault: self.fault.clone(),
            medium: if self.uses_tap() {
                Medium::Tap { name: tap.clone() }
            } else {
                Medium::Queue
            },
            seed: u64::from(process.pid.unsigned_abs()),
        })?;
        let entrance = match state.queue {
            Some(queue) => Ingress::Queue(queue),
            None => Ingress::Tap(tap),
        };
        let helper = Arc::new(Mutex::new(helper));
        let running = self.running.insert(RunningLine {
            helper: Arc::clone(&helper),
            entrance: entrance.clone(),
            since: Instant::now(),
            counted: 0,
            lost_before: 0,
        });
        let mut occupants = self.passage.enter();
        let rank = match &entrance {
            Ingress::Queue(queue) => {
                let diversion = Diversion {
                    site: self.site,
                    way: self.way,
                    device: &device,
                    flow: &self.flow,
                    queue: *queue,
                };
                diversion.apply(&mut self.detour, &mut occupants)?;
                0
            }
            Ingress::Tap(tap) => {
                let hook = EgressHook::open(&device, &self.line, &mut occupants)?;
                hook.lead_back(tap, &mut self.line)?;
                // A link drops what is sent while it gets a qdisc, and the kernel announces a new link with IPv6 packets.
                running.lost_before = entrance.lost()?;
                hook.redirect(&self.flow, tap, &mut self.detour)?.raw()
            }
        };
        let address = NextLine {
            entrance: entrance.clone(),
            flow: self.flow.clone(),
            way: self.way,
        };
        occupants.add(Line {
            rank,
            address,
            helper,
        })?;
        drop(occupants);
        Ok(self.detail(&entrance, &state))
    }

    fn change(&mut self, kind: &dyn FaultKind) -> Result<Option<String>, FaultError> {
        let Some(fault) = kind.packet_fault() else {
            return Ok(None);
        };
        let has_same_path = fault.impairment().direction() == self.fault.impairment().direction();
        let Some(running) = self.running.as_mut().filter(|_| has_same_path) else {
            return Ok(None);
        };
        let state: LineState =
            lock(&running.helper).send_order(&LineOrder::Change(fault.clone()))?;
        let entrance = running.entrance.clone();
        self.probe =
            LinkProbe::of_impairment(&self.link, &self.flow, self.site, fault.impairment());
        self.fault = fault;
        Ok(Some(self.detail(&entrance, &state)))
    }

    fn mark(&mut self) {
        if let Some(running) = &mut self.running {
            running.since = Instant::now();
            let state: Result<LineState, _> = lock(&running.helper).state();
            // If the delay line has died, the next probe reports it.
            running.counted = state.map_or(running.counted, |state| state.counts.bytes);
        }
    }

    fn probe(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        if self.running.is_none() {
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
        let Some(running) = &mut self.running else {
            return Ok(readings);
        };
        let probes = self.way.probes();
        let lost = running.entrance.lost()?.saturating_sub(running.lost_before);
        let LineState {
            counts,
            worst_lateness,
            ..
        } = lock(&running.helper).state()?;
        readings.extend([
            probes.packets.reading(counts.packets as f64),
            probes.dropped.reading((counts.overflowed + lost) as f64),
        ]);
        match self.fault.impairment().extent() {
            AffectedPackets::All => {
                readings.push(probes.lateness.reading(worst_lateness.as_secs_f64() * 1e3));
            }
            AffectedPackets::Share => {
                let share = 100.0 * counts.hit as f64 / counts.packets.max(1) as f64;
                readings.push(probes.hit.reading(share));
            }
            AffectedPackets::Above(rate) => {
                let seconds = seconds_since(running.since);
                let bytes = counts.bytes.saturating_sub(running.counted) as f64;
                // The byte count includes packets that are still queued.
                let ahead = rate.queued_bytes() + MAX_PACKET_BYTES;
                readings.extend([
                    probes.paced.reading(counts.hit as f64),
                    probes.rate.reading(bytes / seconds),
                    probes
                        .allowed_rate
                        .reading(rate.bytes_per_second() + ahead / seconds),
                ]);
            }
        }
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        let uses_tap = self.uses_tap();
        self.passage.leave(|occupants| {
            if let Some(running) = &self.running {
                occupants.remove(&running.entrance);
            }
            // With a tap device, remove the redirection first. Redirecting to a deleted device would drop the node's
            // packets.
            let redirected = if uses_tap { self.detour.undo() } else { Ok(()) };
            // The line releases its queued packets as it exits. New packets bypass the kernel queue until the rules are
            // removed, so none is reordered.
            drop(self.running.take());
            let (line, diverted) = (self.line.undo(), self.detour.undo());
            redirected.and(diverted).and(line)
        })
    }
}

impl Ingress {
    /// Packets that were lost before the line got them.
    fn lost(&self) -> Result<u64, FaultError> {
        let tap = match self {
            Ingress::Queue(queue) => {
                let lost = nfqueue::dropped(*queue);
                let lost = lost.map_err(FaultError::system("read queue statistics"))?;
                return Ok(lost.unwrap_or_default());
            }
            Ingress::Tap(tap) => format!("{tap}:"),
        };
        let text = std::fs::read_to_string("/proc/thread-self/net/dev")
            .map_err(FaultError::system("read the counters of links"))?;
        let mut lines = text.lines().map(str::trim_start);
        let counters = lines.find_map(|line| line.strip_prefix(tap.as_str()));
        // Eight receive counters come first, followed by the transmit counters: bytes, packets, errors and drops.
        let lost = counters.and_then(|counters| counters.split_whitespace().nth(11)?.parse().ok());
        Ok(lost.unwrap_or_default())
    }
}
