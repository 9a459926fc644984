//! Finds the chains that carry our tag.

use serde::de::DeserializeOwned;

use super::{Chain, ChainName, FilterTool, Hook, IpVersion, Table};
use crate::tool::{Tool, ToolCall, ToolError};

/// Lists our chains in the calling thread's network namespace, once for each program that can make them.
pub(crate) fn tagged() -> [Result<Vec<Chain>, ToolError>; 3] {
    // Unlike `iptables -S`, these programs create no table and load no module for it.
    let saved = |program, version| Ok(in_saved(&ToolCall::new(program).run()?, version));
    let tables = ToolCall::new(Tool::Nft).words("list tables").run();
    [
        saved(Tool::IptablesSave, IpVersion::V4),
        saved(Tool::Ip6tablesSave, IpVersion::V6),
        tables.map(|shown| shown.lines().filter_map(of_nft_table).collect()),
    ]
}

impl Chain {
    /// A word that no other chain of a network namespace has. It does not depend on the hook, which a chain may lack.
    pub(crate) fn identity(&self) -> String {
        let (family, name) = (self.version.family(), &self.name);
        match self.front {
            FilterTool::Iptables => format!("{family}/{}/{name}", self.table),
            FilterTool::Nft => format!("{family}/{name}"),
        }
    }
}

/// Reads the output of `iptables-save`.
fn in_saved(shown: &str, version: IpVersion) -> Vec<Chain> {
    let (mut chains, mut table) = (Vec::<Chain>::new(), None);
    for line in shown.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        if let Some(name) = line.strip_prefix('*') {
            table = named::<Table>(name);
        } else if let Some(name) = words[0].strip_prefix(':') {
            // Every table has this hook, which stands in until a jump is found.
            let chain = |(table, name)| Chain::new(table, Hook::Output, name).of(version);
            chains.extend(table.zip(name.parse().ok()).map(chain));
        } else if let ["-A", hook, "-j", name] = words[..] {
            let is_target =
                |chain: &&mut Chain| Some(chain.table) == table && chain.name.as_str() == name;
            if let Some((chain, hook)) = chains.iter_mut().find(is_target).zip(named(hook)) {
                chain.hook = hook;
            }
        }
    }
    chains
}

/// Reads a line of `nft list tables`. The chain is deleted with its table, so its hook does not matter.
fn of_nft_table(line: &str) -> Option<Chain> {
    let (family, name) = line.strip_prefix("table ")?.split_once(' ')?;
    let mut versions = [IpVersion::V4, IpVersion::V6].into_iter();
    let version = versions.find(|version| version.family() == family)?;
    let chain = Chain::new(Table::Raw, Hook::Output, name.parse::<ChainName>().ok()?);
    Some(chain.of(version).by(FilterTool::Nft))
}

fn named<T: DeserializeOwned>(word: &str) -> Option<T> {
    serde_json::from_value(word.to_lowercase().into()).ok()
}
