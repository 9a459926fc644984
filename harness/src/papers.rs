//! The experiments of the papers' figures, which are embedded in the program.

use clap::ValueEnum;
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
    /// Phases of 120 s, more points of load, and trials until the published bounds are decided without a margin.
    Paper,
}

impl PaperScale {
    /// Returns the lines of a figure's file for this scale. As it stands, the file has the quick scale. At the paper's scale, a comment
    /// that begins with `# paper:` replaces the line above it, and a line that ends with `# quick only` is left out.
    fn lines(self, file: &str) -> Vec<String> {
        let mut lines = Vec::new();
        for line in file.lines() {
            match (
                line.split_once("# paper: "),
                line.strip_suffix(" # quick only"),
                self,
            ) {
                (Some((indent, instead)), _, PaperScale::Paper) => {
                    lines.pop();
                    lines.push(format!("{indent}{instead}"));
                }
                (None, Some(kept), PaperScale::Quick) => lines.push(kept.to_owned()),
                (None, None, _) => lines.push(line.to_owned()),
                _ => {}
            }
        }
        lines
    }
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

    /// Returns the figure's experiment file for `scale`, optionally with another cluster. Only that line is replaced, so
    /// that the comments stay.
    pub fn text(&self, scale: PaperScale, cluster: Option<&Value>) -> String {
        let cluster = cluster.map(|cluster| self.on_one_core(cluster.clone()));
        let lines = scale
            .lines(self.file)
            .into_iter()
            .map(|line| match &cluster {
                Some(cluster) if line.starts_with("cluster: ") => format!("cluster: {cluster}\n"),
                _ => format!("{line}\n"),
            });
        lines.collect()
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
