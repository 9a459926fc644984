//! The Redis protocol: `plain` requests, and those in a `session`.

mod plain;
mod reader;
mod replication;
mod reply_text;
pub(crate) mod session;

pub(crate) use plain::Resp;
pub(crate) use reader::RedisReader;
pub(crate) use replication::{ReplicationRole, replication_role};
pub use reply_text::reply_text;
