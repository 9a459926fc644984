use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::Path;

use super::{Stat, all_pids};
use crate::identity::ProcessId;
use crate::namespace::numbered;

/// A protocol with ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Transport {
    /// The Transmission Control Protocol.
    Tcp,
    /// The User Datagram Protocol.
    Udp,
}

impl Transport {
    /// Its name in procfs and in the rules of the packet filter.
    pub fn name(self) -> &'static str {
        match self {
            Transport::Tcp => "tcp",
            Transport::Udp => "udp",
        }
    }

    /// The state of a socket that any host can address, as the kernel's tables write it.
    fn listening(self) -> &'static str {
        match self {
            Transport::Tcp => "0A",
            Transport::Udp => "07",
        }
    }
}

/// The ports that the kernel gives to sockets that do not ask for a particular one.
pub fn ephemeral_ports() -> RangeInclusive<u16> {
    let text = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let mut ends = text.split_whitespace().filter_map(|end| end.parse().ok());
    ends.next().unwrap_or(32768)..=ends.next().unwrap_or(60999)
}

/// A TCP socket that listens, or a UDP socket that is not connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Listener {
    /// The protocol of its port.
    pub transport: Transport,
    /// The address that it is bound to.
    pub address: SocketAddr,
    inode: u64,
}

impl Listener {
    /// Returns the TCP listeners in the network namespace of this process's main thread.
    pub fn all() -> Vec<Listener> {
        Listener::beside(Path::new("/proc/self"))
    }

    /// Like [`Listener::all`], but with those of UDP too.
    pub fn all_with_udp() -> Vec<Listener> {
        let both = [Transport::Tcp, Transport::Udp];
        both.map(|transport| Listener::read(Path::new("/proc/self"), transport))
            .concat()
    }

    /// Returns the TCP listeners in the network namespace of the process with this directory in procfs.
    pub fn beside(process: &Path) -> Vec<Listener> {
        Listener::read(process, Transport::Tcp)
    }

    fn read(process: &Path, transport: Transport) -> Vec<Listener> {
        let mut found = Vec::new();
        // A kernel without IPv6 lacks the second table.
        let tables = ["", "6"].map(|version| format!("net/{}{version}", transport.name()));
        for table in tables
            .iter()
            .flat_map(|name| File::open(process.join(name)))
        {
            let rows = BufReader::new(table).lines().skip(1).map_while(Result::ok);
            let rows = rows.map(|row| Listener::parse(&row, transport));
            match transport {
                // The kernel lists them before the connections, of which there may be many thousands.
                Transport::Tcp => found.extend(rows.map_while(|listener| listener)),
                Transport::Udp => found.extend(rows.flatten()),
            }
        }
        found
    }

    /// Returns whether this socket accepts connections to `address`.
    pub fn serves(&self, address: SocketAddr) -> bool {
        let ip = self.address.ip();
        self.address.port() == address.port() && (ip.is_unspecified() || ip == address.ip())
    }

    /// Returns whether process `pid` has this socket open. That cannot be determined for another user's process.
    pub fn is_held_by(&self, pid: i32) -> bool {
        Listener::held_by(&[*self], pid).next().is_some()
    }

    /// Returns the `listeners` that process `pid` has open.
    pub fn held_by(listeners: &[Listener], pid: i32) -> impl Iterator<Item = &Listener> {
        let files = fs::read_dir(format!("/proc/{pid}/fd"))
            .into_iter()
            .flatten();
        files.filter_map(|file| {
            let target = fs::read_link(file.ok()?.path()).ok()?;
            let inode = target
                .to_str()?
                .strip_prefix("socket:[")?
                .strip_suffix(']')?;
            let inode: u64 = inode.parse().ok()?;
            listeners.iter().find(|listener| listener.inode == inode)
        })
    }

