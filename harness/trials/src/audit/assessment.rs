//! Derives the findings so far, and the trials that are still wanted, from the evidence alone.
//!
//! This file lists the scenarios of a system, `checks` judges each of them, `variations` tries other forms of those that were
//! fine, and `finding` describes what was confirmed.

mod checks;
mod finding;
mod variations;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use experiment::Cell;
use results::audit::{Audit, Coverage, ScenarioResult};
use results::stats::Symptom;
use serde_json::Value;
use vocab::ids::{CellId, Role};

use super::catalogue::{Catalogue, Template};
use super::evidence::{Evidence, Observation};
use super::profile::Profile;
use super::scenario::{Scenario, in_words};
use super::subject::{Subject, slug};
use super::survey::Survey;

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
    /// A harm is proven, and another trial shows how often it happens.
    Recount,
    FindMildest,
    /// The variation with this number.
    Vary(usize),
}

impl Purpose {
    /// Whether such trials only use time that is left.
    pub(super) fn is_optional(self) -> bool {
        self >= Purpose::Recount
    }
}

/// The next trial of a cell.
pub(super) struct Wanted {
    pub(super) purpose: Purpose,
    pub(super) cell: Cell,
    /// Whether it may run beside other trials.
    pub(super) is_shared: bool,
}

pub(super) struct Assessment<'a> {
    subject: &'a Subject,
    evidence: &'a Evidence,
    has_fixed_leader: bool,
    /// The scenarios in which only its traffic says that a member has caught up.
    untested_followers: BTreeSet<String>,
    /// The trial that ran the catalogue's load alone and without a fault.
    pub(super) healthy: Option<&'a Observation>,
    pub(super) audit: Audit,
    /// The next trial of each cell that needs one, the most urgent first.
    pub(super) wanted: Vec<Wanted>,
    /// The experiment of each finding, with the name of its file.
    pub(super) reproducers: Vec<(String, Value)>,
    /// Why the system does not run even without a fault.
    pub(super) failure: Option<String>,
}

/// An entry of the catalogue for one member and file.
#[derive(Clone, Copy)]
struct Placement<'a> {
    template: &'a Template,
    role: Role,
    file: &'a str,
    /// Whether everything that it depends on has been learned.
    is_ready: bool,
}

