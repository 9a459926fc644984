use std::fmt;
use std::num::NonZeroU32;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::{Share, Span};

use super::intermittent::Intermittent;
use super::ramp::between;
use crate::kinds::FaultType;

/// How the fault varies over time.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum Schedule {
    /// The fault is active at full severity the whole time.
    #[default]
    Step,
    /// The severity changes in steps, from an initial value to that of `type`.
    Ramp(Ramp),
    /// The fault is switched on and off. It starts and ends with an active period.
    Intermittent(Intermittent),
}

/// Parameters of `ramp`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ramp {
    /// The initial severity, written as a fault of the same type.
    pub from: FaultType,
    /// The number of evenly spaced severities, including the first and the last. A ramp has 2 to 100 steps.
    pub steps: NonZeroU32,
    /// The duration of all steps together, by default that of the fault. Afterwards the fault stays at the last severity.
    #[serde(default)]
    pub over: Option<Span>,
}

/// An interval in which a fault is active, relative to the start of its phase.
#[derive(Debug, Clone, PartialEq)]
pub struct ActivePeriod {
    /// When it is injected.
    pub begin: Duration,
    /// When it is cleared.
    pub end: Duration,
    /// The fault with the severity that it has in this period.
    pub kind: FaultType,
}

/// Injecting and clearing take some milliseconds, a probe about a second.
pub(super) const MIN_PERIOD: Span = Span::seconds(1);

/// The limit on the steps of a ramp. More would be too fine to tell apart.
const MAX_RAMP_STEPS: u32 = 100;

impl Schedule {
    /// Returns the active periods between `begin` and `end` for a fault whose final severity is `kind`. They are
    /// reproducible from the seed.
    pub(super) fn active_periods(
        &self,
        kind: &FaultType,
        begin: Duration,
        end: Duration,
        seed: u64,
    ) -> Vec<ActivePeriod> {
        let whole = ActivePeriod {
            begin,
            end,
            kind: kind.clone(),
        };
        match self {
            Schedule::Step => vec![whole],
            Schedule::Ramp(ramp) => ramp.active_periods(&whole),
            Schedule::Intermittent(intermittent) => intermittent.active_periods(&whole, seed),
        }
    }

    pub(super) fn validate(&self, kind: &FaultType, at: &FieldPath, problems: &mut Problems) {
        match self {
            Schedule::Step => {}
            Schedule::Ramp(ramp) => ramp.validate(kind, &at.key("ramp"), problems),
            Schedule::Intermittent(intermittent) => {
                intermittent.validate(&at.key("intermittent"), problems);
            }
        }
    }

    /// Returns the initial severity of a ramp.
    pub(super) fn first(&self) -> Option<&FaultType> {
        match self {
            Schedule::Ramp(ramp) => Some(&ramp.from),
            Schedule::Step | Schedule::Intermittent(_) => None,
        }
    }

    /// Returns the minimum duration that the schedule needs.
    pub(super) fn shortest(&self) -> Span {
        match self {
            Schedule::Step => Span::ZERO,
            Schedule::Ramp(ramp) => ramp.over.unwrap_or_else(|| {
                Span::from(MIN_PERIOD.duration().saturating_mul(ramp.steps.get()))
            }),
            Schedule::Intermittent(intermittent) => intermittent.on,
        }
    }
}

impl Ramp {
    fn active_periods(&self, whole: &ActivePeriod) -> Vec<ActivePeriod> {
        let steps = self.steps.get();
        let over = self.over.map_or(whole.end - whole.begin, Span::duration);
        let start = |step: u32| (whole.begin + over * step / steps).min(whole.end);
        let active_period = |step: u32| ActivePeriod {
            begin: start(step),
            end: if step + 1 == steps {
                whole.end
            } else {
                start(step + 1)
            },
            kind: if step + 1 == steps {
                whole.kind.clone()
            } else {
                let part = f64::from(step) / f64::from(steps - 1);
                between(&self.from, &whole.kind, part).unwrap_or_else(|_| whole.kind.clone())
            },
        };
        (0..steps)
            .map(active_period)
            .filter(|active_period| active_period.begin < active_period.end)
            .collect()
    }

