//! The trials that learn a system before its scenarios run.

use std::collections::BTreeSet;

use clusters::spec::SshRole;
use experiment::Cell;
use faults::spec::shortest_phase_for_turns;
use results::audit::Coverage;
use results::stats::{LateService, Turn};
use results::{HistoryVerdict, InvalidCause};
use serde_json::{Value, json};
use vocab::ids::{CellId, Role};
use vocab::units::Span;

use super::catalogue::{Catalogue, Template};
use super::evidence::{Evidence, Measured, Observation};
use super::judge::gap_of;
use super::profile::{MIN_FAILOVER, Profile};
use super::scenario::Scenario;
use super::subject::{Subject, slug};
use crate::trial::NO_READS;

/// The lengths of the warmup trials, in seconds. The second is only used if the system needs more than half of the first
/// to warm up.
const WARMUP_TRIALS: [u64; 2] = [6, 30];
/// The lengths of the failover trials, in seconds. The second is only used if the first is too short.
const FAILOVER_TRIALS: [u64; 2] = [10, 60];
/// A follower is critical if the service while it is delayed is below this share of the service while the others are.
const CRITICAL_FOLLOWER_SHARE: f64 = 0.6;
/// The number of times that differing followers are compared, to rule out noise and to see whether the same one is critical
/// after every start.
const FOLLOWER_TRIALS: usize = 3;
/// Each kind of file costs a trial, so only the most frequently synced ones get one.
const MAX_FILE_KINDS: usize = 4;

/// Builds up a [`Profile`], and says what it has learned.
pub(super) struct Survey<'a> {
    subject: &'a Subject,
    evidence: &'a Evidence,
    pub(super) profile: Profile,
    /// The cells that need a trial now, each with whether it may run beside others.
    pub(super) pending: Vec<(Cell, bool)>,
    /// Whether the lengths of the phases are known.
    pub(super) knows_timing: bool,
    /// The trial without a fault.
    pub(super) healthy: Option<&'a Observation>,
    pub(super) learned: Vec<String>,
    pub(super) limits: Vec<String>,
    /// The trial without a fault, if its history is wrong already.
    pub(super) wrong_when_healthy: Option<Scenario>,
    /// Why the system does not even run without a fault.
    pub(super) failure: Option<String>,
}

