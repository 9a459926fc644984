//! Parses the arguments of data commands into operations on the store.

use bytes::Bytes;

use crate::command::{KeyList, Op, Query, SetCondition, SetReply};

/// The arguments, the command's name first; there are as many as its arity demands.
pub(super) type Args<'a> = &'a [&'a [u8]];

/// An operation on the store, or an error message about the arguments.
pub(super) type ParsedOperation<'a> = Result<Op<'a>, String>;

pub(super) fn set<'a>(args: Args<'a>) -> ParsedOperation<'a> {
    let (key, value) = (args[1], args[2]);
    if args.len() == 3 {
        return Ok(Op::Set { key, value });
    }
    let (mut condition, mut answer) = (SetCondition::Always, SetReply::Done);
    for option in &args[3..] {
        match option.to_ascii_uppercase().as_slice() {
            b"NX" if condition == SetCondition::Always => condition = SetCondition::Absent,
            b"XX" if condition == SetCondition::Always => condition = SetCondition::Present,
            b"GET" => answer = SetReply::Old,
            b"EX" | b"PX" | b"EXAT" | b"PXAT" | b"KEEPTTL" => {
                return Err("ERR values do not expire here: SET takes NX, XX and GET".into());
            }
            _ => return Err("ERR syntax error: SET takes NX or XX, and GET".into()),
        }
    }
    set_if(args, condition, answer)
}

pub(super) fn set_if<'a>(
    args: Args<'a>,
    condition: SetCondition,
    answer: SetReply,
) -> ParsedOperation<'a> {
    Ok(Op::SetIf {
        key: args[1],
        value: args[2],
        condition,
        answer,
    })
}

pub(super) fn set_many<'a>(args: Args<'a>, condition: SetCondition) -> ParsedOperation<'a> {
    if args.len().is_multiple_of(2) {
        return Err("ERR the last key has no value".into());
    }
    let pairs = KeyList::Listed(&args[1..]);
    Ok(Op::SetMany { pairs, condition })
}

pub(super) fn delete<'a>(args: Args<'a>) -> ParsedOperation<'a> {
    Ok(Op::Del(KeyList::Listed(&args[1..])))
}

pub(super) fn append<'a>(args: Args<'a>) -> ParsedOperation<'a> {
    let (key, value) = (args[1], args[2]);
    Ok(Op::Append { key, value })
}

/// Builds an increment. Fails if `by` is `None`, which stands for an invalid integer.
pub(super) fn add<'a>(args: Args<'a>, by: Option<i64>) -> ParsedOperation<'a> {
    let (key, by) = (args[1], by.ok_or(NO_INTEGER)?);
    Ok(Op::Add { key, by })
}

pub(super) fn clear<'a>(args: Args<'a>) -> ParsedOperation<'a> {
    match args[1..] {
        [] => Ok(Op::Clear),
        [how] if how.eq_ignore_ascii_case(b"SYNC") || how.eq_ignore_ascii_case(b"ASYNC") => {
            Ok(Op::Clear)
        }
        _ => Err("ERR syntax error: it takes SYNC or ASYNC".into()),
    }
}

/// Builds a query on the first key.
pub(super) fn about_key<'a>(args: Args<'a>, query: impl Fn(Bytes) -> Query) -> ParsedOperation<'a> {
    Ok(Op::Ask(query(Bytes::copy_from_slice(args[1]))))
}

/// Builds a query on all the given keys.
pub(super) fn about_keys<'a>(
    args: Args<'a>,
    query: impl Fn(Vec<Bytes>) -> Query,
) -> ParsedOperation<'a> {
    let keys = args[1..].iter().map(|key| Bytes::copy_from_slice(key));
    Ok(Op::Ask(query(keys.collect())))
}

pub(super) const NO_INTEGER: &str = "ERR value is not an integer or out of range";

/// Parses a decimal number.
pub(super) fn number<N: std::str::FromStr>(text: &[u8]) -> Option<N> {
    std::str::from_utf8(text).ok()?.parse().ok()
}
