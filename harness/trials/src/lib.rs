//! Trials, and the strategies that choose them.
//!
//! A [`plan`] orders the trials of an experiment, the [`engine`] chooses which of them come next, and [`run`] executes each
//! [`trial`] on a cluster. [`audit`] and [`explain`] ask their own questions with the same means.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod audit;
pub mod engine;
pub mod explain;
pub mod plan;
pub mod preflight;
pub mod run;
pub mod search;
pub mod sudo;
pub mod trial;
