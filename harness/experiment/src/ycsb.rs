//! The keys of a YCSB load, which `ycsb` chooses in place of the default.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use workloads::Keys;

use super::document::YamlNode;
use super::{Diagnostic, Experiment};

impl Experiment {
    /// Returns a note on the key distribution, if any cell draws keys as YCSB does.
    pub fn ycsb_notes(&self) -> Vec<String> {
        let distributions = Vec::from_iter(self.ycsb_distributions()).join(" or ");
        Vec::from_iter((!distributions.is_empty()).then(|| {
            format!(
                "keys are drawn by YCSB's {distributions} distribution; unlike in YCSB, an update writes the whole record"
            )
        }))
    }

    fn ycsb_distributions(&self) -> BTreeSet<&'static str> {
        self.cells
            .iter()
            .filter_map(|cell| match cell.workload.keys {
                Keys::Ycsb { distribution, .. } => Some(distribution.unwrap_or_default().name()),
                _ => None,
            })
            .collect()
    }

    /// The spec as a document that can be read again. It has every default, except for uniform keys that `ycsb` replaces.
    pub fn document(&self) -> Value {
        let mut document = json!(self.spec);
        if self.spec.workload.keys == Keys::default()
            && !self.ycsb_distributions().is_empty()
            && let Some(workload) = document["workload"].as_object_mut()
        {
            workload.shift_remove("keys");
        }
        document
    }
}

/// Refuses a cell's document that asks for both `ycsb` and uniform keys. A spec cannot tell those from its default.
pub(super) fn uniform_keys(cell: &YamlNode) -> Option<Diagnostic> {
    let workload = cell.get("workload")?;
    workload.get("ycsb").filter(|ycsb| !ycsb.is_null())?;
    let uniform = workload.get("keys")?.entry("uniform")?;
    let count = uniform.node.get("count").and_then(YamlNode::text);
    let count = count.unwrap_or("N");
    let problem = "`ycsb` draws the keys itself, so they cannot be `uniform`";
    Some(Diagnostic::new(uniform.key.span, problem).help(format!(
        "write `keys: {{ycsb: {{count: {count}}}}}` for YCSB's own distribution, and add `distribution: uniform` there for \
         uniform keys"
    )))
}
