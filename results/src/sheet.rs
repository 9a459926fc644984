//! Rows of text under a heading, for terminals, spreadsheets and Markdown.

/// A table of text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sheet {
    /// The names of the columns.
    pub head: Vec<String>,
    /// Each as long as the head.
    pub rows: Vec<Vec<String>>,
}

impl Sheet {
    /// Without rows.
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

    /// The head and the rows.
    pub fn lines(&self) -> impl Iterator<Item = &Vec<String>> {
        [&self.head].into_iter().chain(&self.rows)
    }

    /// As a CSV file.
    pub fn csv(&self) -> Vec<u8> {
        let mut csv = csv::Writer::from_writer(Vec::new());
        let in_memory = "lines of equal length are written to memory";
        for line in self.lines() {
            csv.write_record(line).expect(in_memory);
        }
        csv.into_inner().expect(in_memory)
    }

    /// With its columns lined up.
    pub fn text(&self) -> String {
        aligned(&self.lines().cloned().collect::<Vec<_>>())
    }

    /// As a table of GitHub's Markdown.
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

/// Lines up columns, two spaces apart.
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
        let padded = row
            .iter()
            .zip(&widths)
            .map(|(cell, width)| cell.clone() + &" ".repeat(width - cell.chars().count()));
        text.push_str(padded.collect::<Vec<_>>().join("  ").trim_end());
        text.push('\n');
    }
    text
}

/// Text that stays text, on one line.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_stays_one_field_of_text() {
        let mut sheet = Sheet::new(["a", "b"]);
        sheet.push(["<i>|\n[x](y),"]);
        assert_eq!(
            sheet.markdown(),
            "| a | b |\n|---|---|\n| \\<i\\>\\| \\[x\\](y), |  |\n"
        );
        assert_eq!(sheet.csv(), b"a,b\n\"<i>|\n[x](y),\",\n");
    }
}
