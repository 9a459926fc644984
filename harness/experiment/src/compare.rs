//! `compare`: two builds or settings of a system in one run. Each side is a case of the experiment.

use std::collections::HashMap;

use results::{Metric, Parameters};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::CellId;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::{Share, Span};
use workloads::Mode;

use super::{Cell, Experiment, Setting, Spec};

/// The label that tells the cells of the two sides apart.
pub(super) const LABEL: &str = results::stats::Comparison::SIDE;

/// The fields of [`CompareSpec`] that hold the sides, which are also the values of the label.
pub(super) const SIDES: [&str; 2] = ["reference", "candidate"];

/// Measures every cell twice, as the reference and as the candidate, and fails if the candidate is worse.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CompareSpec {
    /// The fields to override for the reference, by their dotted paths.
    pub reference: Parameters,
    /// The fields to override for the candidate, by their dotted paths.
    pub candidate: Parameters,
    /// By how much a metric of the candidate may be worse.
    pub tolerance: Share,
    /// The metrics that are judged. The default is throughput, and also p50 with an open loop, `load` or `think`. Without this
    /// field, a candidate is also worse if its p50 or p99 has certainly more than doubled. You can choose among
    /// `throughput`, `mean`, `p50` and the four forms of `p99`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    /// Whether the sides run at the same time on two clusters, where the machine allows that.
    pub twins: bool,
}

impl Default for CompareSpec {
    fn default() -> CompareSpec {
        CompareSpec {
            reference: Parameters::new(),
            candidate: Parameters::new(),
            tolerance: Share::from_fraction(0.1).expect("a tenth is a share"),
            metrics: Vec::new(),
            twins: true,
        }
    }
}

impl CompareSpec {
    /// The metrics that are judged under the load of this cell.
    ///
    /// Clients that send as fast as they are answered turn every loss into less throughput. With a fixed pace, a slower system
    /// keeps its throughput, and only the latency shows the loss. The tail varies too much to be decided in minutes.
    pub fn judged(&self, cell: &Cell) -> Vec<Metric> {
        let load = &cell.workload;
        let is_paced = matches!(load.mode, Mode::Open { .. })
            || load.load.is_some()
            || load.think.is_some_and(|think| think > Span::ZERO);
        match (self.metrics.is_empty(), is_paced) {
            (false, _) => self.metrics.clone(),
            (true, false) => vec![Metric::Throughput],
            (true, true) => vec![Metric::Throughput, Metric::P50],
        }
    }

    /// The metrics that are judged for each kind of operation in a mixed load.
    ///
    /// The mix fixes each kind's share of the throughput, so only its latency shows that one kind has become slower.
    pub fn judged_by_kind(&self, cell: &Cell) -> Vec<Metric> {
        if !self.metrics.is_empty() {
            self.metrics.clone()
        } else if self.judged(cell).contains(&Metric::P50) {
            vec![Metric::P50]
        } else {
            vec![Metric::Mean]
        }
    }
}

impl Validate for CompareSpec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if [Share::NONE, Share::ALL].contains(&self.tolerance) {
            problems.add_with_help(
                at.key("tolerance"),
                format!("no measurement can judge a tolerance of {}", self.tolerance),
                "write `tolerance: 10%`",
            );
        }
        for (index, metric) in self.metrics.iter().enumerate() {
            if !Metric::OF_PHASES.contains(metric) {
                problems.add_with_help(
                    at.key("metrics").index(index),
                    format!("`{metric}` is not among the metrics by which a candidate is compared"),
                    "write `mean`, or show it in a figure",
                );
            }
        }
    }
}

/// Checks that both sides are measured alike, and often enough for a confidence interval.
pub(super) fn check(spec: &Spec, problems: &mut Problems) {
    if spec.compare.is_none() {
        return;
    }
    let at = FieldPath::root();
    if spec.trials.get() == 1 && spec.measure.is_none() {
        problems.add_with_help(
            at.key("compare"),
            "a single pair of trials gives no confidence interval, so it cannot be judged",
            "add `measure: {until: decided}`, or `trials: 10`",
        );
    }
    if spec.workload.find.is_some() {
        problems.add_with_help(
            at.key("workload").key("find"),
            "each side of `compare` would find a load of its own",
            "search in a run of its own, and write the load that it finds into this file",
        );
    }
}

/// Splits a path of the form `compare.SIDE.FIELD` into the side and the field.
pub(super) fn in_side(path: &str) -> Option<(&str, &str)> {
    let (side, field) = path.strip_prefix("compare.")?.split_once('.')?;
    SIDES.contains(&side).then_some((side, field))
}

fn other_settings(cell: &Cell) -> impl Iterator<Item = &Setting> {
    cell.settings.iter().filter(|setting| setting.path != LABEL)
}

impl Experiment {
    /// The cells that are measured together, in the order of the file: each by itself, or with `compare` each reference with its
    /// candidate after it.
    pub fn groups(&self) -> Vec<Vec<&Cell>> {
        if self.spec.compare.is_none() {
            return self.cells.iter().map(|cell| vec![cell]).collect();
        }
        let mut groups: Vec<Vec<&Cell>> = Vec::new();
        let mut places = HashMap::new();
        for cell in &self.cells {
            let settings = Vec::from_iter(other_settings(cell));
            let key = (cell.target.target().name(), settings);
            let place = *places.entry(key).or_insert(groups.len());
            groups.resize_with(groups.len().max(place + 1), Vec::new);
            groups[place].push(cell);
        }
        groups
    }

    /// Every cell of one side must have its counterpart on the other.
    pub(super) fn check_sides(&self, problems: &mut Problems) {
        let groups = self.groups();
        let alone = groups.iter().find(|group| group.len() != SIDES.len());
        if let (Some(alone), Some(_)) = (alone, &self.spec.compare) {
            problems.add_with_help(
                FieldPath::root().key("compare"),
                format!("the other side has no cell like {}", alone[0].id),
                "a side may not set a field that is swept, or the name of a target",
            );
        }
    }
}

impl Cell {
    /// Returns the cell's name without the label of its side in a comparison.
    pub fn name_of_both_sides(&self) -> String {
        let swept =
            other_settings(self).map(|setting| format!(",{}={}", setting.label, setting.value));
        let name = self.target.target().name().to_owned() + &String::from_iter(swept);
        CellId::new(&name).to_string()
    }

    /// Returns whether the cell is the candidate of a comparison.
    pub fn is_candidate(&self) -> bool {
        let mut settings = self.settings.iter();
        settings.any(|setting| setting.path == LABEL && setting.value == SIDES[1])
    }
}
