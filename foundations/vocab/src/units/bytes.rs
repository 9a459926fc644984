use std::fmt;

use super::{short, split_number, string_unit};

const UNITS: [(&str, u64); 7] = [
    ("GB", 1_000_000_000),
    ("GiB", 1 << 30),
    ("MB", 1_000_000),
    ("MiB", 1 << 20),
    ("KB", 1_000),
    ("KiB", 1 << 10),
    ("B", 1),
];

/// A number of bytes; `KB` is 1,000 bytes, `KiB` is 1,024.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bytes(pub u64);

impl Bytes {
    /// Converts the size to a `usize`, saturating on overflow.
    pub fn as_usize(self) -> usize {
        usize::try_from(self.0).unwrap_or(usize::MAX)
    }

    pub(super) fn parse(text: &str) -> Option<Bytes> {
        let (number, unit) = split_number(text)?;
        let unit = match unit {
            "byte" | "bytes" => "B",
            // Kubernetes writes its binary sizes like this.
            "Ki" => "KiB",
            "Mi" => "MiB",
            "Gi" => "GiB",
            other => other,
        };
        let (_, scale) = UNITS
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(unit))?;
        let bytes = number * *scale as f64;
        // A product such as that of `4.1MB` misses its whole number by a rounding error.
        (bytes < 1e18 && (bytes - bytes.round()).abs() < 1e-3)
            .then_some(Bytes(bytes.round() as u64))
    }
}

impl fmt::Display for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let exact = UNITS
            .iter()
            .find(|(_, scale)| self.0 >= *scale && self.0.is_multiple_of(*scale));
        let (unit, scale) = exact.copied().unwrap_or(("B", 1));
        write!(f, "{}{unit}", short(self.0 as f64 / scale as f64))
    }
}

string_unit!(
    Bytes,
    "a size such as 16B, 50MB or 64KiB",
    r"^\s*[0-9.]+\s*(([KkMmGg][iI]?)?[Bb]|[KMG]i|bytes?)\s*$",
    ["16B", "50MB", "1GiB"]
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_round_trip() {
        for (text, bytes) in [
            ("16B", 16),
            ("50MB", 50_000_000),
            ("64KiB", 65_536),
            ("1GiB", 1 << 30),
            ("0B", 0),
        ] {
            assert_eq!(text.parse::<Bytes>().unwrap(), Bytes(bytes));
            assert_eq!(Bytes(bytes).to_string(), text);
        }
        assert_eq!("1.5KB".parse::<Bytes>().unwrap(), Bytes(1500));
        assert_eq!(Bytes(1500).to_string(), "1500B");
    }

    #[test]
    fn other_spellings_mean_the_same() {
        for (text, usual) in [
            ("512Mi", "512MiB"),
            ("16 bytes", "16B"),
            ("50mb", "50MB"),
            ("4.1MB", "4100KB"),
        ] {
            assert_eq!(text.parse::<Bytes>().unwrap().to_string(), usual);
        }
    }

    #[test]
    fn rejects_invalid_sizes() {
        for text in ["16", "1.5B", "-1B", "5M", "big", "9999999999999GB"] {
            assert!(text.parse::<Bytes>().is_err(), "{text}");
        }
    }
}
