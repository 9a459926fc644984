use std::fmt;

use super::{Bytes, short, split_number, string_unit};

/// Operations per second; above zero.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub struct Rate(f64);

impl Rate {
    /// Creates a rate from operations per second, rounded down to a whole number of at least one.
    pub fn whole(per_second: f64) -> Rate {
        Rate(per_second.floor().max(1.0))
    }

    /// Operations in a second.
    pub fn per_second(self) -> f64 {
        self.0
    }

    /// Divides the rate into equal parts.
    ///
    /// # Panics
    /// Panics if `parts` is zero.
    #[must_use]
    pub fn divided_by(self, parts: u32) -> Rate {
        assert!(parts > 0, "a rate has at least one part");
        Rate(self.0 / f64::from(parts))
    }

    fn parse(text: &str) -> Option<Rate> {
        let (number, unit) = split_number(text)?;
        (unit == "/s" && number > 0.0).then_some(Rate(number))
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/s", short(self.0))
    }
}

string_unit!(
    Rate,
    "a positive rate, such as 5000/s",
    r"^\s*[0-9.]+\s*/s\s*$",
    ["5000/s"]
);

/// Bytes per second; above zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ByteRate(Bytes);

impl ByteRate {
    /// Bytes in a second.
    pub fn per_second(self) -> Bytes {
        self.0
    }

    fn parse(text: &str) -> Option<ByteRate> {
        let text = text.trim();
        let bytes = match text.strip_suffix("bit/s") {
            Some(amount) => Bytes(Bytes::parse(&format!("{amount}B"))?.0 / 8),
            None => Bytes::parse(text.strip_suffix("/s")?)?,
        };
        (bytes.0 > 0).then_some(ByteRate(bytes))
    }
}

impl fmt::Display for ByteRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/s", self.0)
    }
}

string_unit!(
    ByteRate,
    "a positive number of bytes per second, such as 128KB/s or 10Mbit/s",
    r"^\s*[0-9.]+\s*([KkMmGg][iI]?)?([Bb]|bit)/s\s*$",
    ["128KB/s"]
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_round_trip() {
        assert_eq!("5000/s".parse::<Rate>().unwrap().to_string(), "5000/s");
        assert_eq!(
            "128KB/s".parse::<ByteRate>().unwrap().to_string(),
            "128KB/s"
        );
    }

    #[test]
    fn rejects_invalid_rates() {
        for text in ["5000", "0/s", "-1/s", "5/m"] {
            assert!(text.parse::<Rate>().is_err(), "{text}");
        }
        for text in ["128KB", "0B/s", "/s"] {
            assert!(text.parse::<ByteRate>().is_err(), "{text}");
        }
    }
}
