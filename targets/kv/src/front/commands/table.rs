//! The table of supported commands and their handlers.

use super::data::{self, Args, ParsedOperation, number};
use super::{Connection, Ticket, cluster, connection, extensions, server, transaction};
use crate::command::{Command, Op, Query, SetCondition, SetReply};

/// The description of a command, as `COMMAND` reports it.
pub(super) struct CommandInfo {
    /// The name is in upper case.
    pub(super) name: &'static str,
    /// The number of arguments, including the name. A negative arity `-n` means at least `n`.
    pub(super) arity: i64,
    /// The positions of the first and the last key, and the step between keys. A negative last position counts from the
    /// end.
    pub(super) keys: (usize, i64, usize),
    pub(super) flags: &'static [&'static str],
    pub(super) group: &'static str,
    pub(super) summary: &'static str,
    pub(super) run: Handler,
}

#[derive(Clone, Copy)]
pub(super) enum Handler {
    /// The command is parsed into an operation on the store.
    Data(for<'a> fn(Args<'a>) -> ParsedOperation<'a>),
    /// The store executes the command in the connection's session.
    InSession(for<'a> fn(&Connection, Args<'a>) -> Result<Command<'a>, String>),
    /// The front end handles the command itself.
    Local(fn(&Connection, Args<'_>, Ticket)),
    /// The command closes the connection.
    Quit,
}

impl CommandInfo {
    /// Whether the command accepts `count` arguments.
    pub(super) const fn takes(&self, count: usize) -> bool {
        let count = count as i64;
        if self.arity < 0 {
            count >= -self.arity
        } else {
            count == self.arity
        }
    }

    /// Returns the positions of the keys among `count` arguments.
    pub(super) fn key_positions(&self, count: usize) -> impl Iterator<Item = usize> + use<> {
        let (first, last, step) = self.keys;
        let end = if last < 0 {
            count.saturating_sub(last.unsigned_abs() as usize - 1)
        } else {
            last as usize + 1
        };
        let end = if first == 0 { 0 } else { end.min(count) };
        (first..end).step_by(step.max(1))
    }
}

/// Looks a command up by name, ignoring case.
pub(super) fn find(name: &[u8]) -> Option<&'static CommandInfo> {
    let letter = name.first()?.to_ascii_uppercase().checked_sub(b'A')?;
    let letter = usize::from(letter);
    let same_letter = *STARTS.get(letter)?..*STARTS.get(letter + 1)?;
    let is = |spec: &&CommandInfo| {
        let known = spec.name.as_bytes();
        known == name || known.eq_ignore_ascii_case(name)
    };
    COMMANDS[same_letter].iter().find(is)
}

/// The index of the first command for each initial letter, followed by the total number of commands.
const STARTS: [usize; 27] = {
    let (mut starts, mut place) = ([0; 27], 0);
    while place < COMMANDS.len() {
        let letter = COMMANDS[place].name.as_bytes()[0] - b'A';
        place += 1;
        let mut later = letter as usize + 1;
        while later < starts.len() {
            starts[later] = place;
            later += 1;
        }
    }
    starts
};

const READ: &[&str] = &["readonly", "fast"];
const WRITE: &[&str] = &["write", "denyoom", "fast"];
const REMOVE: &[&str] = &["write", "fast"];
const HERE: &[&str] = &["loading", "stale", "fast"];

const NONE: (usize, i64, usize) = (0, 0, 0);
const ONE: (usize, i64, usize) = (1, 1, 1);
const ALL: (usize, i64, usize) = (1, -1, 1);
const PAIRS: (usize, i64, usize) = (1, -1, 2);

macro_rules! commands {
    ($($name:literal $arity:literal $keys:ident $flags:ident $group:literal $run:expr, $summary:literal;)*) => {
        /// Sorted by name.
        pub(super) const COMMANDS: &[CommandInfo] = &[$(CommandInfo {
            name: $name,
            arity: $arity,
            keys: $keys,
            flags: $flags,
            group: $group,
            summary: $summary,
            run: $run,
        }),*];
    };
}

use Handler::{Data, InSession, Local, Quit};

commands! {
    "APPEND" 3 ONE WRITE "string" Data(data::append), "Appends to a value";
    "ASKING" 1 NONE HERE "cluster" Local(connection::ok), "Has no effect: all slots are here";
    "AUTH" -2 NONE HERE "connection" Local(connection::ok), "Has no effect: there are no passwords";
    "CLIENT" -2 NONE HERE "connection" Local(connection::client), "Tells about connections, and names this one";
    "CLUSTER" -2 NONE HERE "cluster" Local(cluster::cluster), "Tells who the members are and who leads";
    "COMMAND" -1 NONE HERE "server" Local(server::command), "Tells which commands there are";
    "CONFIG" -2 NONE HERE "server" Local(server::config), "Tells settings that tools ask for";
    "DBSIZE" 1 NONE READ "server" Data(|_| Ok(Op::Ask(Query::Count))), "Counts the keys";
    "DECR" 2 ONE WRITE "string" Data(|args| data::add(args, Some(-1))), "Subtracts one from a number";
    "DECRBY" 3 ONE WRITE "string" Data(|args| data::add(args, number(args[2]).and_then(i64::checked_neg))), "Subtracts from a number";
    "DEL" -2 ALL REMOVE "generic" Data(data::delete), "Removes keys";
    "DF.ALERTS" 1 NONE HERE "depfast" Local(extensions::alerts), "Tells what the detectors have found";
    "DF.DO" -3 NONE WRITE "depfast" InSession(extensions::perform), "Does a command of this session at most once";
    "DF.MEMBER" -2 NONE HERE "depfast" Local(extensions::member), "Lists, adds and removes members of the group";
    "DF.SESSION" -2 NONE HERE "depfast" InSession(extensions::session), "Opens a session and binds this connection to it";
    "DF.TRACE" 1 NONE HERE "depfast" Local(extensions::trace), "Tells whom this replica waits for";
    "DF.TRANSFER" -1 NONE HERE "depfast" Local(extensions::transfer), "Has another member lead";
    "DISCARD" 1 NONE HERE "transactions" Local(transaction::discard), "Ends a refused transaction";
    "ECHO" 2 NONE HERE "connection" Local(connection::echo), "Answers its argument";
    "EXEC" 1 NONE HERE "transactions" Local(transaction::exec), "Ends a refused transaction with an error";
    "EXISTS" -2 ALL READ "generic" Data(|args| data::about_keys(args, Query::Exists)), "Counts those of the keys that exist";
    "FLUSHALL" -1 NONE REMOVE "server" Data(data::clear), "Removes all keys";
    "FLUSHDB" -1 NONE REMOVE "server" Data(data::clear), "Removes all keys";
    "GET" 2 ONE READ "string" Data(|args| data::about_key(args, Query::Get)), "Answers a value";
    "GETDEL" 2 ONE REMOVE "string" Data(|args| Ok(Op::Take(args[1]))), "Answers a value and removes it";
    "GETSET" 3 ONE WRITE "string" Data(|args| data::set_if(args, SetCondition::Always, SetReply::Old)), "Sets a value and answers the one before";
    "HELLO" -1 NONE HERE "connection" Local(connection::hello), "Chooses the version of the protocol";
    "INCR" 2 ONE WRITE "string" Data(|args| data::add(args, Some(1))), "Adds one to a number";
    "INCRBY" 3 ONE WRITE "string" Data(|args| data::add(args, number(args[2]))), "Adds to a number";
    "INFO" -1 NONE HERE "server" Local(server::info), "Tells the state of this replica";
    "MGET" -2 ALL READ "string" Data(|args| data::about_keys(args, Query::GetMany)), "Answers several values";
    "MSET" -3 PAIRS WRITE "string" Data(|args| data::set_many(args, SetCondition::Always)), "Sets several values at once";
    "MSETNX" -3 PAIRS WRITE "string" Data(|args| data::set_many(args, SetCondition::Absent)), "Sets several values at once if none of the keys exists";
    "MULTI" 1 NONE HERE "transactions" Local(transaction::multi), "Begins a transaction, all of whose commands are refused";
    "PING" -1 NONE HERE "connection" Local(connection::ping), "Answers PONG";
    "QUIT" -1 NONE HERE "connection" Quit, "Ends the connection";
    "READONLY" 1 NONE HERE "cluster" Local(connection::ok), "Has no effect: reads are served by the leader";
    "READWRITE" 1 NONE HERE "cluster" Local(connection::ok), "Has no effect: reads are served by the leader";
    "RESET" 1 NONE HERE "connection" Local(connection::reset), "Makes the connection as new";
    "SELECT" 2 NONE HERE "connection" Local(connection::select), "Accepts the only database, 0";
    "SET" -3 ONE WRITE "string" Data(data::set), "Sets a value";
    "SETNX" 3 ONE WRITE "string" Data(|args| data::set_if(args, SetCondition::Absent, SetReply::Count)), "Sets a value if there is none";
    "STRLEN" 2 ONE READ "string" Data(|args| data::about_key(args, Query::Length)), "Answers the length of a value";
    "UNLINK" -2 ALL REMOVE "generic" Data(data::delete), "Removes keys";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_sorted_and_names_fit() {
        assert!(COMMANDS.is_sorted_by_key(|spec| spec.name));
        for spec in COMMANDS {
            let lower = spec.name.to_ascii_lowercase();
            assert_eq!(
                find(lower.as_bytes()).map(|found| found.name),
                Some(spec.name)
            );
        }
        assert!(find(b"NONSENSE").is_none() && find(&[b'x'; 100]).is_none());
    }

    #[test]
    fn key_positions_match_redis() {
        let places = |name: &str, count| -> Vec<usize> {
            find(name.as_bytes())
                .unwrap()
                .key_positions(count)
                .collect()
        };
        assert_eq!(places("SET", 3), [1]);
        assert_eq!(places("MSET", 5), [1, 3]);
        assert_eq!(places("DEL", 4), [1, 2, 3]);
        assert_eq!(places("PING", 2), [0; 0]);
    }
}
