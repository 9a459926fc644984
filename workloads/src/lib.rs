//! Load: what the experiment file says about it, and the worker that makes it.
//!
//! - [`spec`]: the `workload` part of the experiment file;
//! - [`job`]: what a worker gets; [`report`]: what it answers; [`run_worker`]: what it does in between;
//! - `load`: what every driver shares: which requests, when, and what became of them;
//! - `program`: load by somebody else's program, whose status lines are read;
//! - `event_loop`: one thread around epoll; `pipelined`: its clients for protocols that answer in order;
//! - `redis`, [`zookeeper`], [`mongodb`], `mysql`, `nats`, [`rethinkdb`], [`genericsmr`] (the authors' Go implementation of
//!   Copilot): the protocols on that loop; [`etcd`]: gRPC, tasks on one thread; [`depfast_cpp`]: the artifact's own client;
//! - `exchange`: single requests outside the load;
//! - `leader_watch`: where the leader is, for connections that are all to go there;
//! - [`read_back`]: what the servers hold afterwards;
//! - [`compare`]: whether the worker is fast enough to measure with; [`accuracy`]: whether it measures what is so.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod accuracy;
mod clock;
pub mod compare;
mod credentials;
pub mod depfast_cpp;
pub mod etcd;
mod event_loop;
mod exchange;
pub mod genericsmr;
pub mod job;
mod leader_watch;
mod load;
pub mod mongodb;
mod mysql;
mod nats;
mod pipelined;
mod program;
mod read_back;
mod redis;
pub mod report;
pub mod rethinkdb;
pub mod spec;
mod worker;
pub mod zookeeper;

pub use credentials::{Credentials, Tls, User};
pub use job::{DriverKind, LoadJob, PhaseSegment, TICK, WorkerIndex};
pub use program::{CommandLoad, DecimalMark, LoadPlace, StatusLines};
pub use read_back::{ReadBack, ReadBackError, read_back};
pub use redis::reply_text;
pub use report::{LoadNotice, LoadReport, LoadTotals, NoticeKind};
pub use spec::{Arrivals, Keys, LoadGoal, LoadLevel, Mode, Workload, YcsbDistribution};
pub use worker::{LoadError, run_worker};
