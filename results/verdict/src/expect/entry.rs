//! An entry of `expect` as it is written.

use evidence::{Metric, Symptom};
use records::Ops;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Span;

use super::{Absence, Expectation, Limit};

/// A condition that the results must meet. It either sets a bound on the metric in `of`,
/// or forbids the symptom in `never`.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Expectation")]
pub struct ExpectEntry {
    /// The metric that is judged. `errors`, `max`, `outage` and `recovery` take only `at_most`.
    pub of: Option<Metric>,
    /// The lower limit: a ratio to the baseline such as `0.9x` or `90%`, or a value such as `150/s`.
    pub at_least: Option<Limit>,
    /// The upper limit: a ratio to the baseline such as `2x`, or a value such as `50ms`. For `errors`, it is a share of the requests.
    pub at_most: Option<Limit>,
    /// Judges only one kind of operation, or with `all` only their total. By default, the total and each kind must keep the bound.
    #[schemars(
        with = "Option<String>",
        regex(pattern = "^(all|read|write|scan|modify)$")
    )]
    pub op: Option<Ops>,
    /// The phase that is compared: `fault` or `recovery`.
    #[serde(default = "super::fault")]
    pub during: Phase,
    /// Restricts the expectation to this target. By default it applies to all targets.
    pub target: Option<String>,
    /// A symptom that the fault must not cause. Use it instead of `of`.
    pub never: Option<Symptom>,
}

impl ExpectEntry {
    /// Returns the phase that is judged.
    pub fn phase(&self) -> Phase {
        match self.of {
            Some(Metric::Recovery) => Phase::Recovery,
            _ => self.never.map_or(self.during, Symptom::phase),
        }
    }

    /// Returns how long the recovery must be watched to judge a bound on its time, because it must also be seen to last.
    pub fn min_recovery(&self) -> Option<Span> {
        match (&self.of, self.at_most) {
            (Some(Metric::Recovery), Some(Limit::Time(limit))) => Some(
                limit
                    .duration()
                    .saturating_add(Symptom::MIN_PHASE_LENGTH)
                    .into(),
            ),
            _ => None,
        }
    }

    /// Returns the expectation on a ratio, if the entry has `of`.
    pub fn ratio(&self) -> Option<Expectation> {
        Some(Expectation {
            of: self.of.clone()?,
            at_least: self.at_least,
            at_most: self.at_most,
            op: self.op,
            during: self.phase(),
            target: self.target.clone(),
        })
    }

    /// Returns the expectation on a symptom, if the entry has `never`.
    pub fn absence(&self) -> Option<Absence> {
        Some(Absence {
            never: self.never?,
            target: self.target.clone(),
        })
    }
}

/// Writes only the fields that belong to this kind of entry, including their defaults.
impl Serialize for ExpectEntry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.ratio() {
            Some(ratio) => ratio.serialize(serializer),
            None => self.absence().serialize(serializer),
        }
    }
}

impl Validate for ExpectEntry {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let compares = self.of.is_some()
            || self.at_least.is_some()
            || self.at_most.is_some()
            || self.op.is_some()
            || self.during != Phase::Fault;
        match (self.ratio(), self.never) {
            (_, Some(_)) if compares => problems.add_with_help(
                at.key("never"),
                "`never` cannot be combined with `of`, `at_least`, `at_most`, `op` or `during`",
                "write it as an entry of its own",
            ),
            (Some(ratio), _) => ratio.validate(at, problems),
            (None, None) => problems.add_with_help(
                at.clone(),
                "`of` or `never` is missing",
                "write `{of: throughput, at_least: 0.9x}` or `{never: memory-growth}`",
            ),
            (None, Some(_)) => {}
        }
    }
}
