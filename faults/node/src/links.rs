//! Links, addresses and routes of a network namespace, over the kernel's own route netlink: no program needed.

mod message;
mod name;
mod socket;

use std::io;
use std::net::IpAddr;
use std::os::fd::{AsRawFd, BorrowedFd};

pub use name::LinkName;

use crate::netlink::Message;
use crate::netns::NetNs;
use crate::tool::tc::{self, Parent, Preference, QdiscHandle};
use socket::RouteSocket;

/// Manages the links of one network namespace. It stays bound to that namespace even if the thread enters another.
#[derive(Debug)]
pub struct Links {
    socket: RouteSocket,
}

impl Links {
    /// The links of the calling thread's namespace.
    pub fn open() -> Result<Links, LinkError> {
        Ok(Links {
            socket: RouteSocket::open().map_err(LinkError::of("open a netlink socket"))?,
        })
    }

    /// The links of another namespace.
    pub fn open_in(namespace: &NetNs) -> Result<Links, LinkError> {
        namespace
            .run(Links::open)
            .map_err(LinkError::of("enter a network namespace"))?
    }

    /// Makes a pair of virtual Ethernet links: `name` in this namespace, `peer` in namespace `into`. Both are down.
    ///
    /// The pair is gone when one of its ends is deleted, or the namespace of one of them ends.
    ///
    /// # Errors
    /// `EEXIST` if either name is taken, `EPERM` without privilege over both namespaces.
    pub fn create_veth(
        &self,
        name: &LinkName,
        peer: &LinkName,
        into: BorrowedFd<'_>,
    ) -> Result<(), LinkError> {
        let mut message = message::link(libc::RTM_NEWLINK, 0, message::CREATE);
        message.text(libc::IFLA_IFNAME, name.as_str());
        message.nested(libc::IFLA_LINKINFO, |info| {
            info.text(libc::IFLA_INFO_KIND, "veth");
            info.nested(libc::IFLA_INFO_DATA, |data| {
                data.nested(message::VETH_INFO_PEER, |end| {
                    end.append(&message::link_header(0, 0));
                    end.text(libc::IFLA_IFNAME, peer.as_str());
                    end.number(libc::IFLA_NET_NS_FD, into.as_raw_fd() as u32);
                });
            });
        });
        self.call(message, || format!("make links {name} and {peer}"))
    }

    /// Sets a link up.
    ///
    /// # Errors
    /// `ENODEV` if there is no such link.
    pub fn set_up(&self, name: &LinkName) -> Result<(), LinkError> {
        let message = message::link_up(self.index(name)?);
        self.call(message, || format!("set link {name} up"))
    }

    /// Gives a link an address within a network of `prefix` bits.
    ///
    /// # Errors
    /// `EEXIST` if the link already has the address.
    pub fn add_address(
        &self,
        name: &LinkName,
        address: IpAddr,
        prefix: u8,
    ) -> Result<(), LinkError> {
        let index = self.index(name)?;
        let mut message = message::address(index, address, prefix);
        message.address(libc::IFA_LOCAL, address);
        message.address(libc::IFA_ADDRESS, address);
        self.call(message, || {
            format!("give {address}/{prefix} to link {name}")
        })
    }

    /// Adds a route to `network/prefix` through `gateway`. A prefix of 0 gives the default route.
    ///
    /// # Errors
    /// `ENETUNREACH` if the gateway itself cannot be reached.
    pub fn add_route(&self, network: IpAddr, prefix: u8, gateway: IpAddr) -> Result<(), LinkError> {
        let mut message = message::route(network, prefix);
        if prefix > 0 {
            message.address(libc::RTA_DST, network);
        }
        message.address(libc::RTA_GATEWAY, gateway);
        self.call(message, || {
            format!("route {network}/{prefix} through {gateway}")
        })
    }

    /// Deletes a link if it exists.
    pub fn delete(&self, name: &LinkName) -> Result<(), LinkError> {
        let index = match self.index(name) {
            Err(error) if error.is(libc::ENODEV) => return Ok(()),
            index => index?,
        };
        let message = message::link(libc::RTM_DELLINK, index, 0);
        match self.call(message, || format!("delete link {name}")) {
            Err(error) if error.is(libc::ENODEV) => Ok(()),
            result => result,
        }
    }

