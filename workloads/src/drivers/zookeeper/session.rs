use std::io;
use std::time::Duration;

use vocab::time::Monotonic;

use super::messages::{self, LOGIN, NO_NODE, NOTIFICATION, PING};
use super::wire::{JuteReader, MalformedJute, first_message};
use crate::connector::Connector;
use crate::load::{Access, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

/// The session timeout that the client requests.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The request number of every `sync`. The read that follows has its own number.
const SYNC: i32 = 0;

/// The state of a connection, which has one session.
#[derive(Debug, Default)]
pub(crate) struct ZookeeperSession {
    /// How often to send a ping, once the server has opened the session.
    ping_interval: Option<Duration>,
    next_ping: Option<Monotonic>,
    /// The numbers of the last request and of the last one that was answered.
    sent: i32,
    answered: i32,
    /// The encoded login until it is sent, and then nothing until it is accepted.
    login: Option<Vec<u8>>,
}

/// Returns the request number after `last`. It wraps around to 1, to avoid the reserved numbers.
fn next(last: i32) -> i32 {
    last.checked_add(1).unwrap_or(1)
}

impl WireProtocol for ZookeeperSession {
    fn has_handshake(&self) -> bool {
        true
    }

    fn new(connector: &Connector, _: Option<Duration>) -> ZookeeperSession {
        let mut session = ZookeeperSession::default();
        if let Some((user, password)) = connector.login().pair("depbench") {
            messages::digest_login(session.login.insert(Vec::new()), user, password);
        }
        session
    }

    fn is_open(&self) -> bool {
        self.ping_interval.is_some() && self.login.is_none()
    }

    fn greet(&mut self, out: &mut Vec<u8>) {
        messages::connect(out, TIMEOUT);
    }

    fn respond(&mut self, out: &mut Vec<u8>) {
        if let (Some(login), Some(_)) = (&mut self.login, self.ping_interval) {
            out.append(login);
        }
    }

    fn keep_alive(&mut self, now: Monotonic, out: &mut Vec<u8>) {
        if let Some(interval) = self.ping_interval
            && self.next_ping.is_none_or(|next| next <= now)
        {
            self.next_ping = Some(now + interval);
            messages::ping(out);
        }
    }

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        self.sent = next(self.sent);
        match op {
            Access::Write => messages::set_data(out, self.sent, key, value),
            Access::Read => {
                messages::sync(out, SYNC);
                messages::get_data(out, self.sent, key);
            }
        }
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        let Some((content, length)) = first_message(bytes)? else {
            return Ok(None);
        };
        let answer = if self.ping_interval.is_some() {
            self.read_answer(content, oldest)?
        } else {
            // A third of the timeout keeps the session alive even if one ping is late.
            self.ping_interval = Some(messages::session_timeout(content)? / 3);
            None
        };
        Ok(Some(ServerMessage { length, answer }))
    }
}

impl ZookeeperSession {
    fn read_answer(
        &mut self,
        mut content: JuteReader<'_>,
        oldest: Option<Access>,
    ) -> Result<Option<ServerAnswer<'static>>, MalformedJute> {
        let header = messages::reply_header(&mut content)?;
        if header.number == LOGIN {
            self.login = None;
            return (header.error == 0)
                .then_some(None)
                .ok_or(MalformedJute::NoDigest);
        }
        if let PING | NOTIFICATION | SYNC = header.number {
            // A `sync` fails only together with the session, and then the read behind it fails as well.
            return Ok(None);
        }
        let op = oldest.ok_or(MalformedJute::Unasked)?;
        self.answered = next(self.answered);
        if header.number != self.answered {
            return Err(MalformedJute::Order {
                expected: self.answered,
                found: header.number,
            });
        }
        Ok(Some(match (op, header.error) {
            (Access::Write, 0) | (Access::Read, NO_NODE) => ServerAnswer::Done(None),
            (Access::Read, 0) => ServerAnswer::Done(messages::found(content)?.map(read_value)),
            (_, error) => {
                let (kind, name) = messages::describe(error);
                ServerAnswer::Refused(kind, name.as_bytes())
            }
        }))
    }
}

#[cfg(test)]
mod tests {
    use records::ErrorKind;

    use super::*;
    use crate::drivers::zookeeper::wire::hex;
    use crate::load::Found;

