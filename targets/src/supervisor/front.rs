//! The supervisor's front end, which speaks the Redis protocol.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::rc::Rc;

use nix::sys::statvfs::statvfs;
use resp::{Limits, Request, RequestParser, encode};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::SupervisorError;
use crate::REDIS_PORT;

/// A disk with no more free bytes than this counts as full.
const MIN_FREE_BYTES: u64 = 1 << 20;

/// A member for which its supervisor answers.
pub(super) trait Supervised {
    /// The answer to `INFO`.
    fn info(&self) -> String;

    fn other_command(&self, _request: &Request<'_>, out: &mut Vec<u8>) {
        encode::error(out, "ERR a supervisor knows only INFO");
    }
}

/// Checks for a full disk on behalf of programs that ignore failed log writes.
pub(super) fn is_disk_full(directory: &Path) -> bool {
    statvfs(directory)
        .is_ok_and(|disk| disk.blocks_available() * disk.fragment_size() <= MIN_FREE_BYTES)
}

pub(super) async fn listen(ip: IpAddr) -> Result<TcpListener, SupervisorError> {
    let address = SocketAddr::new(ip, REDIS_PORT);
    let listener = TcpListener::bind(address).await;
    listener.map_err(SupervisorError::system(format!("listen at {address}")))
}

/// Serves every connection in a task of its own.
pub(super) async fn serve(
    listener: TcpListener,
    member: Rc<dyn Supervised>,
) -> Result<Infallible, SupervisorError> {
    loop {
        let accepted = listener.accept().await;
        let (stream, _) = accepted.map_err(SupervisorError::system("take a connection"))?;
        let member = member.clone();
        tokio::task::spawn_local(async move {
            // A client that has disconnected needs no reply.
            let _left = serve_one(stream, &*member).await;
        });
    }
}

async fn serve_one(mut stream: TcpStream, member: &dyn Supervised) -> std::io::Result<()> {
    let limits = Limits {
        request_bytes: 1 << 10,
        ..Limits::default()
    };
    let mut parser = RequestParser::new(limits);
    let mut received = Vec::new();
    while stream.read_buf(&mut received).await? > 0 {
        let mut answers = Vec::new();
        while let Some(request) = parser.next(&received).map_err(std::io::Error::other)? {
            let length = request.length();
            answer(&request, member, &mut answers);
            received.drain(..length);
        }
        stream.write_all(&answers).await?;
    }
    Ok(())
}

fn answer(request: &Request<'_>, member: &dyn Supervised, out: &mut Vec<u8>) {
    if request.is("INFO") {
        return encode::bulk(out, member.info().as_bytes());
    }
    member.other_command(request, out);
}
