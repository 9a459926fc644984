//! The etcd version 3 driver, and the status of members.
//!
//! Connections are spread over the members in turn, as etcd's own balancing client does: followers pass writes on to
//! the leader. A connection that breaks, or on which a request runs out of time, goes on to the next member. Reads
//! are linearizable. The messages are written by hand, with only the fields that are used.

mod caller;
mod client;
mod connection;
mod connector;
mod driver;
mod login;
mod messages;
mod reader;
mod status;

pub(super) use self::driver::EtcdDriver;
pub use status::{MemberStatus, member_status};
