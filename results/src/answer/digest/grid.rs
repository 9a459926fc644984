//! Several systems under several faults, with a column for each system.

use evidence::Metric;
use records::Ops;
use sheet::Sheet;
use verdict::{Analysis, CellAnalysis};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::entries::{Entries, MEASURED, columns, has_absolute_bound, outcome, title};
use crate::answer::finding::has_fault_phase;
use crate::answer::names::systems_and_conditions;
use crate::answer::overview::MAX_ROWS;
use crate::answer::reasons::grouped;
use crate::answer::{field_names, is_of_system};

/// More ratios with their intervals do not fit into a line of 80 characters.
const MAX_SYSTEMS: usize = 3;

/// The conditions of a row, and the name and the cell of each system.
type Row<'a> = (String, Vec<(String, &'a CellAnalysis)>);

/// Returns a block of rows for each metric, or `None` if the cells form no small and complete grid.
pub(super) fn of(analysis: &Analysis, entries: &mut Entries) -> Option<Sheet> {
    let rows = rows(&analysis.cells)?;
    let systems = rows[0].1.iter().map(|(name, _)| name.as_str());
    let blanks = vec![String::new(); systems.len()];
    let mut sheet = Sheet::new([""].into_iter().chain(systems));
    let mut add = |name: &str, fields| sheet.push([vec![name.to_owned()], fields].concat());
    let mut varied = field_names(&analysis.cells).into_keys();
    let has_one_load = varied.all(|path| is_of_system(path) || path.starts_with("faults."));
    for (metric, phase) in columns(analysis) {
        add(&title(metric, phase), blanks.clone());
        if has_one_load && !metric.is_always_absolute() {
            let normal = (0..blanks.len()).map(|system| normal(&rows, system, metric));
            add("  no fault", normal.collect());
        }
        for (conditions, cells) in &rows {
            let fields = cells.iter().map(|(_, cell)| {
                let entry = entries.of(cell, metric, Ops::All, phase);
                if entry.ratio.is_empty() || has_absolute_bound(analysis, metric) {
                    (entry.with, String::new())
                } else {
                    (entry.ratio, entry.measured)
                }
            });
            let (own, measured): (Vec<_>, Vec<_>) = fields.unzip();
            add(&format!("  {conditions}"), own);
            if measured != blanks {
                add(&format!("    {MEASURED}"), measured);
            }
        }
    }
    if analysis.cells.iter().any(|cell| !outcome(cell).is_empty()) {
        add("verdict", blanks);
        for (conditions, cells) in &rows {
            let outcomes = cells.iter().map(|(_, cell)| outcome(cell).to_owned());
            add(&format!("  {conditions}"), outcomes.collect());
        }
    }
    Some(sheet)
}

fn rows(cells: &[CellAnalysis]) -> Option<Vec<Row<'_>>> {
    if cells.len() > MAX_ROWS || !cells.iter().all(has_fault_phase) {
        return None;
    }
    let named = systems_and_conditions(cells).into_iter().zip(cells);
    let rows = grouped(named.map(|((system, conditions), cell)| (conditions, (system, cell))));
    let systems = |(_, cells): &Row<'_>| Vec::from_iter(cells.iter().map(|(name, _)| name.clone()));
    let is_grid = rows.len() > 1
        && (2..=MAX_SYSTEMS).contains(&rows[0].1.len())
        && rows.iter().all(|row| systems(row) == systems(&rows[0]));
    is_grid.then_some(rows)
}

/// The median of a system's baselines.
fn normal(rows: &[Row<'_>], system: usize, metric: &Metric) -> String {
    let cells = rows.iter().map(|(_, cells)| cells[system].1);
    let values = cells.filter_map(|cell| cell.compared_value(metric, Ops::All, Phase::Baseline));
    MedianRange::of(values).map_or_else(String::new, |all| metric.show(all.median))
}
