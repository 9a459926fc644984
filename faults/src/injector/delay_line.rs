use std::time::{Duration, Instant};

use node::journal::Undo;
use node::links::LinkName;
use node::tool::iptables::{Chain, Hook, IpVersion, Table};

use super::Injector;
use super::link_probe::LinkProbe;
use super::placement::detour_name;
use super::redirect::redirect;
use crate::applied::AppliedChanges;
use crate::backend::Site;
use crate::context::{FaultContext, FaultLink};
use crate::error::FaultError;
use crate::helpers::delay_line::{LineJob, LineOrder, LineState, Medium};
use crate::kinds::FaultType;
use crate::net::flow::{Flow, TrafficDirection, chain_name, versions};
use crate::net::impairment::AffectedPackets;
use crate::net::nfqueue;
use crate::probes::{
    ALLOWED_RATE, DELAYED_PACKETS, DROPPED_PACKETS, HIT_PACKETS, PACED_PACKETS, SENT_RATE,
    WORST_LATENESS,
};
use crate::process::{HelperProcess, HelperProgram};
use crate::reading::{Reading, seconds_since};

const VERB: &str = "delay-line";

/// Packets wait in a program of depbench's own. In the hub it gets those from one link through a queue of the kernel; on a
/// node those that leave are redirected to a link behind which it is.
pub(crate) struct DelayLine {
    fault: FaultType,
    site: Site,
    link: FaultLink,
    flow: Flow,
    probe: LinkProbe,
    program: HelperProgram,
    running: Option<RunningLine>,
    /// The change that started the delay line's process.
    line: AppliedChanges,
    /// What sends packets to it.
    detour: AppliedChanges,
}

struct RunningLine {
    helper: HelperProcess,
    entrance: Ingress,
    since: Instant,
    /// Bytes counted until then.
    counted: u64,
}

/// Where packets enter the line.
#[derive(Clone)]
enum Ingress {
    Queue(u16),
    Tap(LinkName),
}

/// The largest packet that a link carries, in bytes: one more than the rate has room for may have come in.
pub(super) const LARGEST_PACKET: f64 = 9_000.0;

impl DelayLine {
    pub(crate) fn new(
        fault: FaultType,
        site: Site,
        context: &FaultContext,
    ) -> Result<Self, FaultError> {
        let link = context.link(fault.name())?;
        Ok(DelayLine {
            probe: LinkProbe::of_impairment(&link, &context.flow, site, fault.impairment()),
            fault,
            site,
            link,
            flow: context.flow.clone(),
            program: context.helper.clone(),
            running: None,
            line: AppliedChanges::new(&context.journal),
            detour: AppliedChanges::new(&context.journal),
        })
    }

    /// Describes the applied settings for the user.
    fn detail(&self, entrance: &Ingress, state: &LineState) -> String {
        let impairment = self.fault.impairment();
        let (device, flow) = (&self.link.device, &self.flow);
        let (done, length) = (impairment.done(), impairment.queue_length());
        let most = format!("of at most {length} packets, {} priority", state.priority);
        match entrance {
            Ingress::Queue(queue) => {
                format!("packets from {device} to {flow} are {done} in queue {queue} {most}")
            }
            Ingress::Tap(tap) => format!(
                "packets leaving through {device} to {flow} are {done} behind link {tap} in a queue {most}"
            ),
        }
    }

    /// Sends packets of one version of IP to a queue of the kernel.
    fn divert(&mut self, version: IpVersion, queue: u16) -> Result<(), FaultError> {
        let chain = self.free_chain(version, queue)?;
        let undo = Undo::DeleteChain {
            chain: chain.clone(),
        };
        self.detour
            .make(undo, || Ok(chain.create().run().map(drop)?))?;
        let from = format!("-i {}", self.link.device);
        // Should the line die, packets pass undelayed rather than vanish.
        let to = format!("-j NFQUEUE --queue-num {queue} --queue-bypass");
        for rule in self
            .flow
            .iptables(version, TrafficDirection::Out, &from, &to)
        {
            chain.append(rule.split(' ')).run()?;
        }
        chain.jump_last().run()?;
        Ok(())
    }

    /// A chain before routing, so that what is for the hub itself (the probe's echoes) is delayed like what it forwards.
    ///
    /// A packet that a queue has let go skips what is left of its table: two lines on one link need two tables.
    fn free_chain(&self, version: IpVersion, queue: u16) -> Result<Chain, FaultError> {
        for table in [Table::Mangle, Table::Raw] {
            let chain = Chain::new(table, Hook::Prerouting, chain_name(&queue)).of(version);
            let rules = chain.show_table().run()?;
            if !is_diverted(&rules, self.link.device.as_str()) {
                return Ok(chain);
            }
        }
        let reason = format!(
            "two delay lines are on link {} already, and there is no room for a third",
            self.link.device
        );
        Err(FaultError::unavailable(self.fault.name(), reason))
    }
}

