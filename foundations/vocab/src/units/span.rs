use std::fmt;
use std::time::Duration;

use super::{short, split_number, string_unit};

const UNITS: [(&str, u64); 6] = [
    ("h", 3_600_000_000_000),
    ("m", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("ns", 1),
];

/// A duration of at most a year, with nanosecond resolution.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Span(Duration);

impl Span {
    /// A span of zero length.
    pub const ZERO: Span = Span(Duration::ZERO);

    /// Creates a span from whole seconds.
    pub const fn seconds(seconds: u64) -> Span {
        Span(Duration::from_secs(seconds))
    }

    /// Creates a span from whole milliseconds.
    pub const fn millis(millis: u64) -> Span {
        Span(Duration::from_millis(millis))
    }

    /// Converts the span to a `Duration`.
    pub const fn duration(self) -> Duration {
        self.0
    }

    /// The length in seconds, including the fraction.
    pub fn as_secs_f64(self) -> f64 {
        self.0.as_secs_f64()
    }

    fn parse(text: &str) -> Option<Span> {
        const YEAR: f64 = 366.0 * 24.0 * 3600.0 * 1e9;
        let (number, unit) = split_number(text)?;
        let unit = match unit {
            "hr" | "hour" | "hours" => "h",
            "min" | "mins" | "minute" | "minutes" => "m",
            "sec" | "secs" | "second" | "seconds" => "s",
            "msec" => "ms",
            // The micro sign and the Greek letter look the same.
            "\u{b5}s" | "\u{3bc}s" | "usec" => "us",
            other => other,
        };
        let (_, scale) = UNITS.iter().find(|(name, _)| *name == unit)?;
        let nanos = number * *scale as f64;
        (nanos <= YEAR).then(|| Span(Duration::from_nanos(nanos.round() as u64)))
    }
}

impl From<Duration> for Span {
    fn from(duration: Duration) -> Self {
        Span(duration)
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nanos = self.0.as_nanos() as u64;
        if nanos == 0 {
            return f.write_str("0s");
        }
        // Use the largest unit that loses no precision. Hours and minutes are used only for whole numbers.
        let (unit, scale) = UNITS
            .iter()
            .find(|(unit, scale)| {
                nanos >= *scale
                    && (nanos.is_multiple_of(*scale)
                        || (!matches!(*unit, "h" | "m")
                            && nanos.is_multiple_of((scale / 1000).max(1))))
            })
            .copied()
            .unwrap_or(("ns", 1));
        write!(f, "{}{unit}", short(nanos as f64 / scale as f64))
    }
}

string_unit!(
    Span,
    "a time such as 15s, 40ms, 250us or 2m",
    r"^\s*[0-9.]+\s*(h|m|s|ms|us|ns|hr|hours?|mins?|minutes?|secs?|seconds?|[mu]sec|µs|μs)\s*$",
    ["15s", "40ms"]
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_round_trip() {
        for text in [
            "15s", "40ms", "250us", "2m", "1h", "90s", "1.5ms", "1.5s", "0s", "7ns",
        ] {
            let span: Span = text.parse().unwrap();
            assert_eq!(
                span.to_string().parse::<Span>().unwrap(),
                span,
                "{text} -> {span}"
            );
        }
        assert_eq!("90s".parse::<Span>().unwrap().to_string(), "90s");
        assert_eq!("1500ms".parse::<Span>().unwrap().to_string(), "1.5s");
    }

    #[test]
    fn other_spellings_mean_the_same() {
        for (text, usual) in [
            ("250\u{b5}s", "250us"),
            ("250\u{3bc}s", "250us"),
            ("1min", "1m"),
            ("5 seconds", "5s"),
            ("2 hours", "2h"),
        ] {
            assert_eq!(text.parse::<Span>().unwrap().to_string(), usual);
        }
    }

    #[test]
    fn rejects_invalid_spans() {
        for text in ["15", "-1s", "1d", "s", "", "99999h"] {
            assert!(text.parse::<Span>().is_err(), "{text}");
        }
    }
}
