use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};
use std::mem::size_of_val;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::os::unix::fs::OpenOptionsExt;

use node::links::{LinkName, Links};

use super::job::{Ingress, LineJob, NextLine};
use super::packets::{Packets, damage};
use crate::net::impairment::PacketFate;
use crate::net::interface::{check, hardware_address, request, set_mtu};
use crate::net::nfqueue::PacketAttributes;

/// Reads redirected packets from a tap device, and releases them by writing them back to it.
/// Dropping this value removes the tap device.
pub(super) struct TapPackets {
    tap: File,
    /// The later lines, each with a socket that sends to its tap device.
    onward: Vec<(NextLine, OwnedFd)>,
    /// The tap device's hardware address, which distinguishes the kernel's own packets on it from redirected ones.
    own: [u8; 6],
    buffer: Box<[u8]>,
    lost: u64,
}

/// The length of the header before each packet, which describes checksum and segmentation offload.
const OFFLOAD_HEADER: usize = 10;
const ETHERNET_HEADER: usize = 14;
const MAX_FRAME_BYTES: usize = 68 << 10;
/// The largest MTU of a tap device. An earlier line could not send it a larger packet.
const MAX_MTU: u16 = 65_521;
/// The queue lengths to try for the tap device. That queue only buffers packets until this process runs, because
/// delayed packets wait in user space.
const QUEUE_LENGTHS: [u32; 3] = [50_000, 10_000, 4_000];
/// `PACKET_VNET_HDR`, the socket option with which outgoing packets also carry an offload header.
const WITH_OFFLOAD_HEADER: libc::c_int = 15;

impl TapPackets {
    pub(super) fn open(name: &LinkName, job: &LineJob) -> io::Result<TapPackets> {
        // Packets may be handled in batches only if the impairment treats them all alike.
        let batches = job.fault.impairment().content() == PacketAttributes::Batches;
        let tap = make(name, batches)?;
        set_mtu(name, MAX_MTU)?;
        let own = hardware_address(name)?;
        let links = Links::open().map_err(io::Error::other)?;
        // Some kernels reject long queues. If a burst overflows a shorter one, the kernel's drop counter shows it.
        let _longest = QUEUE_LENGTHS
            .iter()
            .find(|packets| links.set_queue_length(name, **packets).is_ok());
        links.set_up(name).map_err(io::Error::other)?;
        Ok(TapPackets {
            tap,
            onward: Vec::new(),
            own,
            buffer: vec![0; MAX_FRAME_BYTES].into(),
            lost: 0,
        })
    }

    fn send(&mut self, packet: &[u8]) {
        let header = packet
            .get(OFFLOAD_HEADER + ETHERNET_HEADER..)
            .unwrap_or_default();
        let next = self.onward.iter().find(|(line, _)| line.wants(header));
        let is_sent = match next {
            // SAFETY: the pointer and the length are those of one slice, which outlives the call.
            Some((_, socket)) => unsafe {
                let (start, length) = (packet.as_ptr().cast(), packet.len());
                libc::send(socket.as_raw_fd(), start, length, libc::MSG_DONTWAIT) >= 0
            },
            None => self.tap.write_all(packet).is_ok(),
        };
        self.lost += u64::from(!is_sent);
    }
}

impl Packets for TapPackets {
    type Packet = Vec<u8>;

