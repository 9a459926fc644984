//! The verdicts on a fault, and the readings on which they rest.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::probes::{
    ALLOWED_SHARE, CPU_SHARE, LEAST_SHARE, OOM_KILLS, RUNNABLE_TIME, SERVER_PROCESSES, STOPPED_TIME,
};
use crate::reading::{Probe, Reading, value};
use crate::tolerance::Tolerance;

/// A server is busy if one of its threads wanted a CPU for this percentage of the time. The CPU time of any other server may have
/// fallen because it had less work.
const MIN_BUSY_PERCENT: f64 = 90.0;

/// A busy server must get this fraction of what the fault leaves it. Interrupts and the hypervisor take some of the rest.
const MIN_DUE_FRACTION: f64 = 0.8;

/// The verdict on whether a fault took effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// The fault was active and affected the server.
    #[serde(rename = "bit")]
    Confirmed,
    /// The fault changed nothing; the trial is invalid.
    WithoutEffect {
        /// The evidence from the probes.
        reason: String,
    },
    /// The fault killed the server instead of slowing it down, so the trial is invalid.
    FailStop {
        /// The evidence from the probes.
        reason: String,
    },
    /// The fault had an unintended effect, so the trial is invalid.
    Impure {
        /// The effect that was observed.
        reason: String,
    },
    /// The measured severity is outside the tolerance of the requested one, so the trial is invalid.
    Outside {
        /// The requested and the measured severity.
        reason: String,
    },
    /// No reading shows that the fault was active, so the trial is invalid.
    Unmeasured {
        /// The readings that are missing.
        reason: String,
    },
    /// The readings show that the fault was active, but not all that was requested. The trial is valid and carries a note.
    Unproven {
        /// The part that could not be verified.
        reason: String,
    },
}

impl Effect {
    pub(crate) fn none(reason: impl Into<String>) -> Effect {
        let reason = reason.into();
        Effect::WithoutEffect { reason }
    }

    pub(crate) fn outside(reason: impl Into<String>) -> Effect {
        let reason = reason.into();
        Effect::Outside { reason }
    }

    pub(crate) fn impure(reason: impl Into<String>) -> Effect {
        let reason = reason.into();
        Effect::Impure { reason }
    }

    pub(crate) fn unmeasured(reason: impl Into<String>) -> Effect {
        let reason = reason.into();
        Effect::Unmeasured { reason }
    }

    pub(crate) fn unproven(reason: impl Into<String>) -> Effect {
        let reason = reason.into();
        Effect::Unproven { reason }
    }

    /// The effect of a fault with several parts: the first that makes the trial invalid, or else the first that is unproven.
    pub(crate) fn worst(parts: impl IntoIterator<Item = Effect>) -> Effect {
        let doubts = parts.into_iter().filter(|part| *part != Effect::Confirmed);
        let worst = doubts.min_by_key(|part| part.invalid_reason().is_none());
        worst.unwrap_or(Effect::Confirmed)
    }

    /// Returns the reason why the trial is invalid, or `None` if it is valid.
    pub fn invalid_reason(&self) -> Option<&str> {
        match self {
            Effect::Confirmed | Effect::Unproven { .. } => None,
            Effect::WithoutEffect { reason }
            | Effect::FailStop { reason }
            | Effect::Impure { reason }
            | Effect::Unmeasured { reason }
            | Effect::Outside { reason } => Some(reason),
        }
    }
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Effect::Confirmed => f.write_str("the fault took effect"),
            Effect::WithoutEffect { reason } => write!(f, "the fault had no effect: {reason}"),
            Effect::FailStop { reason } => write!(f, "the fault stopped the server: {reason}"),
            Effect::Impure { reason } => write!(f, "the fault had an unintended effect: {reason}"),
            Effect::Outside { reason } => {
                write!(f, "the fault did not have the requested severity: {reason}")
            }
            Effect::Unmeasured { reason } => write!(f, "the fault was not proven: {reason}"),
            Effect::Unproven { reason } => {
                write!(f, "the fault could not be fully verified: {reason}")
            }
        }
    }
}

