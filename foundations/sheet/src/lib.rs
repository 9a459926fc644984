//! Rows of text under a heading, for terminals, spreadsheets and Markdown.

mod columns;
mod format;

pub use columns::{Columns, milliseconds, number, or_empty};
pub use format::{about, thousands};

/// A table of text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sheet {
    /// The names of the columns.
    pub head: Vec<String>,
    /// The rows, each with one field for every column.
    pub rows: Vec<Vec<String>>,
}

impl Sheet {
    /// Creates an empty table with these column headings.
    pub fn new(head: impl IntoIterator<Item = impl Into<String>>) -> Sheet {
        Sheet {
            head: head.into_iter().map(Into::into).collect(),
            rows: Vec::new(),
        }
    }

    /// Adds a row; fields that it lacks are empty.
    pub fn push(&mut self, row: impl IntoIterator<Item = impl Into<String>>) {
        let mut row: Vec<String> = row.into_iter().map(Into::into).collect();
        row.resize(self.head.len(), String::new());
        self.rows.push(row);
    }

    /// Removes the columns in which every field is one of `blank`.
    pub fn remove_blank_columns(&mut self, blank: &[&str]) {
        for column in (0..self.head.len()).rev() {
            if self
                .rows
                .iter()
                .all(|row| blank.contains(&row[column].as_str()))
            {
                for line in self.rows.iter_mut().chain([&mut self.head]) {
                    line.remove(column);
                }
            }
        }
    }

    /// The head and the rows.
    pub fn lines(&self) -> impl Iterator<Item = &Vec<String>> {
        [&self.head].into_iter().chain(&self.rows)
    }

    /// Renders the sheet as CSV, escaping fields that a spreadsheet would evaluate as formulas.
    pub fn csv(&self) -> Vec<u8> {
        let mut csv = csv::Writer::from_writer(Vec::new());
        let in_memory = "lines of equal length are written to memory";
        for line in self.lines() {
            csv.write_record(line.iter().map(|field| spreadsheet_text(field)))
                .expect(in_memory);
        }
        csv.into_inner().expect(in_memory)
    }

    /// Renders the sheet as plain text with aligned columns.
    pub fn text(&self) -> String {
        aligned(&self.lines().cloned().collect::<Vec<_>>())
    }

    /// Renders the sheet as a table of GitHub's Markdown.
    pub fn markdown(&self) -> String {
        let line = |fields: &Vec<String>| {
            let fields: Vec<_> = fields.iter().map(|field| markdown_text(field)).collect();
            format!("| {} |\n", fields.join(" | "))
        };
        let rows: String = self.rows.iter().map(line).collect();
        format!(
            "{}{}|\n{rows}",
            line(&self.head),
            "|---".repeat(self.head.len())
        )
    }
}

/// Lines up columns, two spaces apart. Control characters become spaces, so that a row stays one line.
pub fn aligned(rows: &[Vec<String>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |column| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(|cell: &String| cell.chars().count())
            .max()
    };
    let widths: Vec<usize> = (0..columns).filter_map(width).collect();
    let mut text = String::new();
    for row in rows {
        let padded = row.iter().zip(&widths).map(|(cell, width)| {
            cell.replace(char::is_control, " ") + &" ".repeat(width - cell.chars().count())
        });
        text.push_str(padded.collect::<Vec<_>>().join("  ").trim_end());
        text.push('\n');
    }
    text
}

/// Escapes a CSV field for spreadsheets. Control characters other than newlines become spaces, and text that looks like
/// a formula is prefixed with an apostrophe.
pub fn spreadsheet_text(text: &str) -> String {
    let text = text.replace(|c: char| c.is_control() && c != '\n', " ");
    let mut safe = String::from(if is_formula(&text) { "'" } else { "" });
    for (index, part) in text.split(';').enumerate() {
        if index > 0 {
            // In many locales, spreadsheets begin a new cell at a semicolon.
            let begins_formula = part.starts_with(FORMULA_SIGNS) && is_formula(part);
            safe.push_str(if begins_formula { "; " } else { ";" });
        }
        safe.push_str(part);
    }
    safe
}

/// Removes the apostrophe that [`spreadsheet_text`] has added.
pub fn from_spreadsheet(field: &str) -> &str {
    let text = field.strip_prefix('\'');
    text.filter(|text| is_formula(text)).unwrap_or(field)
}

/// The characters that can start a formula.
const FORMULA_SIGNS: [char; 4] = ['=', '+', '-', '@'];

/// Whether a spreadsheet would evaluate `text`. Signed numbers and lone signs are not formulas.
fn is_formula(text: &str) -> bool {
    let text = text.trim();
    let is_number = text.trim_end_matches('%').parse::<f64>().is_ok();
    text.starts_with(FORMULA_SIGNS) && text.len() > 1 && !is_number
}

/// Escapes Markdown syntax, and replaces control characters with spaces so that the text stays on one line.
pub fn markdown_text(text: &str) -> String {
    let mut safe = String::new();
    for c in text.chars() {
        if r"\`*_[]<>|&~$#@".contains(c) {
            safe.push('\\');
        }
        safe.push(if c.is_control() { ' ' } else { c });
    }
    safe
}

/// Wraps `markdown` in a collapsed section with the plain-text `title`.
pub fn folded(title: &str, markdown: &str) -> String {
    // Markdown's escapes mean nothing inside a line of HTML.
    let title = title
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace(char::is_control, " ");
    format!(
        "<details><summary>{title}</summary>\n\n{}\n\n</details>\n",
        markdown.trim_end()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_fields_in_markdown_and_csv() {
        let mut sheet = Sheet::new(["a", "b"]);
        sheet.push(["<i>|\n[x](y),"]);
        assert_eq!(
            sheet.markdown(),
            "| a | b |\n|---|---|\n| \\<i\\>\\| \\[x\\](y), |  |\n"
        );
        assert_eq!(sheet.csv(), b"a,b\n\"<i>|\n[x](y),\",\n");
    }

    #[test]
    fn escapes_formulas_but_not_numbers_or_text() {
        for formula in ["=1+1", "+3+3", "-2+3", "@SUM(1)", " =A1"] {
            let field = spreadsheet_text(formula);
            assert_eq!(field, format!("'{formula}"));
            assert_eq!(from_spreadsheet(&field), formula);
        }
        for harmless in ["-0.500", "+5%", "-inf", "-", "", "a=1", "'quoted'", "a;-1"] {
            assert_eq!(spreadsheet_text(harmless), harmless);
            assert_eq!(from_spreadsheet(harmless), harmless);
        }
        let mut sheet = Sheet::new(["=a", "b"]);
        sheet.push(["\t=1\x1b[31m", "x;=1+1"]);
        assert_eq!(sheet.csv(), b"'=a,b\n' =1 [31m,x; =1+1\n");
        assert_eq!(sheet.text(), "=a        b\n =1 [31m  x;=1+1\n");
    }
}
