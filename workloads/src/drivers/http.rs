//! The driver for stores that speak HTTP. The experiment file describes the requests and what their answers mean.
//!
//! Each client has one connection, which it keeps open if the server does. hyper writes and parses the messages.

mod answers;
mod check;
mod client;
mod driver;
mod login;
mod spec;
mod template;

pub(super) use self::driver::HttpDriver;
pub(super) use self::login::try_login;
pub use self::spec::HttpSpec;