    /// Returns the `listeners` that any process of this PID namespace has open.
    pub fn held_here(listeners: &[Listener]) -> impl Iterator<Item = &Listener> {
        // A process shows no files once its main thread has ended, but its other threads do.
        let with_files = |pid: i32| {
            let mut threads = numbered(Path::new(&format!("/proc/{pid}/task")));
            let thread = threads.find(|thread| numbered(&thread.join("fd")).next().is_some())?;
            thread.file_name()?.to_str()?.parse().ok()
        };
        let threads = all_pids().filter_map(with_files);
        threads.flat_map(|thread| Listener::held_by(listeners, thread))
    }

    /// The oldest process that has it open: the workers that a server forks inherit its sockets, and may come and go.
    pub fn owner(&self) -> Option<ProcessId> {
        let stats = numbered(Path::new("/proc")).filter_map(|dir| Stat::read(dir).ok()?);
        let mut processes: Vec<ProcessId> = stats.map(|stat| stat.process).collect();
        processes.sort_by_key(|process| (process.start_ticks, process.pid));
        processes
            .into_iter()
            .find(|process| self.is_held_by(process.pid))
    }

    /// Reads a row of the kernel's table; `None` if that socket does not listen.
    fn parse(row: &str, transport: Transport) -> Option<Listener> {
        let fields: Vec<&str> = row.split_whitespace().collect();
        if *fields.get(3)? != transport.listening() {
            return None;
        }
        Some(Listener {
            transport,
            address: parse_address(fields[1])?,
            inode: fields.get(9)?.parse().ok()?,
        })
    }
}

/// Returns the user ID of the program on this machine that has connected from `client` to `server`.
pub fn connecting_user(client: SocketAddr, server: SocketAddr) -> Option<u32> {
    let tables = ["/proc/self/net/tcp", "/proc/self/net/tcp6"].into_iter();
    let rows = |table| BufReader::new(table).lines().map_while(Result::ok);
    tables.flat_map(File::open).flat_map(rows).find_map(|row| {
        let fields: Vec<&str> = row.split_whitespace().collect();
        let ends = (
            parse_address(fields.get(1)?)?,
            parse_address(fields.get(2)?)?,
        );
        fields
            .get(7)
            .filter(|_| ends == (client, server))?
            .parse()
            .ok()
    })
}

fn parse_address(field: &str) -> Option<SocketAddr> {
    let (ip, port) = field.split_once(':')?;
    // Each group of four address bytes is printed as a native-endian integer.
    let mut bytes = Vec::new();
    for start in (0..ip.len()).step_by(8) {
        let word = u32::from_str_radix(ip.get(start..start + 8)?, 16).ok()?;
        bytes.extend(word.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(bytes.as_slice()) {
        Ok(short) => IpAddr::from(short),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?).to_canonical(),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_socket_is_found_with_its_owner() {
        let socket = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = socket.local_addr().unwrap();
        let mut all = Listener::all().into_iter();
        let listener = all.find(|listener| listener.address == address).unwrap();
        assert!(listener.serves(address));
        assert!(!listener.serves(SocketAddr::new([127, 0, 0, 2].into(), address.port())));
        assert_eq!(listener.owner(), Some(ProcessId::current().unwrap()));
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn rows_of_both_tables_are_read() {
        let read = |local: &str, state: &str| {
            let row = format!(
                "0: {local} 0:0000 {state} 00000000:00000000 00:00000000 00000000 0 0 4711 1"
            );
            Listener::parse(&row, Transport::Tcp).map(|listener| listener.address.to_string())
        };
        for (local, address) in [
            ("0100007F:18EB", "127.0.0.1:6379"),
            ("00000000000000000000000000000000:18EB", "[::]:6379"),
            // Java binds an IPv4 address in this IPv4-mapped form.
            ("0000000000000000FFFF00000201000A:0885", "10.0.1.2:2181"),
        ] {
            assert_eq!(read(local, "0A").as_deref(), Some(address));
            assert_eq!(read(local, "01"), None);
        }
    }
}
