//! The experiments of the papers' figures, which are embedded in the program.

use clap::ValueEnum;
use clusters::spec::{ClusterSpec, LocalSpec};
use serde_json::{Value, json};
use vocab::terminal::not_one_of;

/// The setting in a figure's cluster that marks a paper which gives each server one core.
const ONE_CORE: &str = "budget: {at_most: 1cpu}";

/// A figure or a table of a paper.
#[derive(Debug, Clone, Copy)]
pub struct PaperFigure {
    /// The name of the figure's experiment.
    pub name: &'static str,
    file: &'static str,
}

/// How long and how often is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum PaperScale {
    /// Until the claims are decided, which takes up to half an hour for a figure.
    Quick,
    /// Phases of 120 s, more points of load, and up to two days for a figure.
    Paper,
}

/// What the cells with faults run on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TestBed {
    /// The papers' set-up, for servers with a whole core each.
    Published,
    /// Slower links and longer timers, with which a part of a core is enough.
    Stretched,
}

/// Returns the lines of a figure's file for a scale and a test bed. As it stands, the file has the quick scale on the stretched test
/// bed. A comment such as `# paper: LINE` replaces the line above it if its conditions are met, and a line that ends with a comment
/// such as `# quick only` is left out unless they are.
fn lines(file: &str, scale: PaperScale, bed: TestBed) -> Vec<String> {
    let is_met = |conditions: &str| {
        conditions.split(", ").try_fold(true, |all, condition| {
            let is_met = match condition {
                "quick" => scale == PaperScale::Quick,
                "paper" => scale == PaperScale::Paper,
                "stretched" => bed == TestBed::Stretched,
                "whole cores" => bed == TestBed::Published,
                _ => return None,
            };
            Some(all && is_met)
        })
    };
    let mut lines = Vec::new();
    for line in file.lines() {
        let (before, comment) = line.split_once("# ").unwrap_or((line, ""));
        let replacement = comment.split_once(": ");
        if let Some((applies, instead)) =
            replacement.and_then(|(when, instead)| Some((is_met(when)?, instead)))
        {
            if applies {
                lines.pop();
                lines.push(format!("{before}{instead}"));
            }
        } else if let Some(applies) = comment.strip_suffix(" only").and_then(is_met) {
            lines.extend(applies.then(|| before.trim_end().to_owned()));
        } else {
            lines.push(line.to_owned());
        }
    }
    lines
}

macro_rules! shipped {
    ($($name:literal),+) => {
        &[$(PaperFigure {
            name: $name,
            file: include_str!(concat!("../papers/", $name, ".yaml")),
        }),+]
    };
}

impl PaperFigure {
    /// All figures, grouped by paper.
    pub const ALL: &[PaperFigure] = shipped![
        "atc22-fig5",
        "atc22-fig6",
        "atc22-fig7",
        "atc22-fig8",
        "atc22-fig9",
        "atc22-fig10",
        "atc22-table2",
        "raft-and-etcd",
        "both-copilots",
        "hotos21-fig1",
        "hotos21-fig2",
        "hotos21-fig3",
        "smr-fig1",
        "smr-table1"
    ];

    /// Returns the figure with this name, or all figures for `all`.
    ///
    /// # Errors
    /// Fails with a list of the valid names.
    pub fn named(name: &str) -> Result<&'static [PaperFigure], String> {
        let all = PaperFigure::ALL;
        match all.iter().find(|figure| figure.name == name) {
            Some(figure) => Ok(std::slice::from_ref(figure)),
            None if name == "all" => Ok(all),
            None => Err(not_one_of(
                name,
                all.iter().map(|figure| figure.name).chain(["all"]),
            )),
        }
    }

    /// Returns whether the figure measures the target with this name.
    pub fn has_target(&self, name: &str) -> bool {
        experiment::from_text(self.name, self.file.to_owned()).is_ok_and(|experiment| {
            experiment
                .spec
                .targets
                .iter()
                .any(|spec| spec.target().name() == name)
        })
    }

    /// Returns the figure's experiment file, optionally with another cluster. Only those lines are replaced, so that the comments
    /// stay.
    pub fn text(&self, scale: PaperScale, bed: TestBed, cluster: Option<&Value>) -> String {
        let mut lines = lines(self.file, scale, bed);
        if let Some(cluster) = cluster
            && let Some(first) = lines.iter().position(|line| line.starts_with("cluster:"))
        {
            let mut cluster = self.on_one_core(cluster.clone());
            if bed == TestBed::Stretched {
                self.stretch(&mut cluster);
            }
            let nested = lines[first + 1..]
                .iter()
                .take_while(|line| line.starts_with(' '))
                .count();
            lines.splice(first..=first + nested, [format!("cluster: {cluster}")]);
        }
        lines.join("\n") + "\n"
    }

    /// Returns the figure's own cluster, if its test bed can be stretched.
    pub fn stretched_cluster(&self) -> Option<LocalSpec> {
        match experiment::from_text(self.name, self.file.to_owned())
            .ok()?
            .spec
            .cluster
        {
            ClusterSpec::Local(own) if own.machine.link_latency.is_some() => Some(own),
            _ => None,
        }
    }

    /// Corrects what the `text` of this figure says about its links, if the user's settings for `cluster` give them another latency.
    pub fn with_links_of(&self, cluster: &ClusterSpec, text: &str) -> Option<String> {
        let ClusterSpec::Local(chosen) = cluster else {
            return None;
        };
        let words = |spec: &LocalSpec| {
            let latency = spec.machine.link_latency?;
            Some(format!(
                "links of {} ms",
                latency.duration().as_micros() as f64 / 1e3
            ))
        };
        Some(text.replace(&words(&self.stretched_cluster()?)?, &words(chosen)?))
    }

    /// Gives a local cluster the links and the budget period of the figure's own, unless the user has chosen them.
    fn stretch(&self, cluster: &mut Value) {
        let fields = cluster.get_mut("local").and_then(Value::as_object_mut);
        let Some((own, fields)) = self.stretched_cluster().zip(fields) else {
            return;
        };
        fields
            .entry("budget_period")
            .or_insert(json!(own.budget_period));
        if let Some(machine) = fields.entry("machine").or_insert(json!({})).as_object_mut() {
            machine
                .entry("link_latency")
                .or_insert(json!(own.machine.link_latency));
        }
    }

    /// Gives each server one core, as the figure's own cluster does, unless the user has chosen a size. The faults on the CPU are
    /// shares of that size, so on a whole machine they would be too weak.
    fn on_one_core(&self, mut cluster: Value) -> Value {
        let kinds = cluster
            .as_object_mut()
            .filter(|_| self.file.contains(ONE_CORE));
        for (kind, fields) in kinds.into_iter().flatten() {
            if kind == "inventory" && fields.is_string() {
                *fields = json!({"file": fields});
            }
            let is_sized = fields.pointer("/machine/cpu").is_some();
            if let Some(fields) = fields.as_object_mut().filter(|_| !is_sized) {
                match kind.as_str() {
                    "local" => fields.entry("budget").or_insert(json!({"at_most": "1cpu"})),
                    _ => fields.entry("cores").or_insert(json!([0])),
                };
            }
        }
        cluster
    }
}
