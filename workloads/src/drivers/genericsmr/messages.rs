//! The messages between clients and replicas: a byte for the type, then fields of fixed size, little-endian.

use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::load::{Access, LoadRequest};

const PROPOSE: u8 = 0;
const PROPOSE_REPLY: u8 = 1;
const REGISTER_CLIENT_ID: u8 = 8;
const GET_VIEW: u8 = 10;
const GET_VIEW_REPLY: u8 = 11;

/// Operations of a command.
const PUT: u8 = 1;
const GET: u8 = 2;

/// The length in bytes, including the type.
const PROPOSE_REPLY_LENGTH: usize = 22;
const GET_VIEW_REPLY_LENGTH: usize = 14;

/// Encodes a request to send the replies for `client` on this connection.
pub(super) fn register(out: &mut Vec<u8>, client: u32) {
    out.push(REGISTER_CLIENT_ID);
    out.extend_from_slice(&client.to_le_bytes());
}

/// Encodes `request` as operation `op` of `client`. Keys and values are integers of 8 bytes.
pub(super) fn propose(out: &mut Vec<u8>, client: u32, op: i32, request: &LoadRequest) {
    let (operation, value) = match request.op {
        // A key that was never written has the value 0.
        Access::Write => (PUT, request.write.wrapping_add(1)),
        Access::Read => (GET, 0),
    };
    let timestamp = 0u64;
    out.push(PROPOSE);
    out.extend_from_slice(&op.to_le_bytes());
    out.extend_from_slice(&client.to_le_bytes());
    out.extend_from_slice(&op.to_le_bytes());
    out.push(operation);
    for number in [request.key, value, timestamp] {
        out.extend_from_slice(&number.to_le_bytes());
    }
}

/// The answer to a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ProposeReply {
    /// Whether the replica executed the command. A rejection does not identify its command.
    pub(super) ok: bool,
    /// The operation number.
    pub(super) op: i32,
    /// The write whose value a read found.
    pub(super) found: Option<u64>,
}

impl ProposeReply {
    /// Parses the reply at the start of `bytes` and returns it with its length, or `None` if it is incomplete.
    pub(super) fn parse(bytes: &[u8]) -> io::Result<Option<(ProposeReply, usize)>> {
        match bytes.first() {
            None => return Ok(None),
            Some(&PROPOSE_REPLY) => {}
            Some(other) => {
                let problem = format!("an unexpected message of type {other}");
                return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
            }
        }
        if bytes.len() < PROPOSE_REPLY_LENGTH {
            return Ok(None);
        }
        let reply = ProposeReply {
            ok: bytes[1] != 0,
            op: i32::from_le_bytes(field(bytes, 2)),
            found: u64::from_le_bytes(field(bytes, 6)).checked_sub(1),
        };
        Ok(Some((reply, PROPOSE_REPLY_LENGTH)))
    }
}

/// A replica's view of which replica is a pilot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PilotView {
    /// The view number, which increases with every change.
    pub view: i32,
    /// The id of the pilot.
    pub replica: i32,
}

/// Asks one of Copilot's replicas which replica is pilot 0 or 1. Returns `None` during a view change. The caller must apply a
/// timeout.
///
/// The connection must not also carry commands. A replica writes their replies from another thread, so the two kinds of reply
/// would be interleaved.
///
/// # Errors
/// Fails if the connection breaks, or the reply has another type.
pub async fn pilot_view(stream: &mut TcpStream, pilot: i32) -> io::Result<Option<PilotView>> {
    let mut request = vec![GET_VIEW];
    request.extend_from_slice(&pilot.to_le_bytes());
    stream.write_all(&request).await?;
    let mut reply = [0; GET_VIEW_REPLY_LENGTH];
    stream.read_exact(&mut reply).await?;
    if reply[0] != GET_VIEW_REPLY {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let view = PilotView {
        view: i32::from_le_bytes(field(&reply, 2)),
        replica: i32::from_le_bytes(field(&reply, 10)),
    };
    Ok((reply[1] != 0).then_some(view))
}

fn field<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    let field = bytes[at..].first_chunk();
    *field.expect("the length of the message was checked")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(hex: &str) -> Vec<u8> {
        let digits: Vec<u8> = hex.bytes().filter(u8::is_ascii_hexdigit).collect();
        let pairs = digits
            .chunks(2)
            .map(|pair| std::str::from_utf8(pair).unwrap());
        pairs
            .map(|pair| u8::from_str_radix(pair, 16).unwrap())
            .collect()
    }

    #[test]
    fn requests_are_laid_out_as_replicas_read_them() {
        let mut out = Vec::new();
        register(&mut out, 7);
        let mut request = LoadRequest::of(records::OpKind::Write, 0x0102, 0xff);
        propose(&mut out, 7, 0x030405, &request);
        request.op = Access::Read;
        propose(&mut out, 7, 1, &request);
        let expected = "
            08 07000000
            00 05040300 07000000 05040300 01 0201000000000000 0001000000000000 0000000000000000
            00 01000000 07000000 01000000 02 0201000000000000 0000000000000000 0000000000000000";
        assert_eq!(out, bytes(expected));
    }

    #[test]
    fn replies_are_read_when_they_are_complete() {
        let wire = bytes("01 01 05040300 0001000000000000 f9ffffffffffffff 01 00 ffffffff");
        for length in 0..PROPOSE_REPLY_LENGTH {
            assert_eq!(ProposeReply::parse(&wire[..length]).unwrap(), None);
        }
        let reply = ProposeReply {
            ok: true,
            op: 0x030405,
            found: Some(0xff),
        };
        let length = PROPOSE_REPLY_LENGTH;
        assert_eq!(ProposeReply::parse(&wire).unwrap(), Some((reply, length)));
        assert_eq!(ProposeReply::parse(&wire[length..]).unwrap(), None);
        let refused = bytes("01 00 ffffffff 0000000000000000 0000000000000000");
        let refused = ProposeReply::parse(&refused).unwrap().unwrap().0;
        assert_eq!((refused.ok, refused.op, refused.found), (false, -1, None));
        assert!(ProposeReply::parse(b"-ERR").is_err());
    }

    #[tokio::test]
    async fn queries_a_replica_for_the_pilots() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let replica = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut asked = [0; 5];
            for reply in [
                "0b 01 12000000 01000000 02000000",
                "0b 00 00000000 01000000 00000000",
            ] {
                stream.read_exact(&mut asked).await.unwrap();
                assert_eq!(asked.to_vec(), bytes("0a 01000000"));
                stream.write_all(&bytes(reply)).await.unwrap();
            }
        });
        let mut stream = TcpStream::connect(address).await.unwrap();
        let view = PilotView {
            view: 18,
            replica: 2,
        };
        assert_eq!(pilot_view(&mut stream, 1).await.unwrap(), Some(view));
        assert_eq!(pilot_view(&mut stream, 1).await.unwrap(), None);
        replica.await.unwrap();
    }
}
