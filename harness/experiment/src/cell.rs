use std::collections::BTreeSet;
use std::num::NonZeroU32;

use clusters::CellCommands;
use clusters::spec::ClusterSpec;
use faults::FaultSpec;
use results::Parameters;
use results::stats::Symptom;
use targets::TargetSpec;
use vocab::ids::CellId;
use workloads::Workload;

use super::{Phases, Spec};

/// The maximum length of a cell's name, which leaves room for the rest of a path.
const MAX_NAME_LENGTH: usize = 120;

/// One target at one point of the sweep, with all the settings that a trial needs.
#[derive(Debug, Clone, PartialEq)]
pub struct Cell {
    /// An ID that is unique in the experiment and valid as a directory name.
    pub id: CellId,
    /// The system under test.
    pub target: TargetSpec,
    /// The cluster on which the cell runs.
    pub cluster: ClusterSpec,
    /// The number of the cluster's servers to use, or `None` for all.
    pub replicas: Option<NonZeroU32>,
    /// The load that the clients generate.
    pub workload: Workload,
    /// How long each phase lasts.
    pub phases: Phases,
    /// The faults to inject.
    pub faults: Vec<FaultSpec>,
    /// With `never: worse-than-dead`, the cell in which the same member is killed.
    pub dead_reference: Option<CellId>,
    /// Whether it expects `never: stays-behind`, which takes a test after the load.
    pub must_catch_up: bool,
    /// The cell of its control trials, if `measure` runs any. A control names itself.
    pub control: Option<CellId>,
    /// The swept fields and the values they have here, in the order of the sweep.
    pub settings: Vec<Setting>,
}

/// A swept field and one of its values.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Setting {
    /// The field, as written in `sweep`.
    pub path: String,
    /// The shortest suffix of the path that no other swept field has.
    pub label: String,
    /// The value as it is written.
    pub value: String,
}

impl Cell {
    /// Returns how many servers the cell uses. The others stay up, idle, so that no other cluster has to be made.
    pub fn servers(&self) -> usize {
        self.replicas
            .map_or(self.cluster.servers(), |count| count.get() as usize)
    }

    /// The programs that the cell runs on the nodes.
    pub fn commands(&self) -> CellCommands {
        CellCommands {
            target: self.target.clone(),
            servers: self.servers(),
            load: self.workload.command.clone(),
        }
    }

    /// Returns the cell's swept values and the labels of its case, for the results.
    pub fn parameters(&self) -> Parameters {
        self.settings
            .iter()
            .map(|setting| (setting.path.clone(), setting.value.clone().into()))
            .collect()
    }

    /// Returns [`Cell::parameters`] plus the target. Figures and claims select cells by these labels.
    pub fn labels(&self) -> Parameters {
        let mut labels = self.parameters();
        labels.insert("target".to_owned(), self.target.target().name().into());
        labels
    }

    pub(super) fn new(
        spec: &Spec,
        target: usize,
        settings: Vec<Setting>,
        names: &mut CellNames,
    ) -> Cell {
        let target = spec.targets[target].clone();
        let mut workload = spec.workload.with_ycsb_expanded();
        // Any further connections would have no client.
        workload.connections = workload.connections.min(workload.max_clients());
        Cell {
            must_catch_up: spec
                .forbids(Symptom::StaysBehind, target.target())
                .is_some(),
            id: names.unique(target.target().name(), &settings),
            target,
            cluster: spec.cluster.clone(),
            replicas: spec.replicas,
            workload,
            phases: spec.phases.clone(),
            faults: spec.faults.clone(),
            dead_reference: None,
            control: None,
            settings,
        }
    }
}

/// The names given so far.
#[derive(Default)]
pub(super) struct CellNames(BTreeSet<CellId>);

impl CellNames {
    pub(super) fn unique(&mut self, target: &str, settings: &[Setting]) -> CellId {
        let swept = settings
            .iter()
            .map(|setting| format!(",{}={}", setting.label, setting.value));
        let mut name: String = [target.to_owned()].into_iter().chain(swept).collect();
        if name.len() > MAX_NAME_LENGTH {
            name.truncate(name.floor_char_boundary(MAX_NAME_LENGTH));
        }
        let numbered = (2..).map(|number| CellId::new(&format!("{name}-{number}")));
        let id = [CellId::new(&name)]
            .into_iter()
            .chain(numbered)
            .find(|id| !self.0.contains(id))
            .expect("there are more numbers than cells");
        self.0.insert(id.clone());
        id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn setting(label: &str, value: &str) -> Setting {
        Setting {
            path: label.into(),
            label: label.into(),
            value: value.into(),
        }
    }

    #[test]
    fn names_are_readable_short_and_unique() {
        let mut names = CellNames::default();
        let mut name = |settings: &[Setting]| names.unique("etcd", settings).to_string();
        assert_eq!(name(&[]), "etcd");
        assert_eq!(
            name(&[setting("clients", "64"), setting("share", "5%")]),
            "etcd,clients=64,share=5%"
        );
        assert_eq!(name(&[setting("rate", "5/s")]), "etcd,rate=5_s");
        assert_eq!(name(&[setting("rate", "5 s")]), "etcd,rate=5_s-2");
        assert!(name(&[setting("path", &"ä".repeat(300))]).len() <= 130);
    }
}
