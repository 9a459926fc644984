use std::num::NonZeroU64;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Share;

/// At this skew, one key already gets 99.9 % of the requests.
const MAX_THETA: f64 = 10.0;

/// Which keys are written and read. A key consists of `key:` and twelve digits, which limits their number.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum Keys {
    /// All keys are equally likely.
    Uniform {
        /// How many keys there are.
        #[serde(default = "default_count")]
        count: u64,
    },
    /// A few keys, scattered among all, are used most.
    Zipfian {
        /// How many keys there are.
        #[serde(default = "default_count")]
        count: u64,
        /// The skew, above 0 and at most 10: the key of rank n is used in proportion to n^-theta.
        #[serde(default = "default_theta")]
        theta: f64,
    },
    /// The keys that were inserted last are used most.
    Latest {
        /// How many keys there are.
        #[serde(default = "default_count")]
        count: u64,
        /// The skew, above 0 and at most 10: the key of rank n is used in proportion to n^-theta.
        #[serde(default = "default_theta")]
        theta: f64,
    },
    /// The keys are used in order, starting over after the last one.
    Sequential {
        /// How many keys there are.
        #[serde(default = "default_count")]
        count: u64,
    },
    /// A range of keys gets most requests.
    Hotspot {
        /// How many keys there are.
        #[serde(default = "default_count")]
        count: u64,
        /// The share of the keys in that range.
        hot: Share,
        /// The share of the requests that go there.
        share: Share,
        /// The number of requests after which the next range becomes the hot one. By default the hot range does not move.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        moves_after: Option<NonZeroU64>,
    },
    /// Some requests go to one key and conflict; the others go to the other keys in turn.
    Conflicts {
        /// How many keys there are.
        #[serde(default = "default_count")]
        count: u64,
        /// The share of the requests that conflict.
        share: Share,
    },
    /// Keys are chosen as in YCSB. Inserted keys are sorted among the others.
    Ycsb {
        /// How many keys there are: YCSB's `recordcount`.
        #[serde(default = "default_count")]
        count: u64,
        /// YCSB's `requestdistribution`. Without it, it is `latest` in workload D and `zipfian` otherwise.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        distribution: Option<YcsbDistribution>,
    },
}

/// A distribution of requests, as YCSB names and computes it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum YcsbDistribution {
    /// Zipf's law over ten billion items, which are hashed onto the keys. The hottest key gets 3.8 % of the requests.
    #[default]
    Zipfian,
    /// The keys that were inserted last are used most.
    Latest,
    /// All keys are equally likely.
    Uniform,
}

impl YcsbDistribution {
    /// The name that is written in files.
    pub fn name(self) -> &'static str {
        match self {
            YcsbDistribution::Zipfian => "zipfian",
            YcsbDistribution::Latest => "latest",
            YcsbDistribution::Uniform => "uniform",
        }
    }
}

fn default_count() -> u64 {
    100_000
}

/// The skew that YCSB uses.
fn default_theta() -> f64 {
    0.99
}

impl Default for Keys {
    fn default() -> Self {
        Keys::Uniform {
            count: default_count(),
        }
    }
}

impl Keys {
    /// How many keys there are, before any is inserted.
    pub fn count(&self) -> u64 {
        self.name_and_count().1
    }

    /// Whether the keys that are drawn depend on which inserts have succeeded.
    pub(crate) fn prefers_latest(&self) -> bool {
        matches!(
            self,
            Keys::Latest { .. }
                | Keys::Ycsb {
                    distribution: Some(YcsbDistribution::Latest),
                    ..
                }
        )
    }

    fn name_and_count(&self) -> (&'static str, u64) {
        match *self {
            Keys::Uniform { count } => ("uniform", count),
            Keys::Zipfian { count, .. } => ("zipfian", count),
            Keys::Latest { count, .. } => ("latest", count),
            Keys::Sequential { count } => ("sequential", count),
            Keys::Hotspot { count, .. } => ("hotspot", count),
            Keys::Conflicts { count, .. } => ("conflicts", count),
            Keys::Ycsb { count, .. } => ("ycsb", count),
        }
    }
}

impl Validate for Keys {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let (name, count) = self.name_and_count();
        let at = at.key(name);
        let least = 1 + u64::from(matches!(
            self,
            Keys::Hotspot { .. } | Keys::Conflicts { .. }
        ));
        if !(least..=1_000_000_000_000).contains(&count) {
            problems.add(
                at.key("count"),
                format!("{count} keys are out of range, expected {least} to 1000000000000"),
            );
        }
        if let Keys::Zipfian { theta, .. } | Keys::Latest { theta, .. } = *self
            && !(theta > 0.0 && theta <= MAX_THETA)
        {
            problems.add(
                at.key("theta"),
                format!("{theta} is out of range, expected above 0 and at most {MAX_THETA}"),
            );
        }
    }
}
