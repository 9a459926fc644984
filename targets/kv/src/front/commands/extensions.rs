//! The `DF.*` commands, which Redis does not have.

use depfast::NodeId;
use resp::encode;

use super::data::{Args, number};
use super::{Connection, Ticket, data};
use crate::command::{Command, Op, SessionId, Stamp};
use crate::front::attachment::Attachment;
use crate::replica::MemberChange;
use crate::server::MemberEndpoints;

/// `DF.SESSION id [generation]`
pub(super) fn session<'a>(connection: &Connection, args: Args<'a>) -> Result<Command<'a>, String> {
    let numbers: Option<Vec<u64>> = args[1..].iter().map(|text| number(text)).collect();
    let (id, generation) = match numbers.as_deref() {
        Some([id]) => (SessionId(*id), None),
        Some([id, generation]) => (SessionId(*id), Some(*generation)),
        _ => Err("ERR expected DF.SESSION <number> [<generation>], numbers of 64 bits")?,
    };
    if connection.front().replica.needs_generations() {
        connection.attach_on_reply(id);
    } else {
        connection.session.set(Attachment::Attached(id, None));
    }
    let stamp = Some(Stamp::opening(id));
    let op = Op::Open { generation };
    Ok(Command { stamp, op })
}

/// `DF.DO seq [below] command …`
pub(super) fn perform<'a>(connection: &Connection, args: Args<'a>) -> Result<Command<'a>, String> {
    let no_session = "ERR DF.DO needs a session: send DF.SESSION <number> on this connection first";
    let Attachment::Attached(session, generation) = connection.session.get() else {
        return Err(no_session.into());
    };
    let (below, command) = match sequence_number(args[2]) {
        Some(below) => (below, &args[3..]),
        None => (0, &args[2..]),
    };
    let (Some(seq), true) = (sequence_number(args[1]), !command.is_empty()) else {
        return Err(
            "ERR expected DF.DO <sequence number> [<acknowledged below>] <command> …".into(),
        );
    };
    if below > seq {
        return Err("ERR a command cannot be acknowledged before it is done: below is above the sequence number".into());
    }
    let op = data(command, connection.front())?;
    let stamp = Some(Stamp {
        session,
        generation,
        seq,
        below,
    });
    Ok(Command { stamp, op })
}

/// Like [`number`], but faster for plain digits, because every command of a session has two such numbers.
fn sequence_number(text: &[u8]) -> Option<u64> {
    if (1..20).contains(&text.len()) && text.iter().all(u8::is_ascii_digit) {
        return Some(
            text.iter()
                .fold(0, |sum, digit| sum * 10 + u64::from(digit - b'0')),
        );
    }
    number(text)
}

/// `DF.MEMBER LIST | ADD id peer client | REMOVE id`
pub(super) fn member(connection: &Connection, args: Args<'_>, ticket: Ticket) {
    let replica = &connection.front().replica;
    let text = |arg: &[u8]| String::from_utf8_lossy(arg).into_owned();
    let change = match (args[1].to_ascii_uppercase().as_slice(), &args[2..]) {
        (b"LIST", []) => {
            let members = replica.members();
            return ticket.answer(|out| {
                encode::array(out, members.len());
                for member in members {
                    encode::array(out, 4);
                    encode::integer(out, i64::from(member.id.0));
                    let part = if member.voter { "voter" } else { "learner" };
                    for text in [&member.peer[..], &member.client, part] {
                        encode::bulk(out, text.as_bytes());
                    }
                }
            });
        }
        (b"ADD", [id, peer, client]) => number(id)
            .zip(MemberEndpoints::parse(&text(peer), &text(client)))
            .map(|(id, member)| MemberChange::Add(NodeId(id), member)),
        (b"REMOVE", [id]) => number(id).map(|id| MemberChange::Remove(NodeId(id))),
        _ => None,
    };
    match change {
        Some(change) => replica.change_members(change, ticket),
        None => ticket.fail(
            "ERR expected DF.MEMBER LIST, DF.MEMBER ADD <id> <host:port of peers> <host:port of clients>, or DF.MEMBER REMOVE <id>",
        ),
    }
}

/// `DF.TRANSFER [id]`
pub(super) fn transfer(connection: &Connection, args: Args<'_>, ticket: Ticket) {
    let to = match args[1..] {
        [] => Some(None),
        [id] => number(id).map(|id| Some(NodeId(id))),
        _ => None,
    };
    match to {
        Some(to) => connection.front().replica.transfer(to, ticket),
        None => ticket.fail("ERR expected DF.TRANSFER [<id>]"),
    }
}

/// `DF.TRACE`: this node's part of the slowness propagation graph, as JSON.
pub(super) fn trace(connection: &Connection, _: Args<'_>, ticket: Ticket) {
    ticket.text(&connection.front().env.trace().export());
}

/// `DF.ALERTS`: this node's alerts as JSON, with the current time of the clock that their timestamps refer to.
pub(super) fn alerts(connection: &Connection, _: Args<'_>, ticket: Ticket) {
    let env = &connection.front().env;
    let alerts = env.alerts();
    ticket.text(&format!(
        "{{\"now\":{},\"total\":{},\"alerts\":{}}}",
        env.now().as_nanos(),
        alerts.total(),
        alerts.export()
    ));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequence_numbers_are_read_like_any_number() {
        let (nines, most) = ("9".repeat(19), u64::MAX.to_string());
        for text in [
            "",
            "0",
            "007",
            "+7",
            "-7",
            "7x",
            "SET",
            &nines,
            &most,
            "18446744073709551616",
        ] {
            assert_eq!(
                sequence_number(text.as_bytes()),
                text.parse().ok(),
                "{text}"
            );
        }
    }
}
