//! Keeps a `share` of memory on cgroup v1 from making a sound server look as if it had crashed.
//!
//! Under a `share`, the OOM killer is off, so a page that the kernel itself touches cannot wait for memory. The kernel writes to
//! a thread's area for restartable sequences whenever it resumes that thread, and kills the process if that fails. A system
//! call fails with EFAULT if its buffer was swapped out, and with ENOMEM if it needs a new page, as a write to a file does.

use std::collections::BTreeMap;

use clusters::{Node, NodeError};
use faults::{FaultSpec, FaultType};
use node::cgroup::CgroupMode;

use crate::trial::recorder::TrialRecorder;

/// The texts of EFAULT and ENOMEM in C, Go, Java and Rust, in lower case.
const ERRORS: [&str; 2] = ["bad address", "cannot allocate memory"];

fn is_share(fault: &FaultSpec) -> bool {
    matches!(&fault.kind, FaultType::MemoryLimit(limit) if limit.share.is_some())
}

async fn has_cgroup_v1(node: &Node) -> Result<bool, NodeError> {
    Ok(node.facts().await?.cgroups.mode() == CgroupMode::V1)
}

/// Tells glibc not to register restartable sequences, if one of these faults would put them at risk on this node.
pub(super) async fn avoid_rseq(
    faults: &[FaultSpec],
    node: &Node,
    env: &mut BTreeMap<String, String>,
) -> Result<(), NodeError> {
    if faults.iter().any(is_share) && has_cgroup_v1(node).await? {
        turn_off_rseq(env);
    }
    Ok(())
}

/// A target's own choice stays, because some allocators take over the restartable sequences that glibc leaves.
fn turn_off_rseq(env: &mut BTreeMap<String, String>) {
    let tunables = env.entry("GLIBC_TUNABLES".to_owned()).or_default();
    if !tunables.contains("glibc.pthread.rseq=") {
        tunables.extend((!tunables.is_empty()).then_some(':'));
        tunables.push_str("glibc.pthread.rseq=0");
    }
}

/// Returns whether a member with these last words died of a system call that one of the faults on its node made fail.
pub(in crate::trial) async fn was_denied_memory(
    faults: &[FaultSpec],
    recorder: &TrialRecorder,
    node: &Node,
    last_words: &str,
) -> Result<bool, NodeError> {
    let is_cause =
        |fault: &FaultSpec| is_share(fault) && recorder.was_injected(&fault.name, node.name());
    let last_words = last_words.to_lowercase();
    Ok(ERRORS.iter().any(|error| last_words.contains(error))
        && faults.iter().any(is_cause)
        && has_cgroup_v1(node).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_tunables_of_the_target() {
        for (own, expected) in [
            ("", "glibc.pthread.rseq=0"),
            (
                "glibc.malloc.check=3",
                "glibc.malloc.check=3:glibc.pthread.rseq=0",
            ),
            ("glibc.pthread.rseq=1", "glibc.pthread.rseq=1"),
        ] {
            let mut env = BTreeMap::from([("GLIBC_TUNABLES".to_owned(), own.to_owned())]);
            turn_off_rseq(&mut env);
            assert_eq!(env["GLIBC_TUNABLES"], expected);
        }
    }
}
