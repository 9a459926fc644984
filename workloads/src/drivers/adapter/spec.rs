use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};

use crate::spec::Workload;

const MAX_CLIENTS: u32 = 256;

/// A program that gets operations as lines on its standard input, and answers each on its standard output. It runs on the
/// client nodes, once for each client. Its texts can use `{folder}` and secrets, but no other placeholders.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AdapterSpec {
    /// The program and its arguments.
    #[schemars(length(min = 1))]
    pub command: Vec<String>,
    /// Variables that are added to its environment.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
}

impl AdapterSpec {
    /// Returns an error message if the workload has too many clients for adapters.
    pub fn clients_problem(workload: &Workload) -> Option<String> {
        (workload.clients.get() > MAX_CLIENTS).then(|| {
            format!(
                "each client is a process of the adapter, so there can be at most {MAX_CLIENTS}"
            )
        })
    }
}

impl Validate for AdapterSpec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self
            .command
            .first()
            .is_none_or(|program| program.trim().is_empty())
        {
            problems.add(at.key("command"), "no program to start");
        }
    }
}
