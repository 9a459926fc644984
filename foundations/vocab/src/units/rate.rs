use std::fmt;

use super::{Bytes, short, split_number, string_unit};

/// Removes "per second" from the end of a unit.
fn without_per_second(unit: &str) -> Option<&str> {
    ["/s", "/sec", "ps"]
        .into_iter()
        .find_map(|end| unit.strip_suffix(end))
}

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
        let unit = unit.to_lowercase();
        let is_rate = ["rps", "qps", "iops"].contains(&unit.as_str())
            || unit.split_once('/').is_some_and(|(what, time)| {
                ["", "ops", "req", "requests"].contains(&what) && ["s", "sec"].contains(&time)
            });
        (is_rate && number > 0.0).then_some(Rate(number))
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
    r"^\s*[0-9.]+\s*((ops|req|requests)?/s(ec)?|[rq]ps|[RQ]PS|iops|IOPS)\s*$",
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

    /// Returns a message if people and programs disagree on whether this rate is in bits or in bytes: `10Mb/s` is written for
    /// both, and `tc` reads `10mbps` as megabytes. Parsing accepts such rates, because stored runs may contain them.
    pub fn ambiguity(text: &str) -> Option<String> {
        let (number, unit) = split_number(text)?;
        let prefix = without_per_second(unit)?.strip_suffix('b')?;
        let is_ambiguous = text.parse::<ByteRate>().is_ok()
            && (unit.contains('/') || !prefix.starts_with(char::is_uppercase));
        let prefix = prefix.to_uppercase().replace('I', "i");
        is_ambiguous.then(|| {
            format!(
                "`{}` could mean bits or bytes; write `{number}{prefix}bit/s` or `{number}{prefix}B/s`",
                text.trim()
            )
        })
    }

    fn parse(text: &str) -> Option<ByteRate> {
        let text = text.trim();
        let amount = without_per_second(text);
        // `tc` leaves out "per second" after bits.
        let bits = ["bit", "bits"]
            .into_iter()
            .find_map(|word| amount.unwrap_or(text).strip_suffix(word))
            .or(text.strip_suffix("bps"));
        let bytes = match bits {
            Some(bits) => Bytes(Bytes::parse(&format!("{bits}B"))?.0 / 8),
            None => Bytes::parse(amount?)?,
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
    r"^\s*[0-9.]+\s*(([KkMmGg][iI]?)?(B(/s|/sec|ps)|bits?(/s|/sec)?)|[KMG]i?bps|([KMG]i|bytes?)/s)\s*$",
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
    fn other_spellings_mean_the_same() {
        for text in ["200rps", "200 QPS", "200 req/s", "200 ops/sec"] {
            assert_eq!(text.parse::<Rate>().unwrap().to_string(), "200/s");
        }
        for text in ["8Mbps", "8Mbit/s", "8mbit", "8 Mbits/sec", "1MBps", "1MB/s"] {
            assert_eq!(text.parse::<ByteRate>().unwrap().to_string(), "1MB/s");
            assert_eq!(ByteRate::ambiguity(text), None);
        }
    }

    #[test]
    fn a_rate_that_could_be_in_bits_or_bytes_is_ambiguous() {
        for text in ["10Mb/s", "10mb/s", "10 mbps"] {
            let message = ByteRate::ambiguity(text).unwrap();
            assert!(message.ends_with("`10Mbit/s` or `10MB/s`"), "{message}");
        }
        assert_eq!(ByteRate::ambiguity("1 job/s"), None);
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
