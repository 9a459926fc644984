use resp::{ErrorReply, Malformed, Reply, encode, parse_reply, scan_reply};
use results::ErrorKind;

use crate::load::{Access, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

/// `SET` and `GET`.
#[derive(Debug, Default)]
pub(crate) struct Resp;

impl WireProtocol for Resp {
    type Malformed = Malformed;

    const HANDSHAKE: bool = false;

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        match op {
            Access::Write => encode::command(out, [b"SET", key, value]),
            Access::Read => encode::command(out, [b"GET", key]),
        }
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> Result<Option<ServerMessage<'b>>, Malformed> {
        let op = oldest.ok_or(Malformed::Terminator)?;
        let Some(scanned) = scan_reply(bytes)? else {
            return Ok(None);
        };
        let answer = match scanned.error {
            None => ServerAnswer::Done(match op {
                Access::Write => None,
                Access::Read => match parse_reply(bytes)? {
                    Some((Reply::Bulk(value), _)) => Some(read_value(value)),
                    _ => None,
                },
            }),
            Some(text) => match ErrorReply::read(text) {
                ErrorReply::Moved { address, .. } => ServerAnswer::Moved(address),
                ErrorReply::ClusterDown => ServerAnswer::Refused(ErrorKind::ClusterDown, text),
                ErrorReply::Other(_) => ServerAnswer::Refused(kind(text), text),
            },
        };
        Ok(Some(ServerMessage {
            length: scanned.length,
            answer: Some(answer),
        }))
    }
}

fn kind(error: &[u8]) -> ErrorKind {
    let word = error.split(|byte| *byte == b' ').next().unwrap_or_default();
    match word {
        b"OOM" | b"BUSY" | b"TRYAGAIN" => ErrorKind::Overload,
        _ => ErrorKind::Server,
    }
}
