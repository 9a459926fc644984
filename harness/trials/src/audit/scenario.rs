//! Turns an entry of the catalogue into an ordinary experiment for one system and role.

use experiment::Cell;
use faults::spec::SeverityRange;
use faults::{FaultSpec, Resolve};
use results::Parameters;
use results::stats::Symptom;
use serde_json::{Value, json};
use vocab::ids::{CellId, Phase, Role};

use super::catalogue::Template;
use super::profile::Profile;
use super::subject::Subject;

/// A scenario that is ready to run.
#[derive(Debug, Clone)]
pub(super) struct Scenario {
    /// The scenario's experiment file.
    pub(super) document: Value,
    pub(super) cell: Cell,
    pub(super) role: Role,
    /// The symptoms that must be ruled out.
    pub(super) never: Vec<Symptom>,
    /// The number of writes that the fault must cover.
    pub(super) writes: u64,
    /// Whether the system should be serving at the end of the fault, because it needed no failover or has had time for one.
    pub(super) must_serve: bool,
    /// Whether it may run beside other scenarios.
    pub(super) is_light: bool,
    /// The throughput that its baseline should have, if that is known.
    pub(super) normal_rps: Option<f64>,
    /// The reference cell, in which the member is killed, if the scenario is compared with one.
    pub(super) dead: Option<Cell>,
    /// Whether a trial may miss the critical member by chance.
    pub(super) may_miss: bool,
    range: Option<SeverityRange>,
}

impl Template {
    /// Fills in the placeholders. The error says why the system cannot run the scenario.
    pub(super) fn instantiate(
        &self,
        subject: &Subject,
        profile: &Profile,
        role: Role,
        file: &str,
    ) -> Result<Scenario, String> {
        let mut unstretched = profile.clone();
        unstretched.stretch = 1.0;
        let filled = |mut value: Value| unstretched.fill(&mut value, role, file).map(|()| value);
        let mut document = subject.document();
        if let Some(workload) = &self.workload {
            document["workload"] = filled(json!(workload))?;
        }
        if profile.shards > 1 {
            spread_keys(&mut document["workload"], profile.shards);
        }
        if !profile.checks_history {
            document["workload"]["sample_keys"] = json!(0);
        }
        if profile.only_writes {
            document["workload"]["write"] = json!("100%");
        }
        let mut phases = json!({"warmup": format!("{}s", profile.warmup), "baseline": "3s", "fault": "{length}"});
        for (phase, length) in &self.phases {
            phases[phase] = length.clone();
        }
        document["phases"] = filled(phases)?;
        let faults = self
            .faults
            .iter()
            .enumerate()
            .map(|(index, fault)| complete_fault(fault, index, profile, role));
        document["faults"] = faults.collect::<Result<_, _>>()?;
        profile.fill(&mut document["faults"], role, file)?;
        document["expect"] = self
            .never
            .iter()
            .map(|never| json!({"never": never}))
            .collect();
        let mut with_range = document.clone();
        if let Some(mildest) = &self.mildest {
            with_range["faults"][0]["find"] = json!({"from": filled(mildest.clone())?});
        }
        subject.compile(&document)?;
        let experiment = subject.compile(&with_range).map_err(|problem| {
            format!("`mildest` must be a milder form of the first fault ({problem})")
        })?;
        let mut cells = experiment.cells.into_iter();
        let mut cell = cells.next().expect("an experiment has a cell");
        cell.id = CellId::new(&self.id(role));
        // Scenarios with the default load and timing share their reference.
        let has_own_timing = self.phases.keys().any(|phase| phase != "recovery")
            || cell.faults.iter().any(|fault| !fault.is_plain());
        let is_elsewhere = self
            .faults
            .iter()
            .filter_map(|fault| fault.get("on")?.as_object())
            .any(|on| on.keys().any(|key| key != "clients" && key != "to"));
        let shared_by = if self.workload.is_some() || has_own_timing || is_elsewhere {
            self.id(role)
        } else {
            role.to_string()
        };
        let stays = |fault: &FaultSpec| fault.is_plain() && fault.on.resolve == Resolve::Once;
        let outlasts_failover = cell.faults.iter().all(stays)
            && cell
                .phases
                .fault
                .is_some_and(|fault| fault.as_secs_f64() >= profile.length());
        let disturbs_neighbours = cell.faults.iter().any(|fault| {
            let name = fault.kind.name();
            name.ends_with(".contention") || name.starts_with("memory.")
        });
        Ok(Scenario {
            document,
            role,
            writes: self.writes,
            must_serve: !is_elsewhere
                && profile.can_lose(role)
                && (role == Role::Follower || outlasts_failover),
            is_light: (self.light || self.workload.is_none()) && !disturbs_neighbours,
            normal_rps: None,
            never: self.never.clone(),
            may_miss: false,
            range: cell.faults.first_mut().and_then(|fault| fault.find.take()),
            dead: cells.next().map(|dead| Cell {
                id: CellId::new(&format!("killed-{shared_by}{}", profile.suffix())),
                ..dead
            }),
            cell,
        })
    }
}

