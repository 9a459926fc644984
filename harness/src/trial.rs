//! One trial: deploy the target, drive load, inject faults at their moments, record all of it.
//!
//! - `deploy`: members of the target on their nodes, ready, with known roles, and shown to be one group;
//! - `setup`: proves that a write can be read back, and that it waits for a follower if the target claims so;
//! - `attempt`: the trial as a whole, from the deployment to its verdict;
//! - `workers`: the load workers: starting them and reading their reports;
//! - `start_line`: lets the loads of twins start together;
//! - `merge`: combines the reports of several workers;
//! - `drive`: the loop from the start of load to its end;
//! - `events`: handles the events of that loop: reports, samples, role changes, faults;
//! - `fault`: runs one fault: probe, inject, probe, clear, probe;
//! - `windows`: runs the faults of a paired phase, window by window, until enough is measured;
//! - `roles`: the members' roles, as they report them;
//! - `service`: checks that clients were served and members had disk space, apart from the effect of faults;
//! - `breakdown`: tells a crash under a fault from a cluster that broke before it;
//! - `objection`: the cause and the reason that make a trial invalid;
//! - `last_words`: finds the line of a log that tells why its program ended;
//! - `shell`: keeps the paths of data directories from being read as code by scripts;
//! - `recorder`: the files of the trial, in the trial's time;
//! - `clocks`: the offsets of other machines' clocks;
//! - `tryout`: starts a target and proves its set-up, to see whether its description is right;
//! - `explain`: starts a target with one client, and adds delays to learn what a request waits for;
//! - `waits`: for which members a member has waited, and the alerts of its detectors;
//! - `linearizability`: checks the recorded operations; `counterexample` puts a violation into words.

mod announce;
mod attempt;
mod breakdown;
mod clocks;
mod counterexample;
mod deploy;
mod drive;
mod error;
mod events;
mod explain;
mod fault;
mod last_words;
mod linearizability;
mod merge;
mod objection;
mod own_metrics;
mod recorder;
mod roles;
mod service;
mod setup;
mod shell;
mod start_line;
mod tryout;
mod waits;
mod windows;
mod workers;

pub use attempt::{AfterTrial, Attempt, MOST_ATTEMPTS, Trial, run};
pub use error::TrialError;
pub use events::TrialUpdate;
pub use explain::{Inquiry, delay_of};
pub use objection::Objection;
pub use start_line::StartLine;
pub use tryout::{TryOut, try_out};
