//! Parses numbers whose format depends on the locale.

use crate::program::spec::DecimalMark;

/// Parses a number without digit grouping, in which a comma can only be the decimal mark. Returns `None` for `nan` and for
/// anything else that is not a finite, non-negative number.
pub(super) fn ungrouped(text: &str) -> Option<f64> {
    let number: f64 = text.trim().replace(',', ".").parse().ok()?;
    (number.is_finite() && number >= 0.0).then_some(number)
}

/// The ungrouped number that follows `label` in a line.
pub(super) fn after(line: &str, label: &str) -> Option<f64> {
    let word = line.split_once(label)?.1.split_whitespace().next()?;
    ungrouped(word.trim_end_matches(','))
}

/// The ungrouped number that comes before `label` in a line.
pub(super) fn before(line: &str, label: &str) -> Option<f64> {
    ungrouped(line.split_once(label)?.0.split_whitespace().next_back()?)
}

/// A number from an arbitrary program, in which commas and points may also be thousands separators.
#[derive(Debug, Clone, Copy)]
pub(super) struct PrintedNumber<'a>(&'a str);

impl<'a> PrintedNumber<'a> {
    pub(super) fn new(text: &'a str) -> PrintedNumber<'a> {
        // A class such as `[0-9.,]+` also takes the punctuation after a number.
        PrintedNumber(text.trim().trim_end_matches([',', '.']))
    }

    /// Returns the program's decimal mark, if this number determines it unambiguously.
    pub(super) fn decimal_mark(self) -> Option<DecimalMark> {
        let last = self.0.rfind([',', '.'])?;
        let (whole, fraction) = (&self.0[..last], &self.0[last + 1..]);
        let (mark, other) = match self.0.as_bytes()[last] {
            b',' => (DecimalMark::Comma, DecimalMark::Point),
            _ => (DecimalMark::Point, DecimalMark::Comma),
        };
        if whole.contains(mark.character()) {
            return Some(other);
        }
        let may_be_thousands = (1..=3).contains(&whole.len()) && !whole.starts_with('0');
        let may_be_group =
            fraction.len() == 3 && fraction.bytes().all(|byte| byte.is_ascii_digit());
        (!(may_be_thousands && may_be_group)).then_some(mark)
    }

    /// Returns whether the number has an ambiguous comma, as in `1,234`.
    pub(super) fn has_ambiguous_comma(self) -> bool {
        self.0.contains(',') && self.decimal_mark().is_none()
    }

    /// Parses the number, with `usual` as the decimal mark if it is ambiguous.
    pub(super) fn value(self, usual: DecimalMark) -> Option<f64> {
        let grouping = match self.decimal_mark().unwrap_or(usual) {
            DecimalMark::Point => ',',
            DecimalMark::Comma => '.',
        };
        ungrouped(&self.0.replace(grouping, ""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn infers_an_unambiguous_decimal_mark() {
        for (text, expected) in [
            ("197,00", 197.0),
            ("0,250", 0.25),
            ("1234,567", 1234.567),
            ("5,021.5", 5021.5),
            ("5.021,5", 5021.5),
            ("1,234,567", 1_234_567.0),
            ("1.234.567", 1_234_567.0),
            ("1.5e3", 1500.0),
            ("12,", 12.0),
        ] {
            for usual in [DecimalMark::Point, DecimalMark::Comma] {
                assert_eq!(
                    PrintedNumber::new(text).value(usual),
                    Some(expected),
                    "{text}"
                );
            }
            assert!(!PrintedNumber::new(text).has_ambiguous_comma(), "{text}");
        }
        for text in ["-nan", "inf", "-1", "1.2k", ""] {
            assert_eq!(
                PrintedNumber::new(text).value(DecimalMark::Point),
                None,
                "{text}"
            );
        }
    }

    #[test]
    fn three_digits_after_a_mark_can_be_read_in_two_ways() {
        let written = PrintedNumber::new("1,234");
        assert!(written.has_ambiguous_comma());
        assert_eq!(written.value(DecimalMark::Point), Some(1234.0));
        assert_eq!(written.value(DecimalMark::Comma), Some(1.234));
    }
}