/// Gives a load with few keys enough of them to reach every shard.
fn spread_keys(workload: &mut Value, shards: usize) {
    /// If keys are hashed, all of them then miss a shard less than once in a hundred times.
    const KEYS_PER_SHARD: usize = 5;
    let wanted = (KEYS_PER_SHARD * shards) as u64;
    for field in ["/keys/uniform/count", "/sample_keys"] {
        if let Some(count) = workload.pointer_mut(field)
            && count
                .as_u64()
                .is_some_and(|count| (1..wanted).contains(&count))
        {
            *count = json!(wanted);
        }
    }
}

/// Adds the name and the place that the catalogue may leave out. A member may stop itself, which makes it a dead one.
fn complete_fault(
    fault: &Parameters,
    index: usize,
    profile: &Profile,
    role: Role,
) -> Result<Value, String> {
    let name = if index == 0 {
        "slow".to_owned()
    } else {
        format!("slow-{}", index + 1)
    };
    let mut complete = json!({"name": name, "type": null, "on": {}, "allow": ["restart", "exit"]});
    for (field, value) in fault {
        complete[field] = value.clone();
    }
    let on = complete["on"].as_object_mut().ok_or("`on` must be a map")?;
    if on.contains_key("node") || on.contains_key("link") {
        return Ok(complete);
    }
    let role = serde_json::from_value(on.entry("role").or_insert(json!(role)).clone())
        .map_err(|error| error.to_string())?;
    if role == Role::Follower && profile.position > 0 && !on.contains_key("count") {
        on.entry("skip").or_insert(json!(profile.position));
    }
    // `to` and `count` need a role.
    if let Some(node) = profile
        .stand_ins
        .get(&role)
        .filter(|_| !on.contains_key("to") && !on.contains_key("count"))
    {
        on.remove("role");
        on.insert("node".to_owned(), json!(node));
    }
    Ok(complete)
}

impl Scenario {
    /// The cell with a severity between the mildest (0) and its own (1), if the catalogue gives a range.
    pub(super) fn at_severity(&self, severity: f64) -> Option<Cell> {
        let mut cell = self.cell.clone();
        cell.id = CellId::new(&format!("milder-{}-{severity}", cell.id));
        let fault = cell.faults.first_mut()?;
        fault.find = self.range.clone();
        (fault.kind, fault.find) = (fault.severity(severity)?, None);
        Some(cell)
    }

    /// The whole scenario at such a severity.
    pub(super) fn softened(mut self, severity: f64) -> Option<Scenario> {
        self.cell.faults = self.at_severity(severity)?.faults;
        self.document["faults"][0]["type"] = json!(self.cell.faults[0].kind);
        Some(self)
    }
}

/// A cell that ends with its fault, which is enough to judge the service.
pub(super) fn without_recovery(cell: &Cell) -> Cell {
    let mut shorter = cell.clone();
    if cell.faults.iter().all(|fault| fault.during == Phase::Fault) {
        shorter.phases.recovery = None;
    }
    shorter
}

/// A cell that fills buffers as fast as the catalogue's backlog does, unless this one does so already.
pub(super) fn with_large_values(cell: &Cell) -> Option<Cell> {
    const VALUE_BYTES: u64 = 4000;
    let mut large = without_recovery(cell);
    large.id = CellId::new(&format!("large-values-{}", cell.id));
    large.workload.value.0 = VALUE_BYTES;
    (cell.workload.value.0 < VALUE_BYTES).then_some(large)
}

/// A cell with the same load and length, but without faults.
pub(super) fn without_faults(cell: &Cell) -> Cell {
    let mut control = cell.clone();
    control.id = CellId::new(&format!("control-{}", cell.id));
    control.faults.clear();
    control.dead_reference = None;
    let phases = &mut control.phases;
    let later = [phases.fault.take(), phases.recovery.take()]
        .into_iter()
        .flatten();
    phases.baseline = later
        .fold(phases.baseline.duration(), |sum, length| {
            sum + length.duration()
        })
        .into();
    control
}

/// The faults of a cell, in words that can follow "With".
pub(super) fn in_words(cell: &Cell) -> String {
    let of_phase = |phase| {
        faults::in_words(
            cell.faults.iter().filter(|fault| fault.during == phase),
            cell.servers(),
        )
    };
    let phases = Vec::from_iter(
        [Phase::Fault, Phase::Recovery]
            .into_iter()
            .filter_map(of_phase),
    );
    let faults = if phases.is_empty() {
        "no fault".to_owned()
    } else {
        phases.join(", and then ")
    };
    match cell.workload.retries {
        Some(1..) => format!("{faults} and clients that retry"),
        _ => faults,
    }
}
