//! The result of `depbench audit`, with the outcome of each scenario. The module `words` formats it.

mod overview;
mod words;

use evidence::Cause;
use records::string_enum;
use serde::{Deserialize, Serialize};
use sheet::Sheet;
use verdict::{Assertion, BoundVerdict};
use vocab::ids::TrialId;

pub use overview::Overview;
pub use words::FindingGroup;

string_enum! {
    /// What a weakness does, from the worst to the mildest.
    pub enum Harm {
        /// The recorded history is not linearizable.
        WrongData = "wrong-data",
        /// A member crashed that had no fault, or whose fault had ended.
        Crash = "crash",
        /// Memory keeps growing, or the system or the member does not recover.
        LastingDamage = "lasting-damage",
        /// Hardly any request of some kind succeeds, although the system survives a dead member.
        Outage = "outage",
        /// Clients get less than half of the service that a dead member leaves them.
        Slowdown = "slowdown",
        /// A healthy leader loses its leadership.
        NeedlessElection = "needless-election",
    }
}

/// The audit of one system, which is also the content of `audit.json`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Audit {
    /// The name of the system, without blanks.
    pub system: String,
    /// The version that the system's program reports, if any.
    pub version: Option<String>,
    /// Sentences that describe what was learned about the system before the scenarios ran.
    pub learned: Vec<String>,
    /// Sentences that describe what the audit could not check on this system.
    pub limits: Vec<String>,
    /// The scenarios in the order of the catalogue.
    pub scenarios: Vec<ScenarioResult>,
    /// How many trials were run.
    pub trials: usize,
    /// The total duration of the trials.
    pub seconds: u64,
}

/// One entry of the catalogue on one role.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ScenarioResult {
    /// The role and the name together, such as `leader-disk-hangs`.
    pub id: String,
    /// The name of its entry in the catalogue.
    pub entry: String,
    /// The name of the entry, followed by the file or the follower if the entry has a scenario for each.
    pub name: String,
    /// The role of the member that gets the fault.
    pub role: String,
    /// The faults, in words that can follow "With".
    pub faults: String,
    /// The median share of the normal throughput that was left late in the fault, if the scenario judges that.
    pub kept: Option<f64>,
    /// How far the scenario was tried, if a trial had a lasting fault.
    #[serde(default)]
    pub tried: Option<Extent>,
    /// How many variations of its times were tried without a finding.
    #[serde(default)]
    pub variations: usize,
    /// The confirmed weaknesses, the worst first.
    pub findings: Vec<Finding>,
    /// Whether all checks without a finding were decided.
    pub coverage: Coverage,
    /// Whether the user has accepted incomplete coverage.
    pub gap_is_accepted: bool,
}

/// The length of a fault, and what was written during it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Extent {
    /// The bytes of the values that were written.
    pub bytes: u64,
    /// The number of acknowledged writes.
    pub writes: u64,
    /// The length of the fault.
    pub seconds: u64,
}

/// How completely a scenario was checked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "state", content = "reason")]
pub enum Coverage {
    /// Every check was decided.
    Complete,
    /// The fault has nothing to act on in this system.
    NotApplicable(String),
    /// The cluster cannot inject the fault, or the target cannot take the load.
    NotPossible(String),
    /// The audit ended before this scenario, or its reference, had a trial.
    NotReached,
    /// Some check was not decided.
    Undecided(String),
}

/// A confirmed weakness.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Finding {
    /// The kind of harm.
    pub harm: Harm,
    /// A description of a typical trial, in sentences.
    pub evidence: String,
    /// The likely cause of an outage or a slowdown.
    pub cause: Option<Cause>,
    /// The number of trials that showed the harm.
    pub seen: usize,
    /// The number of trials that could have shown the harm.
    pub of: usize,
    /// The mildest fault that was found to cause the same harm, if it is milder than the scenario's fault.
    pub mildest: Option<String>,
    /// The trial that the evidence is from.
    pub trial: TrialId,
    /// A trial with the same member killed.
    pub dead_trial: Option<TrialId>,
    /// The experiment that reproduces it, relative to the directory of the audit.
    pub file: String,
    /// Whether the user has accepted it.
    pub is_accepted: bool,
}

impl ScenarioResult {
    /// Whether a weakness may have gone unseen.
    pub fn has_gap(&self) -> bool {
        !matches!(
            self.coverage,
            Coverage::Complete | Coverage::NotApplicable(_)
        )
    }

    /// Fails if a finding is not accepted. Otherwise the verdict is undecided if a gap in coverage is not accepted.
    pub fn verdict(&self) -> BoundVerdict {
        if self.findings.iter().any(|finding| !finding.is_accepted) {
            BoundVerdict::Outside
        } else if self.has_gap() && !self.gap_is_accepted {
            BoundVerdict::Undecided
        } else {
            BoundVerdict::Inside
        }
    }
}

impl Audit {
    /// The legend for the numbers in the [grid](Audit::grid).
    pub const LEGEND: &str =
        "Each percentage is the share of the normal throughput that was left late in the fault.";

    /// The worst verdict of its scenarios.
    pub fn verdict(&self) -> BoundVerdict {
        BoundVerdict::of_all(self.scenarios.iter().map(ScenarioResult::verdict))
    }

    /// One assertion for each scenario.
    pub fn assertions(&self) -> Vec<Assertion> {
        Vec::from_iter(self.scenarios.iter().map(|scenario| Assertion {
            cell: scenario.id.clone(),
            name: "no new weakness".to_owned(),
            found: scenario.details(),
            verdict: scenario.verdict(),
        }))
    }

    /// The scenario in a row and a column of the [grid](Audit::grid).
    pub fn scenario(&self, name: &str, role: &str) -> Option<&ScenarioResult> {
        self.scenarios
            .iter()
            .find(|scenario| scenario.name == name && scenario.role == role)
    }

    /// The outcomes, with a row for each entry of the catalogue and a column for each role.
    pub fn grid(&self) -> Sheet {
        let with_faults = || {
            self.scenarios
                .iter()
                .filter(|scenario| scenario.id != "no-fault")
        };
        let mut roles = Vec::from_iter(with_faults().map(|scenario| scenario.role.as_str()));
        // Scripts that read the grid rely on both usual columns.
        let usual = ["leader", "follower"];
        if roles.iter().any(|role| usual.contains(role)) {
            roles.extend(usual);
        }
        roles.sort_by_key(|role| role_order(role));
        roles.dedup();
        let mut sheet = Sheet::new(["scenario"].into_iter().chain(roles.iter().copied()));
        for ScenarioResult { name, .. } in with_faults() {
            if sheet.rows.iter().all(|row| row[0] != *name) {
                let outcomes = roles.iter().map(|role| {
                    self.scenario(name, role)
                        .map(ScenarioResult::label)
                        .unwrap_or_default()
                });
                sheet.push([name.clone()].into_iter().chain(outcomes));
            }
        }
        sheet
    }
}

/// Leaders come first, then followers, and then the system's own roles.
fn role_order(role: &str) -> (bool, bool, &str) {
    (role != "leader", role != "follower", role)
}