/// Whether rules of a table send packets of a link to a queue of ours.
fn is_diverted(rules: &str, device: &str) -> bool {
    let from = format!(" -i {device} ");
    let ours = |rule: &&str| rule.starts_with("-A DEPBENCH-") && rule.contains("NFQUEUE");
    rules.lines().filter(ours).any(|rule| rule.contains(&from))
}

impl Injector for DelayLine {
    fn inject(&mut self) -> Result<String, FaultError> {
        let command = self.program.command(VERB);
        let mut helper = HelperProcess::start_noted(VERB, command, &mut self.line)?;
        let process = helper.id()?;
        let (tap, device) = (detour_name(), self.link.device.clone());
        let state: LineState = helper.send_order(&LineJob {
            fault: self.fault.clone(),
            medium: match self.site {
                Site::Hub => Medium::Queue,
                Site::Node => Medium::Tap {
                    name: tap.clone(),
                    out: device.clone(),
                },
            },
            seed: u64::from(process.pid.unsigned_abs()),
        })?;
        let entrance = match state.queue {
            Some(queue) => Ingress::Queue(queue),
            None => Ingress::Tap(tap),
        };
        self.running = Some(RunningLine {
            helper,
            entrance: entrance.clone(),
            since: Instant::now(),
            counted: 0,
        });
        match &entrance {
            Ingress::Queue(queue) => versions()
                .into_iter()
                .try_for_each(|version| self.divert(version, *queue))?,
            Ingress::Tap(tap) => redirect(&device, &self.flow, tap, &mut self.detour)?,
        }
        Ok(self.detail(&entrance, &state))
    }

    fn change(&mut self, fault: &FaultType) -> Result<Option<String>, FaultError> {
        let Some(running) = &mut self.running else {
            return Ok(None);
        };
        let state: LineState = running.helper.send_order(&LineOrder {
            fault: fault.clone(),
        })?;
        let entrance = running.entrance.clone();
        self.probe =
            LinkProbe::of_impairment(&self.link, &self.flow, self.site, fault.impairment());
        self.fault = fault.clone();
        Ok(Some(self.detail(&entrance, &state)))
    }

    fn mark(&mut self) {
        if let Some(running) = &mut self.running {
            running.since = Instant::now();
            let state: Result<LineState, _> = running.helper.state();
            // A line that died says so at the next reading.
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
        let lost = running.entrance.lost()?;
        let LineState {
            counts,
            worst_lateness,
            ..
        } = running.helper.state()?;
        readings.extend([
            DELAYED_PACKETS.reading(counts.packets as f64),
            DROPPED_PACKETS.reading((counts.overflowed + lost) as f64),
        ]);
        match self.fault.impairment().extent() {
            AffectedPackets::All => {
                readings.push(WORST_LATENESS.reading(worst_lateness.as_secs_f64() * 1e3));
            }
            AffectedPackets::Share => {
                let share = 100.0 * counts.hit as f64 / counts.packets.max(1) as f64;
                readings.push(HIT_PACKETS.reading(share));
            }
            AffectedPackets::Above(rate) => {
                let seconds = seconds_since(running.since);
                let bytes = counts.bytes.saturating_sub(running.counted) as f64;
                // What still waits for its turn is counted.
                let ahead = rate.queued_bytes() + LARGEST_PACKET;
                readings.extend([
                    PACED_PACKETS.reading(counts.hit as f64),
                    SENT_RATE.reading(bytes / seconds),
                    ALLOWED_RATE.reading(rate.bytes_per_second() + ahead / seconds),
                ]);
            }
        }
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        // On a node first the detour: a redirection to a link that is gone would lose what the node sends.
        let redirected = match self.site {
            Site::Node => self.detour.undo(),
            Site::Hub => Ok(()),
        };
        // The line lets waiting packets go. In the hub new ones pass by its queue until the rules are gone: none overtakes.
        drop(self.running.take());
        let (line, diverted) = (self.line.undo(), self.detour.undo());
        redirected.and(diverted).and(line)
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
        // Columns: 8 of what was received, then bytes, packets, errors, dropped of what was sent.
        let lost = counters.and_then(|counters| counters.split_whitespace().nth(11)?.parse().ok());
        Ok(lost.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_that_has_a_line_is_told_from_others() {
        let rules = "-P PREROUTING ACCEPT\n-N DEPBENCH-29000\n-A PREROUTING -j DEPBENCH-29000\n\
             -A PREROUTING -i n3 -j NFQUEUE --queue-num 1\n\
             -A DEPBENCH-29000 -i n1 -j NFQUEUE --queue-num 29000 --queue-bypass\n";
        assert!(is_diverted(rules, "n1"));
        assert!(!is_diverted(rules, "n2") && !is_diverted(rules, "n3"));
    }
}
