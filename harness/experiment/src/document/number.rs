use super::{Quoting, Scalar};

/// Above this, an `f64` cannot distinguish neighbouring whole numbers.
const MAX_EXACT_INTEGER: f64 = (1_u64 << 53) as f64;

/// The result of parsing a scalar as an integer. The versions of YAML differ in how they read numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WholeNumber {
    /// The text is not an integer.
    No,
    /// The text has an unambiguous value.
    Is(i128),
    /// The text has a leading zero, so it is octal in YAML 1.1 and decimal in YAML 1.2.
    Either(i128, i128),
}

impl Scalar {
    /// Parses an integer such as `64`, `"64"`, `1_000`, `0x40`, `0o100`, `1e3` or `64.0`.
    pub(crate) fn whole_number(&self) -> WholeNumber {
        let text = self.text.trim();
        let (negative, digits) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text.strip_prefix('+').unwrap_or(text)),
        };
        if !digits.starts_with(|c: char| c.is_ascii_digit()) {
            return WholeNumber::No;
        }
        let signed = |number: i128| if negative { -number } else { number };
        let digits = digits.replace('_', "");
        let radix = |prefix: &str, radix: u32| {
            let digits = digits.strip_prefix(prefix)?;
            i128::from_str_radix(digits, radix).ok()
        };
        let based = radix("0x", 16).or(radix("0o", 8)).or(radix("0b", 2));
        if let Some(number) = based {
            return WholeNumber::Is(signed(number));
        }
        match (digits.parse::<i128>(), radix("0", 8)) {
            (Ok(decimal), Some(octal)) if octal != decimal && self.style == Quoting::Plain => {
                WholeNumber::Either(signed(octal), signed(decimal))
            }
            (Ok(decimal), _) => WholeNumber::Is(signed(decimal)),
            _ => match digits.parse::<f64>() {
                Ok(number) if number.fract() == 0.0 && number < MAX_EXACT_INTEGER => {
                    WholeNumber::Is(signed(number as i128))
                }
                _ => WholeNumber::No,
            },
        }
    }

    /// Parses a Boolean of any YAML version, quoted or not.
    pub(crate) fn truth(&self) -> Option<bool> {
        match self.text.to_ascii_lowercase().as_str() {
            "true" | "yes" | "on" => Some(true),
            "false" | "no" | "off" => Some(false),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_read_however_they_are_written() {
        for (text, number) in [
            ("64", WholeNumber::Is(64)),
            ("+64", WholeNumber::Is(64)),
            ("-1", WholeNumber::Is(-1)),
            ("1_000", WholeNumber::Is(1000)),
            ("0x40", WholeNumber::Is(64)),
            ("0o100", WholeNumber::Is(64)),
            ("1e3", WholeNumber::Is(1000)),
            ("64.0", WholeNumber::Is(64)),
            ("0", WholeNumber::Is(0)),
            ("007", WholeNumber::Is(7)),
            ("08", WholeNumber::Is(8)),
            ("010", WholeNumber::Either(8, 10)),
            ("64.5", WholeNumber::No),
            ("1e300", WholeNumber::No),
            ("1:30", WholeNumber::No),
            ("5%", WholeNumber::No),
            ("_1", WholeNumber::No),
            ("", WholeNumber::No),
        ] {
            assert_eq!(Scalar::plain(text).whole_number(), number, "{text}");
        }
        assert_eq!(Scalar::quoted("010").whole_number(), WholeNumber::Is(10));
        assert_eq!(Scalar::plain("No").truth(), Some(false));
        assert_eq!(Scalar::plain("n").truth(), None);
    }
}