    /// Deletes the qdisc at `parent` of a link if it is the one with `handle`; another one, or none, is left alone.
    pub fn delete_qdisc(
        &self,
        device: &LinkName,
        parent: Parent,
        handle: QdiscHandle,
    ) -> Result<(), LinkError> {
        // The kernel compares the handle itself, and answers EINVAL if another qdisc is there.
        self.delete_traffic(
            device,
            |index| message::traffic(libc::RTM_DELQDISC, index, handle.raw(), parent.raw(), 0),
            || format!("delete qdisc {handle} of link {device}"),
        )
    }

    /// Deletes a link's egress filters with this preference, if there are any.
    pub fn delete_filters(
        &self,
        device: &LinkName,
        preference: Preference,
    ) -> Result<(), LinkError> {
        let info = u32::from(preference.raw()) << 16;
        self.delete_traffic(
            device,
            |index| message::traffic(libc::RTM_DELTFILTER, index, 0, tc::EGRESS, info),
            || format!("delete filters {preference} of link {device}"),
        )
    }

    /// Deletes a link's `clsact` qdisc with all its filters, if it has one.
    pub fn delete_clsact(&self, device: &LinkName) -> Result<(), LinkError> {
        const HANDLE: u32 = 0xffff_0000;
        const PARENT: u32 = 0xffff_fff1;
        self.delete_traffic(
            device,
            |index| message::traffic(libc::RTM_DELQDISC, index, HANDLE, PARENT, 0),
            || format!("delete clsact of link {device}"),
        )
    }

    /// Deletes a traffic control object. A missing object or link is not an error.
    fn delete_traffic(
        &self,
        device: &LinkName,
        message: impl FnOnce(u32) -> Message,
        what: impl FnOnce() -> String,
    ) -> Result<(), LinkError> {
        let index = match self.index(device) {
            Err(error) if error.is(libc::ENODEV) => return Ok(()),
            index => index?,
        };
        let gone = [libc::ENODEV, libc::ENOENT, libc::EINVAL];
        match self.call(message(index), what) {
            Err(error) if gone.iter().any(|errno| error.is(*errno)) => Ok(()),
            result => result,
        }
    }

    /// Creates an `ifb` link, which returns redirected packets to their original link. It is initially down.
    ///
    /// # Errors
    /// `EEXIST` if the name is taken, `EOPNOTSUPP` if the kernel has no such links (module `ifb`).
    pub fn create_ifb(&self, name: &LinkName) -> Result<(), LinkError> {
        let mut message = message::link(libc::RTM_NEWLINK, 0, message::CREATE);
        message.text(libc::IFLA_IFNAME, name.as_str());
        message.nested(libc::IFLA_LINKINFO, |info| {
            info.text(libc::IFLA_INFO_KIND, "ifb");
        });
        self.call(message, || format!("make link {name}"))
    }

    /// Sets how many packets may wait to leave through a link.
    ///
    /// # Errors
    /// `ENODEV` if there is no such link.
    pub fn set_queue_length(&self, name: &LinkName, packets: u32) -> Result<(), LinkError> {
        let mut message = message::link(libc::RTM_NEWLINK, self.index(name)?, 0);
        message.number(libc::IFLA_TXQLEN, packets);
        self.call(message, || {
            format!("set the queue length of link {name} to {packets} packets")
        })
    }

    /// Returns the interface index of a link.
    ///
    /// # Errors
    /// `ENODEV` if there is no such link.
    pub fn index(&self, name: &LinkName) -> Result<u32, LinkError> {
        let mut message = message::link(libc::RTM_GETLINK, 0, 0);
        message.text(libc::IFLA_IFNAME, name.as_str());
        let answer = self
            .socket
            .ask(message)
            .map_err(LinkError::of(format!("find link {name}")))?;
        message::link_index(&answer).ok_or_else(|| {
            LinkError::of(format!("find link {name}"))(io::Error::other("no link in the answer"))
        })
    }

    fn call(&self, message: Message, what: impl FnOnce() -> String) -> Result<(), LinkError> {
        self.socket
            .ask(message)
            .map(drop)
            .map_err(|source| LinkError::of(what())(source))
    }
}

/// The kernel refused a change of links, addresses or routes.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action}: {source}")]
pub struct LinkError {
    action: String,
    source: io::Error,
}

impl LinkError {
    fn of(action: impl Into<String>) -> impl FnOnce(io::Error) -> LinkError {
        let action = action.into();
        move |source| LinkError { action, source }
    }

    /// Whether the kernel answered with this error number.
    pub fn is(&self, errno: i32) -> bool {
        let said = self
            .source
            .get_ref()
            .and_then(|e| e.downcast_ref::<socket::NetlinkError>());
        self.source.raw_os_error() == Some(errno)
            || said.is_some_and(|refusal| refusal.errno == errno)
    }
}
