use std::io;

use resp::{Reply, encode, parse_reply};

use super::{Resp, reply_text};
use crate::connector::{Destination, denied};
use crate::exchange::{Exchange, invalid};

/// Sends a command of Redis whose answer is a text of at most `longest` bytes. The caller must apply a timeout.
///
/// # Errors
/// Fails if the server cannot be queried. Any other answer is reported as [`io::ErrorKind::InvalidData`].
pub async fn redis_text(
    server: Destination,
    command: &[&str],
    longest: usize,
) -> io::Result<String> {
    let mut request = Vec::new();
    encode::array(&mut request, command.len());
    for word in command {
        encode::bulk(&mut request, word.as_bytes());
    }
    let parse = |bytes: &[u8]| match parse_reply(bytes).map_err(invalid)? {
        None if bytes.len() >= longest => Err(invalid(format!("more than {longest} bytes"))),
        None => Ok(None),
        Some((Reply::Bulk(text), length)) => {
            Ok(Some((String::from_utf8_lossy(text).into_owned(), length)))
        }
        Some((reply @ Reply::Error(text), _)) if text.starts_with(b"NOAUTH") => Err(denied(
            format!("the server asks for a password: {}", reply_text(&reply)),
        )),
        Some((other, _)) => Err(invalid(reply_text(&other))),
    };
    let (mut exchange, _) = Exchange::open::<Resp>(server).await?;
    exchange.ask(&request, parse).await
}
