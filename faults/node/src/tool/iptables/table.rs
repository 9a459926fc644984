//! Removes the tables that were created for depbench's chains. On nf_tables, iptables creates a table with its first chain
//! and never removes it.

use serde_json::Value;

use super::{Chain, IpVersion, Table, in_table, nft};
use crate::tool::ToolError;

impl Chain {
    /// Returns whether creating the chain would also create its table. Without `nft` this is unknown, and the result is
    /// `false`.
    pub fn creates_table(&self) -> bool {
        matches!(objects(self.version, self.table), Ok(None))
    }
}

/// Deletes a table, in the calling thread's network namespace, that holds nothing but built-in chains without rules.
/// Any other table is in use by another program and stays.
///
/// # Errors
/// Fails if the table cannot be listed, or is empty but cannot be deleted.
pub fn delete_if_unused(version: IpVersion, table: Table) -> Result<(), ToolError> {
    let Some(objects) = objects(version, table)? else {
        return Ok(());
    };
    let Some(chains) = unused(&objects) else {
        return Ok(());
    };
    for chain in chains {
        // This fails if the chain has gained a rule.
        if in_table(version, table, "-X").args([chain]).run().is_err() {
            return Ok(());
        }
    }
    match self::objects(version, table)? {
        Some(objects) if objects.is_empty() => nft::table("delete", version, table).map(drop),
        _ => Ok(()),
    }
}

/// Returns the objects inside a table, or `None` if the table does not exist.
fn objects(version: IpVersion, table: Table) -> Result<Option<Vec<Value>>, ToolError> {
    let Some(shown) = nft::table("-j list", version, table)? else {
        return Ok(None);
    };
    let shown: Value = serde_json::from_str(&shown).unwrap_or_default();
    let objects = shown["nftables"].as_array().cloned().unwrap_or_default();
    let inside = |object: &Value| object.get("metainfo").or(object.get("table")).is_none();
    Ok(Some(objects.into_iter().filter(inside).collect()))
}

/// The names of a table's chains, if it holds nothing but built-in chains with their default policy.
fn unused(objects: &[Value]) -> Option<Vec<&str>> {
    let names = objects.iter().map(|object| {
        let chain = &object["chain"];
        chain["name"]
            .as_str()
            .filter(|_| chain["policy"] == "accept")
    });
    names.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_table_with_only_empty_builtin_chains_is_unused() {
        let begin =
            |policy: &str| json!({"chain": {"name": "OUTPUT", "hook": "output", "policy": policy}});
        assert_eq!(unused(&[]), Some(Vec::new()));
        assert_eq!(unused(&[begin("accept")]), Some(vec!["OUTPUT"]));
        assert_eq!(unused(&[begin("drop")]), None);
        for others in [
            json!({"rule": {}}),
            json!({"set": {}}),
            json!({"chain": {"name": "DEPBENCH-x"}}),
        ] {
            assert_eq!(unused(&[begin("accept"), others]), None);
        }
    }
}
