use std::net::{SocketAddr, TcpStream, ToSocketAddrs as _};
use std::time::Duration;

use crate::cli::CliError;

/// How long an address may take to answer before the next one is tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Resolves the servers' names. A name may have several addresses, such as `::1` and `127.0.0.1` for `localhost`, while
/// its server listens on only one of them.
pub(super) fn find(servers: &[String]) -> Result<Vec<SocketAddr>, CliError> {
    let mut found = Vec::new();
    for server in servers {
        let addresses: Vec<_> = server
            .to_socket_addrs()
            .map_err(CliError::system(format!(
                "find the server `{server}` (as HOST:PORT)"
            )))?
            .collect();
        found.extend(listening(&addresses));
    }
    Ok(found)
}

/// Returns the first address that accepts a connection. If there is only one, or none accepts, it returns the first, and
/// the load reports any error.
fn listening(addresses: &[SocketAddr]) -> Option<SocketAddr> {
    let answers =
        |address: &&SocketAddr| TcpStream::connect_timeout(address, CONNECT_TIMEOUT).is_ok();
    let choice = addresses.len() > 1;
    let found = addresses.iter().find(|address| choice && answers(address));
    found.or(addresses.first()).copied()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn every_address_of_a_name_is_tried() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let served = listener.local_addr().unwrap();
        // The address without a listener comes first.
        let refused = SocketAddr::from(([127, 0, 0, 2], served.port()));
        assert_eq!(listening(&[refused, served]), Some(served));
        assert_eq!(listening(&[refused, refused]), Some(refused));
        assert_eq!(listening(&[]), None);
        let names = [format!("localhost:{}", served.port())];
        assert_eq!(find(&names).unwrap(), [served]);
    }
}
