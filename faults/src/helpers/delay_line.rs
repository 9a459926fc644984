//! `depbench delay-line`: takes packets from the kernel and delays, drops or duplicates them.

mod job;
mod packets;
mod queue;
mod tap;
mod waiting;

use std::io;
use std::time::{Duration, Instant};

pub(crate) use job::{Ingress, LineOrder, NextLine};
pub use job::{LineJob, LineState, Medium, PacketCounts};

use super::parent_link::{ParentLink, Wake, minimize_timer_slack};
use super::{HelperError, Priority};
use crate::net::impairment::{PacketFate, PacketHistory};
pub use crate::net::packet_fault::PacketFault;
use packets::Packets;
use queue::QueuePackets;
use tap::TapPackets;
use waiting::DelayQueue;

/// Runs a delay line until stdin closes, and then releases all queued packets.
///
/// # Errors
/// Fails if no job arrives, privileges are missing, or the kernel lacks packet queues or tap devices.
pub fn main() -> Result<(), HelperError> {
    let (parent_link, job) = ParentLink::job::<LineJob>()?;
    minimize_timer_slack();
    pin_to_current_cpu();
    match &job.medium {
        Medium::Queue => {
            let packets = QueuePackets::open(&job);
            let packets = packets.map_err(HelperError::system("open a packet queue"))?;
            let number = packets.number();
            run(&parent_link, &job, packets, Some(number))
        }
        Medium::Tap { name } => {
            let packets = TapPackets::open(name, &job);
            let packets = packets.map_err(HelperError::system("make a tap link"))?;
            run(&parent_link, &job, packets, None)
        }
    }
}

/// Pins this thread to its current CPU. Each CPU has its own receive queue, so packets that are released on different
/// CPUs could be reordered.
fn pin_to_current_cpu() {
    let mut here = nix::sched::CpuSet::new();
    // If pinning fails, accept the risk of reordering.
    let _ = nix::sched::sched_getcpu()
        .and_then(|cpu| here.set(cpu))
        .and_then(|()| nix::sched::sched_setaffinity(nix::unistd::Pid::from_raw(0), &here));
}

fn run<P: Packets>(
    parent_link: &ParentLink,
    job: &LineJob,
    packets: P,
    queue: Option<u16>,
) -> Result<(), HelperError> {
    let mut line = DelayedPackets::new(job, packets);
    let priority = Priority::raise_to_highest();
    let state = |line: &DelayedPackets<P>| LineState {
        queue,
        priority,
        counts: line.counts,
        worst_lateness: line.waiting.worst_lateness(),
    };
    parent_link.answer(&state(&line));
    let ended = loop {
        match parent_link.wait(line.waiting.next_due(), Some(line.packets.fd())) {
            Ok(Wake::End) => break Ok(()),
            Ok(Wake::Asked(asked)) => {
                let done = match serde_json::from_str(&asked) {
                    Ok(LineOrder::Change(fault)) => line.change(fault),
                    Ok(LineOrder::Onward(lines)) => line.packets.lead_to(lines),
                    Err(_) => Ok(()),
                };
                if let Err(error) = done {
                    break Err(HelperError::system("change the delay line")(error));
                }
                parent_link.answer(&state(&line));
            }
            Ok(Wake::Deadline | Wake::Readable) => {
                if let Err(error) = line.step() {
                    break Err(HelperError::system("handle packets")(error));
                }
            }
            Err(error) => break Err(error),
        }
    };
    let emptied = line.pass_all();
    emptied.map_err(HelperError::system("let waiting packets go"))?;
    parent_link.answer(&state(&line));
    ended
}

const MAX_BATCH_PACKETS: usize = 256;

/// The packets that have been received but not yet released.
struct DelayedPackets<P: Packets> {
    packets: P,
    fault: PacketFault,
    past: PacketHistory,
    waiting: DelayQueue<(P::Packet, PacketFate)>,
    /// The largest number of packets that may be queued.
    length: u32,
    counts: PacketCounts,
}

/// Every queued packet is due within this time, because validation limits delays to far less.
const BEYOND_ANY_DELAY: Duration = Duration::from_secs(3600);

impl<P: Packets> DelayedPackets<P> {
    fn new(job: &LineJob, packets: P) -> DelayedPackets<P> {
        DelayedPackets {
            packets,
            length: job.fault.impairment().queue_length(),
            fault: job.fault.clone(),
            past: PacketHistory::new(job.seed),
            waiting: DelayQueue::new(),
            counts: PacketCounts::default(),
        }
    }

    /// Applies new parameters to future packets. Queued packets keep their release times.
    fn change(&mut self, fault: PacketFault) -> io::Result<()> {
        self.fault = fault;
        self.counts = PacketCounts {
            overflowed: self.counts.overflowed,
            ..PacketCounts::default()
        };
        let length = self.fault.impairment().queue_length();
        // Never shrink the queue, because it may still be full.
        if length > self.length {
            self.length = length;
            self.packets.make_room(length)?;
        }
        Ok(())
    }

    /// Receives new packets and releases those that are due.
    fn step(&mut self) -> io::Result<()> {
        // Bounded, so that a flood cannot keep due packets waiting.
        for _ in 0..MAX_BATCH_PACKETS {
            let Some((packet, length)) = self.packets.next()? else {
                break;
            };
            self.arrive(packet, length)?;
        }
        self.pass_due(Instant::now())
    }

    fn arrive(&mut self, packet: P::Packet, length: u32) -> io::Result<()> {
        let now = Instant::now();
        let impairment = self.fault.impairment();
        let decision = impairment.decide(&mut self.past, now, length);
        self.counts.packets += 1;
        self.counts.hit += u64::from(decision.is_hit);
        let is_full = self.waiting.len() >= self.length as usize;
        match decision.outcome {
            PacketFate::Lost => self.packets.lose(packet),
            outcome if outcome == PacketFate::NoRoom || is_full => {
                self.counts.overflowed += 1;
                self.packets.lose(packet)
            }
            outcome => {
                self.counts.bytes += u64::from(length);
                self.waiting.add(decision.due, (packet, outcome));
                Ok(())
            }
        }
    }

    fn pass_due(&mut self, now: Instant) -> io::Result<()> {
        while let Some((packet, outcome)) = self.waiting.due(now) {
            self.packets.pass(packet, outcome)?;
        }
        self.counts.overflowed += self.packets.flush()?;
        Ok(())
    }

    fn pass_all(&mut self) -> io::Result<()> {
        self.pass_due(Instant::now() + BEYOND_ANY_DELAY)
    }
}
