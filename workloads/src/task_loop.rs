//! Runs each client as a task on one thread, for protocols that come with an asynchronous library.
//!
//! `driver` is the loop: it paces, times and records the calls of any [`TaskClient`].

mod alarm;
mod client;
mod driver;
mod idle;
mod reader;
mod restarts;
mod route;

pub(crate) use self::client::{Call, Failure, TaskClient};
pub(crate) use self::driver::run;
pub(crate) use self::reader::TaskReader;
pub(crate) use self::route::Route;
