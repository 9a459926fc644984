//! Parsers for numeric flags. Their errors say what is expected, whereas clap's own pass on the messages of Rust's parsers.

use std::fmt::Display;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::str::FromStr;

use trials::run::Detail;

/// Returns a parser for the whole numbers in `range`.
pub(crate) fn whole<T>(range: RangeInclusive<T>) -> impl Fn(&str) -> Result<T, String> + Clone
where
    T: FromStr + PartialOrd + Display + Clone,
{
    move |text| {
        let number = text
            .parse::<T>()
            .ok()
            .filter(|number| range.contains(number));
        number.ok_or_else(|| {
            format!(
                "expected a whole number from {} to {}",
                range.start(),
                range.end()
            )
        })
    }
}

/// Parses a count of at least one.
pub(crate) fn count(text: &str) -> Result<NonZeroU32, String> {
    whole(NonZeroU32::MIN..=NonZeroU32::MAX)(text)
}

#[derive(Debug, Default, clap::Args)]
pub(crate) struct Verbose {
    /// Print every second and event of a run, and the full tables and findings. Setting `DEPBENCH_VERBOSE=1` does the same.
    #[arg(long, short)]
    verbose: bool,
}

impl Verbose {
    pub(crate) fn detail(&self) -> Detail {
        let is_set = std::env::var_os("DEPBENCH_VERBOSE")
            .is_some_and(|value| !value.is_empty() && value != "0");
        if self.verbose || is_set {
            Detail::Full
        } else {
            Detail::Brief
        }
    }
}
