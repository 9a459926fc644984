use std::io;
use std::os::fd::{AsFd, BorrowedFd};

use super::job::{Ingress, LineJob, NextLine};
use super::packets::{Packets, damage};
use crate::net::impairment::PacketFate;
use crate::net::nfqueue::{
    Nfqueue, Packet, PacketAttributes, PacketBuffer, PacketId, Route, Verdicts,
};
use crate::net::raw_ip::RawIp;

/// Packets of a kernel queue.
pub(super) struct QueuePackets {
    queue: Nfqueue,
    content: PacketAttributes,
    buffer: PacketBuffer,
    verdicts: Verdicts,
    /// The newest accepted packet. While packets leave in order, one batch verdict releases all packets up to it.
    last: Option<(PacketId, Route)>,
    onward: Vec<NextLine>,
    leave_in_order: bool,
    /// The socket through which duplicates are sent.
    raw: Option<RawIp>,
}

impl QueuePackets {
    pub(super) fn open(job: &LineJob) -> io::Result<QueuePackets> {
        let impairment = job.fault.impairment();
        let content = impairment.content();
        let queue = Nfqueue::open(impairment.queue_length(), content)?;
        Ok(QueuePackets {
            verdicts: Verdicts::new(queue.number()),
            queue,
            content,
            buffer: PacketBuffer::new(),
            last: None,
            onward: Vec::new(),
            leave_in_order: impairment.keeps_order(),
            raw: impairment.copies().then(RawIp::open).transpose()?,
        })
    }

    /// Sends the pending verdicts to the kernel.
    fn release(&mut self) -> io::Result<()> {
        // Send the individual verdicts first, because the batch verdict accepts all earlier packets.
        self.queue.judge(&mut self.verdicts)?;
        match self.last.take() {
            Some((last, route)) => self.queue.release(last, route),
            None => Ok(()),
        }
    }

    pub(super) fn number(&self) -> u16 {
        self.queue.number()
    }
}

impl Packets for QueuePackets {
    type Packet = Packet;

    fn fd(&self) -> BorrowedFd<'_> {
        self.queue.as_fd()
    }

    fn make_room(&mut self, length: u32) -> io::Result<()> {
        self.queue.resize(length, self.content)
    }

    fn lead_to(&mut self, lines: Vec<NextLine>) -> io::Result<()> {
        self.onward = lines;
        Ok(())
    }

    fn next(&mut self) -> io::Result<Option<(Packet, u32)>> {
        let next = self.queue.next(&mut self.buffer)?;
        Ok(next.map(|packet| {
            let length = packet.length;
            (packet, length)
        }))
    }

    fn lose(&mut self, packet: Packet) -> io::Result<()> {
        self.verdicts.drop(packet.id);
        Ok(())
    }

    fn pass(&mut self, packet: Packet, outcome: PacketFate) -> io::Result<()> {
        let next = self.onward.iter().find(|line| line.wants(&packet.bytes));
        let route = match next.map(|line| &line.entrance) {
            Some(Ingress::Queue(number)) => Route::Queue(*number),
            Some(Ingress::Tap(_)) | None => Route::Onward,
        };
        // A batch has one verdict for all its packets.
        if self.last.is_some_and(|(_, earlier)| earlier != route) {
            self.release()?;
        }
        match outcome {
            PacketFate::Damaged(choice) => {
                let mut bytes = packet.bytes;
                damage(&mut bytes, choice);
                self.verdicts.replace(packet.id, route, &bytes);
                return Ok(());
            }
            PacketFate::Twice => {
                // Release this packet and its predecessors before sending the duplicate.
                self.last = Some((packet.id, route));
                self.release()?;
                // A duplicate that cannot be routed, such as a link-local multicast packet, is skipped.
                let _ = self.raw.as_ref().map(|raw| raw.send(&packet.bytes));
                return Ok(());
            }
            PacketFate::Plain | PacketFate::Lost | PacketFate::NoRoom => {}
        }
        if self.leave_in_order {
            self.last = Some((packet.id, route));
        } else {
            self.verdicts.accept(packet.id, route);
        }
        Ok(())
    }

    fn flush(&mut self) -> io::Result<u64> {
        self.release()?;
        Ok(0)
    }
}
