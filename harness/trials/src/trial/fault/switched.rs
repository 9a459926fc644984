//! A fault of a paired phase, which is switched on and off from outside.

use std::ops::Range;
use std::time::Duration;

use faults::Resolve;
use faults::spec::ActivePeriod;
use futures_util::future::try_join_all;
use results::ProbeMoment;
use tokio::time::{Instant, sleep_until};
use vocab::ids::NodeName;

use super::early_check::EarlyCheck;
use super::{FaultEventKind, FaultProbes, FaultRunner, PROBE_AFTER, Readings, timing};
use crate::trial::error::TrialError;

/// A fault of a paired phase, and its state.
pub(in crate::trial) struct SwitchedFault<'a> {
    runner: FaultRunner<'a>,
    before: Readings,
    victims: Vec<NodeName>,
    check: EarlyCheck,
    is_proven: bool,
    cleared: Instant,
}

impl<'a> SwitchedFault<'a> {
    pub(in crate::trial) fn new(runner: FaultRunner<'a>) -> SwitchedFault<'a> {
        SwitchedFault {
            cleared: runner.start,
            runner,
            before: Readings::new(),
            victims: Vec::new(),
            check: EarlyCheck::default(),
            is_proven: false,
        }
    }

    pub(in crate::trial) async fn probe_before(
        &mut self,
        injection: Instant,
    ) -> Result<(), TrialError> {
        sleep_until(self.runner.first_probe(injection)).await;
        let (runner, failed) = (&self.runner, self.runner.failed());
        let victims = runner.pick().map_err(&failed)?;
        self.before = runner
            .read(&runner.spec.kind, &victims, ProbeMoment::Before)
            .await
            .map_err(failed)?;
        self.check = runner.early_check(&self.before);
        Ok(())
    }

    /// Returns the minimum one-way time of a message to or from an agent.
    pub(in crate::trial) fn transit_time(&self) -> Duration {
        self.runner.sites.transit_time()
    }

    /// Injects the fault until `until`, or clears it if that is `None`.
    pub(in crate::trial) async fn switch(
        &mut self,
        until: Option<Instant>,
    ) -> Result<(), TrialError> {
        let (runner, failed) = (&self.runner, self.runner.failed());
        let kind = &runner.spec.kind;
        if let Some(until) = until {
            // Roles may have changed since the probe.
            if self.victims.is_empty() || runner.spec.on.resolve == Resolve::Track {
                self.victims = runner.pick().map_err(&failed)?;
            }
            // The lease must last even if injecting is behind its schedule.
            let until = until.max(Instant::now());
            try_join_all(
                self.victims
                    .iter()
                    .map(|victim| runner.inject(kind, victim, until)),
            )
            .await
            .map_err(failed)?;
        } else {
            try_join_all(self.victims.iter().map(|victim| runner.clear(kind, victim)))
                .await
                .map_err(failed)?;
            self.cleared = Instant::now();
        }
        Ok(())
    }

    /// Keeps the fault active for a window. It is due to be cleared at `until`, and is probed in the first window for
    /// which `proves` is true.
    pub(in crate::trial) async fn hold(
        &mut self,
        window: Range<Instant>,
        until: Instant,
        proves: bool,
    ) -> Result<(), TrialError> {
        let failed = self.runner.failed();
        let period = ActivePeriod {
            begin: Duration::ZERO,
            end: window.end - window.start,
            kind: self.runner.spec.kind.clone(),
        };
        if self.check.is_pending() {
            let length = self.check.length_within(&period);
            self.runner
                .hold_until(&period, &mut self.victims, window.start + length, until)
                .await
                .map_err(&failed)?;
            self.check
                .probe(&self.runner, &self.before, &self.victims, length)
                .await
                .map_err(self.runner.failed())?;
        }
        if proves && !self.is_proven {
            let when = window.start + timing::probed_at(&period);
            self.runner
                .hold_until(&period, &mut self.victims, when, until)
                .await
                .map_err(&failed)?;
            let during = self
                .runner
                .read(&period.kind, &self.victims, ProbeMoment::During)
                .await;
            let proof = FaultProbes {
                kind: period.kind.clone(),
                victims: self.victims.clone(),
                during: during.map_err(&failed)?,
            };
            self.runner.judge(&self.before, &proof);
            self.is_proven = true;
        }
        self.runner
            .hold_until(&period, &mut self.victims, window.end, until)
            .await
            .map_err(failed)
    }

    /// Makes the trial invalid if the window in which the fault was to be probed never came.
    pub(in crate::trial) fn demand_proof(&self) {
        let reason = "the fault was not proven, because the window for its probes did not begin in time; check the load of the \
                      node and the connection to it";
        for victim in self.before.keys().filter(|_| !self.is_proven) {
            self.runner
                .report(victim, FaultEventKind::Late(reason.to_owned()));
        }
    }

    /// Probes for residual effects after the fault was cleared.
    pub(in crate::trial) async fn probe_after(&self) -> Result<(), TrialError> {
        sleep_until(self.cleared + PROBE_AFTER).await;
        let left = self.runner.look_for_residue(&self.before, &self.victims);
        left.await.map_err(self.runner.failed())
    }
}