impl<'a> Survey<'a> {
    pub(super) fn new(subject: &'a Subject, evidence: &'a Evidence) -> Survey<'a> {
        let (profile, mut limits) = (Profile::new(subject), Vec::new());
        if let [first, second] = Vec::from_iter(profile.stand_ins.values())[..] {
            limits.push(format!("The members report no roles, so {first} stood for the leader and {second} for a follower. A `role` question can tell them apart, or say that they are alike."));
        }
        if subject.cell().workload.sample_keys == 0 {
            limits.push("Wrong data was not looked for, because the target promises no current reads, or the load samples no keys.".to_owned());
        }
        Survey {
            subject,
            evidence,
            profile,
            pending: Vec::new(),
            knows_timing: false,
            healthy: None,
            learned: Vec::new(),
            limits,
            wrong_when_healthy: None,
            failure: None,
        }
    }

    /// Learns what the scenarios of this catalogue depend on.
    pub(super) fn learn(&mut self, catalogue: &Catalogue) {
        self.step(false, Survey::warmup);
        if self.failure.is_some() || !self.pending.is_empty() {
            return;
        }
        self.step(true, Survey::failover);
        if self.failure.is_some() {
            return;
        }
        let any = |test: fn(&Template) -> bool| catalogue.scenarios.iter().any(test);
        let has_followers = any(|template| template.roles.contains(&Role::Follower));
        self.knows_timing = self.pending.is_empty();
        if any(|template| template.uses("file")) {
            self.step(true, Survey::files);
        }
        if has_followers && self.profile.roles.contains(&Role::Follower) {
            self.step(true, Survey::unlike_followers);
        }
        if has_followers && self.knows_timing {
            for role in self.profile.roles.clone().into_iter().skip(1) {
                self.step(true, |survey| survey.dead_member(role));
            }
        }
        if any(|template| template.uses("capacity")) {
            self.step(false, Survey::capacity);
        }
    }

    /// Learns one thing, or notes the trial that it lacks.
    fn step(&mut self, is_light: bool, learn: impl FnOnce(&mut Self) -> Measured<()>) {
        let position = self.pending.len();
        if let Err(cell) = learn(self) {
            self.pending.insert(position, (*cell, is_light));
        }
    }

    /// Makes a scenario from `fields`, which are written as in the catalogue. `None` if the target cannot run it.
    fn scenario(&self, name: &str, role: Role, mut fields: Value) -> Option<Scenario> {
        (fields["name"], fields["roles"]) = (json!("survey"), json!([role]));
        let template: Template =
            serde_json::from_value(fields).expect("the survey's scenarios are well-formed");
        let mut scenario = template
            .instantiate(self.subject, &self.profile, role, "")
            .ok()?;
        scenario.cell.id = CellId::new(&format!("learn-{name}"));
        Some(scenario)
    }

    fn observe(
        &self,
        name: &str,
        role: Role,
        mut fields: Value,
    ) -> Measured<Option<&'a Observation>> {
        fields["never"] = json!([]);
        self.scenario(name, role, fields)
            .map(|scenario| self.evidence.require(&scenario.cell))
            .transpose()
    }

    fn warmup(&mut self) -> Measured<()> {
        let load = if self.profile.only_writes {
            "-writes"
        } else {
            ""
        };
        for seconds in WARMUP_TRIALS {
            let half = format!("{}s", seconds / 2);
            let fields = json!({"faults": [], "never": [], "phases": {"warmup": half, "baseline": half, "fault": null}});
            let Some(healthy) = self.scenario(
                &format!("warm-up{load}-{seconds}s"),
                self.profile.primary(),
                fields,
            ) else {
                break;
            };
            // The longer trial is the second attempt.
            let trial = self
                .evidence
                .trials(&healthy.cell.id)
                .first()
                .ok_or_else(|| healthy.cell.clone())?;
            if matches!(trial.history, Some(HistoryVerdict::Violated { .. })) {
                self.profile.checks_history = false;
                self.wrong_when_healthy = Some(healthy);
            }
            self.failure = trial.invalid.as_ref().map(|(_, reason)| reason.clone());
            self.profile.warmup = trial
                .warmed_up_after
                .map_or(seconds, |time| time.duration().as_secs() + 1);
            self.healthy = Some(trial);
            let has_adapter = self.subject.target().driver_settings().adapter.is_some();
            match &trial.invalid {
                // An adapter need not implement reads, and only a trial shows whether it does.
                Some((InvalidCause::SetupFailed, reason))
                    if reason.contains(NO_READS) && has_adapter && !self.profile.only_writes =>
                {
                    (self.profile.only_writes, self.profile.checks_history) = (true, false);
                    self.limits.push("The adapter answered no read, so the load only wrote, and wrong data was not looked for.".to_owned());
                    return self.warmup();
                }
                Some((InvalidCause::SetupFailed, _)) => break,
                None if 2 * self.profile.warmup <= seconds => break,
                _ => {}
            }
        }
        self.profile.shards = self.healthy.map_or(1, |trial| trial.leaders.max(1));
        let roles = self.healthy.iter().flat_map(|trial| &trial.diagnosis.roles);
        let roles =
            BTreeSet::from_iter(roles.map(|role| if role.leads() { Role::Leader } else { *role }));
        if !roles.is_empty() && self.profile.stand_ins.is_empty() {
            self.profile.roles = Vec::from_iter(roles);
        }
        if self.failure.is_none() {
            self.learned
                .push(format!("It warms up within {} s.", self.profile.warmup));
        }
        Ok(())
    }

    /// A killed leader's connections close at once, so a frozen one may take longer to replace.
    fn failover(&mut self) -> Measured<()> {
        let killed = self.replace_leader(true, 0.0);
        // This will probably be needed next, and can run at the same time.
        if let (Err(_), Err(frozen)) = (&killed, self.replace_leader(false, 0.0)) {
            self.pending.push((*frozen, true));
        }
        let killed = killed?;
        if let Some((InvalidCause::Unhealthy, reason)) =
            killed.and_then(|trial| trial.invalid.as_ref())
        {
            self.failure = Some(reason.clone());
        }
        let Some((trial, service)) = killed.and_then(|trial| Some((trial, trial.service()?)))
        else {
            self.limits.push("The time to fail over could not be measured, so the faults may have been too short.".to_owned());
            return Ok(());
        };
        let primary = self.profile.primary();
        self.profile
            .learn_traffic(primary, trial.diagnosis.peer_traffic);
        self.profile.survives_dead_leader = service.survives();
        self.profile.has_fixed_leader = self.profile.stand_ins.is_empty()
            && !service.survives()
            && trial.leader_changed_after.is_none();
        self.learned.push(after_death(primary, service));
        if !service.survives() {
            return Ok(());
        }
        let after_kill = failover_of(trial).unwrap_or(0.0);
        let frozen = self.replace_leader(false, after_kill)?;
        let longest = frozen
            .and_then(failover_of)
            .into_iter()
            .fold(after_kill, f64::max);
        self.profile.failover = longest.round().max(MIN_FAILOVER);
        let election = frozen.and_then(|trial| trial.leader_changed_after);
        self.profile.election = election
            .map_or(longest, Span::as_secs_f64)
            .round()
            .max(MIN_FAILOVER);
        let (failover, length, member) = (
            self.profile.failover,
            self.profile.length(),
            a_member(primary),
        );
        if let Some(stuck) = frozen.filter(|trial| failover_of(trial).is_none()) {
            self.limits.push(match stuck.service() {
                Some(service) => format!(
                    "With {member} frozen for {:.0} s, the service never recovered, and ended at {:.0} % of normal.",
                    service.fault_seconds,
                    100.0 * service.worst_share()
                ),
                None => format!("The time to recover with {member} frozen could not be measured, so the faults may have been too short."),
            });
            self.learned.push(format!("It recovers from that death within about {failover} s, so faults last for {length} s."));
        } else {
            self.learned.push(format!(
                "It fails over within about {failover} s, so faults last for {length} s."
            ));
        }
        Ok(())
    }

    /// Kills or freezes the leader, and retries for longer if it was not replaced. `at_least` is a known lower bound on
    /// the failover, in seconds.
    fn replace_leader(&self, kills: bool, at_least: f64) -> Measured<Option<&'a Observation>> {
        let mut last = None;
        for seconds in FAILOVER_TRIALS
            .into_iter()
            .filter(|seconds| *seconds as f64 > at_least)
        {
            let name = format!(
                "failover-{}-{seconds}s",
                if kills { "killed" } else { "frozen" }
            );
            let fields = json!({"faults": [{"type": {"process.pause": {}}}], "phases": {"fault": format!("{seconds}s")}});
            let Some(Scenario {
                mut cell,
                dead: Some(dead),
                ..
            }) = self.scenario(&name, self.profile.primary(), fields)
            else {
                break;
            };
            cell.workload = dead.workload;
            if kills {
                cell.faults = dead.faults;
            }
            let trial = *last.insert(self.evidence.require(&cell)?);
            if trial.service().is_none_or(LateService::survives)
                || (!kills && failover_of(trial).is_some())
            {
                break;
            }
        }
        Ok(last)
    }

    fn files(&mut self) -> Measured<()> {
        let fields = json!({"faults": [{"type": {"disk.latency": {"delay": "2ms", "by": "fuse"}}}], "phases": {"baseline": "1s", "fault": "6s"}});
        let Some(trial) = self.observe("files", self.profile.primary(), fields)? else {
            return Ok(());
        };
        let mut files = trial.synced_files.clone();
        // Scenarios are named after their files.
        let mut names = BTreeSet::new();
        files.retain(|file| names.insert(slug(file)));
        self.profile.files = if files.is_empty() {
            let only_whole =
                || Coverage::NotApplicable("the member syncs no single files".to_owned());
            Err(gap_of(trial, self.subject.target(), true).unwrap_or_else(only_whole))
        } else {
            self.learned
                .push(format!("It syncs these files: {}.", files.join(", ")));
            if files.len() > MAX_FILE_KINDS {
                self.limits.push(format!(
                    "These files were not stalled by themselves: {}.",
                    files.split_off(MAX_FILE_KINDS).join(", ")
                ));
            }
            Ok(files)
        };
        Ok(())
    }

    fn unlike_followers(&mut self) -> Measured<()> {
        let fault = json!({"type": {"net.delay": {"delay": "100ms"}}, "on": {"count": "each", "clients": "exempt"}, "allow": []});
        let phases = json!({"baseline": "2s", "fault": shortest_phase_for_turns(self.subject.members() - 1)});
        let fields = json!({"faults": [fault], "phases": phases});
        let nodes = self.subject.cell().cluster.names(SshRole::Server);
        let order = |turn: &Turn| nodes.iter().position(|node| node == turn.node.as_str());
        let (mut positions, mut followers) = (Vec::new(), 1);
        for round in 1..=FOLLOWER_TRIALS {
            let trial = self.observe(
                &format!("followers-{round}"),
                Role::Follower,
                fields.clone(),
            )?;
            match trial
                .filter(|trial| trial.invalid.is_none())
                .map(|trial| &trial.turns[..])
            {
                Some(turns @ [worst, .., best])
                    if worst.rps < CRITICAL_FOLLOWER_SHARE * best.rps =>
                {
                    followers = turns.len() as u8;
                    positions.push(
                        turns
                            .iter()
                            .filter(|turn| order(turn) < order(worst))
                            .count(),
                    );
                }
                _ if round > 1 => {}
                Some([_]) => return Ok(()),
                Some([_, ..]) => break,
                _ => {
                    self.limits.push(
                        "The followers could not be compared, and only one of them got faults."
                            .to_owned(),
                    );
                    return Ok(());
                }
            }
        }
        if 2 * positions.len() < FOLLOWER_TRIALS {
            self.learned.push("Its followers are alike.".to_owned());
            return Ok(());
        }
        self.profile.followers = followers;
        self.profile.followers_swap = positions.iter().any(|position| *position != positions[0]);
        self.learned.push(
            "A delay hurts more on one follower than on another, so each gets every scenario."
                .to_owned(),
        );
        Ok(())
    }

    fn dead_member(&mut self, role: Role) -> Measured<()> {
        let frozen = self.scenario(
            "death",
            role,
            json!({"faults": [{"type": {"process.pause": {}}}]}),
        );
        if let Some(dead) = frozen.and_then(|scenario| scenario.dead) {
            let trial = self.evidence.require(&dead)?;
            self.profile
                .learn_traffic(role, trial.diagnosis.peer_traffic);
            self.learned
                .extend(trial.service().map(|service| after_death(role, service)));
        }
        Ok(())
    }

    fn capacity(&mut self) -> Measured<()> {
        let fields = json!({"faults": [], "workload": {"clients": 32, "keys": {"uniform": {"count": 1000}}}, "phases": {"fault": null}});
        if let Some(trial) = self
            .observe("capacity", self.profile.primary(), fields)?
            .filter(|trial| trial.invalid.is_none())
        {
            self.profile.capacity = trial.baseline_rps;
            self.learned.push(format!(
                "It serves about {} writes a second.",
                results::table::thousands(trial.baseline_rps)
            ));
        }
        Ok(())
    }
}

/// The seconds until the service was back, or until another member led if the clients stayed with the old one.
fn failover_of(trial: &Observation) -> Option<f64> {
    let outage = trial
        .service()
        .filter(|service| service.survives())
        .map(|service| service.outage_seconds);
    outage
        .into_iter()
        .chain(trial.leader_changed_after.map(Span::as_secs_f64))
        .reduce(f64::max)
}

fn a_member(role: Role) -> String {
    match role {
        Role::Leader => "the leader".to_owned(),
        role => format!("one {role}"),
    }
}

fn after_death(role: Role, service: &LateService) -> String {
    let member = a_member(role);
    let (percent, seconds) = (100.0 * service.worst_share(), service.fault_seconds);
    format!(
        "With {member} killed, it has {percent:.0} % of its normal throughput after {seconds:.0} s."
    )
}
