//! Reports the actual key distribution of a YCSB load. Its `keys` field reads `uniform` if it has the default or an
//! older spelling.

use std::collections::BTreeSet;

use workloads::Keys;

use super::{Experiment, Spec};

impl Experiment {
    /// Returns notes on the key distribution, if any cell draws keys as YCSB does.
    pub fn ycsb_notes(&self) -> Vec<String> {
        let distributions: BTreeSet<&str> = self
            .cells
            .iter()
            .filter_map(|cell| match cell.workload.keys {
                Keys::Ycsb { distribution, .. } => Some(distribution.unwrap_or_default().name()),
                _ => None,
            })
            .collect();
        let mut notes = Vec::new();
        if !distributions.is_empty() {
            notes.push(format!(
                "keys are drawn by YCSB's {} distribution; unlike in YCSB, an update writes the whole record",
                Vec::from_iter(distributions).join(" or ")
            ));
        }
        if let Some(cell) = self
            .cells
            .iter()
            .find(|cell| cell.counts_records_by_uniform)
        {
            let count = cell.workload.keys.count();
            notes.push(format!(
                "together with `ycsb`, `keys: {{uniform: …}}` only sets the number of records, and the keys are not uniform; \
                 write `keys: {{ycsb: {{count: {count}}}}}` for this load, or add `distribution: uniform` there for uniform \
                 keys"
            ));
        }
        notes
    }

    /// The file with YCSB's keys in place of `uniform`, where that gives the same cells.
    pub(super) fn spec_with_real_keys(&self) -> Spec {
        let mut spec = self.spec.clone();
        // A path through `uniform` would no longer fit the file.
        let changes = serde_json::json!([spec.sweep, spec.cases, spec.compare]).to_string();
        let are_keys_changed = changes.contains("workload.keys");
        let count = spec.workload.keys.count();
        let mut keys = self.cells.iter().map(|cell| cell.workload.keys);
        let is_of_ycsb = |keys| matches!(keys, Keys::Ycsb { count: own, .. } if own == count);
        if matches!(spec.workload.keys, Keys::Uniform { .. })
            && !are_keys_changed
            && keys.clone().all(is_of_ycsb)
        {
            let first = self.cells[0].workload.keys;
            spec.workload.keys = if keys.all(|keys| keys == first) {
                first
            } else {
                // Each workload of the sweep has its own distribution.
                Keys::Ycsb {
                    count,
                    distribution: None,
                }
            };
        }
        spec
    }
}
