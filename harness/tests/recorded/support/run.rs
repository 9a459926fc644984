//! A run, judged by the functions that `depbench report` calls. Figures take most of its time, so they are drawn only on request.

use results::stats::{BoundVerdict, Cause, CellAnalysis, Symptom};
use results::{Analysis, RunDir};
use trials::run::{RunReport, RunVerdict};

use super::{Records, snapshot};

const TABLES: [&str; 4] = ["summary.csv", "estimates.csv", "ratios.csv", "crashes.csv"];

pub(crate) struct Run {
    pub(crate) records: Records,
    pub(crate) verdict: RunVerdict,
    report: RunReport,
}

impl Run {
    pub(crate) fn judge(case: &'static str) -> Run {
        Run::of(Records::of(case))
    }

    pub(crate) fn of(records: Records) -> Run {
        let dir = RunDir::open(records.path()).unwrap();
        let report = RunReport::of(&dir).unwrap();
        // A test that fails shows what the program has answered.
        println!("{}", report.text_within(snapshot::COLUMNS));
        Run {
            verdict: report.judge(&dir).unwrap(),
            records,
            report,
        }
    }

    pub(crate) fn analysis(&self) -> &Analysis {
        &self.report.analysis
    }

    /// Returns the only cell.
    pub(crate) fn cell(&self) -> &CellAnalysis {
        assert_eq!(self.analysis().cells.len(), 1);
        &self.analysis().cells[0]
    }

    /// Returns the verdicts of the bounds in `expect`, in the order of the file.
    pub(crate) fn bounds(&self) -> Vec<BoundVerdict> {
        Vec::from_iter(self.cell().expectations.iter().map(|found| found.verdict))
    }

    /// Returns the ratio that was measured for the bound with this index.
    pub(crate) fn ratio(&self, bound: usize) -> f64 {
        self.cell().expectations[bound].ratio.unwrap().estimate
    }

    /// Returns the verdicts of the expectations with `never`, cell by cell.
    pub(crate) fn absences(&self) -> Vec<BoundVerdict> {
        let all = self.analysis().cells.iter().flat_map(|cell| &cell.absences);
        all.map(|found| found.verdict).collect()
    }

    pub(crate) fn causes(&self) -> Vec<Cause> {
        let causes = self.cell().diagnosis().unwrap().causes;
        causes.iter().map(|cause| cause.name).collect()
    }

    pub(crate) fn symptoms(&self) -> Vec<Symptom> {
        let symptoms = self.cell().diagnosis().unwrap().symptoms;
        symptoms.iter().map(|symptom| symptom.name).collect()
    }

    /// Compares the text for the terminal, `verdict.json` and the tables of the cells with their snapshots.
    pub(crate) fn assert_snapshots(&self) {
        let text = self.report.text_within(snapshot::COLUMNS);
        snapshot::assert_text(&self.records, "terminal", &text);
        let digest = self.report.digest(std::path::Path::new("run"));
        let screen = digest.text(Some(80), false);
        snapshot::assert_text(&self.records, "screen", &screen);
        if self.analysis().figures.is_empty() {
            // Only the matrix of several cells may extend beyond the screen.
            let rows = match self.analysis().cells.len() {
                0 | 1 => 1,
                _ => digest.table.rows.len(),
            };
            assert!(screen.lines().count() <= 21 + rows, "{screen}");
        }
        assert!(
            screen
                .lines()
                .all(|line| line.chars().count() <= 80 || line.starts_with("next:")),
            "{screen}"
        );
        snapshot::assert_files(&self.records, &["verdict.json"]);
        let path = self.records.path();
        results::write_tables(&RunDir::open(path).unwrap(), self.analysis()).unwrap();
        let tables = TABLES.iter().filter(|name| path.join(name).exists());
        let tables = tables.map(|name| format!("# {name}\n{}", self.records.read(name)));
        snapshot::assert_text(&self.records, "tables", &String::from_iter(tables));
    }

    /// Runs the whole of `depbench report`, and compares the documents that it writes with their snapshots.
    pub(crate) fn assert_documents(&self) {
        self.records.depbench(&["report", "."], 0);
        snapshot::assert_files(&self.records, &["summary.md", "junit.xml", "report.html"]);
    }
}