    /// The messages that ZooKeeper 3.8.0 sent on one connection, in this order.
    const OPENED: &str =
        "0000002500000000000075300100001bac93000000000010af0556de10d7a4bfa5bd287dd945796400";
    const WRITTEN: &str = "0000005400000001000000000000000600000000000000000000000400000000000000060000\
                           01a2a9b495b6000001a2a9b4963000000001000000000000000000000000000000000000001000\
                           0000000000000000000004";
    const SYNCED: &str = "0000001d00000000000000000000000600000000000000092f64657062656e6368";
    const FOUND: &str = "0000006800000002000000000000000600000000000000103031323334353637383961626364\
                         656600000000000000040000000000000006000001a2a9b495b6000001a2a9b496300000000100\
                         00000000000000000000000000000000000010000000000000000000000004";
    const NO_SUCH_NODE: &str = "00000010000000030000000000000006ffffff9b";
    const PONG: &str = "00000010fffffffe000000000000000700000000";

    fn answers(
        session: &mut ZookeeperSession,
        bytes: &[u8],
        asked: &[Access],
    ) -> Vec<ServerAnswer<'static>> {
        let (mut rest, mut asked) = (bytes, asked.iter().copied());
        let (mut oldest, mut answers) = (asked.next(), Vec::new());
        while !rest.is_empty() {
            for cut in 0..rest.len().min(20) {
                assert_eq!(
                    session.read(&rest[..cut], oldest).unwrap(),
                    None,
                    "not complete"
                );
            }
            let message = session.read(rest, oldest).unwrap().unwrap();
            rest = &rest[message.length..];
            if let Some(answer) = message.answer {
                answers.push(match answer {
                    ServerAnswer::Done(value) => ServerAnswer::Done(value),
                    ServerAnswer::Refused(kind, _) => ServerAnswer::Refused(kind, b""),
                    ServerAnswer::Moved(_) => panic!("ZooKeeper redirects nobody"),
                });
                oldest = asked.next();
            }
        }
        answers
    }

    #[test]
    fn distinguishes_replies_from_other_messages() {
        let mut session = ZookeeperSession::default();
        assert!(!session.is_open());
        assert!(answers(&mut session, &hex(OPENED), &[]).is_empty());
        assert!(session.is_open());

        let mut out = Vec::new();
        let asked = [Access::Write, Access::Read, Access::Read, Access::Write];
        for op in asked {
            session.request(&mut out, op, b"a", b"0123456789abcdef");
        }
        let refused = NO_SUCH_NODE.replacen("00000003", "00000004", 1);
        let received = [WRITTEN, PONG, SYNCED, FOUND, NO_SUCH_NODE, refused.as_str()];
        assert_eq!(
            answers(&mut session, &received.map(hex).concat(), &asked),
            [
                ServerAnswer::Done(None),
                ServerAnswer::Done(Some(Found::Write(0x0123_4567_89ab_cdef))),
                ServerAnswer::Done(None),
                ServerAnswer::Refused(ErrorKind::Server, b""),
            ]
        );
    }

    #[test]
    fn rejects_replies_that_match_no_request() {
        let mut session = ZookeeperSession::default();
        let closed = format!("00000025{}", "0".repeat(74));
        let refusal = |read: io::Result<Option<ServerMessage<'_>>>| {
            read.unwrap_err().downcast::<MalformedJute>().unwrap()
        };
        assert_eq!(
            refusal(session.read(&hex(&closed), None)),
            MalformedJute::NoSession
        );
        session.read(&hex(OPENED), None).unwrap();
        assert_eq!(
            refusal(session.read(&hex(WRITTEN), None)),
            MalformedJute::Unasked
        );
        let other = MalformedJute::Order {
            expected: 1,
            found: 2,
        };
        assert_eq!(
            refusal(session.read(&hex(FOUND), Some(Access::Read))),
            other
        );
    }

    #[test]
    fn an_idle_session_is_kept_alive() {
        let mut session = ZookeeperSession::default();
        session.read(&hex(OPENED), None).unwrap();
        let mut pings = Vec::new();
        for second in 0..30 {
            session.keep_alive(Monotonic::from_nanos(second * 1_000_000_000), &mut pings);
        }
        // There is one ping every 10 s, because the session timeout is 30 s.
        assert_eq!(pings, hex("00000008fffffffe0000000b").repeat(3));
    }
}
