//! Ports for servers that a test starts, kills and starts again.
//!
//! It is not safe to let the kernel choose a port and then release it. The kernel may give it to another program while the
//! server is down, and a child process that another test is starting holds the socket until its `exec`.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};

use super::MachineLock;

/// An address on loopback, below the ephemeral ports, that no other test gets while this process lives.
///
/// The port 10,000 above it is reserved too, because Redis puts its cluster bus there.
pub fn reserve_address() -> SocketAddr {
    let address = |port: u16| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let is_free = |port: u16| TcpStream::connect(address(port)).is_err();
    let reserve = |port: u16| {
        std::mem::forget(MachineLock::try_acquire(&format!("port-{port}"))?);
        (is_free(port) && is_free(port + 10_000)).then(|| address(port))
    };
    (12_000..18_000).find_map(reserve).expect("a port is free")
}