    fn validate(&self, kind: &FaultType, at: &FieldPath, problems: &mut Problems) {
        self.from.validate(&at.key("from"), problems);
        if !(2..=MAX_RAMP_STEPS).contains(&self.steps.get()) {
            problems.add(
                at.key("steps"),
                format!("{} steps, expected from 2 to {MAX_RAMP_STEPS}", self.steps),
            );
        }
        if let Err(reason) = between(&self.from, kind, 0.5) {
            problems.add(at.key("from"), reason);
        }
        let shortest = MIN_PERIOD.duration().saturating_mul(self.steps.get());
        if let Some(over) = self.over.filter(|over| over.duration() < shortest) {
            problems.add(
                at.key("over"),
                format!(
                    "{} steps within {over}, expected at least {MIN_PERIOD} each",
                    self.steps
                ),
            );
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Schedule::Step => f.write_str("throughout"),
            Schedule::Ramp(ramp) => {
                write!(f, "in {} steps from {}", ramp.steps, ramp.from)?;
                ramp.over
                    .iter()
                    .try_for_each(|over| write!(f, " over {over}"))
            }
            Schedule::Intermittent(intermittent) => {
                write!(f, "{} on, {} off", intermittent.on, intermittent.off)?;
                if intermittent.jitter == Share::NONE {
                    Ok(())
                } else {
                    write!(f, " (± {})", intermittent.jitter)
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::rows;

    fn active_periods(schedule: &str, seconds: u64, seed: u64) -> Vec<(f64, f64, String)> {
        let schedule: Schedule = serde_yaml::from_str(schedule).unwrap();
        let kind: FaultType = serde_yaml::from_str("{cpu.quota: {share: 5%}}").unwrap();
        schedule
            .active_periods(&kind, Duration::ZERO, Duration::from_secs(seconds), seed)
            .into_iter()
            .map(|period| {
                let (begin, end) = (period.begin.as_secs_f64(), period.end.as_secs_f64());
                (begin, end, period.kind.to_string())
            })
            .collect()
    }

    #[test]
    fn a_ramp_changes_linearly_and_holds_its_final_severity() {
        let found = active_periods(
            "{ramp: {from: {cpu.quota: {share: 95%}}, steps: 4, over: 8s}}",
            20,
            1,
        );
        let shown: Vec<_> = found.iter().map(|(a, b, k)| (*a, *b, k.as_str())).collect();
        assert_eq!(
            shown,
            [
                (0.0, 2.0, "cpu.quota 95%"),
                (2.0, 4.0, "cpu.quota 65%"),
                (4.0, 6.0, "cpu.quota 35%"),
                (6.0, 20.0, "cpu.quota 5%"),
            ]
        );
    }

    #[test]
    fn an_intermittent_schedule_is_reproducible_from_its_seed() {
        let even = active_periods("{intermittent: {on: 2s, off: 3s}}", 12, 1);
        let times: Vec<_> = even.iter().map(|(a, b, _)| (*a, *b)).collect();
        assert_eq!(times, [(0.0, 2.0), (5.0, 7.0), (10.0, 12.0)]);
        let text = "{intermittent: {on: 2s, off: 2s, jitter: 50%}}";
        let (first, same, other) = (
            active_periods(text, 60, 7),
            active_periods(text, 60, 7),
            active_periods(text, 60, 8),
        );
        assert_eq!(first, same);
        assert_ne!(first, other);
        let inner = &first[..first.len() - 1];
        assert!(inner.iter().all(|(a, b, _)| (1.0..=3.0).contains(&(b - a))));
        assert!(
            first.windows(2).all(|pair| pair[0].1 < pair[1].0),
            "{first:?}"
        );
    }

    /// Returns the delay in milliseconds that a ramp specifies at `moment`, or `None` outside the fault.
    fn asked(ramp: [u64; 2], steps: u64, [at, over, end]: [u64; 3], moment: u64) -> Option<f64> {
        let step = ((moment.checked_sub(at)? * steps) / over).min(steps - 1);
        let [from, to] = ramp.map(|ms| ms as f64);
        let part = step as f64 / (steps - 1) as f64;
        (moment < end).then_some(from + (to - from) * part)
    }

    proptest::proptest! {
        #[test]
        fn a_ramp_matches_its_specification_at_every_moment(
            ramp in [1_u64..30_000, 1_u64..30_000],
            steps in 2_u64..20,
            at in 0_u64..20,
            longer in 0_u64..60,
            moments in proptest::collection::vec(0_u64..200_000, 50),
        ) {
            proptest::prop_assume!(ramp[0] != ramp[1]);
            let over = steps + longer;
            let text = format!(
                "{{name: far, type: {{net.delay: {{delay: {}ms}}}}, on: {{node: s1}}, at: {at}s, \
                 schedule: {{ramp: {{from: {{net.delay: {{delay: {}ms}}}}, steps: {steps}, over: {over}s}}}}}}",
                ramp[1], ramp[0],
            );
            let fault: crate::FaultSpec = serde_yaml::from_str(&text).unwrap();
            let phase = at + over + 10;
            let active_periods = fault.active_periods(Span::seconds(phase), 1);
            let times = [at, over, phase].map(|seconds| seconds * 1000);
            // Also check the start of each step, where the severity changes.
            let steps_begin = active_periods.iter().map(|period| period.begin.as_millis() as u64 + 1);
            for moment in moments.into_iter().chain(steps_begin) {
                let now = Duration::from_millis(moment);
                let is_in = |period: &&ActivePeriod| period.begin <= now && now < period.end;
                let found = active_periods.iter().find(is_in).map(|period| match &period.kind {
                    FaultType::NetDelay(delay) => delay.delay.as_secs_f64() * 1e3,
                    other => panic!("{other}"),
                });
                let asked = asked(ramp, steps, times, moment);
                proptest::prop_assert_eq!(found.is_some(), asked.is_some(), "at {} ms", moment);
                if let (Some(found), Some(asked)) = (found, asked) {
                    proptest::prop_assert!((found - asked).abs() < 0.01, "{} for {} at {} ms", found, asked, moment);
                }
            }
        }
    }

    #[test]
    fn every_step_of_a_ramp_can_be_carried_out() {
        let table = "
            {disk.iops: {rate: 10/s}}                | {disk.iops: {rate: 95/s}}
            {disk.contention: {block: 4KiB}}         | {disk.contention: {block: 1MiB, writers: 9}}
            {cpu.quota: {share: 90%}}                | {cpu.quota: {share: 1%}}
            {memory.limit: {bytes: 333MB}}           | {memory.limit: {bytes: 50MB}}
            {process.pause: {for: 1ms, period: 7ms}} | {process.pause: {for: 900ms, period: 1s}}
        ";
        for [from, to] in rows(table) {
            let kind: FaultType = serde_yaml::from_str(to).unwrap();
            let schedule = format!("{{ramp: {{from: {from}, steps: 7}}}}");
            let schedule: Schedule = serde_yaml::from_str(&schedule).unwrap();
            let end = Duration::from_secs(70);
            for active_period in schedule.active_periods(&kind, Duration::ZERO, end, 1) {
                let mut problems = Problems::default();
                active_period
                    .kind
                    .validate(&FieldPath::root(), &mut problems);
                let problems = problems.into_vec();
                assert!(problems.is_empty(), "{}: {problems:?}", active_period.kind);
            }
        }
    }
}
