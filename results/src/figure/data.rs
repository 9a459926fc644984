use std::collections::{BTreeMap, BTreeSet};

use super::claim::ClaimJudge;
use super::shape::ShapeJudge;
use super::subject::{Categories, Grid, Origin, Subject};
use super::{
    Chart, ClaimComparison, ClaimResult, ClaimSpec, ClaimTally, FigureSpec, Metric, PanelKind,
    PanelSpec, ShapeCheck, proofs, published, waits,
};
use crate::disk::RunDir;
use crate::environment::Environment;
use crate::error::ResultsError;
use crate::record::{Parameters, WaitGraph};
use crate::sheet::Sheet;
use crate::stats::{BoundVerdict, CellAnalysis};
use crate::table::significant;

/// More could not be told apart in a panel.
const MOST_SERIES: usize = 14;
const MOST_PLACES: usize = 24;

/// All that a described figure shows.
#[derive(Debug, Clone, PartialEq)]
pub struct FigureData {
    /// The figure as the experiment describes it.
    pub spec: FigureSpec,
    /// One for each of its panels.
    pub panels: Vec<PanelData>,
    /// One for each of its claims.
    pub claims: Vec<ClaimResult>,
    /// The machines of the run, in a sentence.
    pub setup: String,
}

/// All that a panel shows.
#[derive(Debug, Clone, PartialEq)]
pub struct PanelData {
    /// The data measured in this run.
    pub ours: PanelContent,
    /// In the same arrangement, if anything is published.
    pub published: Option<PanelContent>,
    /// The comparisons between measured and published data.
    pub checks: Vec<ShapeCheck>,
}

/// What is drawn in the place of a panel.
#[derive(Debug, Clone, PartialEq)]
pub enum PanelContent {
    /// Marks between axes.
    Chart(Chart),
    /// Rows of text.
    Table(Sheet),
    /// Who waits for whom.
    Waits(WaitGraph),
    /// A claim, or why there is nothing to draw.
    Words(String),
}

impl FigureData {
    /// Of a run and its cells. `planned` has the labels of all cells of its experiment.
    ///
    /// # Errors
    /// When a file or the published data cannot be read.
    pub fn of(
        spec: &FigureSpec,
        run: &RunDir,
        cells: &[CellAnalysis],
        planned: &[Parameters],
    ) -> Result<FigureData, ResultsError> {
        let dirs = run.trials()?;
        let dirs: BTreeMap<_, _> = dirs
            .iter()
            .map(|dir| (&dir.record().setup.id, dir))
            .collect();
        let mut ours = Vec::from_iter(cells.iter().map(|cell| Subject::of_cell(cell, &dirs)));
        let begun = BTreeSet::from_iter(ours.iter().map(|one| one.key(None)));
        let planned = planned.iter().map(|labels| Subject {
            labels: labels.clone(),
            origin: Origin::Planned,
        });
        ours.extend(planned.filter(|one| !begun.contains(&one.key(None))));
        let rows = published::rows(spec).map_err(|problem| {
            ResultsError::malformed(&run.path().join("experiment.yaml"), None, &problem)
        })?;
        let theirs = rows.iter().map(|row| Subject {
            labels: row.labels.clone(),
            origin: Origin::Published(row),
        });
        let both: [Vec<_>; 2] = [ours, theirs.collect()];
        let panels = spec.panels.iter().map(|panel| {
            let [ours, theirs] = both
                .each_ref()
                .map(|all| Vec::from_iter(all.iter().filter(|one| panel.selects(&one.labels))));
            PanelData::of(panel, &spec.claims, &ours, &theirs)
        });
        let [ours, published] = &both;
        let claims = spec.claims.iter().map(|claim| {
            ClaimJudge {
                claim,
                ours,
                published,
            }
            .result()
        });
        Ok(FigureData {
            spec: spec.clone(),
            panels: panels.collect::<Result<_, _>>()?,
            claims: claims.collect::<Result<_, _>>()?,
            setup: setup(run.environment()),
        })
    }

