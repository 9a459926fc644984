use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::stats::PhaseSummary;
use crate::table::{significant, thousands};

/// What is measured: `throughput`, `mean`, `p50`, `p99`, or `trace.LABEL`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub enum Metric {
    /// Successful operations per second.
    #[default]
    Throughput,
    /// The mean latency of those.
    Mean,
    /// The median latency of all requests.
    P50,
    /// The 99th percentile of all requests.
    P99,
    /// The mean time of what the members have traced under this label.
    Trace(String),
}

impl Metric {
    /// Its value in a phase, in milliseconds if it is a time.
    pub(crate) fn of(&self, phase: &PhaseSummary) -> Option<f64> {
        match self {
            Metric::Throughput => Some(phase.rps),
            Metric::Mean => phase.mean,
            Metric::P50 => Some(phase.of_all?.p50),
            Metric::P99 => Some(phase.of_all?.p99),
            Metric::Trace(_) => None,
        }
    }

    /// With its unit, for an axis or a column.
    pub fn title(&self) -> String {
        match self {
            Metric::Throughput => "throughput (operations/s)".to_owned(),
            Metric::Trace(label) => format!("{label} (ms)"),
            latency => format!("{latency} latency (ms)"),
        }
    }

    /// A value with its unit.
    pub fn show(&self, value: f64) -> String {
        match self {
            Metric::Throughput => format!("{}/s", thousands(value)),
            _ if value.is_infinite() => "not served".to_owned(),
            _ if value < 1.0 => format!("{} µs", significant(value * 1e3)),
            _ => format!("{} ms", significant(value)),
        }
    }
}

impl fmt::Display for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Metric::Throughput => f.write_str("throughput"),
            Metric::Mean => f.write_str("mean"),
            Metric::P50 => f.write_str("p50"),
            Metric::P99 => f.write_str("p99"),
            Metric::Trace(label) => write!(f, "trace.{label}"),
        }
    }
}

impl From<Metric> for String {
    fn from(metric: Metric) -> String {
        metric.to_string()
    }
}

impl TryFrom<String> for Metric {
    type Error = String;

    fn try_from(text: String) -> Result<Metric, String> {
        let traced = text
            .strip_prefix("trace.")
            .map(|label| Metric::Trace(label.to_owned()));
        [Metric::Throughput, Metric::Mean, Metric::P50, Metric::P99]
            .into_iter()
            .find(|metric| metric.to_string() == text)
            .or(traced)
            .ok_or_else(|| {
                format!("`{text}` is no metric, expected throughput, mean, p50, p99 or trace.LABEL")
            })
    }
}
