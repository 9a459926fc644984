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
    /// The server of the current or next connection.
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

    /// Returns whether requests can be sent now.
    pub(crate) fn is_ready(&self) -> bool {
        self.socket.is_connected() && self.paused_until.is_none()
    }

    /// Starts a connection attempt that is due, and ends an expired pause.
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

    /// Resets the backoff after a successful request.
    pub(crate) fn succeeded(&mut self) {
        self.backoff.succeed();
    }

    /// Pauses sending after an error reply.
    pub(crate) fn pause(&mut self, now: Monotonic) {
        if self.paused_until.is_none() {
            self.paused_until = Some(now + self.backoff.fail());
        }
    }

    /// Schedules an immediate reconnect, for a connection that was closed on purpose.
    pub(crate) fn skip_backoff(&mut self, now: Monotonic) {
        self.socket = Socket::Disconnected { retry_at: now };
    }

    /// Closes the connection permanently.
    pub(crate) fn close(&mut self) {
        self.socket = Socket::Disconnected {
            retry_at: Monotonic::from_nanos(u64::MAX),
        };
    }

    /// Closes the connection and schedules a reconnect to `server`.
    pub(crate) fn reconnect(&mut self, server: SocketAddr, now: Monotonic) {
        self.server = server;
        self.socket = Socket::Disconnected {
            retry_at: now + self.backoff.fail(),
        };
        self.paused_until = None;
    }
}

/// Derives the connect timeout from the request timeout.
fn connect_timeout(timeout: Duration) -> Duration {
    timeout.clamp(Duration::from_millis(100), Duration::from_secs(3))
}
