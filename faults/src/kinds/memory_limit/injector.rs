//! Sets a memory limit on the server's cgroup, with swap space where that is needed.

use std::time::Instant;

use node::cgroup::{self, CgroupError, CgroupStat, Child, NodeCgroup, OomWaker, Scope};
use node::journal::{Journal, JournalEntry};
use node::swapdisk::SwapDisk;
use vocab::units::Bytes;

use super::{
    MAJOR_FAULTS, MEMORY_LIMIT, MEMORY_LIMIT_HITS, MIN_LIMIT, MemoryLimit, SWAPPED_MEMORY, Swap,
    brings_swap, throttles,
};
use crate::applied::AppliedChanges;
use crate::kinds::prelude::*;
use crate::reading::seconds_since;
use crate::servers::Servers;

/// The minimum size of the swap space; a server that needs more is killed (v1) or hardly runs (v2).
const SWAP_SIZE: Bytes = Bytes(512 << 20);

/// The number of attempts to set a limit that is below the current usage.
const MAX_ATTEMPTS: u32 = 50;

const SERVER: Scope = Scope::Child(Child::Server);

/// Returns the size of the swap space for a server that uses `used` bytes. Pages that were read back keep their place
/// in it, and the server may grow.
fn swap_for(used: u64) -> Bytes {
    Bytes((2 * used).max(1).next_multiple_of(SWAP_SIZE.0))
}

/// A limit on the server's cgroup.
pub(super) struct MemoryLimitInjector {
    /// This field comes first, so that it is dropped before the limit is undone.
    waker: Option<OomWaker>,
    group: NodeCgroup,
    servers: Servers,
    throttles: bool,
    /// The limit while it is in force.
    limit: Option<Bytes>,
    swap_size: Bytes,
    spec: MemoryLimit,
    swap_disk: Option<SwapDisk>,
    journal: Journal,
    since: Instant,
    start: CgroupStat,
    fetched_at_start: u64,
    applied: AppliedChanges,
    /// The use of the swap disk, which may outlast the limit.
    swap: AppliedChanges,
}

impl MemoryLimitInjector {
    pub(super) fn new(
        spec: &MemoryLimit,
        backend: Backend,
        context: &FaultContext,
    ) -> Result<Self, FaultError> {
        let group = context.group(MemoryLimit::NAME)?;
        let servers = Servers::of(context);
        let used = spec.share.and_then(|_| servers.own_memory());
        let swap_size = used.map_or(SWAP_SIZE, swap_for);
        let make_swap = || SwapDisk::make(&context.journal, swap_size);
        Ok(MemoryLimitInjector {
            waker: None,
            since: Instant::now(),
            start: group.stat(SERVER),
            fetched_at_start: servers.fetched_bytes(),
            group,
            servers,
            throttles: throttles(backend),
            limit: None,
            swap_size,
            spec: spec.clone(),
            swap_disk: brings_swap(backend).then(make_swap).transpose()?,
            journal: context.journal.clone(),
            applied: AppliedChanges::new(&context.journal),
            swap: AppliedChanges::new(&context.journal),
        })
    }

    /// Computes the current limit and, for a share, a description of how it was derived.
    ///
    /// A share does not refer to the cgroup's usage. That includes the page cache, which a limit takes away for good,
    /// so each injection would be harsher than the one before. And a server that only loses the cache of its log does
    /// not feel it.
    fn size(&self) -> Result<(Bytes, String), FaultError> {
        let unknown = |reason| FaultError::unavailable(MemoryLimit::NAME, reason);
        let Some(share) = self.spec.share else {
            let bytes = self
                .spec
                .bytes
                .ok_or_else(|| unknown("the limit has no size"))?;
            return Ok((bytes, String::new()));
        };
        let used = self.servers.own_memory();
        let used =
            used.ok_or_else(|| unknown("/proc does not report the server's memory usage"))?;
        let bytes = Bytes((used as f64 * share.fraction()) as u64);
        let origin = format!("{share} of the {used} that it used");
        Ok(if bytes < MIN_LIMIT {
            (
                MIN_LIMIT,
                format!(" (the smallest possible limit, above {origin})"),
            )
        } else {
            (bytes, format!(" ({origin})"))
        })
    }

    /// Applies the node's budget for swapping, if it has one, and describes it. Writes stay unlimited, because the kernel must
    /// be able to free memory quickly. A server that gets few pages back has few to write anyway.
    fn budget_swapping(&mut self) -> Result<String, FaultError> {
        let budget = self
            .group
            .disk_budget()
            .filter(|_| self.spec.swap != Swap::None);
        let Some(reads) = budget.and_then(|budget| budget.swap_reads) else {
            return Ok(String::new());
        };
        for disk in SwapDisk::all() {
            self.applied
                .add(self.group.limit_reads(SERVER, disk, reads)?);
        }
        Ok(format!("{reads} reads a second from "))
    }

