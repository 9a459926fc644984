use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use vocab::ids::NodeName;
use vocab::time::TrialTime;

/// What a member did in about half a second, as its node's kernel saw it: a line of `members.jsonl`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MemberObservation {
    /// When that time ended, since load started.
    pub at: TrialTime,
    /// The member's node.
    pub node: NodeName,
    /// What it did.
    pub activity: Activity,
}

/// What a member did in some time. Its threads and connections were sampled at random moments of that time.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Activity {
    /// How long the time was.
    pub length_ns: u64,
    /// The CPU time of the member.
    pub cpu_ns: u64,
    /// The CPU time that it took to observe the member.
    pub observer_cpu_ns: u64,
    /// The memory that it held at the end, without the page cache.
    pub memory_bytes: u64,
    /// How much more memory its node could have given it.
    pub memory_left_bytes: Option<u64>,
    /// What it got from `read` and its relatives, whether of files, pipes or sockets.
    pub read_bytes: u64,
    /// What disks read for it.
    pub disk_read_bytes: u64,
    /// The number of samples.
    pub samples: u64,
    /// What its threads did; `None` if they may not be looked at.
    pub threads: Option<ThreadSamples>,
    /// Its TCP connections with each other member; empty if they cannot be seen or told apart.
    pub members: BTreeMap<NodeName, Traffic>,
    /// The bytes that arrived from clients.
    pub from_clients_bytes: u64,
    /// Lines of its log that are unlike any earlier line since the load started.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub new_log_lines: Vec<String>,
}

/// In how many samples at least one thread did something.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ThreadSamples {
    /// It ran or waited for a CPU.
    pub running: u64,
    /// It waited for a read of a file.
    pub reading: u64,
    /// It waited for a write to a file, or for a flush.
    pub writing: u64,
    /// It did any of these.
    pub busy: u64,
}

/// All connections of a member with one other member, its peer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Traffic {
    /// The bytes that reached the peer's kernel.
    pub sent_bytes: u64,
    /// The bytes that arrived from the peer.
    pub received_bytes: u64,
    /// The bytes that were written and not yet acknowledged, summed over the samples.
    pub undelivered_sum: u64,
    /// The bytes that had arrived and were not yet read, summed over the samples.
    pub unread_sum: u64,
    /// The samples in which a send buffer was full.
    pub full: u64,
    /// The samples in which a thread was blocked in sending to the peer.
    pub blocked: u64,
    /// The samples in which the peer had been silent for [`Traffic::SILENCE_MS`], although something was sent to it since.
    pub silent: u64,
}

impl Traffic {
    /// Two ticks of the kernel's coarsest clock.
    pub const SILENCE_MS: u32 = 20;
}
