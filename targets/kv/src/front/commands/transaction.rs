//! Refuses transactions as a whole.
//!
//! A client sends `MULTI`, its commands and `EXEC` without waiting for a reply, so an error for `MULTI` alone would not stop
//! the commands. Instead `MULTI` succeeds, each command fails, and `EXEC` aborts. Redis does the same when it cannot queue a
//! command, so libraries report the error and can use the connection again.

use super::data::Args;
use super::{Connection, Ticket};

/// The reply to each command of a transaction.
pub(super) const REFUSAL: &str = "ERR transactions are not supported, so nothing between MULTI and EXEC or DISCARD is executed. Use a pipeline without a transaction, such as pipeline(transaction=False) in redis-py";

/// Whether a command is executed even after `MULTI`, because it ends the transaction.
pub(super) fn is_ended_by(name: &[u8]) -> bool {
    ["EXEC", "DISCARD", "RESET", "QUIT"]
        .iter()
        .any(|end| name.eq_ignore_ascii_case(end.as_bytes()))
}

pub(super) fn multi(connection: &Connection, _: Args<'_>, ticket: Ticket) {
    connection.in_transaction.set(true);
    ticket.ok();
}

pub(super) fn exec(connection: &Connection, _: Args<'_>, ticket: Ticket) {
    ticket.fail(if connection.in_transaction.take() {
        "EXECABORT transactions are not supported, so nothing was executed. Use a pipeline without a transaction"
    } else {
        "ERR EXEC without MULTI"
    });
}

pub(super) fn discard(connection: &Connection, _: Args<'_>, ticket: Ticket) {
    if connection.in_transaction.take() {
        ticket.ok();
    } else {
        ticket.fail("ERR DISCARD without MULTI");
    }
}