    /// Sets the limit. A server that writes to its memory faster than the kernel swaps it out makes the kernel give up (v1),
    /// but each try brings it nearer.
    fn set(&self, bytes: Bytes) -> Result<JournalEntry, FaultError> {
        let policy = if self.throttles {
            cgroup::MemoryPolicy::Throttle(bytes)
        } else {
            cgroup::MemoryPolicy::Hard(bytes)
        };
        let mut tries = match self.spec.swap {
            Swap::Auto => MAX_ATTEMPTS,
            Swap::None => 1,
        };
        loop {
            tries -= 1;
            match self.group.limit_memory(SERVER, policy) {
                Err(CgroupError::InUse { .. }) if tries > 0 => {}
                limited => return Ok(limited?),
            }
        }
    }
}

impl Injector for MemoryLimitInjector {
    fn inject(&mut self) -> Result<String, FaultError> {
        let (bytes, origin) = self.size()?;
        if self.spec.swap == Swap::None {
            self.applied.add(self.group.forbid_swap(SERVER)?);
        }
        if let Some(disk) = &self.swap_disk
            && self.swap.is_empty()
        {
            self.swap.add(disk.enable_swap(&self.journal)?);
        }
        let budget = self.budget_swapping()?;
        // A share is always below what the server needs, and is meant to slow it.
        let is_spared = self.spec.share.is_some() && !self.throttles;
        self.waker = None;
        if is_spared {
            self.applied.add(self.group.disable_oom_killer(SERVER)?);
        }
        let entry = self.set(bytes)?;
        self.applied.add(entry);
        if is_spared {
            self.waker = Some(self.group.oom_waker(SERVER, bytes)?);
        }
        self.limit = Some(bytes);
        let limited = if self.throttles {
            "throttled above"
        } else {
            "limited to"
        };
        let limited = format!("server {limited} {} bytes of memory{origin}", bytes.0);
        Ok(match (self.spec.swap, &self.swap_disk) {
            (Swap::None, _) => format!("{limited}, without swap"),
            (Swap::Auto, Some(disk)) => format!(
                "{limited}, with {budget}{} bytes of swap on {}",
                self.swap_size.0,
                disk.device().display()
            ),
            (Swap::Auto, None) => limited,
        })
    }

    fn mark(&mut self) {
        (self.since, self.start) = (Instant::now(), self.group.stat(SERVER));
        self.fetched_at_start = self.servers.fetched_bytes();
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let now = self.group.stat(SERVER);
        let seconds = seconds_since(self.since);
        let grown = |counter: fn(&CgroupStat) -> Option<u64>| {
            Some(counter(&now)?.saturating_sub(counter(&self.start)?) as f64)
        };
        let fetched = self
            .servers
            .fetched_bytes()
            .saturating_sub(self.fetched_at_start);
        let values = [
            (MEMORY_LIMIT, self.limit.map(|bytes| bytes.0 as f64)),
            (MEMORY_USAGE, now.memory_bytes.map(|bytes| bytes as f64)),
            (
                SWAPPED_MEMORY,
                self.servers.swapped_memory().map(|bytes| bytes as f64),
            ),
            (MEMORY_LIMIT_HITS, grown(|stat| stat.memory_limit_hits)),
            (
                MAJOR_FAULTS,
                grown(|stat| stat.major_faults).map(|faults| faults / seconds),
            ),
            (DISK_READ_RATE, Some(fetched as f64 / seconds)),
            (OOM_KILLS, grown(|stat| stat.oom_kills)),
        ];
        let known = values
            .into_iter()
            .filter_map(|(probe, value)| Some(probe.reading(value?)));
        Ok(known.collect())
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        (self.limit, self.waker) = (None, None);
        let lifted = self.applied.undo();
        lifted.and(self.swap.undo())
    }

    /// Switching swap off reads it back page by page, which for a few megabytes already takes longer than a short window.
    fn suspend(&mut self) -> Result<bool, FaultError> {
        let used = self.spec.share.and_then(|_| self.servers.own_memory());
        let has_room = used.is_some_and(|used| swap_for(used) <= self.swap_size);
        if self.swap.is_empty() || !has_room {
            return self.clear().map(|()| false);
        }
        (self.limit, self.waker) = (None, None);
        self.applied.undo().map(|()| true)
    }
}
