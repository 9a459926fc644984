//! What a search for a load or a severity has measured and found. Its trials are a run of their own below `searches/`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use vocab::ids::{CellId, Phase};

use crate::disk::{read_json, subdirectories, write_json};
use crate::stats::{MedianRange, TrialAnalysis, TrialData};
use crate::{EventKind, InvalidCause, Ops, ResultsError, RunDir, TrialDir};

const FOLDER: &str = "searches";
const FILE: &str = "search.json";

/// A search that has ended.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Search {
    /// The first cell that needed it.
    pub cell: CellId,
    /// The fault whose severity was searched for, and its place; `None` for a load.
    pub fault: Option<String>,
    /// In the order in which they were measured.
    pub points: Vec<SearchPoint>,
    /// Of a load one. Of a severity the losses of 10 % and 50 %, then elections and crashes if there were any.
    pub answers: Vec<SearchAnswer>,
}

/// One trial of a search.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SearchPoint {
    /// The rate, the clients, or the way from the mildest severity (0) to the worst (1).
    pub at: f64,
    /// The same in words.
    pub setting: String,
    /// Why its numbers do not count.
    pub invalid: Option<String>,
    /// The kind of that problem. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invalid_cause: Option<InvalidCause>,
    /// Throughput in the baseline.
    pub rps: f64,
    /// The median latency of all requests of the baseline; `None` if too many were not served.
    pub p50_ms: Option<f64>,
    /// The p99 of all requests of the baseline; `None` if too many were not served.
    pub p99_ms: Option<f64>,
    /// The share of its node's CPU that the leader used in the baseline.
    pub leader_cpu: Option<f64>,
    /// The share of one CPU that the busiest load generator used.
    pub generator_cpu: Option<f64>,
    /// The share of throughput that the fault cost.
    pub degradation: Option<f64>,
    /// Whether the leader changed after the fault began.
    pub election: bool,
    /// Whether a member ended by itself after the fault began.
    pub crash: bool,
    /// What it said last. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_words: Option<String>,
    /// Whether other programs used the machines.
    pub disturbed: bool,
}

/// An edge, between two of the points.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchAnswer {
    /// What was asked.
    pub question: String,
    /// The place of the point that answers it, if any does.
    pub found: Option<usize>,
    /// The place of the nearest point beyond the edge, if one was measured.
    pub beyond: Option<usize>,
    /// The place of the farthest point that missed the goal of a load although it lies on the good side.
    #[serde(default)]
    pub missed: Option<usize>,
    /// Why the edge is that of the clients and not of the target, if it is or may be.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<String>,
}

impl SearchPoint {
    /// Reads a trial of the search's run.
    ///
    /// # Errors
    /// When its files cannot be read.
    pub fn of(
        run: &RunDir,
        trial: &TrialDir,
        at: f64,
        setting: String,
    ) -> Result<SearchPoint, ResultsError> {
        let data = TrialData::load(trial)?;
        let trial = TrialAnalysis::of(&data, run.environment());
        let baseline = trial.phase(Phase::Baseline, Ops::All);
        let latency = baseline.and_then(|baseline| baseline.of_all);
        let fault = data
            .events
            .iter()
            .position(|event| event.kind == EventKind::FaultCommanded);
        let (before, after) = data.events.split_at(fault.unwrap_or(data.events.len()));
        let led = before.iter().rfind(|event| {
            matches!(
                event.kind,
                EventKind::LoadStarted | EventKind::LeaderChanged
            )
        });
        let leader = led.and_then(|event| event.node.as_ref());
        Ok(SearchPoint {
            at,
            setting,
            invalid: trial.record.validity().reason().map(str::to_owned),
            invalid_cause: trial.record.invalid_cause(),
            rps: baseline.map_or(0.0, |baseline| baseline.rps),
            p50_ms: latency.map(|all| all.p50).filter(|ms| ms.is_finite()),
            p99_ms: latency.map(|all| all.p99).filter(|ms| ms.is_finite()),
            leader_cpu: leader.and_then(|node| {
                Some(trial.cpu.servers.get(node)? / run.environment().cpus_of(node)?)
            }),
            generator_cpu: trial.cpu.clients.values().copied().reduce(f64::max),
            degradation: trial.effects.degradation.filter(|_| trial.is_valid()),
            election: after.iter().any(|event| event.kind.is_election()),
            // In the trials of earlier versions only the events tell.
            crash: trial.record.crash.is_some()
                || (!trial.is_valid()
                    && trial.record.allowed_exits.is_empty()
                    && after.iter().any(|event| {
                        matches!(event.kind, EventKind::ProcessExited | EventKind::OomKill)
                    })),
            last_words: trial
                .record
                .crash
                .as_ref()
                .map(|crash| crash.last_words.clone()),
            disturbed: [Phase::Baseline, Phase::Fault]
                .into_iter()
                .any(|phase| trial.interference.affects(phase)),
        })
    }
}