impl<'a> Assessment<'a> {
    pub(super) fn of(
        subject: &'a Subject,
        catalogue: &Catalogue,
        evidence: &'a Evidence,
    ) -> Assessment<'a> {
        let mut survey = Survey::new(subject, evidence);
        survey.learn(catalogue);
        let has_learned = survey.pending.is_empty();
        let mut this = Assessment {
            subject,
            evidence,
            has_fixed_leader: survey.profile.has_fixed_leader,
            untested_followers: BTreeSet::new(),
            healthy: survey.healthy,
            audit: Audit {
                system: subject.name.clone(),
                learned: survey.learned,
                limits: survey.limits,
                trials: evidence.executed().count(),
                seconds: evidence.time_spent().as_secs(),
                ..Audit::default()
            },
            failure: survey.failure.filter(|_| has_learned),
            wanted: Vec::new(),
            reproducers: Vec::new(),
        };
        for (cell, is_light) in survey.pending {
            this.want(Purpose::Learn, cell, is_light);
        }
        if let Some(healthy) = survey.wrong_when_healthy {
            let result = this.examine(unreached("no", "fault", "fault"), Ok(healthy));
            this.audit.scenarios.push(result);
        }
        let profile = &mut survey.profile;
        for template in &catalogue.scenarios {
            let needs_more = template.uses("traffic") || template.uses("capacity");
            let is_ready = has_learned || (survey.knows_timing && !needs_more);
            for role in roles_of(template, catalogue, profile) {
                let members = if role == Role::Follower {
                    profile.followers
                } else {
                    1
                };
                for position in 0..members {
                    profile.position = position;
                    this.add(
                        Placement {
                            template,
                            role,
                            file: "",
                            is_ready,
                        },
                        profile,
                        catalogue,
                    );
                }
            }
        }
        for word in catalogue.only.unmatched(&this.audit.scenarios) {
            let mut missing = unreached("unknown", word, word);
            missing.id.clone_from(word);
            if has_learned {
                missing.coverage = Coverage::NotPossible(
                    "this system has no such role, file or follower".to_owned(),
                );
            }
            this.audit.scenarios.push(missing);
        }
        this.note_exits();
        this.note_untested_followers();
        if this.failure.is_some() {
            this.wanted.clear();
        }
        this.order_wanted();
        this
    }

    /// Only the first trial of a cell may share the machine, so that neighbours can neither confirm nor dismiss a suspect.
    fn want(&mut self, purpose: Purpose, cell: Cell, is_light: bool) {
        let is_shared = is_light && self.evidence.trials(&cell.id).is_empty();
        self.wanted.push(Wanted {
            purpose,
            cell,
            is_shared,
        });
    }

    /// Keeps the longest form of each cell, for its most urgent purpose.
    fn order_wanted(&mut self) {
        self.wanted
            .sort_by_key(|wanted| (wanted.purpose, Reverse(wanted.is_shared)));
        for next in std::mem::take(&mut self.wanted) {
            match self
                .wanted
                .iter_mut()
                .find(|kept| kept.cell.id == next.cell.id)
            {
                Some(kept) if kept.cell.phases.total() < next.cell.phases.total() => {
                    kept.cell = next.cell;
                }
                Some(_) => {}
                None => self.wanted.push(next),
            }
        }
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

    fn note_untested_followers(&mut self) {
        let ids = Vec::from_iter(std::mem::take(&mut self.untested_followers));
        if !ids.is_empty() {
            self.audit.limits.push(format!(
                "In {}, depbench could not test whether the slow member caught up. That takes a single group whose followers either \
                 answer reads from their own copy of the data, or acknowledge writes for a majority.",
                ids.join(", ")
            ));
        }
    }

    fn add(&mut self, placement: Placement<'_>, profile: &Profile, catalogue: &Catalogue) {
        let entry = placement.template.name.as_str();
        let files = match &profile.files {
            Ok(files) if placement.template.uses("file") => files.clone(),
            _ => vec![String::new()],
        };
        for file in &files {
            let name = format!("{entry}-{}", slug(file));
            let name = name.trim_end_matches('-').to_owned() + &profile.suffix();
            let result = unreached(&placement.role.to_string(), entry, &name);
            if catalogue.only.includes(&result) {
                let placement = Placement { file, ..placement };
                let scenario = self.scenario(placement, profile, &result.id);
                let result = self.examine(result, scenario);
                let result = self.soften(result, placement, profile);
                let result = self.vary(result, placement, profile);
                self.audit.scenarios.push(result);
            }
        }
    }

    /// The experiment for the next trial of the cell `id`, or why there is none.
    fn scenario(
        &self,
        placement: Placement<'_>,
        profile: &Profile,
        id: &str,
    ) -> Result<Scenario, Coverage> {
        let Placement {
            template,
            role,
            file,
            is_ready,
        } = placement;
        if let (true, Err(gap)) = (template.uses("file"), &profile.files) {
            return Err(gap.clone());
        } else if !profile.checks_history && template.never.is_empty() {
            return Err(Coverage::NotApplicable(
                "the history is not checked".to_owned(),
            ));
        } else if !profile.can_lose(role) && template.never.contains(&Symptom::WorseThanDead) {
            return Err(Coverage::NotPossible(format!(
                "the system does not survive a dead {role}, so there is nothing to compare with"
            )));
        }
        let id = CellId::new(id);
        let trials = self.evidence.trials(&id);
        let mut scenario = template
            .instantiate(self.subject, &profile.after(trials), role, file)
            .map_err(Coverage::NotPossible)?;
        scenario.cell.id = id;
        scenario.may_miss = role == Role::Follower && profile.followers_swap;
        scenario.is_light &= is_ready;
        scenario.normal_rps = self
            .healthy
            .filter(|_| template.workload.is_none())
            .map(|trial| trial.baseline_rps);
        scenario.lengthen(trials);
        Ok(scenario)
    }

    fn examine(
        &mut self,
        mut result: ScenarioResult,
        scenario: Result<Scenario, Coverage>,
    ) -> ScenarioResult {
        result.coverage = match scenario {
            Ok(scenario) => {
                result.faults = in_words(&scenario.cell);
                self.judge(&scenario, &mut result)
            }
            Err(gap) => gap,
        };
        result.findings.sort_by_key(|finding| finding.harm);
        result
    }
}

/// The roles that get an entry of the catalogue.
fn roles_of(template: &Template, catalogue: &Catalogue, profile: &Profile) -> BTreeSet<Role> {
    let has_entry_for_followers = catalogue
        .scenarios
        .iter()
        .any(|other| other.name == template.name && other.roles.contains(&Role::Follower));
    let places = || template.faults.iter().filter_map(|fault| fault.get("on"));
    let needs_usual_roles = places().any(|on| {
        ["role", "to", "resolve"]
            .iter()
            .any(|key| on.get(key).is_some())
    });
    let of = |&listed: &Role| {
        let is_transferable =
            !needs_usual_roles && (listed == Role::Follower || !has_entry_for_followers);
        profile
            .roles_for(listed)
            .into_iter()
            .filter(move |role| *role == listed || is_transferable)
    };
    template.roles.iter().flat_map(of).collect()
}

fn unreached(role: &str, entry: &str, name: &str) -> ScenarioResult {
    ScenarioResult {
        id: format!("{role}-{name}"),
        entry: entry.to_owned(),
        name: name.to_owned(),
        role: role.to_owned(),
        faults: String::new(),
        kept: None,
        tried: None,
        variations: 0,
        findings: Vec::new(),
        coverage: Coverage::NotReached,
        gap_is_accepted: false,
    }
}
