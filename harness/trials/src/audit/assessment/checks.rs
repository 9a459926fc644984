//! Judges one scenario. Every symptom in every trial is a suspect, and confirmations and controls decide.

use experiment::Cell;
use faults::{FaultSpec, FaultType};
use results::audit::{Coverage, Harm, ScenarioResult};
use results::stats::{LateService, MedianRange, Sighting, Symptom};
use vocab::ids::Role;

use super::{Assessment, Purpose};
use crate::audit::evidence::{MAX_ATTEMPTS, Measured, Observation};
use crate::audit::judge::{Check, Standing, Tally, gap_of};
use crate::audit::length::without_early_growth;
use crate::audit::scenario::{Scenario, with_large_values, without_faults, without_recovery};

/// If less than this share of the service remains with a dead member, the reference gets more trials, because an unlucky
/// one would excuse every fault.
const FULL_SERVICE: f64 = 0.8;
/// A system is steady under a load if a long trial without a fault has this share of the throughput of a short baseline.
const STEADY_THROUGHPUT: f64 = 0.8;
const MAX_DEAD_TRIALS: usize = 3;
/// The number of trials for each follower, if the critical follower changes between starts.
const BLIND_TRIALS: usize = 3;

/// The checks that apply to a scenario.
fn checks(scenario: &Scenario) -> impl Iterator<Item = Check> {
    let symptoms = Symptom::ALL.into_iter().filter(|symptom| match symptom {
        Symptom::WorseThanDead => scenario.dead.is_some(),
        Symptom::StaysDown => scenario.must_serve || scenario.never.contains(symptom),
        _ => true,
    });
    [Check::History, Check::Crash]
        .into_iter()
        .chain(symptoms.map(Check::Never))
}

/// Whether any of these trials has shown a harm, or the beginning of one.
pub(super) fn has_suspect(scenario: &Scenario, trials: &[Observation]) -> bool {
    trials.iter().any(|trial| {
        scenario.supersedes(trial)
            || (scenario.dead.is_some()
                && trial.service().is_some_and(LateService::needs_reference))
            || checks(scenario).any(|check| matches!(check.sighting(trial, &[]), Sighting::Seen(_)))
    })
}

impl<'a> Assessment<'a> {
    /// Adds the findings of a scenario to its result, and returns how far it has been checked.
    pub(super) fn judge(&mut self, scenario: &Scenario, result: &mut ScenarioResult) -> Coverage {
        let trials = match self.usable_trials(scenario) {
            Ok(trials) => trials,
            Err(gap) => return gap,
        };
        let mut telling = trials.clone();
        telling.retain(|trial| !scenario.supersedes(trial) && !self.is_flattered(scenario, trial));
        let services = || telling.iter().filter_map(|trial| trial.service());
        result.tried = trials
            .iter()
            .filter_map(|trial| scenario.extent(trial))
            .max();
        result.kept = MedianRange::of(services().map(LateService::worst_share))
            .filter(|_| scenario.dead.is_some())
            .map(|kept| kept.median);
        let reference = scenario
            .dead
            .as_ref()
            .filter(|_| services().any(LateService::needs_reference));
        let dead = reference
            .map(|cell| self.dead_services(cell, scenario.is_light))
            .unwrap_or_default();
        let mut coverage = Coverage::Complete;
        for tally in self.tallies(scenario, &trials, &telling, &dead) {
            if tally.wants_trial() {
                self.follow_up(scenario, &tally);
            }
            match tally.standing() {
                Standing::Fine if scenario.may_miss && trials.len() < BLIND_TRIALS => {
                    self.want(Purpose::Repeat, scenario.cell.clone(), false);
                    coverage = Coverage::Undecided(
                        "the fault may have missed the follower that matters".to_owned(),
                    );
                }
                Standing::Undecided(reason)
                    if reason == Sighting::NO_POSITION && tally.seen.is_empty() =>
                {
                    self.untested_followers.insert(result.id.clone());
                }
                Standing::Fine => {}
                Standing::Confirmed if let Some(gap) = self.control(scenario, &tally) => {
                    coverage = gap;
                }
                Standing::Confirmed => match self.is_bounded_buffer(scenario, &tally) {
                    Ok(true) => {}
                    Ok(false) => result
                        .findings
                        .extend(self.finding(scenario, &result.id, &tally, &dead)),
                    Err(cell) => {
                        self.want(Purpose::Reference, *cell, false);
                        coverage = Coverage::NotReached;
                    }
                },
                Standing::Suspected => coverage = Coverage::Undecided(tally.suspicion()),
                Standing::Undecided(reason)
                    if coverage == Coverage::Complete || !tally.seen.is_empty() =>
                {
                    coverage = Coverage::Undecided(reason);
                }
                Standing::Undecided(_) => {}
            }
        }
        if telling.is_empty() {
            self.want(Purpose::Repeat, scenario.cell.clone(), false);
            Coverage::Undecided(
                "its trial was too short or too disturbed to tell, and has not been repeated"
                    .to_owned(),
            )
        } else if reference.is_some_and(|dead| self.evidence.trials(&dead.id).is_empty()) {
            Coverage::NotReached
        } else if coverage == Coverage::Complete && result.findings.is_empty() {
            let is_untested = telling
                .iter()
                .filter(|trial| trial.invalid.is_none())
                .all(|trial| trial.diagnosis.slow_shard_unused);
            scenario
                .shortfall(result.tried)
                .or(is_untested.then(|| {
                    "hardly any of the load reached the shard of the member with the fault"
                        .to_owned()
                }))
                .map_or(coverage, Coverage::Undecided)
        } else {
            coverage
        }
    }

