//! The subset of BSON that the driver needs, implemented without allocations.

use std::io;

use crate::exchange::{invalid, length_at, set_length};

const DOUBLE: u8 = 0x01;
const TEXT: u8 = 0x02;
const DOCUMENT: u8 = 0x03;
const ARRAY: u8 = 0x04;
const BINARY: u8 = 0x05;
const OBJECT_ID: u8 = 0x07;
const BOOLEAN: u8 = 0x08;
const DATE: u8 = 0x09;
const NULL: u8 = 0x0a;
const INT32: u8 = 0x10;
const TIMESTAMP: u8 = 0x11;
const INT64: u8 = 0x12;

/// The fields of a document that is to be sent, in their order.
pub(super) type DocumentBuilder<'a> = &'a [(&'a str, Bson<'a>)];

/// A value that is to be sent.
#[derive(Debug, Clone, Copy)]
pub(super) enum Bson<'a> {
    Text(&'a [u8]),
    Binary(&'a [u8]),
    Int(i32),
    Bool(bool),
    Doc(DocumentBuilder<'a>),
    Array(&'a [Bson<'a>]),
}

pub(super) fn encode(out: &mut Vec<u8>, fields: DocumentBuilder<'_>) {
    enclose(out, |out| {
        for (name, value) in fields {
            encode_field(out, name, value);
        }
    });
}

fn enclose(out: &mut Vec<u8>, content: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend([0; 4]);
    content(out);
    out.push(0);
    set_length(out, start, start);
}

fn encode_field(out: &mut Vec<u8>, name: &str, value: &Bson<'_>) {
    out.push(match value {
        Bson::Text(_) => TEXT,
        Bson::Binary(_) => BINARY,
        Bson::Int(_) => INT32,
        Bson::Bool(_) => BOOLEAN,
        Bson::Doc(_) => DOCUMENT,
        Bson::Array(_) => ARRAY,
    });
    out.extend(name.as_bytes());
    out.push(0);
    match *value {
        Bson::Text(text) => {
            out.extend((text.len() as u32 + 1).to_le_bytes());
            out.extend(text);
            out.push(0);
        }
        Bson::Binary(bytes) => {
            out.extend((bytes.len() as u32).to_le_bytes());
            out.push(0); // the generic subtype
            out.extend(bytes);
        }
        Bson::Int(number) => out.extend(number.to_le_bytes()),
        Bson::Bool(flag) => out.push(flag.into()),
        Bson::Doc(fields) => encode(out, fields),
        Bson::Array(values) => enclose(out, |out| {
            for (index, value) in values.iter().enumerate() {
                encode_field(out, itoa::Buffer::new().format(index), value);
            }
        }),
    }
}

/// A document that was received; an array is one whose fields are called `0`, `1` and so on.
#[derive(Debug, Clone, Copy)]
pub(super) struct Document<'b>(pub(super) &'b [u8]);

impl<'b> Document<'b> {
    /// The document at the end of a path of fields.
    pub(super) fn at(mut self, path: &[&str]) -> io::Result<Option<Document<'b>>> {
        for name in path {
            match self.field(name)? {
                Some((DOCUMENT | ARRAY, bytes)) => self = Document(bytes),
                _ => return Ok(None),
            }
        }
        Ok(Some(self))
    }

    pub(super) fn text(self, name: &str) -> io::Result<Option<&'b [u8]>> {
        Ok(match self.field(name)? {
            Some((TEXT, [_, _, _, _, text @ .., 0])) => Some(text),
            _ => None,
        })
    }

    pub(super) fn binary(self, name: &str) -> io::Result<Option<&'b [u8]>> {
        Ok(match self.field(name)? {
            Some((BINARY, [_, _, _, _, _, bytes @ ..])) => Some(bytes),
            _ => None,
        })
    }

    pub(super) fn object_id(self, name: &str) -> io::Result<Option<&'b [u8]>> {
        let field = self.field(name)?;
        Ok(field.and_then(|(kind, bytes)| (kind == OBJECT_ID).then_some(bytes)))
    }

    /// Servers choose the type of a number freely.
    pub(super) fn number(self, name: &str) -> io::Result<Option<i64>> {
        Ok(self.field(name)?.and_then(|(kind, bytes)| match kind {
            DOUBLE => Some(f64::from_le_bytes(*bytes.first_chunk()?) as i64),
            INT32 => Some(i32::from_le_bytes(*bytes.first_chunk()?).into()),
            INT64 => Some(i64::from_le_bytes(*bytes.first_chunk()?)),
            BOOLEAN => Some((*bytes.first()?).into()),
            _ => None,
        }))
    }

    fn field(self, wanted: &str) -> io::Result<Option<(u8, &'b [u8])>> {
        let short = || invalid("a BSON document ends too early");
        let mut rest = self.0.get(4..).ok_or_else(short)?;
        loop {
            let (&kind, named) = rest.split_first().ok_or_else(short)?;
            if kind == 0 {
                return Ok(None);
            }
            let end = named.iter().position(|byte| *byte == 0).ok_or_else(short)?;
            let (name, value) = (&named[..end], &named[end + 1..]);
            let stated = || length_at(value, 0)?.ok_or_else(short);
            let length = match kind {
                NULL => 0,
                BOOLEAN => 1,
                INT32 => 4,
                DOUBLE | DATE | TIMESTAMP | INT64 => 8,
                OBJECT_ID => 12,
                DOCUMENT | ARRAY => stated()?,
                TEXT => 4 + stated()?,
                BINARY => 5 + stated()?,
                other => return Err(invalid(format!("a BSON value of type {other}"))),
            };
            let (value, after) = value.split_at_checked(length).ok_or_else(short)?;
            if name == wanted.as_bytes() {
                return Ok(Some((kind, value)));
            }
            rest = after;
        }
    }
}
