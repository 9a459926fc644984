use std::fmt;

use super::{short, split_number, string_unit};

/// An amount of CPU: `0.5cpu` is half of one CPU's time.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub struct Cpus(f64);

impl Cpus {
    /// Returns `None` unless `cpus` is between 0.01 and 4096.
    pub fn new(cpus: f64) -> Option<Cpus> {
        (0.01..=4096.0).contains(&cpus).then_some(Cpus(cpus))
    }

    fn parse(text: &str) -> Option<Cpus> {
        match split_number(text)? {
            // The amount is serialized with three decimals. Rounding here ensures that an agent reads back the same value.
            (number, "cpu") => Cpus::new((number * 1000.0).round() / 1000.0),
            _ => None,
        }
    }

    /// The amount as a number of CPUs, which may be fractional.
    pub fn get(self) -> f64 {
        self.0
    }
}

impl fmt::Display for Cpus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}cpu", short(self.0))
    }
}

string_unit!(
    Cpus,
    "an amount of CPU from 0.01cpu to 4096cpu, such as 0.5cpu",
    r"^\s*[0-9.]+\s*cpu\s*$",
    ["0.5cpu"]
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_round_trip() {
        for text in ["0.5cpu", "1cpu", "0.333cpu", "10cpu"] {
            assert_eq!(text.parse::<Cpus>().unwrap().to_string(), text);
        }
        assert_eq!("0.1667cpu".parse::<Cpus>().ok(), Cpus::new(0.167));
        for text in ["0.5", "0cpu", "-1cpu", "NaNcpu", "cpu", "", "1e9cpu"] {
            assert!(text.parse::<Cpus>().is_err(), "{text}");
        }
    }
}