    /// The checks that have a suspect or must be decided. Only the `telling` trials can speak for the service.
    fn tallies(
        &self,
        scenario: &Scenario,
        trials: &[&'a Observation],
        telling: &[&'a Observation],
        dead: &[&LateService],
    ) -> Vec<Tally<'a>> {
        let is_required = |check| match check {
            Check::ELECTION if self.has_fixed_leader => false,
            // Without leaders, a part of the keys may be down although most of the throughput is left.
            Check::OUTAGE if matches!(scenario.role, Role::Other(_)) && scenario.dead.is_some() => {
                true
            }
            Check::Never(symptom) => scenario.never.contains(&symptom),
            Check::History | Check::Crash => true,
        };
        let mut tallies = Vec::from_iter(checks(scenario).map(|check| {
            let relevant = match check {
                Check::SERVICE => telling,
                Check::MEMORY => &without_early_growth(trials),
                _ => trials,
            };
            let mut tally = Tally::of(check, relevant, dead);
            tally.happens_anyway = check == Check::ELECTION && self.evidence.has_unstable_leader();
            tally
        }));
        // Both checks of the service describe the same loss, so one finding is enough.
        let is_confirmed = |check| {
            tallies
                .iter()
                .any(|tally| tally.check == check && tally.standing() == Standing::Confirmed)
        };
        let redundant = is_confirmed(Check::SERVICE)
            .then_some(Check::OUTAGE)
            .or(is_confirmed(Check::OUTAGE).then_some(Check::SERVICE));
        // A crash ends its trial, so it is the whole answer if every trial has one.
        let always_crashes = tallies
            .iter()
            .any(|tally| tally.check == Check::Crash && tally.seen.len() == trials.len());
        tallies.retain(|tally| {
            let is_open = is_required(tally.check) && !always_crashes;
            Some(tally.check) != redundant && (is_open || !tally.seen.is_empty())
        });
        tallies
    }

    fn follow_up(&mut self, scenario: &Scenario, tally: &Tally<'_>) {
        let purpose = match tally.harm() {
            _ if tally.seen.is_empty() => Purpose::Repeat,
            _ if tally.is_proof() => Purpose::Recount,
            harm if harm <= Harm::Outage => Purpose::ConfirmSevere,
            _ => Purpose::Confirm,
        };
        let cell = if purpose != Purpose::Repeat && tally.harm().is_loss_of_service() {
            without_recovery(&scenario.cell)
        } else {
            scenario.cell.clone()
        };
        self.want(purpose, cell, false);
    }

    /// Whether a trial only looks fine because its neighbours slowed its baseline down.
    fn is_flattered(&self, scenario: &Scenario, trial: &Observation) -> bool {
        let (Some(normal), Some(service)) = (scenario.normal_rps, trial.service()) else {
            return false;
        };
        let mut corrected = service.clone();
        for share in corrected.shares.values_mut() {
            *share *= trial.baseline_rps / normal;
        }
        corrected.needs_reference()
            && !service.needs_reference()
            && self.evidence.concurrency(trial) > 1
    }

    /// The trials whose fault hit a member with the right role, or why there is none.
    fn usable_trials(&mut self, scenario: &Scenario) -> Result<Vec<&'a Observation>, Coverage> {
        /// A follower may be elected just before its fault.
        const MAX_MISPLACED: usize = 4;
        let cell = &scenario.cell;
        let (all, target) = (self.evidence.trials(&cell.id), self.subject.target());
        let is_misplaced = |trial: &Observation| {
            scenario.role == Role::Follower && !target.roles().is_empty() && trial.hit_leader()
        };
        let usable = Vec::from_iter(all.iter().filter(|trial| !is_misplaced(trial)));
        let is_disk_fault = cell
            .faults
            .iter()
            .all(|fault| fault.kind.name().starts_with("disk."));
        let stalls_files = |fault: &FaultSpec| matches!(&fault.kind, FaultType::DiskStall(stall) if stall.files.is_some());
        match usable[..] {
            _ if all.len() - usable.len() >= MAX_MISPLACED => Err(Coverage::Undecided(
                "the member that got the fault kept being the leader".to_owned(),
            )),
            [] => {
                self.want(Purpose::Screen, cell.clone(), scenario.is_light);
                Err(Coverage::NotReached)
            }
            [only] => match gap_of(only, target, is_disk_fault) {
                None | Some(Coverage::Undecided(_)) => Ok(usable),
                Some(gap) => Err(gap),
            },
            // Some files are only synced now and then, such as after an election.
            _ if cell.faults.iter().all(stalls_files)
                && usable.iter().all(|trial| trial.is_futile()) =>
            {
                Err(Coverage::NotApplicable(
                    "the member did not sync that file during the fault".to_owned(),
                ))
            }
            _ => Ok(usable),
        }
    }

