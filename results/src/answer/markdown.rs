//! The answer in GitHub's Markdown.

use sheet::{folded, markdown_text};
use verdict::BoundVerdict;

use super::{Answer, Paragraph};

/// The maximum number of lines in a list. GitHub limits a step summary to 1 MiB.
const MAX_LINES: usize = 300;

impl Answer {
    /// Renders the answer as Markdown, to follow a heading that states the verdict.
    pub fn markdown(&self) -> String {
        let paragraphs =
            |all: &[String]| Vec::from_iter(all.iter().map(|text| markdown_text(text)));
        let (mut why, mut passed) = (paragraphs(&self.reasons), Vec::new());
        if self.verdict == BoundVerdict::Inside {
            passed = std::mem::take(&mut why);
        }
        let details = limited(self.paragraphs.iter().map(paragraph));
        let cells = match &self.overview {
            Some(overview) => vec![
                markdown_text(&overview.heading),
                overview.sheet.markdown(),
                folded("Each cell in words", &details),
            ],
            None => vec![details],
        };
        let caveats = self.caveats.as_ref().map(|caveats| {
            let details = caveats
                .details
                .iter()
                .map(|text| format!("- {}\n", markdown_text(text)));
            folded(&caveats.line, &limited(details))
        });
        let estimates = self.estimates.iter().map(|table| {
            let text = table.sheet.markdown();
            folded(
                &table.heading,
                &limited(text.split_inclusive('\n').map(str::to_owned)),
            )
        });
        let parts = [
            why,
            paragraphs(&self.opening()),
            cells,
            passed,
            paragraphs(&self.advice),
            Vec::from_iter(caveats),
            Vec::from_iter(estimates),
        ]
        .concat();
        let parts = parts
            .iter()
            .map(|part| part.trim())
            .filter(|part| !part.is_empty());
        parts.map(|part| format!("{part}\n\n")).collect()
    }
}

fn paragraph(Paragraph { name, text, .. }: &Paragraph) -> String {
    if name.is_empty() {
        format!("\n{}\n", markdown_text(text))
    } else {
        format!("\n**{}:** {}\n", markdown_text(name), markdown_text(text))
    }
}

/// Joins the lines that a summary has room for, and counts the others.
pub(super) fn limited(mut lines: impl Iterator<Item = String>) -> String {
    let text: String = lines.by_ref().take(MAX_LINES).collect();
    match lines.count() {
        0 => text.trim_start().to_owned(),
        more => format!("{}\nThe report has {more} more.", text.trim_start()),
    }
}
