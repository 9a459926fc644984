//! Lists our links with `ip`.

use nix::net::if_::if_nameindex;

use super::{Tool, ToolCall, ToolError};
use crate::links::LinkName;

/// Returns the tagged `ifb` links of the calling thread's network namespace. Our other links end with a process or a namespace, so
/// a link of another kind is somebody else's, whatever its name.
pub(crate) fn detours() -> Result<Vec<LinkName>, ToolError> {
    let is_tagged = |name: &[u8]| name.starts_with(LinkName::PREFIX.as_bytes());
    // Most machines have no such name, and need no program to tell.
    if if_nameindex().is_ok_and(|all| !all.iter().any(|link| is_tagged(link.name().to_bytes()))) {
        return Ok(Vec::new());
    }
    let shown = ToolCall::new(Tool::Ip).words("-o link show type ifb");
    let shown = shown.run()?;
    let names = shown.lines().filter_map(|line| line.split(": ").nth(1));
    let names = names.filter_map(|name| name.parse().ok());
    Ok(names.filter(LinkName::is_ours).collect())
}