/// A limit that is above the server's demand, so that it takes effect only if that demand grows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Slack {
    /// The demand, the limit, and the setting that would help.
    pub reason: String,
    /// Whether a few seconds without effect are reason enough to end the trial. They are not for memory, which fills up slowly,
    /// or for a disk, which is often written in rare bursts.
    pub may_end_trial: bool,
}

/// The readings from before a fault, paired with those taken during or after it.
pub(crate) struct BeforeAndAfter<'a> {
    before: &'a [Reading],
    now: &'a [Reading],
    pub(crate) tolerance: Tolerance,
}

impl BeforeAndAfter<'_> {
    pub(crate) fn of<'a>(
        tolerance: Option<Tolerance>,
        before: &'a [Reading],
        now: &'a [Reading],
    ) -> BeforeAndAfter<'a> {
        BeforeAndAfter {
            before,
            now,
            tolerance: tolerance.unwrap_or(Tolerance::Points(0.0)),
        }
    }

    pub(crate) fn before(&self, probe: Probe) -> Option<f64> {
        value(self.before, probe)
    }

    pub(crate) fn now(&self, probe: Probe) -> Option<f64> {
        value(self.now, probe)
    }

    /// Confirms a fault that no reading contradicts, if one of the `witnesses` has seen it at work.
    pub(crate) fn confirmed_by(&self, witnesses: &[Probe]) -> Effect {
        let has_seen = |probe: &Probe| self.now(*probe).is_some_and(|seen| seen > 0.0);
        if witnesses.iter().any(has_seen) {
            return Effect::Confirmed;
        }
        let names = Vec::from_iter(witnesses.iter().map(|probe| probe.name())).join("` or `");
        Effect::unmeasured(format!("no reading of `{names}` shows it"))
    }

    /// Returns the increase over the baseline reading.
    pub(crate) fn gained(&self, probe: Probe) -> Option<f64> {
        Some(self.now(probe)? - self.before(probe)?)
    }

    /// Describes a reading that should be zero without the fault, if it is still positive.
    pub(crate) fn left(&self, probe: Probe, describe: impl Fn(f64) -> String) -> Option<String> {
        self.now(probe).filter(|left| *left > 0.0).map(describe)
    }

    /// Returns a failing verdict if the server got clearly more or clearly less CPU time than the fault leaves it.
    pub(crate) fn outside_cpu_share(&self) -> Option<Effect> {
        self.above_allowed_cpu().or_else(|| self.below_least_cpu())
    }

    fn below_least_cpu(&self) -> Option<Effect> {
        let (got, least) = (self.now(CPU_SHARE)?, self.now(LEAST_SHARE)?);
        // A duty cycle stops a server only when it has used its time.
        let wanted = self.now(RUNNABLE_TIME)? + self.now(STOPPED_TIME).unwrap_or_default();
        let is_short = got < MIN_DUE_FRACTION * least - self.tolerance.width(least, 1.0);
        (wanted >= MIN_BUSY_PERCENT && is_short).then(|| {
            Effect::outside(format!(
                "the server was busy and got {got:.1}% of its machine, but should get at least {least:.1}%"
            ))
        })
    }

    fn above_allowed_cpu(&self) -> Option<Effect> {
        let (got, allowed) = (self.now(CPU_SHARE)?, self.now(ALLOWED_SHARE)?);
        (got > allowed + self.tolerance.width(allowed, 1.0)).then(|| {
            Effect::outside(format!(
                "the server got {got:.1}% of its machine, but should get at most {allowed:.1}%"
            ))
        })
    }

    /// Returns an explanation if server processes have died.
    pub(crate) fn death(&self) -> Option<String> {
        if let Some(kills) = self.now(OOM_KILLS).filter(|kills| *kills > 0.0) {
            return Some(format!(
                "the kernel killed {kills} of its processes for lack of memory"
            ));
        }
        let alive = self.now(SERVER_PROCESSES)?;
        let were = self.before(SERVER_PROCESSES)?;
        (alive < were).then(|| format!("{alive} of its {were} processes are left"))
    }
}
