//! The experiments of the papers' figures, which ship in the program.

use clap::ValueEnum;

use crate::terminal::not_one_of;

/// After it, a line has the value of its field at the papers' scale.
const AT_PAPER_SCALE: &str = " # --scale paper: ";

/// A figure or a table of a paper.
#[derive(Debug, Clone, Copy)]
pub struct PaperFigure {
    /// That of its experiment.
    pub name: &'static str,
    text: &'static str,
}

/// How long and how often is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum PaperScale {
    /// At most ten minutes on two cores.
    Quick,
    /// Phases of 120 s, three trials, and more points of load.
    Paper,
}

macro_rules! shipped {
    ($($name:literal),+) => {
        &[$(PaperFigure { name: $name, text: include_str!(concat!("../../experiments/papers/", $name, ".yaml")) }),+]
    };
}

impl PaperFigure {
    /// One paper after the other.
    pub const ALL: &[PaperFigure] = shipped![
        "atc22-fig5",
        "atc22-fig6",
        "atc22-fig7",
        "atc22-fig8",
        "atc22-fig9",
        "atc22-fig10",
        "atc22-table2",
        "hotos21-fig1",
        "hotos21-fig2",
        "hotos21-fig3",
        "smr-fig1",
        "smr-table1"
    ];

    /// The one of this name.
    ///
    /// # Errors
    /// The names that there are.
    pub fn named(name: &str) -> Result<PaperFigure, String> {
        let all = || PaperFigure::ALL.iter().copied();
        all()
            .find(|one| one.name == name)
            .ok_or_else(|| not_one_of(name, all().map(|one| one.name)))
    }

    /// Its experiment file at a scale, perhaps with another cluster. Lines are replaced, so that the comments stay.
    pub fn text(&self, scale: PaperScale, cluster: Option<&serde_json::Value>) -> String {
        let lines = self.text.lines().map(|line| {
            let (field, _) = line.split_once(": ").unwrap_or_default();
            match (
                cluster.filter(|_| field == "cluster"),
                line.split_once(AT_PAPER_SCALE),
                scale,
            ) {
                (Some(cluster), ..) => format!("{field}: {cluster}\n"),
                (None, Some((_, value)), PaperScale::Paper) => format!("{field}: {value}\n"),
                _ => format!("{line}\n"),
            }
        });
        lines.collect()
    }
}
