//! Derives the findings so far, and the trials that are still wanted, from the evidence alone.

use std::collections::BTreeSet;

use experiment::Cell;
use faults::{FaultSpec, FaultType};
use results::audit::{Audit, Coverage, Finding, Harm, ScenarioResult};
use results::stats::{LateService, MedianRange, Sighting, Symptom};
use serde_json::{Value, json};
use targets::{ReadGuarantee, WriteGuarantee};
use vocab::ids::{CellId, Role, TrialId};

use super::catalogue::{Catalogue, Template};
use super::evidence::{Evidence, MAX_ATTEMPTS, Observation};
use super::judge::{Check, Standing, Tally, gap_of};
use super::profile::Profile;
use super::scenario::{Scenario, in_words, without_faults};
use super::subject::{Subject, slug};
use super::survey::Survey;

/// If less than this share of the service remains with a dead member, the reference gets more trials, because an unlucky
/// one would excuse every fault.
const FULL_SERVICE: f64 = 0.8;
/// A system is steady under a load if a long trial without a fault has this share of the throughput of a short baseline.
const STEADY_THROUGHPUT: f64 = 0.8;
const MAX_DEAD_TRIALS: usize = 3;
/// The number of trials for each follower, if the critical follower changes between starts.
const BLIND_TRIALS: usize = 3;
/// The number of bisection steps over the range of severities.
const SEVERITY_STEPS: usize = 3;

/// Why a trial is wanted, from the most urgent to the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Learn,
    Reference,
    /// An outage or worse is confirmed at once, so that a short audit reports it.
    ConfirmSevere,
    Screen,
    Confirm,
    /// The first trial was inconclusive.
    Repeat,
    FindMildest,
}

pub(super) struct Assessment<'a> {
    subject: &'a Subject,
    evidence: &'a Evidence,
    has_fixed_leader: bool,
    pub(super) audit: Audit,
    /// The next trial of each cell that needs one, the most urgent first.
    pub(super) wanted: Vec<(Purpose, Cell)>,
    /// The experiment of each finding, with the name of its file.
    pub(super) reproducers: Vec<(String, Value)>,
    /// Why the system does not run even without a fault.
    pub(super) failure: Option<String>,
}

