//! The system that is audited, from which the experiments of all trials are derived.

use std::cell::RefCell;
use std::collections::HashMap;

use experiment::{Cell, Experiment, ExperimentError, LoadOptions, Override, Spec};
use results::Parameters;
use serde_json::{Value, json};
use targets::{ReadGuarantee, Target};

/// One target on its cluster, under the audit's load and without faults.
pub(super) struct Subject {
    /// The name in reports and in the file of accepted findings.
    pub(super) name: String,
    pub(super) experiment: Experiment,
    /// A cache, because the strategy derives every scenario again after each trial.
    compiled: RefCell<HashMap<String, Result<Experiment, String>>>,
}

impl Subject {
    pub(super) fn new(name: String, experiment: Experiment) -> Subject {
        Subject {
            name,
            experiment,
            compiled: RefCell::default(),
        }
    }

    /// Returns a subject for each system of an experiment with this `workload`, to which `changes` are applied.
    pub(super) fn all(
        experiment: &Experiment,
        workload: &Parameters,
        changes: Vec<Override>,
    ) -> Result<Vec<Subject>, ExperimentError> {
        let options = LoadOptions {
            changes,
            ..LoadOptions::default()
        };
        let mut subjects: Vec<Subject> = Vec::new();
        for system in experiment.systems() {
            let mut document = system_document(&experiment.spec, system.cell);
            document["workload"] = json!(workload);
            // This guarantee allows stale reads, which cannot be distinguished from lost writes.
            if system.cell.target.target().reads() == Some(ReadGuarantee::Local) {
                document["workload"]["sample_keys"] = json!(0);
            }
            let load = |document: &Value| {
                experiment::from_bytes_as(
                    "the audit's experiment",
                    format!("{document:#}").into_bytes(),
                    &options,
                )
            };
            // A described target may not support reads.
            let loaded = load(&document).or_else(|_| {
                document["workload"]["write"] = json!("100%");
                document["workload"]["sample_keys"] = json!(0);
                load(&document)
            })?;
            let mut name = slug(&system.name);
            while subjects.iter().any(|other| other.name == name) {
                name = format!("{name}-{}", subjects.len() + 1);
            }
            subjects.push(Subject::new(name, loaded));
        }
        Ok(subjects)
    }

    /// A system that supports every load and fault.
    pub(super) fn stock(workload: &Parameters) -> Result<Subject, String> {
        let document = json!({"name": "audit", "cluster": {"local": {"servers": 99}}, "targets": [{"etcd": {}}], "workload": workload});
        Ok(Subject::new(
            "etcd".to_owned(),
            compile(document.to_string())?,
        ))
    }

    pub(super) fn cell(&self) -> &Cell {
        &self.experiment.cells[0]
    }

    pub(super) fn target(&self) -> &dyn Target {
        self.cell().target.target()
    }

    pub(super) fn members(&self) -> usize {
        self.target().members(self.cell().servers())
    }

    /// The experiment without phases and faults.
    pub(super) fn document(&self) -> Value {
        let mut document = system_document(&self.experiment.spec, self.cell());
        document["workload"] = self.experiment.document()["workload"].take();
        document
    }

    /// Checks an experiment as if it came from a file. The error is its first problem.
    pub(super) fn compile(&self, document: &Value) -> Result<Experiment, String> {
        let mut compiled = self.compiled.borrow_mut();
        compiled
            .entry(document.to_string())
            .or_insert_with_key(|text| compile(text.clone()))
            .clone()
    }
}

fn compile(text: String) -> Result<Experiment, String> {
    experiment::from_text("audit", text).map_err(|error| match error {
        ExperimentError::Wrong(diagnostics) => {
            let problem = &diagnostics.problems()[0];
            Vec::from_iter(
                [&problem.message]
                    .into_iter()
                    .chain(&problem.help)
                    .map(String::as_str),
            )
            .join("; ")
        }
        other @ ExperimentError::Unreadable { .. } => other.to_string(),
    })
}

fn system_document(spec: &Spec, cell: &Cell) -> Value {
    json!({
        "name": spec.name,
        "cluster": cell.cluster,
        "replicas": cell.replicas,
        "secrets": spec.secrets,
        "targets": [cell.target],
        "seed": spec.seed,
    })
}

/// Joins the words of a text with hyphens, for the name of a file.
pub(super) fn slug(text: &str) -> String {
    const MAX_CHARS: usize = 60;
    let words = text
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty());
    Vec::from_iter(words)
        .join("-")
        .chars()
        .take(MAX_CHARS)
        .collect()
}
