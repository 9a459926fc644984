//! Commands about the connection itself.

use bytes::Bytes;
use resp::{RespVersion, encode};

use super::data::{Args, NO_INTEGER, number};
use super::server::REDIS_VERSION;
use super::{Connection, Ticket, fields};
use crate::replica::ReplicaRole;

pub(super) fn ok(_: &Connection, _: Args<'_>, ticket: Ticket) {
    ticket.ok();
}

pub(super) fn echo(_: &Connection, args: Args<'_>, ticket: Ticket) {
    ticket.answer(|out| encode::bulk(out, args[1]));
}

pub(super) fn ping(_: &Connection, args: Args<'_>, ticket: Ticket) {
    match args[1..] {
        [] => ticket.answer(|out| encode::simple(out, "PONG")),
        [text] => ticket.answer(|out| encode::bulk(out, text)),
        _ => ticket.fail("ERR wrong number of arguments for 'ping' command"),
    }
}

pub(super) fn reset(connection: &Connection, _: Args<'_>, ticket: Ticket) {
    connection.reset();
    ticket.answer_as(|out, _| encode::simple(out, "RESET"));
}

pub(super) fn select(_: &Connection, args: Args<'_>, ticket: Ticket) {
    match number::<u32>(args[1]) {
        Some(0) => ticket.ok(),
        Some(_) => ticket.fail("ERR DB index is out of range: a cluster has database 0 only"),
        None => ticket.fail(NO_INTEGER),
    }
}

/// `HELLO [2|3 [AUTH user password] [SETNAME name]]`
pub(super) fn hello(connection: &Connection, args: Args<'_>, ticket: Ticket) {
    let protocol = match args.get(1) {
        None => connection.protocol.get(),
        Some(&b"2") => RespVersion::V2,
        Some(&b"3") => RespVersion::V3,
        Some(_) => return ticket.fail("NOPROTO unsupported protocol version: it is 2 or 3"),
    };
    let mut new_name = None;
    let mut options = args.get(2..).unwrap_or_default();
    while !options.is_empty() {
        match options {
            [option, _user, _password, rest @ ..] if option.eq_ignore_ascii_case(b"AUTH") => {
                options = rest;
            }
            [option, name, rest @ ..] if option.eq_ignore_ascii_case(b"SETNAME") => {
                new_name = Some(name);
                options = rest;
            }
            _ => {
                return ticket.fail(
                    "ERR syntax error: HELLO takes AUTH <user> <password> and SETNAME <name>",
                );
            }
        }
    }
    connection.protocol.set(protocol);
    if let Some(name) = new_name {
        connection.name.replace(Bytes::copy_from_slice(name));
    }
    let role = match connection.front().replica.status().role {
        ReplicaRole::Leader | ReplicaRole::Pilot | ReplicaRole::Copilot => "master",
        ReplicaRole::Follower | ReplicaRole::Candidate | ReplicaRole::Learner => "replica",
    };
    ticket.answer_as(|out, _| {
        encode::map(out, 7, protocol);
        let text = [
            ("server", "redis"),
            ("version", REDIS_VERSION),
            ("mode", "cluster"),
            ("role", role),
        ];
        fields(out, &text);
        for (name, value) in [("proto", protocol.number()), ("id", connection.id)] {
            encode::bulk(out, name.as_bytes());
            encode::integer(out, value);
        }
        encode::bulk(out, b"modules");
        encode::array(out, 0);
    });
}

pub(super) fn client(connection: &Connection, args: Args<'_>, ticket: Ticket) {
    let (id, name) = (connection.id, connection.name.borrow().clone());
    let subcommand = args[1].to_ascii_uppercase();
    match (subcommand.as_slice(), &args[2..]) {
        (b"SETNAME", [name]) if name.iter().all(u8::is_ascii_graphic) => {
            connection.name.replace(Bytes::copy_from_slice(name));
            ticket.ok();
        }
        (b"SETNAME", [_]) => {
            ticket.fail("ERR Client names cannot contain spaces, newlines or special characters.");
        }
        (b"GETNAME", []) if name.is_empty() => ticket.answer(encode::nil),
        (b"GETNAME", []) => ticket.answer(|out| encode::bulk(out, &name)),
        (b"ID", []) => ticket.answer(|out| encode::integer(out, id)),
        (b"INFO" | b"LIST", _) => ticket.text(&format!(
            "id={id} addr=?:0 name={} db=0 resp={}\n",
            String::from_utf8_lossy(&name),
            connection.protocol.get().number()
        )),
        (b"SETINFO" | b"NO-EVICT" | b"NO-TOUCH", [..]) => ticket.ok(),
        (b"REPLY", [mode]) if mode.eq_ignore_ascii_case(b"ON") => ticket.ok(),
        (b"TRACKING", [mode, ..]) if mode.eq_ignore_ascii_case(b"OFF") => ticket.ok(),
        (other, _) => {
            let shown = other[..other.len().min(64)].escape_ascii();
            ticket.fail(&format!(
                "ERR unknown subcommand or wrong number of arguments for 'client|{shown}'"
            ));
        }
    }
}