    /// Some systems hold elections on a schedule, or slow down or grow under their load alone. A fault is blamed for that only once
    /// an equally long trial without it has been free of it. Returns why the fault cannot be blamed yet.
    fn control(&mut self, scenario: &Scenario, tally: &Tally<'_>) -> Option<Coverage> {
        let (typical, latest) = (tally.typical()?.0, tally.seen.last()?.0);
        let (is_stable, doubt): (&dyn Fn(&Observation) -> bool, _) = match tally.check {
            Check::ELECTION => (
                &|trial| !trial.diagnosis.has_early_election,
                "there were elections, but the leadership was not stable for that long without a fault either",
            ),
            Check::Never(Symptom::StaysSlow) => (
                &|trial| trial.baseline_rps >= STEADY_THROUGHPUT * typical.baseline_rps,
                "the system stayed slow, but it did not sustain this load for that long without a fault either",
            ),
            Check::MEMORY => (
                &|trial| {
                    latest
                        .diagnosis
                        .memory_gain
                        .exceeds(trial.diagnosis.memory_gain)
                },
                "the memory kept growing, but it grew about as much without a fault",
            ),
            _ => return None,
        };
        let control = without_faults(&scenario.cell);
        let trials = self.evidence.trials(&control.id);
        if trials
            .iter()
            .any(|trial| trial.invalid.is_none() && is_stable(trial))
        {
            None
        } else if trials.len() < MAX_ATTEMPTS {
            self.want(Purpose::Reference, control, false);
            Some(Coverage::NotReached)
        } else {
            Some(Coverage::Undecided(doubt.to_owned()))
        }
    }

    /// Small writes take minutes to fill a buffer whose bound is in bytes. Their growth is excused if, under the same fault,
    /// large writes take the memory further and then let it level off.
    fn is_bounded_buffer(&self, scenario: &Scenario, tally: &Tally<'_>) -> Measured<bool> {
        let Some(cell) = with_large_values(&scenario.cell).filter(|_| tally.check == Check::MEMORY)
        else {
            return Ok(false);
        };
        let filled = self.evidence.require(&cell)?;
        let gain = |trial: &Observation| trial.diagnosis.memory_gain.0;
        Ok(Check::MEMORY.sighting(filled, &[]) == Sighting::Absent
            && tally
                .seen
                .iter()
                .all(|(trial, ..)| gain(trial) < gain(filled)))
    }

    fn dead_services(&mut self, cell: &Cell, is_light: bool) -> Vec<&'a LateService> {
        let trials = self.evidence.trials(&cell.id);
        let services = Vec::from_iter(trials.iter().filter_map(Observation::service));
        if trials.len() < MAX_DEAD_TRIALS
            && services
                .first()
                .is_none_or(|first| first.worst_share() < FULL_SERVICE)
        {
            self.want(Purpose::Reference, cell.clone(), is_light);
        }
        services
    }
}
