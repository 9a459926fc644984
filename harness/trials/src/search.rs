//! Searches for a load or a severity. The next point and the conclusion depend only on the points so far, so a resumed
//! run takes the same path.

mod load;
mod severity;

use std::num::NonZeroU32;

use experiment::{Cell, Phases};
use results::table::thousands;
use results::{Search, SearchPoint};
use vocab::ids::CellId;
use vocab::units::Rate;
use workloads::{LoadGoal, LoadLevel, Workload};

/// A search ends after this many trials, however wide its interval still is.
pub const MAX_POINTS: usize = 16;

/// The subject of a search, and all settings that its trials depend on. Cells with equal plans share the search.
#[derive(Debug, Clone, PartialEq)]
pub struct SearchPlan {
    subject: SearchSubject,
    cell: Cell,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum SearchSubject {
    Load(LoadGoal),
    /// The severity of the fault with this index.
    Severity(usize),
}

impl SearchPlan {
    /// Plans the search for the load of a cell, if that is not given.
    pub fn of_load(cell: &Cell) -> Option<SearchPlan> {
        let is_given = matches!(cell.workload.load, Some(LoadLevel::Rate(_)));
        let mut plan = SearchPlan::new(
            SearchSubject::Load(cell.workload.find.filter(|_| !is_given)?),
            cell,
        );
        plan.cell.faults.clear();
        plan.cell.phases = Phases {
            fault: None,
            recovery: None,
            ..plan.cell.phases
        };
        plan.cell.workload.load = None;
        plan.cell.workload.rate_changes.clear();
        Some(plan)
    }

    /// Plans the search for the severity of a fault of a cell, if one asks for it.
    pub fn of_severity(cell: &Cell) -> Option<SearchPlan> {
        let fault = cell.faults.iter().position(|fault| fault.find.is_some())?;
        Some(SearchPlan::new(SearchSubject::Severity(fault), cell))
    }

    fn new(subject: SearchSubject, cell: &Cell) -> SearchPlan {
        let mut cell = Cell {
            id: CellId::new(""),
            settings: Vec::new(),
            dead_reference: None,
            must_catch_up: false,
            control: None,
            ..cell.clone()
        };
        // Histories are not recorded, because those of search points do not affect the verdict.
        cell.workload.sample_keys = 0;
        SearchPlan { subject, cell }
    }

    /// Returns `load` or `severity`.
    pub fn kind(&self) -> &'static str {
        match self.subject {
            SearchSubject::Load(_) => "load",
            SearchSubject::Severity(_) => "severity",
        }
    }

    /// The phases of each trial of the search.
    pub fn phases(&self) -> &Phases {
        &self.cell.phases
    }

    /// Returns the next point's value, its description and the cell to measure, or `None` if the search is finished.
    pub fn next(&self, points: &[SearchPoint]) -> Option<(f64, String, Cell)> {
        let mut cell = (points.len() < MAX_POINTS).then(|| self.cell.clone())?;
        let (at, setting) = match self.subject {
            SearchSubject::Load(goal) => {
                let at = load::next(goal, points)?;
                cell.workload = loaded(&cell.workload, goal, at);
                match cell.workload.is_open() {
                    true => (at, format!("{}/s", thousands(at))),
                    false if at == 1.0 => (at, "1 client".to_owned()),
                    false => (at, format!("{} clients", cell.workload.clients)),
                }
            }
            SearchSubject::Severity(place) => {
                let fault = &mut cell.faults[place];
                let setting = |at| {
                    Some(
                        fault
                            .severity(at)?
                            .to_string()
                            .split_once(' ')?
                            .1
                            .to_owned(),
                    )
                };
                // With integer severities, a new point may round to one that was already measured.
                let is_new = |at: &f64| {
                    setting(*at).is_some_and(|new| points.iter().all(|point| point.setting != new))
                };
                let at = severity::candidates(points).find(is_new)?;
                let setting = setting(at)?;
                (fault.kind, fault.find) = (fault.severity(at)?, None);
                (at, setting)
            }
        };
        cell.id = CellId::new(&format!("{:02}-{setting}", points.len() + 1));
        Some((at, setting, cell))
    }

    /// Derives the answers of the search from its measured points.
    pub fn conclude(&self, cell: CellId, points: Vec<SearchPoint>) -> Search {
        let (fault, answers) = match self.subject {
            SearchSubject::Load(goal) => {
                let mut answer = load::answer(goal, &points);
                answer.limit = load::own_limit(goal, self.cell.workload.clients, &points, &answer);
                (None, vec![answer])
            }
            SearchSubject::Severity(place) => {
                let fault = &self.cell.faults[place];
                (
                    Some(format!("{} on {}", fault.kind.name(), fault.on)),
                    severity::answers(&points),
                )
            }
        };
        Search {
            cell,
            fault,
            points,
            answers,
        }
    }
}

/// Returns the load of a cell's trials, or `None` if it depends on a search that found nothing.
pub fn load_of_trials(workload: &Workload, found: Option<f64>) -> Option<Workload> {
    Some(match (workload.find, workload.load) {
        (None, _) => workload.clone(),
        (Some(_), Some(LoadLevel::Rate(rate))) => workload.at_rate(rate),
        (Some(goal), Some(LoadLevel::Share(share))) => {
            loaded(workload, goal, (found? * share.fraction()).round().max(1.0))
        }
        (Some(goal), None) => loaded(workload, goal, found?),
    })
}

fn loaded(workload: &Workload, goal: LoadGoal, at: f64) -> Workload {
    match goal.max_clients() {
        None if at != load::CLOSED_LOOP => workload.at_rate(Rate::whole(at)),
        _ => workload.with_clients(NonZeroU32::new(at as u32).unwrap_or(workload.clients)),
    }
}
