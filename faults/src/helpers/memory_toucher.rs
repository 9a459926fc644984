//! `depbench memory-toucher`: holds memory and keeps writing to it.

use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use vocab::units::{ByteRate, Bytes};

use super::parent_link::ParentLink;
use super::{ContentionProgress, HelperError};

/// The configuration of a memory toucher.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemoryToucherJob {
    /// The amount of memory to allocate.
    pub bytes: Bytes,
    /// The rate at which memory is touched, or `None` for no limit.
    pub rate: Option<ByteRate>,
}

/// The maximum number of bytes touched in one step.
const MAX_CHUNK_BYTES: usize = 1 << 20;

/// The number of pacing steps per second. One step must be small compared with a probe interval.
const CHUNKS_PER_SECOND: u64 = 100;

/// Runs a toucher until its stdin ends. It answers as soon as it holds all of its memory.
///
/// # Errors
/// Fails if no job arrives or the memory cannot be allocated.
pub fn main() -> Result<(), HelperError> {
    let (parent_link, job) = ParentLink::job::<MemoryToucherJob>()?;
    let mut memory = Vec::new();
    memory
        .try_reserve_exact(job.bytes.as_usize())
        .map_err(|_| HelperError::system("allocate the memory")(nix::Error::ENOMEM))?;
    memory.resize(job.bytes.as_usize(), 1_u8);
    let touched = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&touched);
    thread::Builder::new()
        .name("memory-toucher".to_owned())
        .spawn(move || touch_forever(&mut memory, job.rate, &counter))
        .map_err(HelperError::system("start a thread"))?;
    parent_link.serve(|| ContentionProgress {
        bytes: touched.load(Ordering::Relaxed),
    })
}

fn touch_forever(memory: &mut [u8], rate: Option<ByteRate>, counter: &AtomicU64) {
    let start = Instant::now();
    let mut touched = 0_u64;
    let length = rate.map_or(MAX_CHUNK_BYTES, chunk_size);
    for value in (0..=u8::MAX).cycle() {
        for chunk in memory.chunks_mut(length) {
            chunk.fill(value);
            black_box(&*chunk);
            touched += chunk.len() as u64;
            counter.store(touched, Ordering::Relaxed);
            if let Some(rate) = rate {
                let due = touched as f64 / rate.per_second().0 as f64;
                let early = Duration::from_secs_f64(due).saturating_sub(start.elapsed());
                thread::sleep(early);
            }
        }
    }
}

/// Returns the number of bytes to touch in each step at `rate`.
fn chunk_size(rate: ByteRate) -> usize {
    let most = MAX_CHUNK_BYTES as u64;
    (rate.per_second().0 / CHUNKS_PER_SECOND).clamp(1, most) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_low_rate_uses_small_chunks() {
        for (rate, bytes) in [
            ("1GB/s", MAX_CHUNK_BYTES),
            ("50MB/s", 500_000),
            ("100KB/s", 1_000),
            ("50B/s", 1),
        ] {
            assert_eq!(chunk_size(rate.parse().unwrap()), bytes, "{rate}");
        }
    }
}
