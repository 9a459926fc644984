/// A range of a source text, in bytes; empty where something is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct SourceSpan {
    /// First byte.
    pub start: usize,
    /// One past the last byte.
    pub end: usize,
}

impl SourceSpan {
    /// The whole of `text`.
    pub(crate) fn of(text: &str) -> SourceSpan {
        SourceSpan {
            start: 0,
            end: text.len(),
        }
    }

    /// Returns the span moved forward by `by` bytes.
    pub(crate) fn shifted(self, by: usize) -> SourceSpan {
        SourceSpan {
            start: self.start + by,
            end: self.end + by,
        }
    }
}

/// A text and the name it is shown by.
#[derive(Debug, Clone)]
pub struct Source {
    /// The path as the user wrote it.
    pub name: String,
    /// The text of the file, followed by the command-line overrides.
    text: String,
    /// The length of the file alone.
    file: usize,
}

impl Source {
    /// Pairs the text of a file with the name that diagnostics show for it.
    pub(crate) fn new(name: impl Into<String>, text: impl Into<String>) -> Source {
        let text = text.into();
        Source {
            name: name.into(),
            file: text.len(),
            text,
        }
    }

    /// The text of the file.
    pub fn text(&self) -> &str {
        &self.text[..self.file]
    }

    /// Appends an option of the command line, so that diagnostics can point into it. Returns where it starts.
    pub(crate) fn add_option(&mut self, option: &str) -> usize {
        self.text.push('\n');
        self.text.push_str(option);
        self.text.len() - option.len()
    }

    /// Returns whether `offset` is in an option of the command line.
    pub(crate) fn is_option(&self, offset: usize) -> bool {
        offset > self.file
    }

    /// Returns the one-based line and column. Columns count characters.
    pub fn line_and_column(&self, offset: usize) -> (usize, usize) {
        let offset = self.boundary(offset);
        let start = self.line_start(offset);
        let line = self.text[..start].matches('\n').count() + 1;
        (line, self.text[start..offset].chars().count() + 1)
    }

    /// The text of the line that holds `offset`, and where in the text it starts.
    pub fn line_at(&self, offset: usize) -> (&str, usize) {
        let start = self.line_start(self.boundary(offset));
        let line = self.text[start..].lines().next().unwrap_or_default();
        (line, start)
    }

    fn line_start(&self, offset: usize) -> usize {
        self.text[..offset]
            .rfind('\n')
            .map_or(0, |newline| newline + 1)
    }

    /// The nearest offset at or before `offset` that is inside the text and between two characters.
    fn boundary(&self, offset: usize) -> usize {
        self.text.floor_char_boundary(offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_count_characters() {
        let source = Source::new("x", "a: 1\nß: é5\n");
        assert_eq!(source.line_and_column(0), (1, 1));
        assert_eq!(source.line_and_column(3), (1, 4));
        let five = source.text.find('5').unwrap();
        assert_eq!(source.line_and_column(five), (2, 5));
        assert_eq!(source.line_at(five).0, "ß: é5");
        assert_eq!(source.line_and_column(9999), (3, 1));
    }
}
