use std::fmt;
use std::time::Duration;

use records::Latency;
use vocab::numbers::significant;

/// The overhead of a worker's adapters.
#[derive(Debug, Default)]
pub(super) struct Cost {
    /// Describes the first reply that had no request. Earlier replies may then have been paired with the wrong requests.
    pub(super) extra_reply: Option<String>,
    /// The round-trip times of pings, which an idle adapter answers without contacting a server.
    pub(super) pings: Latency,
    /// The CPU time of the processes that have exited, excluding their start-up.
    pub(super) cpu: Duration,
    pub(super) requests: u64,
    pub(super) restarts: u64,
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ping = significant(self.pings.quantile_ms(0.5).unwrap_or_default());
        let cpu = significant(self.cpu.as_secs_f64() * 1e3 / self.requests.max(1) as f64);
        write!(
            f,
            "the latencies include the adapter: an idle one answers a line in {ping} ms, and a request took {cpu} ms of its CPU time"
        )?;
        match self.restarts {
            0 => Ok(()),
            count => write!(f, " (restarts of adapters: {count})"),
        }
    }
}