    /// Whether the shape is the published one; `None` if nothing is published.
    pub fn sentence(&self) -> Option<String> {
        self.spec.published.as_ref()?;
        if let Some(worst) = self.claims.iter().map(ClaimResult::verdict).max() {
            let (answer, tally) = (answer(worst.agreement()), ClaimTally::of(&self.claims));
            return Some(format!(
                "{}: same shape: {answer} ({tally})",
                self.spec.name
            ));
        }
        let verdicts = || {
            self.panels
                .iter()
                .flat_map(|panel| &panel.checks)
                .map(|check| check.verdict)
        };
        let [agree, open, differ] =
            BoundVerdict::ALL.map(|verdict| verdicts().filter(|one| *one == verdict).count());
        let answer = answer(verdicts().max().unwrap_or(BoundVerdict::Undecided));
        let checks = self.panels.iter().flat_map(|panel| &panel.checks);
        let differing = checks
            .filter(|check| check.verdict == BoundVerdict::Outside && !check.series.is_empty());
        let differing = Vec::from_iter(BTreeSet::from_iter(
            differing.map(|check| check.series.as_str()),
        ));
        let why = if differing.is_empty() {
            String::new()
        } else {
            format!("; it differs in: {}", differing.join("; "))
        };
        Some(format!(
            "{}: same shape: {answer} (comparisons that agree: {agree}, differ: {differ}, are undecided: {open}){why}",
            self.spec.name
        ))
    }

    /// Each claim with its number and its answer.
    pub fn answers(&self) -> impl Iterator<Item = String> {
        (1..)
            .zip(&self.claims)
            .map(|(number, claim)| format!("Claim {number}. {}", claim.sentences()))
    }

    /// A table with a row for every comparison.
    pub fn comparisons(&self) -> Sheet {
        if !self.claims.is_empty() {
            return ClaimResult::sheet(&self.claims);
        }
        let mut sheet = Sheet::new([
            "panel",
            "compared",
            "this run",
            "published",
            "this run / published",
            "same",
        ]);
        for (letter, panel) in ('a'..).zip(&self.panels) {
            for check in &panel.checks {
                let difference = check
                    .difference
                    .map(|ratio| ratio.show(2))
                    .unwrap_or_default();
                sheet.push([
                    &format!("({letter})"),
                    &check.what,
                    &check.ours,
                    &check.published,
                    &difference,
                    answer(check.verdict),
                ]);
            }
        }
        sheet
    }

    /// The source, and how the set-ups differ.
    pub fn notes(&self) -> Vec<String> {
        let Some(published) = &self.spec.published else {
            return Vec::new();
        };
        [
            vec![format!("Published: {}", published.source)],
            published.differences.clone(),
            vec![self.setup.clone()],
        ]
        .concat()
    }
}

impl FigureSpec {
    /// The comparisons of its claims that further trials can decide, as they stand. No file is read for them.
    pub fn comparisons(&self, cells: &[CellAnalysis]) -> Vec<ClaimComparison> {
        let ours = &Vec::from_iter(
            cells
                .iter()
                .map(|cell| Subject::of_cell(cell, &BTreeMap::new())),
        );
        let by_trials = |claim: &&ClaimSpec| {
            claim
                .shows
                .is_none_or(|shows| shows == super::Observation::Crash)
        };
        let judged = self.claims.iter().filter(by_trials).flat_map(|claim| {
            ClaimJudge {
                claim,
                ours,
                published: &[],
            }
            .result()
        });
        judged.flat_map(|result| result.comparisons).collect()
    }
}

fn answer(verdict: BoundVerdict) -> &'static str {
    match verdict {
        BoundVerdict::Inside => "yes",
        BoundVerdict::Undecided => "undecided",
        BoundVerdict::Outside => "no",
    }
}

