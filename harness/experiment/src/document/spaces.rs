//! Detects characters that look like a space but are not whitespace in YAML. Text that was copied from a web page often
//! has them.

use super::SourceSpan;
use crate::diagnostic::Diagnostic;

/// Finds the first such character where YAML expects a space. Call it only for a file that has other errors, which do
/// not reveal this cause, because the character may be intended in a multi-line string.
pub(crate) fn false_space(text: &str) -> Option<Diagnostic> {
    let mut start = 0;
    text.split_inclusive('\n').find_map(|line| {
        let line_start = start;
        start += line.len();
        let (at, found) = in_line(line)?;
        let span = SourceSpan {
            start: at,
            end: at + found.len_utf8(),
        };
        let message = format!("this looks like a space, but is U+{:04X}", u32::from(found));
        let help = "replace it, and others like it, by an ordinary space";
        Some(Diagnostic::new(span.shifted(line_start), message).help(help))
    })
}

fn in_line(line: &str) -> Option<(usize, char)> {
    let unquoted = line.split(['#', '"', '\'']).next()?;
    let mut before = None;
    for (at, character) in unquoted.char_indices().filter(|(_, c)| *c != ' ') {
        let is_false = !character.is_ascii() && character.is_whitespace();
        if is_false && matches!(before, None | Some(':' | '-' | ',' | '{' | '[')) {
            return Some((at, character));
        }
        before = Some(character);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_lookalikes_only_where_a_space_is_expected() {
        let at = |text| false_space(text).map(|problem| problem.span.start);
        assert_eq!(at("a: 1\nb:\u{a0}2"), Some(7));
        assert_eq!(at("a:\n \u{a0}b: 2"), Some(4));
        assert_eq!(at("-\u{202f}a"), Some(1));
        assert_eq!(at("a: [1,\u{3000}2]"), Some(6));
        assert_eq!(at("a: 5\u{a0}% # b:\u{a0}\nc: 'd:\u{a0}e'"), None);
    }
}
