//! The supported commands of the Redis protocol.

mod cluster;
mod connection;
mod data;
mod extensions;
mod server;
mod table;
mod transaction;

use std::rc::Rc;

use bytes::BytesMut;
use resp::{Request, encode};

use super::{Connection, FrontEnd, Ticket};
use crate::command::{Command, Op};
use data::Args;
pub(super) use server::REDIS_VERSION;
use table::{CommandInfo, Handler};

/// Whether the connection stays open after a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AfterRequest {
    Continue,
    Close,
}

/// The number of arguments that can be held without allocating.
const MAX_INLINE_ARGS: usize = 8;

/// Serves one request, which has at least its name.
pub(super) fn serve(connection: &Rc<Connection>, request: &Request<'_>) -> AfterRequest {
    let mut few = [&[][..]; MAX_INLINE_ARGS];
    let many: Vec<_>;
    let count = request.arg_count();
    let args: Args<'_> = match few.get_mut(..count) {
        Some(places) => {
            places
                .iter_mut()
                .zip(request.args())
                .for_each(|(place, arg)| *place = arg);
            places
        }
        None => {
            many = request.args().collect();
            &many
        }
    };
    if connection.in_transaction.get() && !transaction::is_ended_by(args[0]) {
        connection.ticket(b"").fail(transaction::REFUSAL);
        return AfterRequest::Continue;
    }
    let spec = match check(args, connection.front()) {
        Ok(spec) => spec,
        Err(text) => {
            connection.ticket(b"").fail(&text);
            return AfterRequest::Continue;
        }
    };
    let ticket = connection.ticket(match spec.keys.0 {
        0 => b"",
        first => args[first],
    });
    let submit = |command, ticket| submit(connection, command, request.length(), ticket);
    match spec.run {
        Handler::Local(run) => run(connection, args, ticket),
        Handler::Data(parse) => submit(parse(args).map(Command::plain), ticket),
        Handler::InSession(parse) => submit(parse(connection, args), ticket),
        Handler::Quit => {
            ticket.ok();
            return AfterRequest::Close;
        }
    }
    AfterRequest::Continue
}

/// Passes a command to the replica, if the request of `length` bytes was one.
fn submit(
    connection: &Connection,
    command: Result<Command<'_>, String>,
    length: usize,
    mut ticket: Ticket,
) {
    let command = match command {
        Ok(command) => command,
        Err(text) => return ticket.fail(&text),
    };
    connection.charge(&mut ticket, length, command.op.returned_keys());
    let replica = &connection.front().replica;
    match command {
        Command {
            stamp: None,
            op: Op::Ask(query),
        } => replica.read(query, ticket),
        command => replica.write(command, ticket),
    }
}

/// Whether a request goes into the replica's backlog. Others, such as `INFO`, are answered even if that is full.
pub(super) fn needs_replica(request: &Request<'_>) -> bool {
    table::find(request.arg(0))
        .is_some_and(|spec| matches!(spec.run, Handler::Data(_) | Handler::InSession(_)))
}

/// Whether a request is stamped with the session of its connection.
pub(super) fn needs_session(request: &Request<'_>) -> bool {
    request
        .args()
        .next()
        .is_some_and(|name| name.eq_ignore_ascii_case(b"DF.DO"))
}

/// Finds a command and checks that its arguments are within the limits.
fn check(args: Args<'_>, front: &FrontEnd) -> Result<&'static CommandInfo, String> {
    let name = args[0];
    let spec = table::find(name).ok_or_else(|| {
        let shown = name[..name.len().min(64)].escape_ascii();
        format!("ERR unknown command '{shown}'")
    })?;
    if !spec.takes(args.len()) {
        let name = spec.name.to_ascii_lowercase();
        return Err(format!(
            "ERR wrong number of arguments for '{name}' command"
        ));
    }
    let limits = &front.limits;
    let longest = args.iter().map(|arg| arg.len()).max().unwrap_or(0);
    if longest <= limits.key_bytes.min(limits.value_bytes) {
        return Ok(spec);
    }
    for place in spec.key_positions(args.len()) {
        within("key", args[place], limits.key_bytes)?;
    }
    for arg in &args[1..] {
        within("value", arg, limits.value_bytes)?;
    }
    Ok(spec)
}

/// Parses a data command that is nested in another command.
fn data<'a>(args: Args<'a>, front: &FrontEnd) -> Result<Op<'a>, String> {
    let spec = check(args, front)?;
    match spec.run {
        Handler::Data(parse) => parse(args),
        _ => Err(format!(
            "ERR {} has no place in a session: only commands on keys have",
            spec.name
        )),
    }
}

fn within(what: &str, bytes: &[u8], limit: usize) -> Result<(), String> {
    let length = bytes.len();
    if length <= limit {
        return Ok(());
    }
    Err(format!(
        "ERR a {what} of {length} bytes is longer than the limit of {limit}"
    ))
}

/// Appends names with their values: the fields of a map, or as many pairs of an array.
fn fields(out: &mut BytesMut, fields: &[(&str, &str)]) {
    for (name, value) in fields {
        encode::bulk(out, name.as_bytes());
        encode::bulk(out, value.as_bytes());
    }
}

impl Ticket {
    fn fail(self, text: &str) {
        self.answer(|out| encode::error(out, text));
    }

    fn text(self, text: &str) {
        self.answer(|out| encode::bulk(out, text.as_bytes()));
    }
}
