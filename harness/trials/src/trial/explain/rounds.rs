//! Measures one kind of request at one member, in rounds.
//!
//! A round has one short window for each set that the search asks for, and one without a delay, in random order. Each window
//! is compared with the undelayed one of its round, so a machine that gets slower or faster does not look like a wait.

use std::collections::BTreeMap;
use std::time::Duration;

use results::OpKind;
use results::explain::{Component, Inference, Members, RequestPath};
use tokio::time::Instant;
use vocab::ids::NodeName;
use vocab::units::Span;

use super::Session;
use super::blind_spots::{self, BlindSpot};
use super::client::{Client, typical_ms};
use super::delays::Delays;
use crate::trial::TrialError;

const WINDOW: Duration = Duration::from_millis(300);

/// A busy machine can spoil a single probe.
const PROOF_TRIES: usize = 3;

/// The member that answers the client.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Entry {
    /// The one to which it was told to connect.
    Given,
    Other(NodeName),
    /// It could not be found, for this reason.
    Unknown(String),
}

impl Entry {
    /// `answers` is the search among all members but the given one.
    fn of(answers: &Inference) -> Entry {
        match (&answers.quorums[..], &answers.unknown) {
            (_, Some(reason)) => Entry::Unknown(reason.clone()),
            ([only], _) if let [node] = Vec::from_iter(&only.of)[..] => Entry::Other(node.clone()),
            _ => Entry::Given,
        }
    }
}

impl Session<'_> {
    /// Measures the components of a request path. The client must be running.
    pub(super) async fn search(
        &mut self,
        path: &mut RequestPath,
        client: &mut Client,
        delay: Span,
    ) -> Result<(), TrialError> {
        for (component, found) in &mut path.components {
            if found.members.is_empty() {
                continue;
            }
            if !self.obstacles.contains_key(component) {
                if *component == Component::Flush && path.operation != OpKind::Write {
                    // Reads leave the disks idle, which would pass for a system that never flushes.
                    found.unknown = Some("only writes can show whether depbench sees the flushes, and none were measured".to_owned());
                    continue;
                }
                let obstacle = self.prove(*component, client, delay).await?;
                self.obstacles.insert(*component, obstacle);
            }
            found.unknown.clone_from(&self.obstacles[component]);
        }
        loop {
            let mut round = vec![None];
            for (component, found) in &mut path.components {
                round.extend(
                    found
                        .advance()
                        .into_iter()
                        .map(|set| Some((*component, set))),
                );
            }
            if round.len() == 1 {
                return Ok(());
            }
            self.order.shuffle(&mut round);
            let mut latencies = BTreeMap::new();
            for window in round {
                if Instant::now() > self.deadline {
                    for found in path.components.values_mut() {
                        found.is_out_of_time = true;
                    }
                    give_up(path, "the time limit was reached; allow more with --within");
                    return Ok(());
                }
                let latency = self.window(window.as_ref(), client, delay).await?;
                latencies.insert(window, latency);
            }
            if client.beside(self.current_roles()).await? != path.roles {
                give_up(
                    path,
                    "the members changed their roles during the measurement; a shorter --delay may avoid that",
                );
                return Ok(());
            }
            let undelayed = latencies[&None];
            for (window, latency) in latencies {
                if let Some((component, set)) = window {
                    let gradient = latency
                        .zip(undelayed)
                        .map(|(with, without)| (with - without) / path.delay_ms);
                    path.components
                        .entry(component)
                        .or_default()
                        .record(set, gradient);
                }
            }
        }
    }

    /// Finds out which member answers the client.
    pub(super) async fn entry(
        &mut self,
        path: &RequestPath,
        client: &mut Client,
        delay: Span,
    ) -> Result<Entry, TrialError> {
        let others = path.roles.keys().filter(|node| **node != path.entry);
        let answers = Inference::among(others.cloned().collect());
        let mut probe = RequestPath {
            components: [(Component::Answer, answers)].into(),
            ..path.clone()
        };
        self.search(&mut probe, client, delay).await?;
        Ok(Entry::of(&probe.components[&Component::Answer]))
    }

    /// The latency while a set is delayed, or while none is.
    async fn window(
        &self,
        delayed: Option<&(Component, Members)>,
        client: &mut Client,
        delay: Span,
    ) -> Result<Option<f64>, TrialError> {
        let nobody = (Component::Link, Members::new());
        let (component, members) = delayed.unwrap_or(&nobody);
        let delays = self.delays(*component, members, delay).await?;
        let measured = match client.beside(delays.inject()).await {
            Ok(()) => client.window(delay.duration(), WINDOW).await,
            Err(error) => Err(error),
        };
        delays.clear().await?;
        Ok(typical_ms(measured?))
    }

    /// Returns the reason why delaying a component would be uninformative, if there is one. For flushes, the client must
    /// be writing.
    async fn prove(
        &mut self,
        component: Component,
        client: &mut Client,
        delay: Span,
    ) -> Result<Option<String>, TrialError> {
        let delays = self
            .delays(
                component,
                &Members::from_iter(self.deployment.names()),
                delay,
            )
            .await?;
        let mut obstacle = None;
        for _ in 0..PROOF_TRIES {
            let proof = client.beside(delays.prove()).await;
            let blind_spot = match (&proof, component) {
                (Ok(None), Component::Flush) => blind_spots::find(&delays, client).await,
                _ => Ok(None),
            };
            delays.clear().await?;
            obstacle = proof?;
            match blind_spot? {
                Some(BlindSpot::InventsFlushes(reason)) => return Ok(Some(reason.to_owned())),
                Some(BlindSpot::MissesFlushes(reason)) => self.blind_spot = Some(reason),
                None => {}
            }
            if obstacle.is_none() {
                break;
            }
        }
        Ok(obstacle)
    }

    /// Leaves the flushes undecided if none or fewer than `promised` were found, and the missing ones may bypass the
    /// delays.
    pub(super) fn qualify_flushes(&mut self, path: &mut RequestPath, promised: usize) {
        let Some(found) = path.components.get_mut(&Component::Flush) else {
            return;
        };
        let flushes: usize = found.quorums.iter().map(|quorum| quorum.needed).sum();
        if flushes >= promised.max(1) {
            // The delays reach the system's log, so whatever else it writes does not matter for later requests either.
            self.blind_spot = None;
        } else if found.unknown.is_none() {
            found.unknown = self.blind_spot.map(str::to_owned);
        }
    }

    async fn delays(
        &self,
        component: Component,
        members: &Members,
        delay: Span,
    ) -> Result<Delays, TrialError> {
        Delays::of(
            &self.cluster.injection_sites(),
            self.client_node.name(),
            component,
            members,
            delay,
        )
        .await
    }
}

/// Marks the searches that are not finished.
pub(super) fn give_up(path: &mut RequestPath, reason: &str) {
    let is_open = |found: &mut Inference| !found.advance().is_empty();
    for found in path.components.values_mut() {
        if is_open(found) {
            found.unknown = Some(reason.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unclear_search_does_not_confirm_the_given_entry() {
        let other: NodeName = "s3".parse().unwrap();
        let entry = |gradient| {
            let mut answers = Inference::among([other.clone()].into());
            while let Some(set) = answers.advance().pop() {
                answers.record(set, Some(gradient));
            }
            Entry::of(&answers)
        };
        assert_eq!(entry(0.0), Entry::Given);
        assert_eq!(entry(1.0), Entry::Other(other.clone()));
        assert!(matches!(entry(0.5), Entry::Unknown(_)));
    }
}
