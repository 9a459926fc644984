//! The Linux interfaces of a node: cgroups, namespaces, links, procfs, the undo journal and the guardian.
//!
//! - [`facts`]: what this node is and can do, found out without side effects;
//! - [`journal`]: before any change its undo is on disk; [`journal::heal`] restores after a crash;
//! - [`guardian`]: the process that outlives an agent and heals after it;
//! - [`claim`]: which runs use this machine;
//! - [`cgroup`]: a node's budget, its server, contention and client groups, limits and usage (v1 and v2);
//! - [`netns`], [`links`]: network namespaces by descriptor, veth pairs, addresses, routes;
//! - [`loopdisk`], [`extradisk`], [`blockdev`]: a disk of its own for a node, and which disk a directory lies on; [`swapdisk`];
//! - [`devmapper`]: a device over a disk that delays;
//! - [`procfs`]: usage counters of processes, networks and the machine; [`connections`]: those of each TCP connection;
//! - [`tool`]: typed command lines of `tc` and `iptables`;
//! - [`SystemError`]: what the system refused;
//! - [`identity`], [`namespace`], [`tag`]: identities of processes and namespaces, and the mark on everything of ours.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod beacon;
pub mod blockdev;
pub mod cgroup;
pub mod claim;
pub mod connections;
pub mod cpus;
pub mod descendants;
pub mod devmapper;
mod error;
pub mod extradisk;
pub mod facts;
pub mod guardian;
pub mod identity;
pub mod journal;
pub mod links;
pub mod loopdisk;
mod mount;
pub mod namespace;
pub mod netlink;
pub mod netns;
pub mod procfs;
pub mod swapdisk;
pub mod tag;
pub mod tool;

pub use error::SystemError;
