//! A single-threaded epoll loop for all connections, so that the load costs less than the server that it measures.
//!
//! `driver` is the loop. It is compiled for each kind of `client_group`.

pub(crate) mod buffers;
pub(crate) mod client_group;
pub(crate) mod connection;
pub(crate) mod driver;
pub(crate) mod members;
pub(crate) mod pilots;
pub(crate) mod poller;
mod socket;
mod think_times;
mod tls_socket;