impl<'a> Assessment<'a> {
    pub(super) fn of(
        subject: &'a Subject,
        catalogue: &Catalogue,
        evidence: &'a Evidence,
    ) -> Assessment<'a> {
        let mut survey = Survey::new(subject, evidence);
        let learning = survey.learn(catalogue).err();
        let mut this = Assessment {
            subject,
            evidence,
            has_fixed_leader: survey.profile.has_fixed_leader,
            audit: Audit {
                system: subject.name.clone(),
                learned: survey.learned,
                limits: survey.limits,
                trials: evidence.executed().count(),
                seconds: evidence.time_spent().as_secs(),
                ..Audit::default()
            },
            failure: survey.failure.filter(|_| learning.is_none()),
            wanted: Vec::from_iter(learning.map(|cell| (Purpose::Learn, *cell))),
            reproducers: Vec::new(),
        };
        if let Some(healthy) = survey.wrong_when_healthy {
            this.add("no", "fault", "fault", Ok(healthy));
        }
        for template in &catalogue.scenarios {
            for &role in &template.roles {
                let members = if role == Role::Follower {
                    survey.profile.followers
                } else {
                    1
                };
                for position in 0..members {
                    survey.profile.position = position;
                    this.add_template(template, role, &survey.profile);
                }
            }
        }
        this.note_exits();
        if this.failure.is_some() {
            this.wanted.clear();
        }
        this.wanted.sort_by_key(|(purpose, _)| *purpose);
        let mut cells = BTreeSet::new();
        this.wanted
            .retain(|(_, cell)| cells.insert(cell.id.clone()));
        this
    }

    /// A slow member that exits is no worse than a dead one, but its operator wants to know.
    fn note_exits(&mut self) {
        let ids = self
            .audit
            .scenarios
            .iter()
            .map(|scenario| scenario.id.as_str());
        let ids = Vec::from_iter(ids.filter(|id| {
            let trials = self.evidence.trials(&CellId::new(id));
            trials.iter().any(|trial| trial.has_allowed_exit)
        }));
        if !ids.is_empty() {
            self.audit.limits.push(format!(
                "A process of the slow member exited in {}. That is not a finding, because it is no worse than a dead member.",
                ids.join(", ")
            ));
        }
    }

    fn add_template(&mut self, template: &Template, role: Role, profile: &Profile) {
        let entry = template.name.as_str();
        let files = match &profile.files {
            _ if !template.uses("file") => vec![String::new()],
            Ok(files) => files.clone(),
            Err(gap) => {
                return self.add(&role.to_string(), entry, entry, Err(gap.clone()));
            }
        };
        for file in files {
            let name = format!("{entry}-{}", slug(&file));
            let name = &(name.trim_end_matches('-').to_owned() + &profile.suffix());
            let id = CellId::new(&format!("{role}-{name}"));
            let profile = &profile.after(self.evidence.trials(&id));
            let mut scenario = template
                .instantiate(self.subject, profile, role, &file)
                .map_err(Coverage::NotPossible);
            if !profile.member(role).is_dispensable
                && template.never.contains(&Symptom::WorseThanDead)
            {
                scenario = Err(Coverage::NotPossible(format!(
                    "the system does not survive a dead {role}, so there is nothing to compare with"
                )));
            }
            if !profile.checks_history && template.never.is_empty() {
                scenario = Err(Coverage::NotApplicable(
                    "the history is not checked".to_owned(),
                ));
            }
            if let Ok(scenario) = &mut scenario {
                scenario.cell.id = id;
                scenario.may_miss = role == Role::Follower && profile.followers_swap;
            }
            self.add(&role.to_string(), entry, name, scenario);
        }
    }

    fn add(&mut self, role: &str, entry: &str, name: &str, scenario: Result<Scenario, Coverage>) {
        let mut result = ScenarioResult {
            id: format!("{role}-{name}"),
            entry: entry.to_owned(),
            name: name.to_owned(),
            role: role.to_owned(),
            faults: scenario
                .as_ref()
                .map(|scenario| in_words(&scenario.cell))
                .unwrap_or_default(),
            kept: None,
            findings: Vec::new(),
            coverage: Coverage::NotReached,
            gap_is_accepted: false,
        };
        result.coverage = match scenario {
            Ok(scenario) => self.judge(&self.lengthened(scenario), &mut result),
            Err(gap) => gap,
        };
        result.findings.sort_by_key(|finding| finding.harm);
        self.audit.scenarios.push(result);
    }

    /// A buffer may have a bound and a recovery may be slow, so a hint of lasting damage is followed up with a longer phase.
    fn lengthened(&self, mut scenario: Scenario) -> Scenario {
        let first = self
            .evidence
            .trials(&scenario.cell.id)
            .iter()
            .find(|trial| trial.invalid.is_none());
        let hints = [
            Symptom::MemoryGrowth,
            Symptom::StaysBehind,
            Symptom::StaysSlow,
        ]
        .into_iter()
        .filter(|symptom| {
            scenario.never.contains(symptom)
                && first.is_some_and(|trial| {
                    Check::Never(*symptom).sighting(trial, &[]) != Sighting::Absent
                })
        });
        for phase in BTreeSet::from_iter(hints.map(Symptom::phase)) {
            scenario.lengthen(phase);
        }
        scenario
    }

    /// Adds the findings of a scenario to its result, and returns how far it has been checked.
    fn judge(&mut self, scenario: &Scenario, result: &mut ScenarioResult) -> Coverage {
        let cell = &scenario.cell;
        let trials = match self.usable_trials(cell, &result.role) {
            Ok(trials) => trials,
            Err(gap) => return gap,
        };
        let services = || trials.iter().filter_map(|trial| trial.service());
        result.kept = MedianRange::of(services().map(LateService::worst_share))
            .filter(|_| scenario.dead.is_some())
            .map(|kept| kept.median);
        let reference = scenario
            .dead
            .as_ref()
            .filter(|_| services().any(LateService::needs_reference));
        let dead = reference
            .map(|cell| self.dead_services(cell))
            .unwrap_or_default();
        let mut coverage = Coverage::Complete;
        for check in [Check::History, Check::Crash]
            .into_iter()
            .chain(scenario.never.iter().copied().map(Check::Never))
        {
            let mut tally = Tally::of(check, &trials, &dead);
            let is_election = check == Check::Never(Symptom::NeedlessElection);
            if is_election && self.has_fixed_leader && tally.seen.is_empty() {
                continue;
            }
            tally.happens_anyway = is_election && self.evidence.has_unstable_leader();
            if tally.wants_trial() {
                let purpose = match tally.harm() {
                    _ if tally.seen.is_empty() => Purpose::Repeat,
                    harm if harm <= Harm::Outage && !tally.is_proof() => Purpose::ConfirmSevere,
                    _ => Purpose::Confirm,
                };
                self.wanted.push((purpose, cell.clone()));
            }
            match tally.standing() {
                Standing::Fine if scenario.may_miss && trials.len() < BLIND_TRIALS => {
                    self.wanted.push((Purpose::Repeat, cell.clone()));
                    coverage = Coverage::Undecided(
                        "the fault may have missed the follower that matters".to_owned(),
                    );
                }
                Standing::Fine => {}
                Standing::Confirmed if let Some(gap) = self.control(cell, &tally) => {
                    coverage = gap;
                }
                Standing::Confirmed => result
                    .findings
                    .extend(self.finding(scenario, &result.id, &tally, &dead)),
                Standing::Suspected => coverage = Coverage::Undecided(tally.suspicion()),
                Standing::Undecided(reason)
                    if coverage == Coverage::Complete || !tally.seen.is_empty() =>
                {
                    coverage = Coverage::Undecided(reason);
                }
                Standing::Undecided(_) => {}
            }
        }
        let lacks_reference =
            reference.is_some_and(|dead| self.evidence.trials(&dead.id).is_empty());
        if lacks_reference {
            Coverage::NotReached
        } else {
            coverage
        }
    }

    /// The trials whose fault hit a member with the right role, or why there is none.
    fn usable_trials(&mut self, cell: &Cell, role: &str) -> Result<Vec<&'a Observation>, Coverage> {
        /// A follower may be elected just before its fault.
        const MAX_MISPLACED: usize = 4;
        let (all, target) = (self.evidence.trials(&cell.id), self.subject.target());
        let is_misplaced = |trial: &Observation| {
            role == "follower" && !target.roles().is_empty() && trial.hit_leader()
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
                self.wanted.push((Purpose::Screen, cell.clone()));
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

    /// Some systems hold elections on a schedule, or slow down under their load alone. A fault is blamed for either only once an
    /// equally long trial without it has been free of it. Returns why the fault cannot be blamed yet.
    fn control(&mut self, cell: &Cell, tally: &Tally<'_>) -> Option<Coverage> {
        let normal_rps = tally.typical()?.0.baseline_rps;
        let (is_stable, doubt): (&dyn Fn(&Observation) -> bool, _) = match tally.check {
            Check::Never(Symptom::NeedlessElection) => (
                &|trial| !trial.diagnosis.has_early_election,
                "there were elections, but the leadership was not stable for that long without a fault either",
            ),
            Check::Never(Symptom::StaysSlow) => (
                &|trial| trial.baseline_rps >= STEADY_THROUGHPUT * normal_rps,
                "the system stayed slow, but it did not sustain this load for that long without a fault either",
            ),
            _ => return None,
        };
        let control = without_faults(cell);
        let trials = self.evidence.trials(&control.id);
        if trials
            .iter()
            .any(|trial| trial.invalid.is_none() && is_stable(trial))
        {
            None
        } else if trials.len() < MAX_ATTEMPTS {
            self.wanted.push((Purpose::Reference, control));
            Some(Coverage::NotReached)
        } else {
            Some(Coverage::Undecided(doubt.to_owned()))
        }
    }

    fn dead_services(&mut self, cell: &Cell) -> Vec<&'a LateService> {
        let trials = self.evidence.trials(&cell.id);
        let services = Vec::from_iter(trials.iter().filter_map(Observation::service));
        if trials.len() < MAX_DEAD_TRIALS
            && services
                .first()
                .is_none_or(|first| first.worst_share() < FULL_SERVICE)
        {
            self.wanted.push((Purpose::Reference, cell.clone()));
        }
        services
    }

    fn finding(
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
                self.wanted.push((Purpose::FindMildest, cell));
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
