//! The line protocol between depbench and an adapter. Keys and values contain no spaces, so nothing is quoted.

use std::net::SocketAddr;

use records::ErrorKind;

use crate::load::{Access, Found, read_value};
use crate::task_loop::{Call, Failure};

pub(super) const PING: &[u8] = b"ping\n";

pub(super) fn connect(server: SocketAddr) -> Vec<u8> {
    format!("connect {} {}\n", server.ip(), server.port()).into()
}

pub(super) fn operation(call: &Call) -> Vec<u8> {
    match call.op {
        Access::Write => [b"write ", &call.key[..], b" ", &call.value, b"\n"].concat(),
        Access::Read => [b"read ", &call.key[..], b"\n"].concat(),
    }
}

/// An adapter's reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// The operation succeeded. For a read, this holds the write whose value was found.
    Done(Option<Found>),
    /// The member is not the leader. This holds the leader's `host:port`, if the adapter knows it.
    NotLeader(Option<String>),
    Failed(Failure),
}

/// Truncates an adapter's text and replaces its control characters, for use in a message.
pub(super) fn shown(text: &str) -> String {
    format!("{text:.200}").replace(char::is_control, " ")
}

/// Whether a line could answer some request.
pub(super) fn is_answer(line: &str) -> bool {
    answer(PING, line).is_ok() || answer(b"read ", line).is_ok()
}

/// Parses the reply to `request`. After an error, later lines can no longer be matched to their requests.
pub(super) fn answer(request: &[u8], line: &str) -> Result<Answer, Failure> {
    let line = line.trim();
    let (word, rest) = line
        .split_once(' ')
        .map_or((line, None), |(word, rest)| (word, Some(rest.trim_start())));
    let failed = |kind| Answer::Failed(Failure::new(kind, shown(rest.unwrap_or(word))));
    let is_read = request.starts_with(b"read ");
    Ok(match (word, rest, is_read) {
        ("ok", None, false) | ("not-found", None, true) => Answer::Done(None),
        ("ok", Some(value), true) => Answer::Done(Some(read_value(value.as_bytes()))),
        ("not-leader", ..) => Answer::NotLeader(rest.map(shown)),
        ("disconnected", ..) => failed(ErrorKind::Connection),
        ("unavailable", ..) => failed(ErrorKind::ClusterDown),
        ("overloaded", ..) => failed(ErrorKind::Overload),
        ("error", ..) => failed(ErrorKind::Server),
        _ => {
            let expected = if is_read {
                "`ok VALUE`, `not-found`"
            } else {
                "`ok`"
            };
            let detail = format!(
                "the adapter printed `{}` instead of {expected} or an error; other output belongs on its standard error",
                shown(line)
            );
            return Err(Failure::new(ErrorKind::Protocol, detail));
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pipelined::testing::damaged;

    #[test]
    fn an_answer_must_fit_its_request() {
        let (read, write) = (b"read k\n", b"write k v\n");
        assert_eq!(answer(write, "ok\r\n"), Ok(Answer::Done(None)));
        assert_eq!(answer(read, "not-found\n"), Ok(Answer::Done(None)));
        assert_eq!(
            answer(write, "not-leader a:1"),
            Ok(Answer::NotLeader(Some("a:1".into())))
        );
        assert!(answer(read, "ok").is_err() && answer(write, "not-found").is_err());
        let found = "ok 000000000000002a";
        assert_eq!(
            answer(read, found),
            Ok(Answer::Done(Some(Found::Write(42))))
        );
        for line in damaged(found.as_bytes()) {
            let line = String::from_utf8_lossy(&line);
            assert_ne!(answer(read, &line), Ok(Answer::Done(None)));
            assert!(
                !answer(write, &line)
                    .unwrap_err()
                    .detail
                    .contains(char::is_control)
            );
        }
    }
}
