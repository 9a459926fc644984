//! The PostgreSQL driver, and the queries that ask a member for its role and its group.
//!
//! A key is a row of the table `kv`, which is created before the load. Each request is one prepared statement and its own
//! transaction.

mod cancel;
mod driver;
mod login;
mod messages;
mod queries;
mod session;

pub(super) use self::driver::PostgresDriver;
pub use self::queries::{member_role, system_identifier};
pub(super) use self::session::PostgresSession;
