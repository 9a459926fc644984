use std::fmt;

use node::facts::Facts;
use results::stats::BoundVerdict;
use vocab::units::Span;

use super::CaseResult;
use super::bystander::{self, BystanderResult, TOLERANCES};
use super::line::Judgement;

const COLUMNS: [&str; 7] = [
    "fault",
    "beside",
    "quantity",
    "asked",
    "got",
    "tolerance",
    "judgement",
];

const BYSTANDER_COLUMNS: [&str; 5] = ["fault", "beside", "throughput", "p99", "judgement"];

/// The results of all cases, and the conditions of the measurement.
#[derive(Debug)]
pub struct Fidelity {
    pub(super) lines: Vec<CaseResult>,
    pub(super) bystanders: Vec<BystanderResult>,
    /// The number of cases in a complete measurement.
    planned: usize,
    conditions: String,
}

impl Fidelity {
    pub(super) fn new(facts: &Facts, hold: Span, planned: usize) -> Fidelity {
        Fidelity {
            lines: Vec::new(),
            bystanders: Vec::new(),
            planned,
            conditions: format!(
                "{} CPUs ({}), kernel {}, {}; each held for {hold} or longer",
                facts.cpus,
                facts.processor,
                facts.kernel,
                facts.cgroups.mode()
            ),
        }
    }

    /// Returns whether the measurement was interrupted.
    pub fn is_partial(&self) -> bool {
        self.measured() < self.planned
    }

    fn measured(&self) -> usize {
        self.lines.len() + self.bystanders.len()
    }

    /// The lines as CSV.
    pub fn csv(&self) -> String {
        let mut csv = csv::Writer::from_writer(Vec::new());
        let in_memory = "lines of equal length are written to memory";
        csv.write_record([
            "fault",
            "beside",
            "quantity",
            "unit",
            "asked",
            "got",
            "draws",
            "tolerance",
            "judgement",
            "reason",
            "load_average",
        ])
        .expect(in_memory);
        for line in &self.lines {
            let (got, draws) = match &line.got {
                Ok(got) => (format!("{:.3}", got.value), got.draws.to_string()),
                Err(_) => (String::new(), String::new()),
            };
            let load = line.load.map(|load| format!("{load:.2}"));
            let probe = line.case.measure.probe();
            csv.write_record([
                line.case.fault,
                &line.case.beside.to_string(),
                probe.name(),
                probe.unit(),
                &format!("{:.3}", line.case.asked),
                &got,
                &draws,
                &line.case.tolerance().to_string(),
                &line.judgement().to_string(),
                &results::sheet::spreadsheet_text(&line.reason()),
                &load.unwrap_or_default(),
            ])
            .expect(in_memory);
        }
        for result in &self.bystanders {
            let ratios = result.ratios.as_ref().copied().unwrap_or_default();
            for (ratio, (name, tolerance)) in ratios.into_iter().zip(TOLERANCES) {
                let verdict = result
                    .verdict()
                    .map(|_| bystander::verdict(ratio, tolerance));
                let interval = ratio.and_then(|ratio| ratio.interval);
                let interval =
                    interval.map(|(low, high)| format!("the interval is {low:.3} to {high:.3}"));
                let reason = result.ratios.as_ref().err().cloned().or(interval);
                csv.write_record([
                    result.fault,
                    &result.load.to_string(),
                    &format!("bystander_{name}"),
                    "x",
                    "1.000",
                    &ratio
                        .map(|ratio| format!("{:.3}", ratio.estimate))
                        .unwrap_or_default(),
                    &ratio
                        .map(|ratio| ratio.count.to_string())
                        .unwrap_or_default(),
                    &format!("± {:.0} %", 100.0 * tolerance),
                    bystander::in_words(verdict),
                    &results::sheet::spreadsheet_text(&reason.unwrap_or_default()),
                    "",
                ])
                .expect(in_memory);
            }
        }
        String::from_utf8(csv.into_inner().expect(in_memory)).expect("text was written")
    }
}

/// Writes a Markdown table, which also reads well on a terminal.
fn table<const N: usize>(
    f: &mut fmt::Formatter<'_>,
    columns: [&str; N],
    rows: &[[String; N]],
) -> fmt::Result {
    let widths: [usize; N] = std::array::from_fn(|column| {
        let cells = rows.iter().map(|row| row[column].chars().count());
        // The last column holds the reason, and needs no padding.
        let longest = cells.max().filter(|_| column + 1 < N).unwrap_or_default();
        longest.max(columns[column].len())
    });
    let mut row = |cells: [&str; N]| {
        for (cell, width) in cells.iter().zip(widths) {
            write!(f, "| {cell:<width$} ")?;
        }
        writeln!(f, "|")
    };
    row(columns)?;
    let rules = widths.map(|width| "-".repeat(width));
    row(rules.each_ref().map(String::as_str))?;
    rows.iter()
        .try_for_each(|cells| row(cells.each_ref().map(String::as_str)))
}

impl fmt::Display for Fidelity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        table(
            f,
            COLUMNS,
            &Vec::from_iter(self.lines.iter().map(CaseResult::cells)),
        )?;
        let counts = Judgement::ALL.map(|judgement| {
            let same = self
                .lines
                .iter()
                .filter(|line| line.judgement() == judgement);
            format!("{} {judgement}", same.count())
        });
        writeln!(f, "\n{}", self.conditions)?;
        f.write_str(&counts.join(", "))?;
        if !self.bystanders.is_empty() {
            let [throughput, p99] = TOLERANCES.map(|(_, share)| (100.0 * share).round());
            writeln!(
                f,
                "\n\nWith a fault on a spare node, a group should keep its throughput within {throughput} % and its p99 within {p99} %.\n"
            )?;
            let rows = Vec::from_iter(self.bystanders.iter().map(BystanderResult::cells));
            table(f, BYSTANDER_COLUMNS, &rows)?;
            let verdicts = [
                BoundVerdict::Inside,
                BoundVerdict::Outside,
                BoundVerdict::Undecided,
            ];
            let counts = verdicts.map(Some).into_iter().chain([None]).map(|verdict| {
                let same = self
                    .bystanders
                    .iter()
                    .filter(|result| result.verdict() == verdict);
                format!("{} {}", same.count(), bystander::in_words(verdict))
            });
            write!(f, "\n{}", Vec::from_iter(counts).join(", "))?;
        }
        if self.is_partial() {
            write!(
                f,
                "; interrupted, {} of {} measured",
                self.measured(),
                self.planned
            )?;
        }
        Ok(())
    }
}
