//! depbench: what happens to a cluster when one node is not dead, only slow?
//!
//! The modules follow the flow of data (ARCHITECTURE.md): an [`experiment`] file becomes a plan of trials.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod agent;
pub mod archive;
pub mod audit;
pub mod bench;
pub mod cli;
pub mod cluster;
pub mod control;
pub mod engine;
pub mod experiment;
pub mod explain;
mod flags;
pub mod inject;
pub mod open_files;
pub mod papers;
pub mod plan;
pub mod preflight;
pub mod run;
pub mod runtime;
pub mod search;
mod secrets;
pub mod selftest;
mod sudo;
pub mod terminal;
pub mod trial;
