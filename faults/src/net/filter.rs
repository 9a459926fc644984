//! Adds a chain of ours to the packet filter, with whichever tool works on the node.

use node::journal::Undo;
use node::tool::iptables::{Chain, FilterTool};
use node::tool::{Tool, ToolError};

use crate::applied::AppliedChanges;
use crate::error::FaultError;

/// Puts `chain` before all other rules of its hook. `rules` gives its rules in the language of a tool. Returns the chain as
/// that tool manages it.
pub(crate) fn install(
    chain: &Chain,
    applied: &mut AppliedChanges,
    rules: impl Fn(FilterTool) -> Vec<String>,
) -> Result<Chain, FaultError> {
    let mut refused = None;
    for tool in FilterTool::installed() {
        let chain = chain.clone().by(tool);
        match install_by(tool, &chain, applied, &rules(tool)) {
            Ok(()) => return Ok(chain),
            Err(error) => refused = refused.or(Some(error)),
        }
    }
    let program = Tool::Iptables;
    Err(refused.unwrap_or_else(|| ToolError::Missing { program }.into()))
}

fn install_by(
    tool: FilterTool,
    chain: &Chain,
    applied: &mut AppliedChanges,
    rules: &[String],
) -> Result<(), FaultError> {
    let undo = Undo::DeleteChain {
        chain: chain.clone(),
    };
    if tool == FilterTool::Nft {
        return applied.make(undo, || Ok(chain.load(rules).run().map(drop)?));
    }
    applied.make(undo, || Ok(chain.create().run().map(drop)?))?;
    for rule in rules {
        chain.append(rule.split(' ')).run()?;
    }
    Ok(chain.jump().run().map(drop)?)
}
