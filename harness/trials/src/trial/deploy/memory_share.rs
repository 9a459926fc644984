//! Keeps a `share` of memory on cgroup v1 from making a sound server look as if it had crashed.
//!
//! Under a `share`, the OOM killer is off, so a page that the kernel itself touches cannot wait for memory. The kernel writes to
//! a thread's area for restartable sequences whenever it resumes that thread, and kills the process if that fails. A system
//! call fails with EFAULT, which no program expects of a valid buffer.

use std::collections::BTreeMap;

use clusters::{Node, NodeError};
use faults::{FaultSpec, FaultType};
use node::cgroup::CgroupMode;

/// The text of EFAULT in C, Go, Java and Rust, in lower case.
const EFAULT: &str = "bad address";

async fn disables_oom_killer(faults: &[FaultSpec], node: &Node) -> Result<bool, NodeError> {
    let is_share = |fault: &FaultSpec| matches!(&fault.kind, FaultType::MemoryLimit(limit) if limit.share.is_some());
    Ok(faults.iter().any(is_share) && node.facts().await?.cgroups.mode() == CgroupMode::V1)
}

/// Tells glibc not to register restartable sequences, if one of these faults would put them at risk on this node.
pub(super) async fn avoid_rseq(
    faults: &[FaultSpec],
    node: &Node,
    env: &mut BTreeMap<String, String>,
) -> Result<(), NodeError> {
    if disables_oom_killer(faults, node).await? {
        let tunables = env
            .entry("GLIBC_TUNABLES".to_owned())
            .and_modify(|own| own.push(':'));
        tunables.or_default().push_str("glibc.pthread.rseq=0");
    }
    Ok(())
}

/// Returns whether a member with these last words died of a system call that one of the faults made fail.
pub(in crate::trial) async fn was_denied_memory(
    faults: &[FaultSpec],
    node: &Node,
    last_words: &str,
) -> Result<bool, NodeError> {
    Ok(last_words.to_lowercase().contains(EFAULT) && disables_oom_killer(faults, node).await?)
}
