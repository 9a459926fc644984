use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use vocab::ids::NodeName;
use vocab::time::TrialTime;

/// A line of `members.jsonl`, with a member's activity over about half a second as its node's kernel saw it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MemberObservation {
    /// The end of the observed period, since the load started.
    pub at: TrialTime,
    /// The member's node.
    pub node: NodeName,
    /// The member's activity in the period.
    pub activity: Activity,
}

/// A member's activity over a period, during which its threads and connections were sampled at random moments.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Activity {
    /// The length of the period.
    pub length_ns: u64,
    /// The CPU time of the member.
    pub cpu_ns: u64,
    /// The CPU time that it took to observe the member.
    pub observer_cpu_ns: u64,
    /// The member's memory usage at the end of the period, without the page cache.
    pub memory_bytes: u64,
    /// The memory that was still available to the member on its node.
    pub memory_left_bytes: Option<u64>,
    /// The bytes returned by `read` and similar system calls, whether from files, pipes or sockets.
    pub read_bytes: u64,
    /// The bytes read from disks for the member.
    pub disk_read_bytes: u64,
    /// The number of samples.
    pub samples: u64,
    /// The sampled states of the member's threads, or `None` if inspecting them is not permitted.
    pub threads: Option<ThreadSamples>,
    /// The TCP traffic with each other member. It is empty if the connections cannot be seen or distinguished.
    pub members: BTreeMap<NodeName, Traffic>,
    /// The bytes that arrived from clients.
    pub from_clients_bytes: u64,
    /// The member's log lines that are unlike any earlier line since the load started.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub new_log_lines: Vec<String>,
    /// The lengths of standard output and standard error whenever they had changed, each with the nanoseconds since the period began.
    /// The results keep these times beside the logs instead.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub log_lengths: Vec<(u64, [u64; 2])>,
}

/// The number of samples in which at least one thread was in each state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ThreadSamples {
    /// A thread was running or waiting for a CPU.
    pub running: u64,
    /// A thread was waiting for a file read.
    pub reading: u64,
    /// A thread was waiting for a file write or a flush.
    pub writing: u64,
    /// A thread was in any of these states.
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
    /// The time after which a peer counts as silent, which is two ticks of the kernel's coarsest clock.
    pub const SILENCE_MS: u32 = 20;
}
