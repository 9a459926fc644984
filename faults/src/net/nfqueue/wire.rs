//! Messages of the netfilter queue protocol: a netlink header, a netfilter header, attributes.

use node::netlink::{Message, attributes, split};

/// `NFNL_SUBSYS_QUEUE`, the upper byte of every message type.
const SUBSYSTEM: u16 = libc::NFNL_SUBSYS_QUEUE as u16;
const PACKET: u16 = SUBSYSTEM << 8 | libc::NFQNL_MSG_PACKET as u16;
const CONFIG: u16 = SUBSYSTEM << 8 | libc::NFQNL_MSG_CONFIG as u16;
const VERDICT: u16 = SUBSYSTEM << 8 | libc::NFQNL_MSG_VERDICT as u16;
const VERDICT_BATCH: u16 = SUBSYSTEM << 8 | libc::NFQNL_MSG_VERDICT_BATCH as u16;

const NETFILTER_HEADER: usize = 4;

/// The bytes of a packet that hold its addresses in either version of IP.
const IP_HEADER: u32 = 40;

/// Where a released packet goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Route {
    /// It continues after the table that queued it.
    Onward,
    /// It enters another queue, or continues if nobody holds that queue.
    Queue(u16),
}

impl Route {
    pub(super) fn verdict(self) -> i32 {
        match self {
            Route::Onward => libc::NF_ACCEPT,
            Route::Queue(number) => {
                (i32::from(number) << 16) | libc::NF_VERDICT_FLAG_QUEUE_BYPASS | libc::NF_QUEUE
            }
        }
    }
}

/// A message to the kernel under construction.
pub(super) struct NfqueueMessage(Message);

impl NfqueueMessage {
    /// Builds a command that binds or unbinds a queue.
    pub(super) fn command(queue: u16, command: i32) -> NfqueueMessage {
        let family = (libc::AF_UNSPEC as u16).to_be_bytes();
        NfqueueMessage::config(queue).attribute(
            libc::NFQA_CFG_CMD,
            &[command as u8, 0, family[0], family[1]],
        )
    }

    /// Builds a request that sets the copy mode, the queue length, and whether segmentation is left to the hardware.
    pub(super) fn parameters(queue: u16, length: u32, content: PacketAttributes) -> NfqueueMessage {
        let mask = libc::NFQA_CFG_F_GSO as u32;
        let (range, flags) = match content {
            PacketAttributes::Batches => (IP_HEADER, mask),
            PacketAttributes::Header => (IP_HEADER, 0),
            PacketAttributes::Whole => (0xffff, 0),
        };
        let [a, b, c, d] = range.to_be_bytes();
        NfqueueMessage::config(queue)
            .attribute(
                libc::NFQA_CFG_PARAMS,
                &[a, b, c, d, libc::NFQNL_COPY_PACKET as u8],
            )
            .attribute(libc::NFQA_CFG_QUEUE_MAXLEN, &length.to_be_bytes())
            .attribute(libc::NFQA_CFG_FLAGS, &flags.to_be_bytes())
            .attribute(libc::NFQA_CFG_MASK, &mask.to_be_bytes())
    }

    /// Builds a verdict for one packet, optionally with new content.
    pub(super) fn verdict(
        queue: u16,
        id: u32,
        verdict: i32,
        bytes: Option<&[u8]>,
    ) -> NfqueueMessage {
        let message = NfqueueMessage::new(VERDICT, libc::NLM_F_REQUEST, queue)
            .attribute(libc::NFQA_VERDICT_HDR, &verdict_header(verdict, id));
        match bytes {
            Some(bytes) => message.attribute(libc::NFQA_PAYLOAD, bytes),
            None => message,
        }
    }

    /// Lets every packet of the queue pass up to `last`, which is the newest of them.
    pub(super) fn accept_up_to(queue: u16, last: u32, route: Route) -> NfqueueMessage {
        NfqueueMessage::new(VERDICT_BATCH, libc::NLM_F_REQUEST, queue).attribute(
            libc::NFQA_VERDICT_HDR,
            &verdict_header(route.verdict(), last),
        )
    }

    /// The whole message.
    pub(super) fn bytes(&self) -> &[u8] {
        self.0.bytes()
    }

    fn config(queue: u16) -> NfqueueMessage {
        NfqueueMessage::new(CONFIG, libc::NLM_F_REQUEST | libc::NLM_F_ACK, queue)
    }

    fn new(kind: u16, flags: i32, queue: u16) -> NfqueueMessage {
        let mut message = Message::new(kind, flags);
        message.append(&[libc::AF_UNSPEC as u8, 0]);
        message.append(&queue.to_be_bytes());
        NfqueueMessage(message)
    }

    fn attribute(mut self, kind: i32, value: &[u8]) -> NfqueueMessage {
        self.0.attribute(kind as u16, value);
        self
    }
}

fn verdict_header(verdict: i32, id: u32) -> [u8; 8] {
    let mut header = [0; 8];
    header[..4].copy_from_slice(&(verdict as u32).to_be_bytes());
    header[4..].copy_from_slice(&id.to_be_bytes());
    header
}

