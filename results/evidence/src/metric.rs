//! The metrics that expectations, figures and comparisons share.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sheet::thousands;
use vocab::numbers::significant;

/// The default share by which throughput may fall. A smaller tolerance takes more trials to decide. Users' verdicts depend
/// on this released default.
const THROUGHPUT_TOLERANCE: f64 = 0.05;

/// The default share by which a latency may rise, which is released too. Queues make latency more sensitive to noise than
/// throughput.
const LATENCY_TOLERANCE: f64 = 0.1;

/// A measured quantity. In all percentiles, a request that was not served counts as slower than any other.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Metric {
    /// Successful operations per second.
    #[default]
    Throughput,
    /// The mean latency of successful operations, plus their share of the time spent in requests that timed out. If
    /// most requests were not served, it is infinite, as the median is.
    Mean,
    /// The median latency.
    P50,
    /// The 99th percentile of latency.
    P99,
    /// The median of the p99 of each second, which varies less from trial to trial.
    P99Median,
    /// The 95th percentile of the p99 of each second.
    P99P95,
    /// The p99 if every second weighs the same, however few requests it has.
    P99TimeWeighted,
    /// The share of the requests that failed or were never sent. Bounds apply to the share itself, and not to a ratio
    /// to the baseline.
    Errors,
    /// The mean duration of the waits that the members traced under this label, over a whole trial.
    Trace(String),
    /// A percentile other than p50 and p99, in thousandths of a percent.
    Percentile(u32),
    /// The longest time in which no request of some kind succeeded, in milliseconds. Bounds apply to the time itself.
    Outage,
    /// The time until the service is normal again after the faults, in milliseconds. Bounds apply to the time itself.
    Recovery,
    /// The latency of the slowest request in any trial, in milliseconds. Bounds apply to the time itself.
    Max,
}

/// The steps of [`Metric::Percentile`] in one percent.
const PERCENTILE_STEPS: f64 = 1000.0;

/// The names of the metrics in [`Metric::named`], in order, followed by examples of the others.
const NAMES: [&str; 14] = [
    "throughput",
    "mean",
    "p50",
    "p99",
    "p99-median",
    "p99-p95",
    "p99-time-weighted",
    "errors",
    "outage",
    "recovery",
    "max",
    "p95",
    "p99.9",
    "trace.LABEL",
];

impl Metric {
    /// The metrics of a phase that are compared as ratios.
    pub const OF_PHASES: [Metric; 7] = [
        Metric::Throughput,
        Metric::Mean,
        Metric::P50,
        Metric::P99,
        Metric::P99Median,
        Metric::P99P95,
        Metric::P99TimeWeighted,
    ];

    /// The metrics that a comparison judges by default. Each additional metric makes "undecided" more likely, and the
    /// mean adds little, because in a closed loop it is the inverse of the throughput.
    pub const COMPARED: [Metric; 3] = [Metric::Throughput, Metric::P50, Metric::P99];

    fn named() -> impl Iterator<Item = (Metric, &'static str)> {
        Metric::OF_PHASES
            .into_iter()
            .chain([
                Metric::Errors,
                Metric::Outage,
                Metric::Recovery,
                Metric::Max,
            ])
            .zip(NAMES)
    }

    /// Parses a name such as `p99.9` or `p999`.
    fn percentile(name: &str) -> Option<Metric> {
        let percent: f64 = match name.strip_prefix("p99") {
            Some(decimals) if !decimals.contains('.') => format!("99.{decimals}").parse().ok()?,
            _ => name.strip_prefix('p')?.parse().ok()?,
        };
        match (percent * PERCENTILE_STEPS).round() as u32 {
            50_000 => Some(Metric::P50),
            99_000 => Some(Metric::P99),
            100_000 if percent == 100.0 => Some(Metric::Max),
            steps @ 1..100_000 => Some(Metric::Percentile(steps)),
            _ => None,
        }
    }

    /// For a percentile, returns the share of the requests that are at most as slow.
    pub fn quantile(&self) -> Option<f64> {
        match self {
            Metric::P50 => Some(0.5),
            Metric::P99 => Some(0.99),
            Metric::Percentile(steps) => Some(f64::from(*steps) / PERCENTILE_STEPS / 100.0),
            _ => None,
        }
    }

    /// Whether this is a percentile above the median, which a few stalls can determine.
    pub(crate) fn is_tail(&self) -> bool {
        self.quantile().is_some_and(|share| share > 0.5)
    }

    /// Whether the metric is available for each kind of operation.
    pub fn is_by_kind(&self) -> bool {
        matches!(self, Metric::Throughput | Metric::Mean | Metric::Errors)
            || self.quantile().is_some()
    }

    /// Whether the metric has no meaningful ratio, because its value without a fault is usually zero, or is set by one request.
    pub fn is_always_absolute(&self) -> bool {
        matches!(
            self,
            Metric::Errors | Metric::Outage | Metric::Recovery | Metric::Max
        )
    }

    /// The worse of two values.
    pub fn worse(&self, first: f64, second: f64) -> f64 {
        if self.more_is_better() {
            first.min(second)
        } else {
            first.max(second)
        }
    }

    /// Converts a ratio to the factor by which the metric has become worse, or such a factor back to a ratio.
    pub fn harm(&self, ratio: f64) -> f64 {
        if self.more_is_better() {
            ratio.recip()
        } else {
            ratio
        }
    }

