//! The value of `at_most`.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};
use vocab::units::{Factor, Share};

/// An upper limit: a ratio to the baseline such as `1.5x`, or for `errors` a share of the requests such as `1%`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Limit {
    /// A ratio to the baseline.
    Ratio(Factor),
    /// A share of the requests.
    Share(Share),
}

impl Limit {
    /// The limit as a number.
    pub fn value(self) -> f64 {
        match self {
            Limit::Ratio(factor) => factor.ratio(),
            Limit::Share(share) => share.fraction(),
        }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Limit::Ratio(factor) => factor.fmt(f),
            Limit::Share(share) => share.fmt(f),
        }
    }
}

/// A derived implementation would replace the unit's parse error with a generic message.
impl<'de> Deserialize<'de> for Limit {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Limit, D::Error> {
        let value = serde_json::Value::deserialize(deserializer)?;
        let share = Share::deserialize(&value).map(Limit::Share);
        let limit = share.or_else(|_| Factor::deserialize(&value).map(Limit::Ratio));
        limit.map_err(de::Error::custom)
    }
}
