use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// A redis-server without persistence on a free loopback port. It is killed on drop.
#[derive(Debug)]
pub(super) struct RedisServer {
    process: Child,
    pub(super) address: SocketAddr,
}

impl RedisServer {
    pub(super) fn start() -> io::Result<RedisServer> {
        let free = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = free.local_addr()?;
        drop(free);
        let process = Command::new("redis-server")
            .args(["--bind", &address.ip().to_string()])
            .args(["--port", &address.port().to_string()])
            .args(["--save", "", "--appendonly", "no"])
            .stdout(Stdio::null())
            .spawn()?;
        let mut server = RedisServer { process, address };
        for _ in 0..200 {
            if TcpStream::connect(address).is_ok() {
                return Ok(server);
            }
            if let Some(status) = server.process.try_wait()? {
                return Err(io::Error::other(format!("ended with {status}")));
            }
            std::thread::sleep(Duration::from_millis(25));
        }
        Err(io::ErrorKind::TimedOut.into())
    }
}

impl Drop for RedisServer {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
