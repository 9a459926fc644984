//! Notices in the first seconds of a trial that its fault cannot take effect.

use std::time::Duration;

use faults::Effect;
use faults::spec::ActivePeriod;
use futures_util::future::try_join_all;
use results::{InvalidCause, ProbeMoment};
use vocab::ids::NodeName;

use super::{FaultEventKind, FaultFailure, FaultRunner, Readings, of, timing};

/// How long a fault must be seen to have no effect before that is reported. This is two of the longest periods that a CPU quota
/// can have.
const OBSERVATION: Duration = Duration::from_secs(2);

/// Passive probes at the start of a fault whose effect is in doubt. An average demand below a limit decides nothing by itself,
/// because the server may still reach the limit in bursts.
#[derive(Debug, Default)]
pub(super) struct EarlyCheck {
    /// The time for which the fault must still be observed; zero if it is not in doubt.
    remaining: Duration,
    /// Whether a fault without effect ends the trial. Otherwise it gets a warning, because the demand may still grow.
    is_decisive: bool,
}

impl FaultRunner<'_> {
    /// Warns of every victim on which the fault is unlikely to take effect, and plans the further checks.
    pub(super) fn early_check(&self, before: &Readings) -> EarlyCheck {
        let mut check = EarlyCheck::default();
        let mut has_warned = false;
        for (victim, readings) in before {
            if let Some(slack) = faults::slack(&self.spec.kind, readings) {
                has_warned = true;
                check.is_decisive = slack.may_end_trial && self.may_give_up;
                self.report(victim, FaultEventKind::Doubted(slack.reason));
            }
        }
        if check.is_decisive || (self.spec.kind.counts_demand() && !has_warned) {
            check.remaining = OBSERVATION;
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

    /// Probes a fault that has been active for another `length`. The error is the reason to end the trial.
    pub(super) async fn probe(
        &mut self,
        runner: &FaultRunner<'_>,
        before: &Readings,
        victims: &[NodeName],
        length: Duration,
    ) -> Result<(), FaultFailure> {
        let kind = &runner.spec.kind;
        let probes = victims.iter().map(async |victim| {
            let (site, order) = runner.order(kind, victim).await?;
            let during = match site.probe_passively(order).await {
                Err(_) if runner.has_lost(victim).await => return Ok(None),
                during => during.map_err(|error| error.to_string())?,
            };
            Ok::<_, String>(match faults::effect(kind, of(before, victim), &during) {
                Effect::WithoutEffect { reason } => Some((victim, during, reason)),
                // The regular probe judges everything else.
                _ => None,
            })
        });
        let Some((victim, during, reason)) =
            try_join_all(probes).await?.into_iter().flatten().next()
        else {
            self.remaining = Duration::ZERO;
            return Ok(());
        };
        self.remaining = self.remaining.saturating_sub(length);
        if self.is_pending() {
            return Ok(());
        }
        if self.is_decisive {
            runner.report(victim, FaultEventKind::Read(ProbeMoment::During, during));
            return Err(FaultFailure {
                cause: InvalidCause::NoEffect,
                reason: format!(
                    "the trial was ended early, because on {victim} {}",
                    Effect::WithoutEffect { reason }
                ),
            });
        }
        runner.report(victim, FaultEventKind::Doubted(reason));
        Ok(())
    }
}
