use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems};
use vocab::units::{Share, Span};

use super::schedule::{ActivePeriod, MIN_PERIOD};
use crate::seeded_rng::SeededRng;

/// Parameters of `intermittent`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Intermittent {
    /// How long the fault is active each time, at least 1s.
    pub on: Span,
    /// How long the fault is inactive in between, at least 1s.
    pub off: Span,
    /// Varies each `on` and `off` time at random, by up to this share in either direction. The maximum is 50%. The experiment's
    /// `seed` makes the times repeatable.
    #[serde(default = "no_jitter")]
    pub jitter: Share,
}

fn no_jitter() -> Share {
    Share::NONE
}

/// More jitter could shorten a period to less than half of [`MIN_PERIOD`], which is too short to be probed.
const MAX_JITTER: f64 = 0.5;

impl Intermittent {
    /// Splits the fault's time into active periods, which are reproducible from the seed.
    pub(super) fn active_periods(&self, whole: &ActivePeriod, seed: u64) -> Vec<ActivePeriod> {
        let mut random = SeededRng::new(seed);
        let mut draw = |span: Span| {
            let factor = 1.0 + self.jitter.fraction() * (2.0 * random.unit() - 1.0);
            span.duration().mul_f64(factor)
        };
        let mut active_periods = Vec::new();
        let mut at = whole.begin;
        while at < whole.end {
            let end = (at + draw(self.on)).min(whole.end);
            active_periods.push(ActivePeriod {
                begin: at,
                end,
                kind: whole.kind.clone(),
            });
            at = end + draw(self.off);
        }
        // Drop periods that are too short to have an effect or to be probed.
        if active_periods.len() > 1 {
            active_periods.retain(|period| period.end - period.begin >= MIN_PERIOD.duration() / 2);
        }
        active_periods
    }

    pub(super) fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        for (field, span) in [("on", self.on), ("off", self.off)] {
            if span < MIN_PERIOD {
                problems.add_with_help(
                    at.key(field),
                    format!("{span} is too short, expected at least {MIN_PERIOD}"),
                    "`process.pause` has a `period` of its own for shorter times",
                );
            }
        }
        if self.jitter.fraction() > MAX_JITTER {
            problems.add(
                at.key("jitter"),
                format!(
                    "a jitter of {} would make some periods too short, expected at most 50%",
                    self.jitter
                ),
            );
        }
    }
}
