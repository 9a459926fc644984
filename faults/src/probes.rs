//! The quantities that more than one fault measures, by their names in files.

use crate::reading::Probe;

/// Server processes that are alive.
pub const SERVER_PROCESSES: Probe = Probe::new("server_processes", "");
/// Server processes that are stopped.
pub const STOPPED_PROCESSES: Probe = Probe::new("stopped_processes", "");
/// The share of time for which a duty cycle has stopped the server processes since it began.
pub const STOPPED_TIME: Probe = Probe::new("stopped_time", "%");
/// The share of that time for which they should have been stopped.
pub const DUE_STOP: Probe = Probe::new("due_stop", "%");

/// The server's CPU usage, as a share of the node's capacity.
pub const CPU_SHARE: Probe = Probe::new("cpu_share", "%");
/// The CPU time that the server used per second.
pub const CPUS_USED: Probe = Probe::new("cpus_used", "cpu");
/// The node's CPU capacity, to which the shares refer.
pub const CPU_CAPACITY: Probe = Probe::new("cpu_capacity", "cpu");
/// The highest CPU usage that the fault permits during the probe interval, as a share of the node's capacity.
pub const ALLOWED_SHARE: Probe = Probe::new("allowed_share", "%");
/// The lowest CPU usage that the fault leaves a server that always has work, as a share of the node's capacity.
pub const LEAST_SHARE: Probe = Probe::new("least_share", "%");
/// The share of the time in which the server's busiest thread was running or waiting for a CPU.
pub const RUNNABLE_TIME: Probe = Probe::new("runnable_time", "%");
/// The share of periods in which the server was throttled.
pub const THROTTLED_PERIODS: Probe = Probe::new("throttled_periods", "%");
/// The time that the server's runnable threads waited for a CPU, summed over the threads, as a share of the elapsed
/// time.
pub const CPU_WAIT: Probe = Probe::new("cpu_wait", "%");
/// The competing program's CPU usage, as a share of the node's capacity.
pub const CONTENTION_SHARE: Probe = Probe::new("contention_share", "%");

/// Memory charged to the server, page cache included.
pub const MEMORY_USAGE: Probe = Probe::new("memory_usage", "B");
/// The number of server processes that the OOM killer ended.
pub const OOM_KILLS: Probe = Probe::new("oom_kills", "");

/// Bytes the server read from its disk in a second.
pub const DISK_READ_RATE: Probe = Probe::new("disk_read_rate", "B/s");
/// Bytes the server wrote to its disk in a second.
pub const DISK_WRITE_RATE: Probe = Probe::new("disk_write_rate", "B/s");
/// The server's disk reads or writes per second, whichever is higher, because each has its own limit.
pub const DISK_OPERATIONS: Probe = Probe::new("disk_operations", "/s");
/// The highest rate at which the fault lets the server send, read or write during the probe interval.
pub const ALLOWED_RATE: Probe = Probe::new("allowed_rate", "B/s");
/// The highest rate of reads, and separately of writes, that the fault permits during the probe interval.
pub const ALLOWED_OPERATIONS: Probe = Probe::new("allowed_operations", "/s");
/// The rate of the server's buffered writes that are never synced, which cgroup v1 cannot limit.
pub const UNSEEN_WRITES: Probe = Probe::new("unseen_writes", "B/s");
/// Median time of a synced write of 4 KiB on the server's disk, under the server's limits.
pub const SYNCED_WRITE: Probe = Probe::new("synced_write", "ms");
/// The elapsed time of a synced write that has not finished. It is reported instead of [`SYNCED_WRITE`].
pub const PENDING_WRITE: Probe = Probe::new("pending_write", "ms");

/// Median round trip between the injection site and the other end of the faulted link.
pub const ROUND_TRIP: Probe = Probe::new("round_trip", "ms");
/// The share of echoes that got no reply.
pub const LOST_ECHOES: Probe = Probe::new("lost_echoes", "%");
/// The share of echoes that got more than one reply.
pub const DUPLICATED_ECHOES: Probe = Probe::new("duplicated_echoes", "%");
/// The share of echoes whose reply arrived after that of a later echo.
pub const OVERTAKEN_ECHOES: Probe = Probe::new("overtaken_echoes", "%");
/// Operations on the servers' files that were delayed.
pub const DELAYED_OPERATIONS: Probe = Probe::new("delayed_operations", "");
/// Packets that went through the fault's queue.
pub const DELAYED_PACKETS: Probe = Probe::new("delayed_packets", "");
/// Packets that the fault's queue had no room for.
pub const DROPPED_PACKETS: Probe = Probe::new("dropped_packets", "");
/// The share of the packets in the fault's queue that were deliberately dropped, held back, duplicated or corrupted.
pub const HIT_PACKETS: Probe = Probe::new("hit_packets", "%");
/// The longest time by which a packet missed its release time.
pub const WORST_LATENESS: Probe = Probe::new("worst_lateness", "ms");
/// The number of packets that the rate limit delayed.
pub const PACED_PACKETS: Probe = Probe::new("paced_packets", "");
/// The throughput of the fault's queue.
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
