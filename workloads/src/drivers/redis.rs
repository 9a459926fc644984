//! The Redis protocol: `plain` requests, and those in a `session`.

mod driver;
mod plain;
mod query;
mod reader;
mod replication;
mod reply_text;
pub(crate) mod session;

pub(super) use self::driver::{PilotsDriver, RedisDriver};
pub(crate) use plain::Resp;
pub use query::redis_text;
pub(crate) use reply_text::reply_text;
