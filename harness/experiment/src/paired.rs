//! `phases.paired`: how long the windows of a paired fault phase are.

use std::num::NonZeroU32;
use std::time::Duration;

use results::windows::{MAX_DECISION_TIME, WindowLengths, WindowPlan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Span;
use workloads::TICK;

use super::phases::MAX_TRIAL_LENGTH;
use super::{Cell, Spec};

/// A fault phase in which the faults are switched on and off many times. Each pair has one window with the faults and one without,
/// in random order, so that other changes on the machines are not mistaken for an effect of the faults. All faults of the phase
/// are switched together, so they cannot have their own `at`, `for` or `schedule`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Paired {
    /// The number of pairs of windows, at least 3. `measure` may run up to four times as many.
    #[serde(default = "default_windows")]
    pub windows: NonZeroU32,
    /// The length of a window with the faults. It must be a multiple of 100ms and at least 500ms. With a load program, it must be
    /// a whole number of seconds and at least 2s.
    #[serde(default = "default_length")]
    pub on: Span,
    /// The length of a window without the faults. It has the same limits as `on`.
    #[serde(default = "default_length")]
    pub off: Span,
    /// The time at the start of each window that is not measured. The default is a fifth of the shorter window. If switching the
    /// faults takes longer, that time is excluded too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub washout: Option<Span>,
    /// After the pairs, the faults stay active for this long, to show whether a lasting fault does more harm. The default is 20s,
    /// and the minimum is 8s. `0s` skips the hold, and then `on` must be at least 2s. The hold is also skipped if it is no longer
    /// than `on`, or if `on` is at least 2s and the recovery phase has a fault.
    #[serde(default = "default_hold", skip_serializing_if = "is_default_hold")]
    pub hold: Span,
}

fn default_windows() -> NonZeroU32 {
    NonZeroU32::new(10).expect("10 is not 0")
}

fn default_length() -> Span {
    Span::seconds(5)
}

fn default_hold() -> Span {
    Span::seconds(20)
}

/// The default hold is not serialized, so that the settings still match those of runs that predate holds.
fn is_default_hold(hold: &Span) -> bool {
    *hold == default_hold()
}

/// The shortest window: five periods of a CPU budget.
const MIN_WINDOW: Span = Span::millis(500);

/// The shortest window that a fault can be probed in, or that holds a whole status line of a load program.
const MIN_PROBED_WINDOW: Span = Span::seconds(2);

/// The shortest hold, which has enough seconds to estimate its noise.
const MIN_HOLD: Span = Span::seconds(8);

/// Fewer pairs give no useful confidence interval.
const MIN_PAIRS: u32 = 3;

impl Paired {
    /// The shorter of the two windows.
    pub fn shortest(&self) -> Span {
        self.on.min(self.off)
    }

    /// Returns how long the faults are held after the pairs, or `None` if a window is already that long.
    pub fn held(&self) -> Option<Duration> {
        (self.hold > self.on).then(|| self.hold.duration())
    }

    /// The windows with all defaults filled in.
    pub fn plan(&self) -> WindowPlan {
        let fifth = (self.shortest().duration() / 5)
            .as_nanos()
            .div_ceil(TICK.duration().as_nanos());
        let washout = self
            .washout
            .map_or(TICK.duration().saturating_mul(fifth as u32), Span::duration);
        WindowPlan {
            pairs: self.windows.get() as usize,
            given: WindowLengths {
                on: (self.on.duration(), washout),
                off: (self.off.duration(), washout),
            },
            hold: self.held(),
        }
    }

    /// Returns how long the given number of pairs takes.
    pub fn pairs(&self) -> Span {
        let pair = self.on.duration().saturating_add(self.off.duration());
        pair.saturating_mul(self.windows.get()).into()
    }

    /// The pairs and the hold together. That is how long the phase takes unless `measure` adds pairs.
    pub fn total(&self) -> Span {
        let hold = self.held().map_or(Duration::ZERO, |hold| {
            hold.saturating_add(MAX_DECISION_TIME)
        });
        self.pairs().duration().saturating_add(hold).into()
    }
}

impl Spec {
    /// The paired windows as they are run. With a fault in the recovery phase, windows that can prove their faults themselves
    /// have no hold.
    pub fn windows(&self) -> Option<Paired> {
        let mut paired = self.phases.paired.clone()?;
        if paired.on >= MIN_PROBED_WINDOW
            && self.faults.iter().any(|fault| fault.during != Phase::Fault)
        {
            paired.hold = Span::ZERO;
        }
        Some(paired)
    }
}

