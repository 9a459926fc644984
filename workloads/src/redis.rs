//! The Redis protocol: `plain` requests, and those in a `session`.

mod plain;
mod reader;
pub(crate) mod session;

pub(crate) use plain::Resp;
pub(crate) use reader::RedisReader;
