//! The commands of depbench, which asks what happens to a cluster when one node is not dead, only slow.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod archive;
pub mod bench;
pub mod cli;
mod flags;
pub mod open_files;
pub mod papers;
pub mod selftest;
