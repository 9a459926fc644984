//! `depbench spinner`: keeps CPUs busy and does nothing else.

use std::num::NonZeroU32;
use std::thread;

use serde::{Deserialize, Serialize};

use super::parent_link::ParentLink;
use super::{ContentionProgress, HelperError};

/// The configuration of a spinner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SpinnerJob {
    /// How many threads spin.
    pub threads: NonZeroU32,
    /// The CPUs to pin the threads to, assigned round-robin. If the list is empty, the threads keep the inherited
    /// affinity.
    pub cpus: Vec<usize>,
}

/// Runs a spinner until its stdin ends.
///
/// # Errors
/// Fails if no job arrives or this process may not use the CPUs.
pub fn main() -> Result<(), HelperError> {
    let (parent_link, job) = ParentLink::job::<SpinnerJob>()?;
    // Pin each thread. Otherwise the kernel may put two on the same CPU and leave another CPU to the server.
    let mut cpus = job.cpus.iter().cycle();
    for _ in 0..job.threads.get() {
        if let Some(cpu) = cpus.next() {
            pin(*cpu).map_err(HelperError::system("use a CPU of the server"))?;
        }
        thread::Builder::new()
            .name("spinner".to_owned())
            .stack_size(64 << 10)
            .spawn(spin)
            .map_err(HelperError::system("start a thread"))?;
    }
    parent_link.serve(ContentionProgress::default)
}

fn spin() {
    let mut count = 0_u64;
    loop {
        // Execute real instructions, because a pause hint would leave most of the core to its sibling.
        count = std::hint::black_box(
            count
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1),
        );
    }
}

/// Pins this thread, and the threads that it starts later, to one CPU.
fn pin(cpu: usize) -> nix::Result<()> {
    let mut set = nix::sched::CpuSet::new();
    set.set(cpu)?;
    nix::sched::sched_setaffinity(nix::unistd::Pid::from_raw(0), &set)
}
