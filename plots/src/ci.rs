//! What continuous integration shows: `junit.xml` and `summary.md`.

use std::path::Path;

use results::sheet::{Sheet, markdown_text};
use results::stats::BoundVerdict;
use results::{Assertion, ResultsError, replace_file};

use crate::svg::escape;

/// Of a table in Markdown. GitHub takes 1 MiB as the summary of a step.
const MOST_ROWS: usize = 300;

/// A run or a comparison.
pub(crate) struct CiSummary<'a> {
    pub(crate) name: &'a str,
    pub(crate) assertions: &'a [Assertion],
    pub(crate) notes: &'a [String],
    pub(crate) table: &'a Sheet,
}

impl CiSummary<'_> {
    pub(crate) fn write(&self, dir: &Path) -> Result<(), ResultsError> {
        replace_file(&dir.join("junit.xml"), self.junit().as_bytes())?;
        replace_file(&dir.join("summary.md"), self.markdown().as_bytes())
    }

    /// What is undecided is an error: as skipped it would look like a pass. Some readers show the attribute `message` and
    /// others the content, so both have the reason. Some cannot do without `time`, although an assertion takes none.
    fn junit(&self) -> String {
        let cases = self.assertions.iter().map(|one| {
            let [cell, name, found] = [&one.cell, &one.name, &one.found].map(|text| escape(text));
            let content = match one.verdict {
                BoundVerdict::Inside => format!("<system-out>{found}</system-out>"),
                BoundVerdict::Inconclusive => {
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
                .filter(|one| one.verdict == verdict)
                .count()
        });
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites time=\"0\">\n\
             <testsuite name=\"{}\" tests=\"{}\" failures=\"{failures}\" errors=\"{errors}\" time=\"0\">\n{}</testsuite>\n</testsuites>\n",
            escape(self.name),
            self.assertions.len(),
            cases.collect::<String>()
        )
    }

    fn markdown(&self) -> String {
        let mut parts = vec![format!(
            "## {}: {}\n",
            markdown_text(self.name),
            Assertion::overall(self.assertions).outcome()
        )];
        parts.extend(
            self.notes
                .iter()
                .map(|note| format!("{}\n", markdown_text(note))),
        );
        let mut unmet = Sheet::new(["verdict", "cell", "expected", "found"]);
        for verdict in [BoundVerdict::Outside, BoundVerdict::Inconclusive] {
            for one in self.assertions.iter().filter(|one| one.verdict == verdict) {
                unmet.push([verdict.outcome(), &one.cell, &one.name, &one.found]);
            }
        }
        for mut sheet in [unmet, self.table.clone()]
            .into_iter()
            .filter(|sheet| !sheet.rows.is_empty())
        {
            if sheet.rows.len() > MOST_ROWS {
                let more = sheet.rows.split_off(MOST_ROWS).len();
                sheet.push([format!("{more} more in the report")]);
            }
            parts.push(sheet.markdown());
        }
        parts.join("\n")
    }
}
