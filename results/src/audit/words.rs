//! An audit in sentences, for the terminal, the page and the summary.

use std::fmt;

use evidence::Cause;

use super::{Audit, Coverage, Extent, Finding, Harm, ScenarioResult};
use crate::answer::wrapped;
use crate::table::thousands;

/// A longer reason, which usually quotes a log, is truncated in lists. The HTML page shows it in full.
const MAX_REASON_CHARS: usize = 240;

/// Findings with the same harm and cause, or role if no cause is known. They are probably one weakness.
#[derive(Debug)]
pub struct FindingGroup<'a>(pub Vec<(&'a ScenarioResult, &'a Finding)>);

impl Harm {
    fn title(self) -> &'static str {
        match self {
            Harm::WrongData => "Wrong data",
            Harm::Crash => "Crash",
            Harm::LastingDamage => "Lasting damage",
            Harm::Outage => "Outage",
            Harm::Slowdown => "Slowdown",
            Harm::NeedlessElection => "Needless election",
        }
    }

    /// Whether it is a loss of service during the fault, for which a cause is sought.
    pub fn is_loss_of_service(self) -> bool {
        matches!(self, Harm::Outage | Harm::Slowdown)
    }
}

fn because(cause: Cause) -> &'static str {
    match cause {
        Cause::SharedMachine => "the fault also slows the other nodes of this machine",
        Cause::Election => "the leader changes",
        Cause::SlowLeader => "the slow leader is not replaced in time",
        Cause::AttachedClients => "clients keep using the slow member",
        Cause::WaitsForSlowMember => "every request waits for the slow member",
        Cause::BlockedSender => "a full connection to the slow member blocks its sender",
        Cause::FlowControl => "the others slow down to the slow member's pace",
        Cause::UnboundedBuffer => "the slow member's backlog piles up in memory",
        Cause::BacklogFromDisk => "the slow member's backlog is read back from disk",
        Cause::CostlyCatchUp => "serving the slow member takes extra work",
        Cause::NoSpareMember => "the quorum needs every healthy member",
    }
}

impl Finding {
    /// Describes what happened under the scenario's faults, how often, and why.
    pub fn text(&self, scenario: &ScenarioResult) -> String {
        let accepted = if self.is_accepted { " (accepted)" } else { "" };
        let cause = match self.cause {
            Some(cause) => format!(", probably because {}", because(cause)),
            None if self.harm.is_loss_of_service() => ", and its cause is unknown".to_owned(),
            None => String::new(),
        };
        let mildest = self
            .mildest
            .as_ref()
            .map(|faults| format!(" It also happened with {faults}."));
        format!(
            "{}{accepted} with {}. {} This happened in {} of {} trials{cause}.{}",
            self.harm.title(),
            scenario.faults,
            self.evidence,
            self.seen,
            self.of,
            mildest.unwrap_or_default()
        )
    }
}

impl FindingGroup<'_> {
    /// Describes the first finding in full, and names the scenarios of the others.
    pub fn text(&self) -> String {
        let (scenario, finding) = self.0[0];
        let others = Vec::from_iter(self.0[1..].iter().map(|(scenario, _)| scenario.id.as_str()));
        match others[..] {
            [] => finding.text(scenario),
            _ => format!(
                "{} The same was found in {}.",
                finding.text(scenario),
                others.join(", ")
            ),
        }
    }
}

impl fmt::Display for Extent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} writes", thousands(self.writes as f64))?;
        match self.bytes / 1_000_000 {
            0 => Ok(()),
            megabytes => write!(f, " with {megabytes} MB"),
        }?;
        write!(f, " in {} s", self.seconds)
    }
}

impl Coverage {
    fn title(&self) -> &'static str {
        match self {
            Coverage::Complete => "Fine",
            Coverage::NotApplicable(_) => "Not applicable",
            Coverage::NotPossible(_) => "Not possible",
            Coverage::NotReached => "Not reached",
            Coverage::Undecided(_) => "Undecided",
        }
    }

    fn reason(&self) -> Option<&str> {
        match self {
            Coverage::Complete | Coverage::NotReached => None,
            Coverage::NotApplicable(reason)
            | Coverage::NotPossible(reason)
            | Coverage::Undecided(reason) => Some(reason),
        }
    }
}

impl ScenarioResult {
    /// The worst harm, or how far the scenario was checked.
    pub fn outcome(&self) -> String {
        self.findings
            .first()
            .map_or(self.coverage.title(), |finding| finding.harm.title())
            .to_lowercase()
    }

    /// The outcome, with the share of the throughput that was left.
    pub fn label(&self) -> String {
        let kept = self.kept.map(|share| format!(" ({:.0} %)", 100.0 * share));
        self.outcome() + &kept.unwrap_or_default()
    }

    /// Describes all findings of the scenario, and the reason for any gap in coverage.
    pub fn details(&self) -> String {
        let mut sentences = Vec::from_iter(self.findings.iter().map(|finding| finding.text(self)));
        let title = self.coverage.title();
        match self.coverage.reason() {
            Some(reason) => sentences.push(format!("{title}: {}.", reason.trim_end_matches('.'))),
            None if sentences.is_empty() => {
                sentences.push(format!("{title}."));
                sentences.extend(
                    self.tried
                        .map(|tried| format!("The fault covered {tried}.")),
                );
            }
            None => {}
        }
        sentences.join(" ")
    }
}

