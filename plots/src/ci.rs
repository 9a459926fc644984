//! Writes `junit.xml` and `summary.md` for CI systems.

use std::path::Path;

use results::sheet::{Sheet, folded, markdown_text};
use results::stats::BoundVerdict;
use results::{Assertion, ResultsError, replace_file};

use crate::svg::escape;

/// The row limit of a table in Markdown. GitHub limits a step summary to 1 MiB.
const MAX_ROWS: usize = 300;

/// A table with more rows is collapsed.
const MAX_UNFOLDED_ROWS: usize = 20;

/// The summary of a run, a comparison or an audit.
pub(crate) struct CiSummary<'a> {
    pub(crate) name: &'a str,
    /// The verdict in one word.
    pub(crate) outcome: &'a str,
    /// The result in a sentence.
    pub(crate) headline: &'a str,
    pub(crate) assertions: &'a [Assertion],
    /// The Markdown that precedes the tables.
    pub(crate) lead: String,
    pub(crate) table: &'a Sheet,
}

impl CiSummary<'_> {
    pub(crate) fn write(&self, dir: &Path) -> Result<(), ResultsError> {
        replace_file(&dir.join("junit.xml"), self.junit().as_bytes())?;
        replace_file(&dir.join("summary.md"), self.markdown().as_bytes())
    }

    /// Renders JUnit XML. An undecided assertion is an error, because a skipped test would look like a pass. Some tools
    /// show the attribute `message` and others the content, so both have the reason. Some tools require `time`, which
    /// is always zero.
    fn junit(&self) -> String {
        let cases = self.assertions.iter().map(|assertion| {
            let [cell, name, found] =
                [&assertion.cell, &assertion.name, &assertion.found].map(|text| escape(text));
            let content = match assertion.verdict {
                BoundVerdict::Inside => format!("<system-out>{found}</system-out>"),
                BoundVerdict::Undecided => {
                    format!("<error type=\"inconclusive\" message=\"{found}\">{found}</error>")
                }
                BoundVerdict::Outside => format!("<failure message=\"{found}\">{found}</failure>"),
            };
            format!(
                "<testcase classname=\"{cell}\" name=\"{name}\" time=\"0\">{content}</testcase>\n"
            )
        });
        let [_, errors, failures] = BoundVerdict::ALL.map(|verdict| {
            self.assertions
                .iter()
                .filter(|assertion| assertion.verdict == verdict)
                .count()
        });
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites time=\"0\">\n\
             <testsuite name=\"{}\" tests=\"{}\" failures=\"{failures}\" errors=\"{errors}\" time=\"0\">\n{}<system-out>{}</system-out>\n</testsuite>\n</testsuites>\n",
            escape(self.name),
            self.assertions.len(),
            cases.collect::<String>(),
            escape(self.headline)
        )
    }

    fn markdown(&self) -> String {
        let mut parts = vec![format!(
            "## {}: {}\n",
            markdown_text(self.name),
            self.outcome
        )];
        parts.push(format!("{}\n", self.lead.trim_end()));
        let mut unmet = Sheet::new(["verdict", "cell", "expected", "found"]);
        for verdict in [BoundVerdict::Outside, BoundVerdict::Undecided] {
            for assertion in self
                .assertions
                .iter()
                .filter(|assertion| assertion.verdict == verdict)
            {
                unmet.push([
                    verdict.outcome(),
                    &assertion.cell,
                    &assertion.name,
                    &assertion.found,
                ]);
            }
        }
        let tables = [
            ("What failed or is undecided", unmet),
            ("The numbers", self.table.clone()),
        ];
        for (title, sheet) in tables
            .into_iter()
            .filter(|(_, sheet)| !sheet.rows.is_empty())
        {
            let sheet = limited(sheet);
            parts.push(if sheet.rows.len() > MAX_UNFOLDED_ROWS {
                folded(title, &sheet.markdown())
            } else {
                sheet.markdown()
            });
        }
        parts.join("\n")
    }
}

/// Leaves out the rows that a summary has no room for.
pub(crate) fn limited(mut sheet: Sheet) -> Sheet {
    if sheet.rows.len() > MAX_ROWS {
        let more = sheet.rows.split_off(MAX_ROWS).len();
        sheet.push([format!("{more} more in the report")]);
    }
    sheet
}
