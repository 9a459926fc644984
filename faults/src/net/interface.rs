//! Queries and configures links in the calling thread's network namespace.

use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

use node::links::LinkName;

/// Returns the link's MTU in bytes, which excludes the link-layer header.
pub(crate) fn mtu(name: &LinkName) -> io::Result<u32> {
    let answer = ask(request(name), libc::SIOCGIFMTU)?;
    // SAFETY: the call has filled in this field.
    let mtu = unsafe { answer.ifr_ifru.ifru_mtu };
    u32::try_from(mtu).map_err(io::Error::other)
}

pub(crate) fn set_mtu(name: &LinkName, bytes: u16) -> io::Result<()> {
    let mut request = request(name);
    request.ifr_ifru.ifru_mtu = bytes.into();
    ask(request, libc::SIOCSIFMTU).map(drop)
}

pub(crate) fn hardware_address(name: &LinkName) -> io::Result<[u8; 6]> {
    let answer = ask(request(name), libc::SIOCGIFHWADDR)?;
    // SAFETY: the call has filled in this field, with an address of 6 bytes.
    let bytes = unsafe { answer.ifr_ifru.ifru_hwaddr.sa_data };
    Ok(std::array::from_fn(|index| bytes[index] as u8))
}

/// A request about a link, with nothing but its name filled in.
pub(crate) fn request(name: &LinkName) -> libc::ifreq {
    // SAFETY: all zeros is a valid request.
    let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
    for (to, from) in request.ifr_name.iter_mut().zip(name.as_str().bytes()) {
        *to = from as libc::c_char;
    }
    request
}

fn ask(mut request: libc::ifreq, code: libc::Ioctl) -> io::Result<libc::ifreq> {
    // SAFETY: a plain call; the descriptor is new and owned by nobody else.
    let socket = unsafe {
        let socket = libc::socket(libc::AF_INET, libc::SOCK_DGRAM | libc::SOCK_CLOEXEC, 0);
        check(socket)?;
        OwnedFd::from_raw_fd(socket)
    };
    // SAFETY: the call fills in the request, which outlives it.
    check(unsafe { libc::ioctl(socket.as_raw_fd(), code, &raw mut request) })?;
    Ok(request)
}

/// Converts the return value of a system call to a `Result`.
pub(crate) fn check(result: libc::c_int) -> io::Result<()> {
    match result {
        0.. => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_loopback_carries_large_packets() {
        let [loopback, none] = ["lo", "db-none"].map(|name| name.parse().unwrap());
        assert!(mtu(&loopback).unwrap() >= 1_280);
        assert!(mtu(&none).is_err());
    }
}
