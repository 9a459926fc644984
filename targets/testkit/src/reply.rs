//! Commands and replies as text.

use bytes::BytesMut;
use resp::{Reply, encode};

/// Encodes a command.
pub fn command(words: &[&str]) -> BytesMut {
    let mut out = BytesMut::new();
    encode::array(&mut out, words.len());
    for word in words {
        encode::bulk(&mut out, word.as_bytes());
    }
    out
}

/// A reply as text: errors begin with `-`, and a missing value is `nil`.
pub fn text(reply: &Reply<'_>) -> String {
    match reply {
        Reply::Simple(text) | Reply::Bulk(text) => String::from_utf8_lossy(text).into_owned(),
        Reply::Error(text) => format!("-{}", String::from_utf8_lossy(text)),
        Reply::Integer(number) => number.to_string(),
        Reply::Nil => "nil".into(),
        Reply::Array(replies) => {
            let replies: Vec<_> = replies.iter().map(text).collect();
            format!("[{}]", replies.join(" "))
        }
    }
}
