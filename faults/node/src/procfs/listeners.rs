use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use super::Stat;
use crate::identity::ProcessId;
use crate::namespace::numbered;

/// The state of a socket that listens, as the kernel's tables write it.
const LISTEN: &str = "0A";

/// A listening TCP socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Listener {
    /// The address that it is bound to.
    pub address: SocketAddr,
    inode: u64,
}

impl Listener {
    /// Returns the listeners in the network namespace of this process's main thread.
    pub fn all() -> Vec<Listener> {
        Listener::beside(Path::new("/proc/self"))
    }

    /// Returns the listeners in the network namespace of the process with this directory in procfs.
    pub fn beside(process: &Path) -> Vec<Listener> {
        // A kernel without IPv6 lacks the second table.
        let tables = ["net/tcp", "net/tcp6"].map(|table| File::open(process.join(table)));
        let of_table = |table: File| {
            let rows = BufReader::new(table).lines().skip(1);
            // The kernel lists them before the connections, of which there may be many thousands.
            rows.map_while(|row| Listener::parse(&row.ok()?))
        };
        tables.into_iter().flatten().flat_map(of_table).collect()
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
    fn parse(row: &str) -> Option<Listener> {
        let fields: Vec<&str> = row.split_whitespace().collect();
        if *fields.get(3)? != LISTEN {
            return None;
        }
        let (ip, port) = fields[1].split_once(':')?;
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
        Some(Listener {
            address: SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?),
            inode: fields.get(9)?.parse().ok()?,
        })
    }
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
            Listener::parse(&row).map(|listener| listener.address.to_string())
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