    fn fd(&self) -> BorrowedFd<'_> {
        self.tap.as_fd()
    }

    fn make_room(&mut self, _length: u32) -> io::Result<()> {
        // Packets are queued in this process, so the device needs no more room.
        Ok(())
    }

    fn lead_to(&mut self, lines: Vec<NextLine>) -> io::Result<()> {
        let links = Links::open().map_err(io::Error::other)?;
        let mut known = std::mem::take(&mut self.onward);
        for line in lines {
            // Closing a packet socket takes milliseconds, in which no packet is released.
            if let Some(position) = known.iter().position(|(other, _)| *other == line) {
                self.onward.push(known.swap_remove(position));
            } else if let Ingress::Tap(tap) = &line.entrance
                && let Ok(index) = links.index(tap)
            {
                self.onward.push((line, frame_socket(index)?));
            }
        }
        Ok(())
    }

    fn next(&mut self) -> io::Result<Option<(Vec<u8>, u32)>> {
        loop {
            let length = match self.tap.read(&mut self.buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(None),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                length => length?,
            };
            let packet = &self.buffer[..length];
            let source = packet.get(OFFLOAD_HEADER + 6..OFFLOAD_HEADER + 12);
            if source.is_some_and(|source| source != self.own) {
                let length = length - OFFLOAD_HEADER;
                return Ok(Some((packet.to_vec(), length as u32)));
            }
        }
    }

    fn lose(&mut self, _packet: Vec<u8>) -> io::Result<()> {
        Ok(())
    }

    fn pass(&mut self, mut packet: Vec<u8>, outcome: PacketFate) -> io::Result<()> {
        match outcome {
            PacketFate::Damaged(choice) => {
                let ip = packet.get_mut(OFFLOAD_HEADER + ETHERNET_HEADER..);
                damage(ip.unwrap_or_default(), choice);
            }
            PacketFate::Twice => self.send(&packet),
            PacketFate::Plain | PacketFate::Lost | PacketFate::NoRoom => {}
        }
        self.send(&packet);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<u64> {
        Ok(std::mem::take(&mut self.lost))
    }
}

/// Creates a tap device and returns the file from which its packets are read.
fn make(name: &LinkName, batches: bool) -> io::Result<File> {
    let tap = OpenOptions::new()
        .read(true)
        .write(true)
        .custom_flags(libc::O_NONBLOCK)
        .open("/dev/net/tun")?;
    let mut request = request(name);
    let flags = libc::IFF_TAP | libc::IFF_NO_PI | libc::IFF_VNET_HDR;
    request.ifr_ifru.ifru_flags = flags as libc::c_short;
    // SAFETY: the request is one that this call takes, and outlives it.
    check(unsafe { libc::ioctl(tap.as_raw_fd(), libc::TUNSETIFF, &raw const request) })?;
    if batches {
        let offloads = libc::TUN_F_CSUM | libc::TUN_F_TSO4 | libc::TUN_F_TSO6;
        // SAFETY: this call takes a number.
        check(unsafe {
            libc::ioctl(
                tap.as_raw_fd(),
                libc::TUNSETOFFLOAD,
                libc::c_ulong::from(offloads),
            )
        })?;
    }
    Ok(tap)
}

/// A socket that sends frames through link `index`, each with an offload header.
fn frame_socket(index: u32) -> io::Result<OwnedFd> {
    // SAFETY: a plain call; the descriptor is new and owned by nobody else.
    let socket = unsafe {
        let socket = libc::socket(libc::AF_PACKET, libc::SOCK_RAW | libc::SOCK_CLOEXEC, 0);
        check(socket)?;
        OwnedFd::from_raw_fd(socket)
    };
    let on: libc::c_int = 1;
    // SAFETY: the option's value is an integer that outlives the call.
    check(unsafe {
        let (value, length) = ((&raw const on).cast(), size_of_val(&on) as libc::socklen_t);
        libc::setsockopt(
            socket.as_raw_fd(),
            libc::SOL_PACKET,
            WITH_OFFLOAD_HEADER,
            value,
            length,
        )
    })?;
    // SAFETY: all zeros is a valid address; the call reads it only.
    check(unsafe {
        let mut address: libc::sockaddr_ll = std::mem::zeroed();
        address.sll_family = libc::AF_PACKET as u16;
        address.sll_ifindex = index as i32;
        let length = size_of_val(&address) as libc::socklen_t;
        libc::bind(socket.as_raw_fd(), (&raw const address).cast(), length)
    })?;
    Ok(socket)
}
