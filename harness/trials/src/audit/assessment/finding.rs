//! Describes a confirmed weakness, with the experiment that reproduces it and the mildest fault that causes it.

use results::audit::{Finding, Harm};
use results::stats::{LateService, Sighting};
use serde_json::json;
use targets::{ReadGuarantee, WriteGuarantee};
use vocab::ids::TrialId;

use super::{Assessment, Purpose};
use crate::audit::judge::{Check, Tally, stops_when_dead};
use crate::audit::scenario::{Scenario, in_words};

/// The number of bisection steps over the range of severities.
const SEVERITY_STEPS: usize = 3;

impl Assessment<'_> {
    pub(super) fn finding(
        &mut self,
        scenario: &Scenario,
        id: &str,
        tally: &Tally<'_>,
        dead: &[&LateService],
    ) -> Option<Finding> {
        let (trial, evidence, _) = tally.typical()?;
        let (harm, seen) = (tally.harm(), tally.seen.len());
        let file = format!("findings/{id}.{}.yaml", tally.check.name());
        let mut document = scenario.document.clone();
        // `never` fails by the majority of the trials, whereas one wrong history or crash is enough. Those get enough trials
        // to expect three, counting two more misses than there were: a rare harm is only found by a lucky start.
        (document["expect"], document["trials"]) = match tally.check {
            Check::Never(symptom) => (json!([{"never": symptom}]), json!(3 + 2 * tally.missed)),
            Check::History | Check::Crash => (
                json!([]),
                json!((3 * (seen + tally.missed + 2)).div_ceil(seen)),
            ),
        };
        // A slow member may let a trickle through, which `stays-down` would not report.
        if let (Check::OUTAGE, true, Some(killed)) =
            (tally.check, stops_when_dead(dead), &scenario.dead)
        {
            document["faults"] = json!(killed.faults);
        }
        self.reproducers.push((file.clone(), document));
        let dead_trial = scenario.dead.as_ref().and_then(|cell| {
            let trial = self
                .evidence
                .trials(&cell.id)
                .iter()
                .find(|trial| trial.invalid.is_none())?;
            Some(TrialId {
                cell: cell.id.clone(),
                number: trial.number,
            })
        });
        let promise = if harm == Harm::WrongData {
            self.weaker_promise()
        } else {
            ""
        };
        Some(Finding {
            harm,
            evidence: format!("{evidence}{promise}"),
            cause: tally.cause().filter(|_| harm.is_loss_of_service()),
            seen,
            of: seen + tally.missed,
            mildest: self.mildest(scenario, tally.check, dead),
            trial: TrialId {
                cell: scenario.cell.id.clone(),
                number: trial.number,
            },
            dead_trial,
            file,
            is_accepted: false,
        })
    }

    /// Returns a caveat if the target does not clearly promise linearizability.
    fn weaker_promise(&self) -> &'static str {
        let target = self.subject.target();
        match (target.reads(), target.guarantee()) {
            (Some(ReadGuarantee::Quorum), _) => "",
            (_, WriteGuarantee::Memory | WriteGuarantee::FsyncOne) => {
                " The target promises neither synced writes nor reads by a majority, so this may be within its promise."
            }
            (Some(_), _) => {
                " The target reads from its leader alone, so a stale read is within its promise unless it uses leases."
            }
            (None, _) => {
                " The target does not declare its `reads`, so a stale read may be within its promise."
            }
        }
    }

    /// Bisects the range of severities with single trials, and returns the mildest fault that did the harm so far.
    fn mildest(
        &mut self,
        scenario: &Scenario,
        check: Check,
        dead: &[&LateService],
    ) -> Option<String> {
        let (mut harmless, mut harmful, mut found) = (0.0, 1.0, None);
        for _ in 0..SEVERITY_STEPS {
            let severity = f64::midpoint(harmless, harmful);
            let cell = scenario.at_severity(severity)?;
            let Some(trial) = self.evidence.trials(&cell.id).first() else {
                self.want(Purpose::FindMildest, cell, scenario.is_light);
                break;
            };
            match check.sighting(trial, dead) {
                Sighting::Seen(_) => (harmful, found) = (severity, Some(in_words(&cell))),
                Sighting::Absent | Sighting::Undecided(_) => harmless = severity,
            }
        }
        found
    }
}
