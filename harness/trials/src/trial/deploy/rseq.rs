//! Keeps a memory limit on cgroup v1 from ending a sound server with SIGSEGV.
//!
//! Under a `share`, the OOM killer is off, so a page that the kernel itself touches cannot wait for memory. The kernel writes to
//! a thread's area for restartable sequences whenever it resumes that thread, and kills the process if that fails.

use std::collections::BTreeMap;

use clusters::{Node, NodeError};
use faults::{FaultSpec, FaultType};
use node::cgroup::CgroupMode;

/// Tells glibc not to register such areas, if one of these faults would put them at risk on this node.
pub(super) async fn disable_if_unsafe(
    faults: &[FaultSpec],
    node: &Node,
    env: &mut BTreeMap<String, String>,
) -> Result<(), NodeError> {
    let is_share = |fault: &FaultSpec| matches!(&fault.kind, FaultType::MemoryLimit(limit) if limit.share.is_some());
    if faults.iter().any(is_share) && node.facts().await?.cgroups.mode() == CgroupMode::V1 {
        let tunables = env
            .entry("GLIBC_TUNABLES".to_owned())
            .and_modify(|own| own.push(':'));
        tunables.or_default().push_str("glibc.pthread.rseq=0");
    }
    Ok(())
}