/// The information that the kernel reports for each packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PacketAttributes {
    /// Like `Header`, but packets that the hardware would segment count as one.
    Batches,
    /// The kernel reports the packet's length and its IP header.
    Header,
    /// The kernel copies the whole packet, with its checksums filled in.
    Whole,
}

/// A parsed message from the kernel.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum KernelMessage {
    /// The ID of a queued packet, followed by its length and content if they were requested.
    Packet(u32, u32, Vec<u8>),
    /// The last request was done (0) or refused (the error number).
    Done(i32),
    /// A message that is irrelevant to a delay line.
    Other,
}

/// Parses the messages from one read, and stops at the first malformed one.
pub(super) fn answers(bytes: &[u8]) -> impl Iterator<Item = KernelMessage> {
    let mut rest = bytes;
    std::iter::from_fn(move || {
        let (kind, _, body, after) = split(rest)?;
        rest = after;
        Some(answer(kind, body))
    })
}

fn answer(kind: u16, body: &[u8]) -> KernelMessage {
    match kind {
        PACKET => packet(body).unwrap_or(KernelMessage::Other),
        _ if i32::from(kind) == libc::NLMSG_ERROR => match body.first_chunk::<4>() {
            Some(code) => KernelMessage::Done(-i32::from_ne_bytes(*code)),
            None => KernelMessage::Other,
        },
        _ => KernelMessage::Other,
    }
}

/// Parses a packet's ID, length and content. Returns `None` if the ID is missing.
fn packet(body: &[u8]) -> Option<KernelMessage> {
    let (mut id, mut length, mut content) = (None, None, Vec::new());
    for (kind, value) in attributes(body.get(NETFILTER_HEADER..)?) {
        match i32::from(kind) {
            libc::NFQA_PACKET_HDR => id = value.first_chunk().copied().map(u32::from_be_bytes),
            libc::NFQA_CAP_LEN => length = value.first_chunk().copied().map(u32::from_be_bytes),
            libc::NFQA_PAYLOAD => content = value.to_vec(),
            _ => {}
        }
    }
    let length = length.unwrap_or(content.len() as u32);
    id.map(|id| KernelMessage::Packet(id, length, content))
}

#[cfg(test)]
mod tests {
    use node::netlink::HEADER;

    use super::*;

    fn notice(id: u32) -> NfqueueMessage {
        let mut header = id.to_be_bytes().to_vec();
        header.extend_from_slice(&[8, 0, 2]);
        NfqueueMessage::new(PACKET, 0, 7)
            .attribute(libc::NFQA_IFINDEX_INDEV, &[0, 0, 0, 1])
            .attribute(libc::NFQA_PACKET_HDR, &header)
    }

    #[test]
    fn parses_consecutive_packets() {
        let bytes = [notice(1).bytes(), notice(70_000).bytes()].concat();
        let found: Vec<KernelMessage> = answers(&bytes).collect();
        let bare = |id| KernelMessage::Packet(id, 0, Vec::new());
        assert_eq!(found, [bare(1), bare(70_000)]);
    }

    #[test]
    fn parses_packet_length_and_content() {
        let notice = |content: &[u8]| notice(9).attribute(libc::NFQA_PAYLOAD, content);
        let whole = notice(b"abcde");
        let found: Vec<KernelMessage> = answers(whole.bytes()).collect();
        assert_eq!(found, [KernelMessage::Packet(9, 5, b"abcde".to_vec())]);
        let cut = notice(b"a").attribute(libc::NFQA_CAP_LEN, &1500_u32.to_be_bytes());
        let found: Vec<KernelMessage> = answers(cut.bytes()).collect();
        assert_eq!(found, [KernelMessage::Packet(9, 1500, b"a".to_vec())]);
    }

    #[test]
    fn acknowledgements_carry_the_error() {
        let mut refused = NfqueueMessage::new(libc::NLMSG_ERROR as u16, 0, 0)
            .bytes()
            .to_vec();
        refused[HEADER..HEADER + 4].copy_from_slice(&(-libc::EPERM).to_ne_bytes());
        assert_eq!(
            answers(&refused).collect::<Vec<_>>(),
            [KernelMessage::Done(libc::EPERM)]
        );
    }

    #[test]
    fn truncated_messages_are_not_misread() {
        let whole = notice(5).bytes().to_vec();
        for end in 0..whole.len() {
            assert_eq!(answers(&whole[..end]).count(), 0, "{end}");
        }
        for length in 0..=u8::MAX {
            let mut wrong = whole.clone();
            wrong[HEADER + NETFILTER_HEADER] = length;
            assert_eq!(answers(&wrong).count(), 1);
        }
    }

    #[test]
    fn a_verdict_names_queue_and_newest_packet() {
        let verdict = NfqueueMessage::accept_up_to(0x0102, 0x0304_0506, Route::Onward);
        assert_eq!(verdict.bytes().len(), 32);
        assert_eq!(verdict.bytes()[18..20], [1, 2]);
        assert_eq!(verdict.bytes()[24..32], [0, 0, 0, 1, 3, 4, 5, 6]);
        let drop = NfqueueMessage::verdict(7, 8, libc::NF_DROP, Some(b"xyz"));
        assert_eq!(drop.bytes()[24..32], [0, 0, 0, 0, 0, 0, 0, 8]);
        assert_eq!(drop.bytes().len(), 40);
    }
}
