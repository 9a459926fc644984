//! Integration tests that create clusters or inject faults, through the command line and the library.
//!
//! `scripts/test/groups.sh` sorts these tests into groups by what they need, such as root or a quiet machine.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod agent;
mod artifact;
mod breakdowns;
mod builds;
mod candidates;
mod catch_up;
mod chaos;
mod compose;
mod crash;
mod data_directories;
mod databases;
mod described;
mod drivers;
mod end_to_end;
mod every_fault;
mod evidence;
mod explain;
mod exposure;
mod faults;
mod frozen_disk;
mod inject;
mod killed;
mod known_bugs;
mod load_command;
mod load_program;
mod logins;
mod logs;
mod machines;
mod measured;
mod nohup;
mod other_machines;
mod output;
mod papers;
mod paxos_libraries;
mod process_trees;
mod question;
mod quickstart;
mod reference;
mod refused;
mod released;
mod replicas;
mod running;
mod runs;
mod searches;
mod secrets;
mod soak;
mod ssh;
mod support;
mod turns;
mod tutorial;
mod up;
mod validity;
mod without_root;
