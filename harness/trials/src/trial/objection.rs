//! A reason why the numbers of a trial do not count.

use results::InvalidCause;

use super::TrialError;

/// A problem that makes a trial invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Objection {
    pub(super) cause: InvalidCause,
    pub(super) reason: String,
}

impl Objection {
    pub(super) fn new(cause: InvalidCause, reason: impl Into<String>) -> Objection {
        let reason = reason.into();
        Objection { cause, reason }
    }

    /// Joins the reasons. The first objection explains the others, so it gives the cause.
    pub(super) fn join(all: &[Objection]) -> Objection {
        let reasons = Vec::from_iter(all.iter().map(|objection| objection.reason.as_str()));
        let cause = all
            .first()
            .map_or(InvalidCause::Unhealthy, |first| first.cause);
        Objection::new(cause, reasons.join("; "))
    }
}

impl From<&TrialError> for Objection {
    fn from(error: &TrialError) -> Objection {
        let cause = match error {
            TrialError::Start { .. }
            | TrialError::Denied { .. }
            | TrialError::NotFormed { .. }
            | TrialError::NotOneGroup { .. }
            | TrialError::NotReadBack { .. }
            | TrialError::ValueChanged { .. }
            | TrialError::NoMajority { .. }
            | TrialError::NotReady { .. } => InvalidCause::SetupFailed,
            TrialError::Ended { .. } => InvalidCause::MemberEnded,
            TrialError::Broken(objection) => objection.cause,
            TrialError::Load(_) => InvalidCause::LoadFailed,
            TrialError::WorkerDied { .. } => InvalidCause::WorkerDied,
            TrialError::Fault { cause, .. } => *cause,
            TrialError::Node(_) => InvalidCause::NodeFailed,
            TrialError::Results(_) => InvalidCause::Incomplete,
        };
        Objection::new(cause, error.to_string())
    }
}
