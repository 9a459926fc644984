//! One request on a simulated connection.

use bytes::BytesMut;
use depfast::Stream;
use resp::parse_reply;

use crate::reply::{command, text};

/// Sends a command and returns the bytes of its reply; `None` if the connection ends before that.
///
/// # Panics
///
/// Panics if the reply is malformed.
pub async fn exchange(stream: &Stream, words: &[&str]) -> Option<BytesMut> {
    stream.write_all(&command(words)).await.ok()?;
    let mut input = BytesMut::new();
    while parse_reply(&input).unwrap().is_none() {
        if stream.read(&mut input).await.ok()? == 0 {
            return None;
        }
    }
    Some(input)
}

/// Sends a command and returns its reply as [`text`](fn@text).
pub async fn ask(stream: &Stream, words: &[&str]) -> Option<String> {
    let reply = exchange(stream, words).await?;
    parse_reply(&reply).unwrap().map(|(reply, _)| text(&reply))
}
