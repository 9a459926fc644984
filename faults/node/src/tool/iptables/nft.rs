//! Chains made by `nft`, each the only one in a table of its own, which is deleted with it.

use std::fmt::{self, Write as _};

use serde_json::Value;

use super::{Chain, IpVersion, Table};
use crate::tool::{Tool, ToolCall, ToolError};

/// How much earlier our chain runs than the rules that other programs make with `iptables` at the same hook.
const PRIORITY_OFFSET: i32 = 10;

impl Chain {
    /// Creates the chain with these rules in one `nft` call, ahead of other programs' rules at its hook. A rule needs a
    /// `counter` for its packets to be counted as dropped.
    pub fn load<S: AsRef<str>>(&self, rules: impl IntoIterator<Item = S>) -> ToolCall {
        let Chain { hook, name, .. } = self;
        let family = self.version.family();
        let priority = priority(self.table) - PRIORITY_OFFSET;
        let hook = hook.name().to_lowercase();
        let mut script = format!(
            "create table {family} {name}; \
             create chain {family} {name} {CHAIN} {{ type filter hook {hook} priority {priority}; }}"
        );
        for rule in rules {
            let rule = rule.as_ref();
            let _ = write!(script, "; add rule {family} {name} {CHAIN} {rule}");
        }
        ToolCall::new(Tool::Nft).args([script])
    }
}

/// The name of the chain within its table.
const CHAIN: &str = "rules";

impl IpVersion {
    pub(super) fn family(self) -> &'static str {
        match self {
            IpVersion::V4 => "ip",
            IpVersion::V6 => "ip6",
        }
    }
}

/// Returns the hook priority of an `iptables` table.
fn priority(table: Table) -> i32 {
    match table {
        Table::Raw => -300,
        Table::Mangle => -150,
        Table::Filter => 0,
    }
}

/// Runs `verb` on a table in the calling thread's network namespace. Returns the output, or `None` if the table does
/// not exist.
pub(super) fn table(
    verb: &str,
    version: IpVersion,
    name: impl fmt::Display,
) -> Result<Option<String>, ToolError> {
    match call(verb, version, name).run() {
        Err(error) if error.stderr().contains("No such file or directory") => Ok(None),
        said => said.map(Some),
    }
}

fn call(verb: &str, version: IpVersion, name: impl fmt::Display) -> ToolCall {
    let words = format!("{verb} table {} {name}", version.family());
    ToolCall::new(Tool::Nft).words(&words)
}

pub(super) fn delete(chain: &Chain) -> Result<(), ToolError> {
    table("delete", chain.version, &chain.name).map(drop)
}

pub(super) fn dropped(chain: &Chain) -> Result<u64, ToolError> {
    Ok(counted(&call("-j list", chain.version, &chain.name).run()?))
}

/// Sums the packet counters in the output of `nft -j list`.
fn counted(shown: &str) -> u64 {
    let shown: Value = serde_json::from_str(shown).unwrap_or_default();
    let objects = shown["nftables"].as_array().into_iter().flatten();
    let parts = objects.filter_map(|object| object["rule"]["expr"].as_array());
    let packets = parts.flatten().map(|part| &part["counter"]["packets"]);
    packets.filter_map(Value::as_u64).sum()
}

#[cfg(test)]
mod tests {
    use super::super::{FilterTool, Hook};
    use super::*;

    #[test]
    fn creates_our_table_in_one_call() {
        let name = "DEPBENCH-cut".parse().unwrap();
        let chain = Chain::new(Table::Raw, Hook::Prerouting, name).by(FilterTool::Nft);
        let rules = [
            r#"iifname "n1" ip saddr 10.0.0.9 return"#,
            r#"iifname "n1" counter drop"#,
        ];
        assert_eq!(
            chain.load(rules).to_string(),
            "nft create table ip DEPBENCH-cut; \
             create chain ip DEPBENCH-cut rules { type filter hook prerouting priority -310; }; \
             add rule ip DEPBENCH-cut rules iifname \"n1\" ip saddr 10.0.0.9 return; \
             add rule ip DEPBENCH-cut rules iifname \"n1\" counter drop"
        );
        let delete = call("delete", chain.version, &chain.name);
        assert_eq!(delete.to_string(), "nft delete table ip DEPBENCH-cut");
    }

    #[test]
    fn dropped_packets_are_those_of_the_counters() {
        let shown = r#"{"nftables": [{"metainfo": {"version": "1.0.6"}}, {"table": {"name": "DEPBENCH-x"}},
            {"rule": {"expr": [{"match": {}}, {"return": null}]}},
            {"rule": {"expr": [{"match": {}}, {"counter": {"packets": 41, "bytes": 9}}, {"drop": null}]}},
            {"rule": {"expr": [{"counter": {"packets": 1, "bytes": 9}}, {"drop": null}]}}]}"#;
        assert_eq!(counted(shown), 42);
        assert_eq!(counted("nonsense"), 0);
    }
}
