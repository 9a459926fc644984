//! The etcd version 3 driver, and the status of members.
//!
//! Requests go to the members in turn, as those of etcd's own client do: followers pass writes on to the leader. Reads are
//! linearizable. The messages are written by hand, with only the fields that are used.

mod caller;
mod client;
mod connection;
mod dialer;
mod driver;
mod login;
mod messages;
mod reader;
mod status;

pub(super) use self::driver::EtcdDriver;
pub(super) use self::login::try_login;
pub use status::{MemberStatus, member_status};
