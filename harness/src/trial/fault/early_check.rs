//! Notices in the first seconds of a trial that its fault cannot take effect.

use std::time::Duration;

use faults::Effect;
use faults::spec::ActivePeriod;
use results::ProbeMoment;
use vocab::ids::NodeName;

use super::{FaultEventKind, FaultRunner, Readings, of, timing};

/// How long a doubted fault must be seen to have no effect before its trial is given up. This is two of the longest periods that a
/// CPU quota can have.
const OBSERVATION: Duration = Duration::from_secs(2);

/// Additional probes of a fault whose limit is above the server's average demand. The average alone decides nothing, because the
/// server may still reach the limit in bursts.
#[derive(Debug, Default)]
pub(super) struct EarlyCheck {
    /// The time for which the fault must still be observed; zero if it is not in doubt.
    remaining: Duration,
}

impl FaultRunner<'_> {
    /// Warns of every victim on which the fault is unlikely to take effect.
    pub(super) fn early_check(&self, before: &Readings) -> EarlyCheck {
        let mut check = EarlyCheck::default();
        for (victim, readings) in before {
            if let Some(slack) = faults::slack(&self.spec.kind, readings) {
                if slack.is_steady && self.may_give_up {
                    check.remaining = OBSERVATION;
                }
                self.report(victim, FaultEventKind::Doubted(slack.reason));
            }
        }
        check
    }
}

impl EarlyCheck {
    pub(super) fn is_pending(&self) -> bool {
        !self.remaining.is_zero()
    }

    /// The time from the start of a period to its additional probe.
    pub(super) fn length_within(&self, period: &ActivePeriod) -> Duration {
        self.remaining.min(timing::probed_at(period) - period.begin)
    }

    /// Probes a fault that has been active for another `length`. Fails once it has had no effect for long enough.
    pub(super) async fn probe(
        &mut self,
        runner: &FaultRunner<'_>,
        before: &Readings,
        victims: &[NodeName],
        length: Duration,
    ) -> Result<(), String> {
        let kind = &runner.spec.kind;
        let during = runner.probe(kind, victims, ProbeMoment::During).await?;
        let unaffected = victims
            .iter()
            .map(|victim| {
                (
                    victim,
                    faults::effect(kind, of(before, victim), of(&during, victim)),
                )
            })
            .find(|(_, effect)| matches!(effect, Effect::WithoutEffect { .. }));
        let Some((victim, effect)) = unaffected else {
            // The regular probe judges everything else.
            self.remaining = Duration::ZERO;
            return Ok(());
        };
        self.remaining = self.remaining.saturating_sub(length);
        if self.is_pending() {
            return Ok(());
        }
        runner.record(ProbeMoment::During, &during);
        Err(format!("on {victim}, {effect}"))
    }
}
