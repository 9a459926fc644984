//! Route netlink messages, as bytes.

use std::net::IpAddr;

use nix::libc;

use crate::netlink::Message;

/// The attribute for the other end of a veth pair, which libc does not name.
pub(super) const VETH_INFO_PEER: u16 = 1;

/// Flags of a request that makes something new.
pub(super) const CREATE: i32 = libc::NLM_F_CREATE | libc::NLM_F_EXCL;

pub(super) fn link(kind: u16, index: u32, flags: i32) -> Message {
    request(kind, flags, &link_header(index, 0))
}

pub(super) fn link_up(index: u32) -> Message {
    request(
        libc::RTM_NEWLINK,
        0,
        &link_header(index, libc::IFF_UP as u32),
    )
}

/// An `ifinfomsg` that sets the `IFF_*` flags of the link with this index, and leaves its other flags alone.
pub(super) fn link_header(index: u32, flags: u32) -> Vec<u8> {
    [0, index, flags, flags].map(u32::to_ne_bytes).concat()
}

pub(super) fn address(index: u32, address: IpAddr, prefix: u8) -> Message {
    let header = [
        [family(address), prefix, 0, libc::RT_SCOPE_UNIVERSE],
        index.to_ne_bytes(),
    ];
    request(libc::RTM_NEWADDR, CREATE, header.as_flattened())
}

pub(super) fn route(network: IpAddr, prefix: u8) -> Message {
    let (source_prefix, tos, flags) = (0, 0, [0; 4]);
    let header = [
        [family(network), prefix, source_prefix, tos],
        [
            libc::RT_TABLE_MAIN,
            libc::RTPROT_STATIC,
            libc::RT_SCOPE_UNIVERSE,
            libc::RTN_UNICAST,
        ],
        flags,
    ];
    request(libc::RTM_NEWROUTE, CREATE, header.as_flattened())
}

/// A `tcmsg`; `info` is for filters.
pub(super) fn traffic(kind: u16, index: u32, handle: u32, parent: u32, info: u32) -> Message {
    let header = [0, index, handle, parent, info].map(u32::to_ne_bytes);
    request(kind, 0, header.as_flattened())
}

fn request(kind: u16, flags: i32, header: &[u8]) -> Message {
    let mut message = Message::new(kind, flags | libc::NLM_F_REQUEST | libc::NLM_F_ACK);
    message.append(header);
    message
}

fn family(address: IpAddr) -> u8 {
    match address {
        IpAddr::V4(_) => libc::AF_INET as u8,
        IpAddr::V6(_) => libc::AF_INET6 as u8,
    }
}

/// The link number in the payload of an `RTM_NEWLINK` answer.
pub(super) fn link_index(answer: &[u8]) -> Option<u32> {
    let bytes = answer.get(4..8)?;
    Some(u32::from_ne_bytes(bytes.try_into().ok()?))
}

#[cfg(all(test, target_endian = "little"))]
mod tests {
    use super::*;

    #[test]
    fn encodes_headers_and_padded_nested_attributes() {
        let mut message = link_up(7);
        message.nested(libc::IFLA_LINKINFO, |info| {
            info.text(libc::IFLA_INFO_KIND, "veth");
        });
        message.set_sequence(9);
        let expected = [
            [48, 0, 0, 0, 16, 0, 5, 0, 9, 0, 0, 0, 0, 0, 0, 0],
            [0, 0, 0, 0, 7, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0],
            [16, 0, 18, 0, 9, 0, 1, 0, b'v', b'e', b't', b'h', 0, 0, 0, 0],
        ];
        assert_eq!(message.bytes(), expected.as_flattened());
    }
}