impl Audit {
    /// The weaknesses, with the new ones before the accepted ones and the worst first.
    pub fn groups(&self) -> Vec<FindingGroup<'_>> {
        let all = self.scenarios.iter().flat_map(|scenario| {
            scenario
                .findings
                .iter()
                .map(move |finding| (scenario, finding))
        });
        let mut all = Vec::from_iter(all);
        all.sort_by_key(|(_, finding)| (finding.is_accepted, finding.harm));
        let key = |(scenario, finding): (&ScenarioResult, &Finding)| {
            let place = match (finding.harm, finding.cause) {
                // Lasting damage covers several symptoms, each of which is a separate weakness.
                (Harm::LastingDamage, _) => {
                    let symptom = finding.file.rsplit('.').nth(1).unwrap_or_default();
                    Some(format!("{} {symptom}", scenario.role))
                }
                (_, None) => Some(scenario.role.clone()),
                (_, Some(_)) => None,
            };
            (finding.is_accepted, finding.harm, finding.cause, place)
        };
        let mut groups: Vec<FindingGroup<'_>> = Vec::new();
        for entry in all {
            match groups
                .iter_mut()
                .find(|group| key(group.0[0]) == key(entry))
            {
                Some(group) => group.0.push(entry),
                None => groups.push(FindingGroup(vec![entry])),
            }
        }
        groups
    }

    /// Summarises the number of weaknesses and of incompletely checked scenarios.
    pub fn headline(&self) -> String {
        let groups = self.groups();
        if groups.is_empty() && self.scenarios.iter().all(ScenarioResult::has_gap) {
            return format!(
                "The audit of {} could not fully check any of its scenarios.",
                self.system
            );
        }
        let weaknesses = match groups.len() {
            0 => "no weakness".to_owned(),
            1 => "1 weakness".to_owned(),
            count => format!("{count} weaknesses"),
        };
        let accepted = match groups
            .iter()
            .filter(|group| group.0[0].1.is_accepted)
            .count()
        {
            0 => String::new(),
            count => format!(" ({count} accepted)"),
        };
        let gaps = match self
            .scenarios
            .iter()
            .filter(|scenario| scenario.has_gap())
            .count()
        {
            0 => String::new(),
            count => format!(
                ", but could not fully check {count} of its {} scenarios",
                self.scenarios.len()
            ),
        };
        format!(
            "The audit of {} found {weaknesses}{accepted}{gaps}.",
            self.system
        )
    }

    /// Lists the scenarios that were fine, and those that were not fully checked, by their reasons.
    pub fn remainder(&self) -> Vec<String> {
        let mut lists: Vec<(&Coverage, Vec<String>)> = Vec::new();
        for scenario in self
            .scenarios
            .iter()
            .filter(|scenario| scenario.findings.is_empty() || scenario.has_gap())
        {
            let is_accepted = scenario.has_gap() && scenario.gap_is_accepted;
            let id = scenario.id.clone() + if is_accepted { " (accepted)" } else { "" };
            match lists
                .iter_mut()
                .find(|(coverage, _)| **coverage == scenario.coverage)
            {
                Some((_, ids)) => ids.push(id),
                None => lists.push((&scenario.coverage, vec![id])),
            }
        }
        lists.sort_by_key(|(coverage, _)| coverage.title());
        Vec::from_iter(lists.into_iter().map(|(coverage, ids)| {
            let reason = coverage.reason().map(|reason| {
                let line = reason.lines().next().unwrap_or_default();
                let start = &line[..line.floor_char_boundary(MAX_REASON_CHARS)];
                let rest = if start.len() < reason.len() {
                    " …"
                } else {
                    ""
                };
                format!(" ({}{rest})", start.trim_end_matches('.'))
            });
            let extent = (*coverage == Coverage::Complete).then(|| self.extent_of_fine());
            format!(
                "{}: {}{}.{}",
                coverage.title(),
                ids.join(", "),
                reason.unwrap_or_default(),
                extent.flatten().unwrap_or_default()
            )
        }))
    }

    /// Says how far the scenarios that were fine have been tried.
    fn extent_of_fine(&self) -> Option<String> {
        let fine = || {
            let all = self.scenarios.iter();
            all.filter(|scenario| {
                scenario.findings.is_empty() && scenario.coverage == Coverage::Complete
            })
        };
        let mut tried =
            Vec::from_iter(fine().filter_map(|scenario| Some((scenario.tried?, &scenario.id))));
        tried.sort();
        let ((most, id), (usual, _)) = (tried.last()?, tried[(tried.len() - 1) / 2]);
        let variations = match fine().map(|scenario| scenario.variations).sum() {
            0_usize => String::new(),
            1 => " One variation with other timing did no harm either.".to_owned(),
            count => format!(" {count} variations with other timing did no harm either."),
        };
        Some(if tried.len() == 1 {
            format!(" The fault of {id} covered {most}.{variations}")
        } else {
            format!(
                " A typical fault covered {usual}, and that of {id} covered {most}.{variations}"
            )
        })
    }

    /// Renders the whole answer of the audit in `dir`, wrapped to the width `columns`.
    pub fn text(&self, dir: &std::path::Path, columns: Option<usize>) -> String {
        let wrap = |text: &String| wrapped(text, columns.unwrap_or(usize::MAX));
        let findings = (1..).zip(self.groups()).map(|(number, group)| {
            wrap(&format!(
                "{number}. {} See {}.",
                group.text(),
                dir.join(&group.0[0].1.file).display()
            ))
        });
        let mut parts = vec![
            wrap(&self.headline()),
            findings.collect(),
            self.remainder()
                .iter()
                .chain(&self.limits)
                .map(wrap)
                .collect(),
        ];
        parts.retain(|part| !part.is_empty());
        parts.join("\n")
    }
}
