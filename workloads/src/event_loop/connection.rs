use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use vocab::time::Monotonic;

use super::poller::Poller;
use super::socket::Socket;
use crate::load::Backoff;

/// A connection that reconnects when it breaks, to the same server or another one.
#[derive(Debug)]
pub(crate) struct ClientConnection {
    /// Where it is, or is to be, connected.
    pub(crate) server: SocketAddr,
    pub(crate) socket: Socket,
    backoff: Backoff,
    paused_until: Option<Monotonic>,
}

impl ClientConnection {
    /// A connection that connects at `now`.
    pub(crate) fn new(server: SocketAddr, now: Monotonic) -> ClientConnection {
        ClientConnection {
            server,
            socket: Socket::Disconnected { retry_at: now },
            backoff: Backoff::default(),
            paused_until: None,
        }
    }

    /// Whether requests may be sent on it.
    pub(crate) fn is_ready(&self) -> bool {
        self.socket.is_connected() && self.paused_until.is_none()
    }

    /// Connects when it is time to, and ends a pause that is over.
    pub(crate) fn maintain(
        &mut self,
        now: Monotonic,
        timeout: Duration,
        poller: &Poller,
        token: usize,
    ) -> io::Result<()> {
        self.paused_until.take_if(|until| *until <= now);
        match self.socket {
            Socket::Disconnected { retry_at } if retry_at <= now => {
                let give_up = now + connect_timeout(timeout);
                self.socket = Socket::connect(self.server, give_up, poller, token)?;
                Ok(())
            }
            _ => self.socket.finish_connecting(now),
        }
    }

    /// Notes that the server did what it was asked.
    pub(crate) fn succeeded(&mut self) {
        self.backoff.succeed();
    }

    /// Sends nothing for a while, after the server answered an error.
    pub(crate) fn pause(&mut self, now: Monotonic) {
        if self.paused_until.is_none() {
            self.paused_until = Some(now + self.backoff.fail());
        }
    }

    /// Has one that was closed on purpose connect without the pause after a failure.
    pub(crate) fn skip_backoff(&mut self, now: Monotonic) {
        self.socket = Socket::Disconnected { retry_at: now };
    }

    /// Closes it for good.
    pub(crate) fn close(&mut self) {
        self.socket = Socket::Disconnected {
            retry_at: Monotonic::from_nanos(u64::MAX),
        };
    }

    /// Closes it; it connects to `server` later.
    pub(crate) fn reconnect(&mut self, server: SocketAddr, now: Monotonic) {
        self.server = server;
        self.socket = Socket::Disconnected {
            retry_at: now + self.backoff.fail(),
        };
        self.paused_until = None;
    }
}

/// How long connecting may take, where requests may take `timeout`.
fn connect_timeout(timeout: Duration) -> Duration {
    timeout.clamp(Duration::from_millis(100), Duration::from_secs(3))
}