    /// Whether a larger value is the better one.
    pub fn more_is_better(&self) -> bool {
        *self == Metric::Throughput
    }

    /// Returns the default share by which the metric may get worse before that counts as a difference.
    pub fn default_tolerance(&self) -> f64 {
        if self.more_is_better() {
            THROUGHPUT_TOLERANCE
        } else {
            LATENCY_TOLERANCE
        }
    }

    /// Returns the name for use in a sentence, such as `throughput` or `mean latency`.
    pub fn in_words(&self) -> String {
        match self {
            Metric::Throughput | Metric::P99 | Metric::Percentile(_) => self.to_string(),
            Metric::Outage => "longest outage".to_owned(),
            Metric::Recovery => "time to recover".to_owned(),
            Metric::Max => "highest latency".to_owned(),
            Metric::Mean => "mean latency".to_owned(),
            Metric::P50 => "median latency".to_owned(),
            Metric::P99Median => "p99 of a typical second".to_owned(),
            Metric::P99P95 => "p99 of a bad second".to_owned(),
            Metric::P99TimeWeighted => "time-weighted p99".to_owned(),
            Metric::Errors => "share of failures".to_owned(),
            Metric::Trace(label) => format!("mean time of {label}"),
        }
    }

    /// The name of the metric with its unit, for an axis or a column.
    pub fn title(&self) -> String {
        match self {
            Metric::Throughput => "throughput (operations/s)".to_owned(),
            Metric::Trace(label) => format!("{label} (ms)"),
            Metric::Outage | Metric::Recovery => format!("{} (ms)", self.in_words()),
            latency => format!("{latency} latency (ms)"),
        }
    }

    /// Formats a value of this metric with its unit.
    pub fn show(&self, value: f64) -> String {
        match self {
            // A whole number would be too coarse to confirm a ratio, and `0/s` would look like an outage.
            Metric::Throughput if value > 0.0 && value < 10.0 => format!("{value:.2}/s"),
            Metric::Throughput => format!("{}/s", thousands(value)),
            Metric::Errors if value == 0.0 => "0 %".to_owned(),
            Metric::Errors => format!("{} %", significant(100.0 * value.min(1.0))),
            Metric::Outage if value.is_finite() => format!("{:.2} s", value / 1e3),
            Metric::Recovery if value.is_finite() => format!("{:.1} s", value / 1e3),
            Metric::Recovery => "not recovered".to_owned(),
            _ if value.is_infinite() => "not served".to_owned(),
            _ if value < 1.0 => format!("{} µs", significant(value * 1e3)),
            _ => format!("{} ms", significant(value)),
        }
    }
}

impl fmt::Display for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Metric::Trace(label) = self {
            return write!(f, "trace.{label}");
        }
        if let Metric::Percentile(steps) = self {
            return f.pad(&format!("p{}", f64::from(*steps) / PERCENTILE_STEPS));
        }
        let (_, name) = Metric::named()
            .find(|(metric, _)| metric == self)
            .expect("the other metrics have names");
        f.pad(name)
    }
}

impl FromStr for Metric {
    type Err = String;

    fn from_str(text: &str) -> Result<Metric, String> {
        if let Some(label) = text.strip_prefix("trace.") {
            return Ok(Metric::Trace(label.to_owned()));
        }
        Metric::named()
            .find_map(|(metric, name)| (name == text).then_some(metric))
            .or_else(|| Metric::percentile(text))
            .ok_or_else(|| format!("`{text}` is not a metric, expected {}", NAMES.join(", ")))
    }
}

impl Serialize for Metric {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Metric {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Metric, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse()
            .map_err(|_| de::Error::unknown_variant(&text, &NAMES))
    }
}

impl JsonSchema for Metric {
    fn schema_name() -> Cow<'static, str> {
        "Metric".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let named = Metric::named().map(|(metric, _)| {
            let description = format!("The {}.", metric.in_words());
            json_schema!({"description": description, "type": "string", "const": metric.to_string()})
        });
        let traced = json_schema!({
            "description": "In figures, `trace.LABEL` is the mean time of what the members traced under that label.",
            "type": "string",
            "pattern": "^trace\\.",
        });
        let percentile = json_schema!({
            "description": "Any other percentile of the latency, such as `p95` or `p99.9`.",
            "type": "string",
            "pattern": "^p(?!50$|99$)[0-9.]+$",
        });
        let all: Vec<Schema> = named.chain([percentile, traced]).collect();
        json_schema!({"description": "What is measured.", "oneOf": all})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metric_names_round_trip() {
        let traced = Metric::Trace("commit".to_owned());
        for metric in Metric::OF_PHASES.into_iter().chain([traced]) {
            let text = serde_json::to_string(&metric).unwrap();
            assert_eq!(serde_json::from_str::<Metric>(&text).unwrap(), metric);
        }
        assert_eq!("p99-p95".parse(), Ok(Metric::P99P95));
        assert_eq!("p999".parse(), Ok(Metric::Percentile(99_900)));
        assert_eq!("p100".parse(), Ok(Metric::Max));
        assert!("latency".parse::<Metric>().is_err());
    }

    #[test]
    fn a_low_throughput_is_not_shown_as_none() {
        let shown = [0.0, 0.5, 1500.2].map(|value| Metric::Throughput.show(value));
        assert_eq!(shown, ["0/s", "0.50/s", "1,500/s"]);
    }
}
