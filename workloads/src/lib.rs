//! The workload settings of an experiment, and the worker that generates the load.
//!
//! - [`spec`]: the `workload` part of the experiment file;
//! - [`job`]: a worker's input; [`report`]: its output; [`run_worker`]: its entry point;
//! - `load`: the generation, pacing and recording of requests, which all drivers share;
//! - `program`: load from an external program, whose status lines are parsed;
//! - `event_loop`: a single-threaded epoll loop; `pipelined`: its clients for protocols that answer in order;
//! - `task_loop`: clients as tasks on one thread, for protocols that come with an asynchronous library;
//! - `driver`: the interface of a driver; `drivers`: the protocols on those two loops, and their list;
//! - `connector`: TLS and the login of every connection; `admission`: the test of both before a load;
//! - `exchange`: single requests outside the load; [`http_connection`]: the HTTP client;
//! - `leader_watch`: tracking of the leader, for connections that should all go there;
//! - [`health_check`]: requests beside the load that time an outage; [`ledger`]: writes beside it that are read back;
//! - [`read_back`]: reads of the stored values after the load;
//! - [`compare`]: a check of the worker's speed; [`accuracy`]: a check of its accuracy.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod accuracy;
mod admission;
mod clock;
pub mod compare;
mod connector;
mod driver;
mod drivers;
mod error;
mod event_loop;
mod exchange;
pub mod health_check;
pub mod http_connection;
pub mod job;
mod json_pointer;
mod key_prefix;
mod leader_watch;
pub mod ledger;
mod load;
mod pipelined;
mod program;
mod read_back;
pub mod report;
pub mod spec;
mod task_loop;
mod worker;

pub use connector::{Connector, Credentials, Denial, Destination, Login, Tls};
pub use driver::Capabilities;
pub use drivers::redis::redis_text;
pub use drivers::{
    AdapterSpec, DriverKind, DriverSettings, HttpSpec, depfast_cpp, etcd, genericsmr, mongodb,
    postgres, rethinkdb, zookeeper,
};
pub use error::LoadError;
pub use job::{LoadJob, PhaseSegment, WorkerIndex};
pub use json_pointer::check_json_pointer;
pub use key_prefix::KeyPrefix;
pub use load::{END_SIGNAL, original_write};
pub use program::{CommandLoad, DecimalMark, LoadProgramContext, StatusLines};
pub use read_back::{FINAL_READER, ReadBack, ReadBackError, read_back};
pub use report::{LoadNotice, LoadReport, LoadTotals, NoticeKind};
pub use spec::{Arrivals, Keys, LoadGoal, LoadLevel, Mode, Workload, YcsbDistribution};
pub use worker::run_worker;