impl Search {
    /// Where the run of a search lies.
    pub fn path(run: &RunDir, kind: &str, cell: &CellId) -> PathBuf {
        run.path().join(FOLDER).join(format!("{kind}-{cell}"))
    }

    /// Keeps it beside its trials.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn write(&self, own: &RunDir) -> Result<(), ResultsError> {
        write_json(&own.path().join(FILE), self)
    }

    pub(crate) fn all_of(run: &RunDir) -> Result<Vec<Search>, ResultsError> {
        let folder = run.path().join(FOLDER);
        if !folder.exists() {
            return Ok(Vec::new());
        }
        let files = subdirectories(&folder)?
            .into_iter()
            .map(|search| search.join(FILE));
        files
            .filter(|file| file.exists())
            .map(|file| read_json(&file))
            .collect()
    }

    /// The point that one of the answers names.
    pub fn found(&self, answer: usize) -> Option<&SearchPoint> {
        self.points.get(self.answers.get(answer)?.found?)
    }

    /// The baselines of a search for a severity are all alike, so their spread is that of chance.
    fn noise(&self) -> Option<String> {
        let compared = self
            .points
            .iter()
            .filter(|point| point.degradation.is_some());
        let baselines = MedianRange::of(compared.map(|point| point.rps))?;
        let percent = (1.0 - baselines.min / baselines.median) * 100.0;
        (percent >= 5.0).then(|| format!("losses of up to {percent:.0} % may be due to chance: baselines fell that far below their median"))
    }

    /// The answers with their intervals, and what to know of them.
    pub fn sentences(&self) -> Vec<String> {
        let setting = |place: Option<usize>| Some(&self.points.get(place?)?.setting);
        let answer = |answer: &SearchAnswer| {
            let words = match (setting(answer.found), setting(answer.beyond)) {
                (Some(found), Some(beyond)) => format!("{found}, not {beyond}"),
                (Some(found), None) => format!("{found} or beyond, where nothing was measured"),
                (None, _) => format!("none of the {} points", self.points.len()),
            };
            let doubt = setting(answer.missed)
                .map(|missed| format!("; uncertain from {missed} on, where a trial missed it"));
            let limit = answer.limit.as_ref().map(|limit| format!("; {limit}"));
            let remarks: String = [limit, doubt].into_iter().flatten().collect();
            format!("{}: {words}{remarks}", answer.question)
        };
        let mut sentences: Vec<String> = self.answers.iter().map(answer).collect();
        sentences.extend(self.noise());
        let points = self.points.iter();
        let mut crashed =
            points.filter_map(|point| Some((&point.setting, point.last_words.as_ref()?)));
        if let Some((setting, last_words)) = crashed.next() {
            sentences.push(format!(
                "a member crashed at {} of its points, such as {setting}: {last_words}",
                crashed.count() + 1
            ));
        }
        let invalid: Vec<_> = self
            .points
            .iter()
            .filter(|point| point.last_words.is_none())
            .filter_map(|point| Some((&point.setting, point.invalid.as_ref()?)))
            .collect();
        if let Some((setting, reason)) = invalid.first() {
            let reason = reason.lines().next().unwrap_or_default();
            sentences.push(format!(
                "{} of its points are invalid, such as {setting}: {reason}",
                invalid.len()
            ));
        }
        if let disturbed @ 1.. = self.points.iter().filter(|point| point.disturbed).count() {
            sentences.push(format!(
                "the machines were not quiet at {disturbed} of its points"
            ));
        }
        // A generator at its limit makes the point beyond the edge fail, even if it had room at the answer.
        let edge = self
            .answers
            .first()
            .into_iter()
            .flat_map(|answer| [answer.found, answer.beyond]);
        let mut edge = edge.filter_map(|place| self.points.get(place?));
        if edge.any(|point| point.generator_cpu > Some(0.9)) {
            sentences.push("the load generator was at its own limit there".to_owned());
        }
        sentences
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_come_with_what_makes_them_uncertain() {
        let point = |(setting, rps): (&str, f64)| SearchPoint {
            setting: setting.to_owned(),
            rps,
            degradation: Some(0.2),
            ..SearchPoint::default()
        };
        let search = Search {
            cell: CellId::new("x"),
            fault: None,
            points: [("a", 80.0), ("b", 100.0), ("c", 101.0)].map(point).into(),
            answers: vec![SearchAnswer {
                question: "most".to_owned(),
                found: Some(1),
                beyond: Some(2),
                missed: Some(0),
                limit: Some("`clients` is the limit".to_owned()),
            }],
        };
        let sentences = search.sentences();
        assert_eq!(
            sentences[0],
            "most: b, not c; `clients` is the limit; uncertain from a on, where a trial missed it"
        );
        assert!(
            sentences[1].starts_with("losses of up to 20 % may be due to chance"),
            "{sentences:?}"
        );
    }
}