fn setup(environment: &Environment) -> String {
    let server = environment
        .nodes
        .iter()
        .find(|node| node.purpose.contains("server"));
    let machine = server.and_then(|node| {
        environment
            .machines
            .iter()
            .find(|machine| machine.host == node.host)
    });
    let machine = machine.map(|machine| format!(", {} CPUs ({})", machine.cpus, machine.processor));
    let budget = server
        .and_then(|node| node.budget.as_ref())
        .map(|budget| format!("; each server has {budget}"));
    format!(
        "This run: {}{}{}.",
        environment.provider,
        machine.unwrap_or_default(),
        budget.unwrap_or_default()
    )
}

impl PanelData {
    fn of<'a>(
        panel: &PanelSpec,
        claims: &[ClaimSpec],
        ours: &[&'a Subject<'a>],
        theirs: &[&'a Subject<'a>],
    ) -> Result<PanelData, ResultsError> {
        let names = Categories::new(&[ours, theirs].concat(), &panel.series, &panel.by);
        let grids = [ours, theirs].map(|subjects| Grid::new(subjects, &panel.series, &panel.by));
        if names.series.len() > MOST_SERIES || names.places.len() > MOST_PLACES {
            let words = format!(
                "More than {MOST_SERIES} series or {MOST_PLACES} groups: choose some with `where`."
            );
            return Ok(PanelData {
                ours: PanelContent::Words(words),
                published: None,
                checks: Vec::new(),
            });
        }
        let mut checks = ShapeJudge {
            panel,
            names: &names,
            ours: &grids[0],
            published: &grids[1],
        }
        .checks();
        let [measured, published] = match panel.draw {
            PanelKind::Faults => {
                let (sheet, checks) = proofs::of(panel, ours)?;
                return Ok(PanelData {
                    ours: PanelContent::Table(sheet),
                    published: None,
                    checks,
                });
            }
            PanelKind::Waits => {
                let graphs = [
                    waits::measured(panel.clients_at_leader, ours)?,
                    waits::published(theirs),
                ];
                checks.extend((!theirs.is_empty()).then(|| waits::check(&graphs[0], &graphs[1])));
                graphs.map(PanelContent::Waits)
            }
            PanelKind::Table => {
                [ours, theirs].map(|subjects| PanelContent::Table(table(panel, subjects)))
            }
            _ => [
                Chart::of(panel, &names, &grids[0], claims, "not measured")?,
                Chart::of(panel, &names, &grids[1], claims, "not published")?,
            ]
            .map(PanelContent::Chart),
        };
        let claim = panel
            .claim
            .as_ref()
            .map(|claim| PanelContent::Words(claim.says.clone()));
        Ok(PanelData {
            ours: if ours.is_empty() {
                PanelContent::Words("Not measured: no cell has the labels of `where`.".to_owned())
            } else {
                measured
            },
            published: (!theirs.is_empty()).then_some(published).or(claim),
            checks,
        })
    }
}

fn table(panel: &PanelSpec, subjects: &[&Subject<'_>]) -> Sheet {
    let names = panel.columns.iter().map(|metric| match metric {
        Metric::Trace(label) => format!("{label} (µs)"),
        _ => metric.title(),
    });
    let number = |metric: &Metric, value: f64| {
        significant(if matches!(metric, Metric::Trace(_)) {
            value * 1e3
        } else {
            value
        })
    };
    let mut sheet = Sheet::new(["cell".to_owned()].into_iter().chain(names));
    for subject in subjects {
        let mut name = subject.name(&[&panel.series[..], &panel.by].concat());
        let values: Vec<_> = panel
            .columns
            .iter()
            .map(|metric| Some(number(metric, subject.value(metric)?.median)))
            .collect();
        if values.iter().all(Option::is_none) {
            name = format!("{name}: {}", subject.gap());
        }
        sheet.push(
            [name].into_iter().chain(
                values
                    .into_iter()
                    .map(|value| value.unwrap_or_else(|| "–".to_owned())),
            ),
        );
    }
    sheet
}
