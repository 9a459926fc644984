//! Load: what the experiment file says about it, and the worker that makes it.
//!
//! - [`spec`]: the `workload` part of the experiment file;
//! - [`job`]: what a worker gets; [`report`]: what it answers; [`run_worker`]: what it does in between;
//! - `load`: what every driver shares: which requests, when, and what became of them;
//! - `program`: load by somebody else's program, whose status lines are read;
//! - `redis`: the RESP driver, one thread around epoll; [`zookeeper`] and [`genericsmr`] (the authors' Go implementation of
//!   Copilot): other protocols on the same loop; [`etcd`]: the gRPC driver, tasks on one thread;
//! - `leader_watch`: where the leader is, for connections that are all to go there;
//! - [`read_back`]: what the servers hold afterwards;
//! - [`compare`]: whether the worker is fast enough to measure with.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod clock;
pub mod compare;
mod credentials;
pub mod etcd;
mod event_loop;
pub mod genericsmr;
pub mod job;
mod leader_watch;
mod load;
mod pipelined;
mod program;
mod read_back;
mod redis;
pub mod report;
pub mod spec;
mod worker;
pub mod zookeeper;

pub use credentials::{Credentials, Tls, User};
pub use job::{DriverKind, LoadJob, PhaseSegment};
pub use program::{CommandLoad, LoadPlace, StatusLines};
pub use read_back::{ReadBack, ReadBackError, read_back};
pub use report::{LoadNotice, LoadReport, LoadTotals, NoticeKind};
pub use spec::{Arrivals, Keys, Mode, Workload};
pub use worker::{LoadError, run_worker};
