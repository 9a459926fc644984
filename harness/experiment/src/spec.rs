use std::collections::BTreeMap;
use std::num::NonZeroU32;

use clusters::spec::ClusterSpec;
use faults::FaultSpec;
use results::figure::FigureSpec;
use results::{ExpectEntry, StoppingRule};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use targets::TargetSpec;
use vocab::ids::ExperimentName;
use vocab::problem::{FieldPath, Problems, Validate};
use workloads::Workload;

use super::{Case, CompareSpec, Phases, SecretSource, Sweep};

/// An experiment of depbench: what happens to a replicated system when one node is not dead, only slow.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Experiment of depbench")]
pub struct Spec {
    /// The name of the experiment, which is also used for its result directory. It has up to 40 letters, digits, dots, dashes and
    /// underscores.
    pub name: ExperimentName,
    /// What the experiment is about, shown in the report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// Where the nodes come from.
    pub cluster: ClusterSpec,
    /// Uses only this many of the cluster's servers, starting with the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<NonZeroU32>,
    /// Values that must stay out of the results, by name. Targets and load programs use them as `{secret:NAME}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<String, SecretSource>,
    /// The systems under test, one after another on the same cluster.
    #[schemars(length(min = 1))]
    pub targets: Vec<TargetSpec>,
    /// The load that the clients generate.
    #[serde(default)]
    pub workload: Workload,
    /// How long each phase of a trial lasts.
    #[serde(default)]
    pub phases: Phases,
    /// What becomes slow, and when.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<FaultSpec>,
    /// Fields and the values they take in turn; every combination is measured.
    #[serde(default, skip_serializing_if = "Sweep::is_empty")]
    pub sweep: Sweep,
    /// Cells to skip. A cell is skipped if it matches all values of an entry. The keys are swept fields and `target`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exclude: Vec<serde_json::Map<String, serde_json::Value>>,
    /// Variants of the experiment that are measured instead of it, each with the whole sweep.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cases: Vec<Case>,
    /// Two builds or settings that are measured against each other; the run fails if the candidate is worse.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compare: Option<CompareSpec>,
    /// If the cluster lacks the program or cannot inject the fault of a cell, marks its trials invalid instead of stopping the
    /// run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skip_impossible: bool,
    /// The number of trials for each cell. A cell is one target with one combination of swept values.
    #[serde(default = "one")]
    pub trials: NonZeroU32,
    /// Measures until the result is decided or precise enough, instead of for a fixed time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measure: Option<StoppingRule>,
    /// Conditions on the results. The run fails if one of them is violated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expect: Vec<ExpectEntry>,
    /// Custom figures, which are drawn in addition to the standard ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub figures: Vec<FigureSpec>,
    /// Makes the order of trials, the keys and the arrivals repeatable.
    #[serde(default = "seed")]
    pub seed: u64,
}

fn one() -> NonZeroU32 {
    NonZeroU32::MIN
}

fn seed() -> u64 {
    42
}

impl Spec {
    /// The position of the expectation that this target never shows a symptom, if there is one.
    pub(super) fn forbids(
        &self,
        symptom: results::stats::Symptom,
        target: &dyn targets::Target,
    ) -> Option<usize> {
        self.expect.iter().position(|entry| {
            entry.never == Some(symptom)
                && entry
                    .target
                    .as_deref()
                    .is_none_or(|name| name == target.name())
        })
    }

    /// The cluster without the servers that `replicas` leaves out.
    pub(super) fn used_cluster(&self) -> ClusterSpec {
        self.replicas.map_or_else(
            || self.cluster.clone(),
            |count| self.cluster.first_servers(count),
        )
    }
}

impl Validate for Spec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        self.cluster.validate(&at.key("cluster"), problems);
        if let Some(replicas) = self
            .replicas
            .filter(|count| count.get() as usize > self.cluster.servers())
        {
            let problem = format!(
                "{replicas} replicas need more than the cluster's {} servers",
                self.cluster.servers()
            );
            problems.add_with_help(
                at.key("replicas"),
                problem,
                "add servers, or choose fewer: `--set 'sweep.replicas=[3]'`",
            );
        }
        if self.targets.is_empty() {
            problems.add_with_help(
                at.key("targets"),
                "no system under test, expected at least one",
                "write `targets: [{depfast-raft: {}}]`; `depbench list` shows all",
            );
        }
        for (index, target) in self.targets.iter().enumerate() {
            target.validate(&at.key("targets").index(index), problems);
        }
        self.workload.validate(&at.key("workload"), problems);
        self.phases.validate(&at.key("phases"), problems);
        for (index, fault) in self.faults.iter().enumerate() {
            fault.validate(&at.key("faults").index(index), problems);
        }
        if let Some(compare) = &self.compare {
            compare.validate(&at.key("compare"), problems);
        }
        if let Some(rule) = &self.measure {
            rule.validate(&at.key("measure"), problems);
        }
        for (index, expectation) in self.expect.iter().enumerate() {
            expectation.validate(&at.key("expect").index(index), problems);
        }
    }
}
