//! Asks the members for their own metrics during a trial, and records the answers.

use std::collections::{BTreeMap, BTreeSet};

use clusters::agent::clock;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use results::record::OwnMetric;
use results::{EventKind, ResultsError, TrialEvent};
use targets::{CounterTotal, OwnMetrics};
use vocab::ids::NodeName;

use super::deploy::Deployment;
use super::recorder::{TrialRecorder, event};

/// A member, the metrics that were requested from it, and its response or the error.
type Answer<'a> = (&'a NodeName, &'a OwnMetrics, Result<String, String>);

/// The polls for the members' metrics. A slow member is not asked again before it has answered, and does not hold up the
/// others.
#[derive(Default)]
pub(super) struct MetricPolls<'a> {
    under_way: FuturesUnordered<LocalBoxFuture<'a, Answer<'a>>>,
    asked: BTreeSet<&'a NodeName>,
    wanted: BTreeSet<&'a str>,
    seen: BTreeSet<String>,
    counters: BTreeMap<(&'a NodeName, String), CounterTotal>,
    failure: Option<String>,
}

impl<'a> MetricPolls<'a> {
    pub(super) fn ask(&mut self, deployment: &'a Deployment) {
        for member in &deployment.members {
            let node = member.node().name();
            if let Some(metrics) = member.metrics().filter(|_| self.asked.insert(node)) {
                self.wanted.extend(
                    metrics
                        .gauges
                        .iter()
                        .chain(&metrics.counters)
                        .map(String::as_str),
                );
                let answer = async move {
                    let said = member.say(&metrics.source()).await;
                    (
                        node,
                        metrics,
                        said.unwrap_or_else(|lost| Err(lost.to_string())),
                    )
                };
                self.under_way.push(answer.boxed_local());
            }
        }
    }

    /// Waits for the next response, or returns `None` if no poll is in progress.
    pub(super) async fn next(&mut self) -> Option<Answer<'a>> {
        self.under_way.next().await
    }

    pub(super) fn record(
        &mut self,
        (node, metrics, said): Answer<'a>,
        recorder: &mut TrialRecorder,
    ) -> Result<(), ResultsError> {
        self.asked.remove(node);
        let said = said
            .map_err(|reason| self.failure = Some(reason))
            .unwrap_or_default();
        let at = recorder.time(clock::now());
        for (name, is_counter, series) in metrics.read(&said) {
            let value = series.and_then(|series| {
                if is_counter {
                    self.counters
                        .entry((node, name.to_owned()))
                        .or_default()
                        .update(series)
                } else {
                    Some(series.sum())
                }
            });
            if let Some(value) = value {
                self.seen.insert(name.to_owned());
                recorder.files().own_metric(&OwnMetric {
                    at,
                    node: node.clone(),
                    name: name.to_owned(),
                    is_counter,
                    value,
                })?;
            }
        }
        Ok(())
    }

    /// A warning about the metrics that no member ever reported. It is normal for some metrics to come only from the
    /// leader.
    pub(super) fn warning(&self) -> Option<TrialEvent> {
        let missing = Vec::from_iter(
            self.wanted
                .iter()
                .copied()
                .filter(|name| !self.seen.contains(*name)),
        );
        let why = self
            .failure
            .as_deref()
            .filter(|_| self.seen.is_empty())
            .unwrap_or("no line has that name and a finite number");
        (!missing.is_empty()).then(|| {
            event(EventKind::Warning)
                .with_detail(format!("no member reported {}: {why}", missing.join(", ")))
        })
    }
}
