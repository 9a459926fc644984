//! The value of `at_least` and `at_most`.

use std::fmt;

use evidence::Metric;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};
use vocab::units::{Factor, Rate, Share, Span};

/// A limit that is either relative to the time without faults, such as `1.5x` or `90%`, or absolute, such as `50ms` or `150/s`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Limit {
    /// A ratio to the baseline.
    Ratio(Factor),
    /// A share of the baseline's throughput or, for `errors`, of the requests.
    Share(Share),
    /// A latency, or the length of an outage or a recovery.
    Time(Span),
    /// A number of successful requests per second.
    Rate(Rate),
}

impl Limit {
    /// The limit as a number. A time is in milliseconds.
    pub fn value(self) -> f64 {
        match self {
            Limit::Ratio(factor) => factor.ratio(),
            Limit::Share(share) => share.fraction(),
            Limit::Time(time) => time.as_secs_f64() * 1e3,
            Limit::Rate(rate) => rate.per_second(),
        }
    }

    pub(super) fn has_unit(self) -> bool {
        matches!(self, Limit::Time(_) | Limit::Rate(_))
    }

    /// Returns an example of a valid limit, if this one is not valid for the metric.
    pub(super) fn correction(self, metric: &Metric) -> Option<&'static str> {
        let (fits, example) = match metric {
            Metric::Errors => (
                matches!(self, Limit::Share(_)),
                "a share of the requests, such as `1%`",
            ),
            Metric::Outage | Metric::Recovery | Metric::Max => {
                (matches!(self, Limit::Time(_)), "a time, such as `2s`")
            }
            Metric::Throughput => (
                !matches!(self, Limit::Time(_)),
                "a rate such as `150/s`, or a share of the normal throughput such as `90%`",
            ),
            _ => (
                matches!(self, Limit::Ratio(_) | Limit::Time(_)),
                "a time such as `50ms`, or a ratio such as `1.1x` to allow 10 % more",
            ),
        };
        (!fits).then_some(example)
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Limit::Ratio(factor) => factor.fmt(f),
            Limit::Share(share) => share.fmt(f),
            Limit::Time(time) => time.fmt(f),
            Limit::Rate(rate) => rate.fmt(f),
        }
    }
}

/// A derived implementation would not say which units are expected.
impl<'de> Deserialize<'de> for Limit {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Limit, D::Error> {
        let value = serde_json::Value::deserialize(deserializer)?;
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        let limit = text
            .parse()
            .map(Limit::Ratio)
            .or_else(|_| text.parse().map(Limit::Share))
            .or_else(|_| text.parse().map(Limit::Time))
            .or_else(|_| text.parse().map(Limit::Rate));
        limit.map_err(|_| {
            de::Error::custom(format!(
                "`{text}` is not a limit, such as 50ms, 150/s, 90% or 1.5x"
            ))
        })
    }
}
