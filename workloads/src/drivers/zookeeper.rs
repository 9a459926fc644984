//! The ZooKeeper driver, and the status of members.
//!
//! A key is a znode below `/depbench`. `setData` needs an existing znode, so all are created empty before the load, and an empty
//! znode counts as a missing key. Every connection is a session with any member; members pass writes on to the leader. Members
//! answer reads from their local state, so a `sync` before each read makes a follower wait for all that the leader has committed.
//! At the leader it waits for nothing, so a read there can miss a write that a follower has already acknowledged.

mod client;
mod driver;
mod member_status;
mod messages;
mod session;
mod wire;
mod znodes;

pub(super) use self::driver::ZookeeperDriver;
pub(super) use self::session::ZookeeperSession;
pub use member_status::{MemberStatus, ServerMode, member_status};