impl Cell {
    /// Returns a copy of the cell with an uninterrupted fault phase in place of its windows, as long as their hold.
    #[must_use]
    pub fn with_whole_fault(&self) -> Cell {
        let mut cell = self.clone();
        if let Some(paired) = cell.phases.paired.take() {
            (cell.phases.fault, cell.measure) =
                (Some(paired.hold.max(paired.on).max(MIN_HOLD)), None);
        }
        cell
    }

    /// Returns the maximum length of each phase. Only a paired phase can end sooner.
    pub fn longest_phases(&self) -> Vec<(Phase, Span)> {
        let mut phases = self.phases.list();
        let fault = phases.iter_mut().find(|(phase, _)| *phase == Phase::Fault);
        if let (Some((_, length)), Some(rule)) = (fault, self.measure) {
            let others = self
                .phases
                .total()
                .duration()
                .saturating_sub(length.duration());
            *length = rule.longest.max(*length);
            if let Some((most, _)) = self.target.target().longest_load() {
                *length = (*length).min(most.duration().saturating_sub(others).into());
            }
        }
        phases
    }
}

impl Validate for Paired {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.windows.get() < MIN_PAIRS {
            problems.add(
                at.key("windows"),
                format!(
                    "{} pairs are too few, expected at least {MIN_PAIRS}",
                    self.windows
                ),
            );
        }
        let is_ticks = |span: Span| {
            span.duration()
                .as_nanos()
                .is_multiple_of(TICK.duration().as_nanos())
        };
        for (field, span) in [("on", self.on), ("off", self.off)] {
            if span < MIN_WINDOW || !is_ticks(span) {
                problems.add(
                    at.key(field),
                    format!("a window cannot last {span}, expected a multiple of {TICK}, at least {MIN_WINDOW}"),
                );
            }
        }
        if let Some(washout) = self
            .washout
            .filter(|washout| *washout >= self.shortest() || !is_ticks(*washout))
        {
            problems.add(
                at.key("washout"),
                format!("a washout cannot last {washout}, expected a multiple of {TICK} that is shorter than the windows"),
            );
        }
        if self.hold != Span::ZERO
            && (self.hold < MIN_HOLD || self.hold.duration().subsec_nanos() != 0)
        {
            problems.add(
                at.key("hold"),
                format!(
                    "a hold cannot last {}, expected whole seconds, at least {MIN_HOLD}, or 0s",
                    self.hold
                ),
            );
        } else if self.hold == Span::ZERO && self.on < MIN_PROBED_WINDOW {
            problems.add_with_help(
                at.key("hold"),
                format!(
                    "a fault cannot be verified in a window of {}, so it needs a hold",
                    self.on
                ),
                format!("leave out `hold`, or make `on` at least {MIN_PROBED_WINDOW}"),
            );
        }
    }
}

/// The windows must suit the rest of the experiment.
pub(super) fn check(spec: &Spec, problems: &mut Problems) {
    let Some(paired) = &spec.phases.paired else {
        return;
    };
    let at = FieldPath::root().key("phases").key("paired");
    let fits_lines = |span: Span| span >= MIN_PROBED_WINDOW && span.duration().subsec_nanos() == 0;
    if spec.workload.command.is_some() && !(fits_lines(paired.on) && fits_lines(paired.off)) {
        problems.add_with_help(
            at,
            "a load program reports once a second at best, which is not often enough for these windows",
            format!("make `on` and `off` whole seconds, at least {MIN_PROBED_WINDOW}"),
        );
    }
    let Some(rule) = spec.measure else {
        return;
    };
    let at = FieldPath::root().key("measure");
    if let Some(fault) = spec
        .faults
        .iter()
        .find(|fault| fault.during != Phase::Fault)
    {
        problems.add_with_help(
            at,
            format!(
                "the fault `{}` needs a {} phase that begins at a fixed time, but `measure` makes the phase before it longer or shorter",
                fault.name, fault.during
            ),
            "leave out `measure`, or that fault",
        );
    } else if rule.longest < paired.total() {
        problems.add_with_help(
            at.key("longest"),
            format!(
                "{} is too short for {} pairs of windows and the hold",
                rule.longest, paired.windows
            ),
            format!("allow at least {}", paired.total()),
        );
    } else if rule.longest > MAX_TRIAL_LENGTH {
        problems.add(
            at.key("longest"),
            format!(
                "{} is too long for one trial, expected at most {MAX_TRIAL_LENGTH}",
                rule.longest
            ),
        );
    }
}
