//! The quantities that more than one fault measures, by their names in files.

use crate::reading::Probe;

/// Server processes that are alive.
pub const SERVER_PROCESSES: Probe = Probe::new("server_processes", "");
/// Server processes that are stopped.
pub const STOPPED_PROCESSES: Probe = Probe::new("stopped_processes", "");
/// Time the server processes were stopped again and again, of the time since that began.
pub const STOPPED_TIME: Probe = Probe::new("stopped_time", "%");
/// Time they should have been stopped until then, of the same.
pub const DUE_STOP: Probe = Probe::new("due_stop", "%");

/// CPU the server got, of the node's machine size.
pub const CPU_SHARE: Probe = Probe::new("cpu_share", "%");
/// The CPU time that the server used per second.
pub const CPUS_USED: Probe = Probe::new("cpus_used", "cpu");
/// The node's machine size, to which the shares refer.
pub const CPU_CAPACITY: Probe = Probe::new("cpu_capacity", "cpu");
/// The most CPU that the fault lets the server have in the time looked back on, of the node's machine size.
pub const ALLOWED_SHARE: Probe = Probe::new("allowed_share", "%");
/// Periods in which the server was denied CPU that it wanted, of all.
pub const THROTTLED_PERIODS: Probe = Probe::new("throttled_periods", "%");
/// Time the server's threads were ready to run but waited for a CPU, summed over the threads, of the time passed.
pub const CPU_WAIT: Probe = Probe::new("cpu_wait", "%");
/// CPU the competing program got, of the node's machine size.
pub const CONTENTION_SHARE: Probe = Probe::new("contention_share", "%");

/// Memory charged to the server, page cache included.
pub const MEMORY_USAGE: Probe = Probe::new("memory_usage", "B");
/// Server processes the kernel killed for want of memory.
pub const OOM_KILLS: Probe = Probe::new("oom_kills", "");

/// Bytes the server read from its disk in a second.
pub const DISK_READ_RATE: Probe = Probe::new("disk_read_rate", "B/s");
/// Bytes the server wrote to its disk in a second.
pub const DISK_WRITE_RATE: Probe = Probe::new("disk_write_rate", "B/s");
/// Reads or writes of the server on its disk in a second, whichever are more: they are limited each.
pub const DISK_OPERATIONS: Probe = Probe::new("disk_operations", "/s");
/// The most bytes in a second that the fault lets the server send, or read or write, in the time looked back on.
pub const ALLOWED_RATE: Probe = Probe::new("allowed_rate", "B/s");
/// The most reads, and as many writes, in a second that the fault lets the server do in the time looked back on.
pub const ALLOWED_OPERATIONS: Probe = Probe::new("allowed_operations", "/s");
/// Bytes the server wrote in a second that no limit of cgroup version 1 sees: buffered and never synced.
pub const UNSEEN_WRITES: Probe = Probe::new("unseen_writes", "B/s");
/// Median time of a synced write of 4 KiB on the server's disk, under the server's limits.
pub const SYNCED_WRITE: Probe = Probe::new("synced_write", "ms");
/// Of a synced write that had not ended at the reading, instead of [`SYNCED_WRITE`]: its time until then.
pub const PENDING_WRITE: Probe = Probe::new("pending_write", "ms");

/// Median round trip between the injection site and the other end of the faulted link.
pub const ROUND_TRIP: Probe = Probe::new("round_trip", "ms");
/// Echoes that were not answered, of those sent.
pub const LOST_ECHOES: Probe = Probe::new("lost_echoes", "%");
/// Echoes that were answered more than once, of those sent.
pub const DUPLICATED_ECHOES: Probe = Probe::new("duplicated_echoes", "%");
/// Echoes answered after a later one, of those sent.
pub const OVERTAKEN_ECHOES: Probe = Probe::new("overtaken_echoes", "%");
/// Operations on the servers' files that were delayed.
pub const DELAYED_OPERATIONS: Probe = Probe::new("delayed_operations", "");
/// Packets that went through the fault's queue.
pub const DELAYED_PACKETS: Probe = Probe::new("delayed_packets", "");
/// Packets that the fault's queue had no room for.
pub const DROPPED_PACKETS: Probe = Probe::new("dropped_packets", "");
/// Packets that the fault lost, held back, duplicated or damaged on purpose, of those that went through its queue.
pub const HIT_PACKETS: Probe = Probe::new("hit_packets", "%");
/// How much later than due the latest packet left.
pub const WORST_LATENESS: Probe = Probe::new("worst_lateness", "ms");
/// Packets that had to wait for their turn because of the rate.
pub const PACED_PACKETS: Probe = Probe::new("paced_packets", "");
/// What left through the fault's queue.
pub const SENT_RATE: Probe = Probe::new("sent_rate", "B/s");

/// Operations on matching files that a fault's `share` or `every` spared.
pub const SKIPPED_OPERATIONS: Probe = Probe::new("skipped_operations", "");
/// Operations that were not delayed because their file does not match the fault's `files`.
pub const OTHER_FILE_OPERATIONS: Probe = Probe::new("other_file_operations", "");
/// How much longer every sync takes without the fault, because the node has the disk of a slower machine.
pub const BASE_LATENCY: Probe = Probe::new("base_latency", "ms");
/// Bytes that the server has written to disks since it started, other than through the FUSE layer.
pub const WRITTEN_ELSEWHERE: Probe = Probe::new("written_elsewhere", "B");
/// Operations by which the server may have waited for a disk, but which the FUSE layer cannot delay.
pub const UNDELAYED_SYNCS: Probe = Probe::new("undelayed_syncs", "");
/// Delayed syncs that also held up a plain write to their file, which a slow disk would have let through.
pub const BLOCKING_SYNCS: Probe = Probe::new("blocking_syncs", "");
