//! The words for the size of a harm, which mean the same wherever they are used.

/// Smaller losses are not worth explaining, however steady the seconds are.
pub const NOTICEABLE_SPEED: f64 = 0.85;

/// In the recorded traces of busy machines, throughput does not stay below this share for more than a few seconds.
pub const SEVERE_THROUGHPUT: f64 = 0.25;

/// A system is slow below this share of its normal throughput. Catching up a member commonly costs less.
pub(crate) const SLOW_THROUGHPUT: f64 = 0.6;

/// A system is slow above this multiple of its normal latency. A shared machine can double the latency by itself.
pub(crate) const SLOW_LATENCY: f64 = 3.0;

/// The factor by which latency must rise to count as severe. Queues make latency more sensitive to noise than throughput.
pub(crate) const SEVERE_LATENCY: f64 = 10.0;

/// If this many requests are due, the chance that none is made is below 1 in 20,000.
pub const MIN_DUE_REQUESTS: f64 = 10.0;

/// Levels within this factor agree, however quiet the machine is. Stores drift by about as much while their data grows.
pub(crate) const NEGLIGIBLE_FACTOR: f64 = 1.05;

/// One or two requests can fail with a single broken connection. This many are no accident.
pub(crate) const MIN_FAILED_REQUESTS: u64 = 3;

/// A system is failing if its share of failed requests exceeds the baseline's by this much. That finds one shard among about
/// twenty, and a lower value would count the stray timeouts of a system that is only slow.
pub(crate) const MIN_FAILING_SHARE: f64 = 0.05;

/// How far the rounding of two latencies can move their ratio.
pub(crate) const ROUNDING: f64 = 0.01;
