//! Load: what the experiment file says about it, and the worker that makes it.
//!
//! - [`spec`]: the `workload` part of the experiment file;
//! - [`job`]: what a worker gets; [`report`]: what it answers; [`run_worker`]: what it does in between;
//! - `load`: what every driver shares: which requests, when, and what became of them;
//! - `program`: load by somebody else's program, whose status lines are read;
//! - `event_loop`: one thread around epoll; `pipelined`: its clients for protocols that answer in order;
//! - `task_loop`: clients as tasks on one thread, for protocols that come with an asynchronous library;
//! - `driver`: what every protocol provides; `drivers`: the protocols on those two loops, and their list;
//! - `exchange`: single requests outside the load;
//! - `leader_watch`: where the leader is, for connections that are all to go there;
//! - [`read_back`]: what the servers hold afterwards;
//! - [`compare`]: whether the worker is fast enough to measure with; [`accuracy`]: whether it measures what is so.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod accuracy;
mod clock;
pub mod compare;
mod credentials;
mod driver;
mod drivers;
mod error;
mod event_loop;
mod exchange;
pub mod job;
mod json_pointer;
mod leader_watch;
mod load;
mod pipelined;
mod program;
mod read_back;
pub mod report;
pub mod spec;
mod task_loop;
mod worker;

pub use credentials::{Credentials, Tls, User};
pub use driver::Capabilities;
pub use drivers::redis::reply_text;
pub use drivers::{
    AdapterSpec, DriverKind, DriverSettings, HttpSpec, depfast_cpp, etcd, genericsmr, mongodb,
    postgres, rethinkdb, zookeeper,
};
pub use error::LoadError;
pub use job::{LoadJob, PhaseSegment, TICK, WorkerIndex, patience};
pub use json_pointer::check_json_pointer;
pub use load::original_write;
pub use program::{CommandLoad, DecimalMark, LoadPlace, StatusLines};
pub use read_back::{FINAL_READER, ReadBack, ReadBackError, read_back};
pub use report::{LoadNotice, LoadReport, LoadTotals, NoticeKind};
pub use spec::{Arrivals, Keys, LoadGoal, LoadLevel, Mode, Workload, YcsbDistribution};
pub use worker::run_worker;
