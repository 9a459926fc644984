//! A blocking client.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use resp::parse_reply;

use crate::reply::{command, text};

/// Longer than it takes to replace a leader or a pilot on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A connection to a replica. Replies are given as [`text`](fn@text).
pub struct Client {
    stream: TcpStream,
    input: Vec<u8>,
}

impl Client {
    /// Connects to an address, if somebody listens there.
    pub fn connect(address: &str) -> Option<Self> {
        let stream = TcpStream::connect(address).ok()?;
        stream.set_read_timeout(Some(TIMEOUT)).ok()?;
        Some(Self {
            stream,
            input: Vec::new(),
        })
    }

    /// Sends bytes as they are.
    pub fn send(&mut self, bytes: &[u8]) {
        self.stream.write_all(bytes).unwrap();
    }

    /// Returns the next reply, or `None` if the connection has ended.
    ///
    /// # Panics
    ///
    /// Panics after three minutes without a reply. The limit is long because a busy machine can be very slow.
    pub fn reply(&mut self) -> Option<String> {
        let mut timeouts = 18;
        loop {
            match self.next_reply() {
                Ok(reply) => return Some(reply),
                Err(error) => match error.kind() {
                    io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => return None,
                    io::ErrorKind::WouldBlock if timeouts > 0 => timeouts -= 1,
                    _ => panic!("no reply: {error}"),
                },
            }
        }
    }

    fn next_reply(&mut self) -> io::Result<String> {
        loop {
            if let Some((reply, length)) = parse_reply(&self.input).unwrap() {
                let text = text(&reply);
                self.input.drain(..length);
                return Ok(text);
            }
            let mut chunk = [0; 4096];
            match self.stream.read(&mut chunk) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(count) => self.input.extend_from_slice(&chunk[..count]),
                // The kernel does not restart a read with a timeout, and the end of another test's child may interrupt it.
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Sends a command and returns its reply, or `None` if the connection has ended.
    ///
    /// # Panics
    ///
    /// In the same cases as [`reply`](Self::reply).
    pub fn ask(&mut self, words: &[&str]) -> Option<String> {
        self.stream.write_all(&command(words)).ok()?;
        self.reply()
    }

    /// Sends a command and returns its reply, if that arrives within ten seconds.
    pub fn try_ask(&mut self, words: &[&str]) -> Option<String> {
        self.stream.write_all(&command(words)).ok()?;
        self.next_reply().ok()
    }
}
