//! CSV files of one kind of row.

use std::borrow::Cow;
use std::cell::Cell;
use std::path::Path;
use std::str::FromStr;

use csv::StringRecord;
use sheet::{Columns, from_spreadsheet, spreadsheet_text};

use super::line_file::LineFile;
use super::text_file::{Ending, read_lines};
use super::write_queue::WriteQueue;
use crate::error::ResultsError;

/// The fields of a row, looked up by column name. Columns may be in any order, and unknown ones are ignored.
pub(super) struct RowFields<'a> {
    header: &'a [&'a str],
    line: &'a StringRecord,
    decimals: &'a Decimals,
}

impl RowFields<'_> {
    /// Whether the file has this column.
    pub(super) fn has(&self, column: &str) -> bool {
        self.header.contains(&column)
    }

    /// The text in a column.
    pub(super) fn text(&self, column: &str) -> Result<&str, String> {
        self.header
            .iter()
            .position(|name| *name == column)
            .and_then(|index| self.line.get(index))
            .map(from_spreadsheet)
            .ok_or_else(|| {
                format!("there is no column `{column}`; columns are separated by commas, semicolons or tabs")
            })
    }

    /// Parses a required field.
    pub(super) fn value<T: FromStr>(&self, column: &str) -> Result<T, String> {
        self.optional(column)?
            .ok_or_else(|| format!("column `{column}` is empty"))
    }

    /// Parses a field that may be empty.
    pub(super) fn optional<T: FromStr>(&self, column: &str) -> Result<Option<T>, String> {
        let text = self.number(column)?;
        if text.is_empty() {
            return Ok(None);
        }
        text.parse().map(Some).map_err(|_| {
            let hint = number_hint(&text);
            format!("`{text}` is not valid in column `{column}`{hint}")
        })
    }

    /// Returns the text of a field, with a decimal comma replaced by a point.
    pub(super) fn number(&self, column: &str) -> Result<Cow<'_, str>, String> {
        let text = self.text(column)?;
        self.decimals
            .with_point(text)
            .map_err(|problem| format!("`{text}` in column `{column}`: {problem}"))
    }
}

/// Tracks a file's decimal separator. Spreadsheets write decimal commas in locales whose column separator is not a comma.
struct Decimals {
    may_be_commas: bool,
    seen: Cell<Option<char>>,
}

impl Decimals {
    fn with_point<'a>(&self, text: &'a str) -> Result<Cow<'a, str>, String> {
        let mark = text.chars().find(|c| matches!(c, ',' | '.'));
        let Some(mark) = mark.filter(|_| self.may_be_commas && is_number(text)) else {
            return Ok(text.into());
        };
        if self
            .seen
            .replace(Some(mark))
            .is_some_and(|seen| seen != mark)
        {
            // One of the two marks must be a thousands separator.
            return Err(
                "some numbers of this file have points and others commas; save it again without thousands separators"
                    .to_owned(),
            );
        }
        Ok(text.replace(',', ".").into())
    }
}

/// A CSV file that grows by rows.
pub(super) struct RowFile<R> {
    file: LineFile,
    columns: Columns<R>,
}

impl<R> RowFile<R> {
    pub(super) fn create(
        path: &Path,
        columns: Columns<R>,
        queue: &WriteQueue,
    ) -> Result<RowFile<R>, ResultsError> {
        let mut file = LineFile::create(path, queue);
        write_line(&mut file, columns.names())?;
        file.flush();
        Ok(RowFile { file, columns })
    }

    pub(super) fn push(&mut self, row: &R) -> Result<(), ResultsError> {
        write_line(&mut self.file, self.columns.fields(row))
    }

    pub(super) fn flush(&mut self) {
        self.file.flush();
    }

    pub(super) fn sync(&mut self) {
        self.file.sync();
    }
}

fn write_line(
    file: &mut LineFile,
    fields: impl Iterator<Item = impl AsRef<str>>,
) -> Result<(), ResultsError> {
    file.write(|out| {
        let mut csv = csv::WriterBuilder::new()
            .buffer_capacity(1 << 10)
            .from_writer(out);
        // A newline within a field would make a truncated last row hard to detect.
        csv.write_record(fields.map(|field| spreadsheet_text(&one_line(field.as_ref()))))?;
        csv.flush()
    })
}

/// Parses every complete row of a CSV file with `read`.
pub(super) fn read_rows<R>(
    path: &Path,
    ending: Ending,
    read: impl Fn(&RowFields<'_>) -> Result<R, String>,
) -> Result<Vec<R>, ResultsError> {
    let bytes = read_lines(path, ending)?;
    let separator = separator(&bytes);
    let decimals = Decimals {
        may_be_commas: separator != b',',
        seen: Cell::new(None),
    };
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(separator)
        .from_reader(bytes.as_slice());
    let malformed = |error: csv::Error| {
        let line = error.position().map(csv::Position::line);
        ResultsError::malformed(path, line, &error)
    };
    let header = reader.headers().map_err(malformed)?.clone();
    let header: Vec<&str> = header.iter().collect();
    reader
        .records()
        // Spreadsheets save rows that were emptied.
        .filter(|line| !line.as_ref().is_ok_and(|line| line.as_slice().is_empty()))
        .map(|line| {
            let line = line.map_err(malformed)?;
            read(&RowFields {
                header: &header,
                line: &line,
                decimals: &decimals,
            })
            .map_err(|message| {
                let number = line.position().map(csv::Position::line);
                ResultsError::malformed(path, number, &message)
            })
        })
        .collect()
}

/// Detects the column separator, which a spreadsheet may have changed to that of its locale. No column name contains a separator.
fn separator(file: &[u8]) -> u8 {
    let mut lines = file.split(|byte| *byte == b'\n');
    let header = lines.find(|line| !line.is_empty()).unwrap_or_default();
    let others = [b';', b'\t'].into_iter();
    let mut found = others.filter(|separator| header.contains(separator));
    found.next().unwrap_or(b',')
}

/// Returns a hint for an unparsable number that a spreadsheet seems to have reformatted, or an empty string.
pub(super) fn number_hint(number: &str) -> &'static str {
    let is_short = |(digits, power): (&str, &str)| is_number(digits) && !power.is_empty();
    if number.contains(',') && is_number(number) {
        // `1,500` may be one and a half or fifteen hundred, depending on who saved it.
        ": it has a comma; save the file again with decimal points and without thousands separators"
    } else if number.split_once(['E', 'e']).is_some_and(is_short) {
        ": a spreadsheet has shortened it; save the file again with all digits of its numbers"
    } else {
        ""
    }
}

fn is_number(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_digit())
        && text
            .chars()
            .all(|c| c.is_ascii_digit() || matches!(c, ',' | '.' | '-'))
}

fn one_line(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}
