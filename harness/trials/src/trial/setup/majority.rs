//! Proves that a group which claims to write to a majority needs its followers. If they have no vote, every fault on them
//! looks harmless.
//!
//! All followers are paused for a moment while one client writes to the leader. A write that begins and is acknowledged within
//! the pause cannot have reached them, however busy the machine is, and only that refutes the claim. A write that waits may also
//! have been held up by something else, so the claim needs several pauses in a row.

use std::ops::Range;
use std::time::Duration;

use history::{Operation, Output};
use targets::{TargetSpec, WriteGuarantee};
use tokio::time::{Instant, sleep};
use vocab::ids::NodeName;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::client::{ProbeClient, Requests};
use super::pause::{MAX_PAUSE, Pause};
use super::{Evidence, Proof, Setup};
use crate::trial::deploy::Member;
use crate::trial::roles::Roles;
use crate::trial::{TrialError, TrialUpdate};

const MIN_PAUSE: Duration = Duration::from_millis(80);

/// The writes before each pause, which give the usual latency and let the followers hear from their leader.
const WRITES_BETWEEN: usize = 5;

const ACK_TIMEOUT: Span = Span::seconds(10);

/// Pauses are rare while the followers have no vote, because a leader promotes only those that look healthy.
const RETRY_AFTER: Duration = Duration::from_secs(2);

/// How many pauses in a row must hold up a write. After a refutation it is twice as many, since each retry is a chance to err.
const MIN_WAITS: u32 = 2;

const MAX_UNCLEAR_PAUSES: u32 = 5;

/// The outcome of the writes during a pause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writes {
    Acknowledged,
    Waited,
    Unclear,
}

impl Setup<'_> {
    /// Waits until writes need a follower, for at most the target's `start_within`. Keeps `roles` up to date.
    pub(in crate::trial) async fn prove_majority(
        self,
        roles: &mut Roles,
        live: &mut dyn FnMut(TrialUpdate<'_>),
    ) -> Result<Proof, TrialError> {
        let (spec, members) = (&self.cell.target, &self.deployment.members);
        let claimants = roles.claimants();
        let leader = members
            .iter()
            .find(|member| claimants == [member.node().name()]);
        let evidence = if members.len() == 1 {
            Evidence::NotNeeded("there is only one member")
        } else if spec.target().guarantee() != WriteGuarantee::Fsync {
            Evidence::NotNeeded("the target's `durability` claims no majority")
        } else if !matches!(spec, TargetSpec::Command(_)) && spec.shipped().is_none() {
            Evidence::NotNeeded("depbench itself configures which members vote")
        } else if !spec.target().has_leader() && !spec.target().roles().is_empty() {
            Evidence::NotNeeded("the system has no leader")
        } else if !ProbeClient::is_possible(self) {
            Evidence::Lacking(
                "the target has no `driver` with which depbench could write".to_owned(),
            )
        } else if let Some(leader) = leader {
            let evidence = match self.test_leader(leader, live).await {
                Err(TrialError::Load(reason)) => {
                    Evidence::Lacking(format!("depbench could not write to the leader: {reason}"))
                }
                Err(TrialError::Fault { reason, .. }) => {
                    Evidence::Lacking(format!("the followers cannot be paused: {reason}"))
                }
                other => other?,
            };
            self.deployment.until_settled(roles).await?;
            if roles.leader() == Some(leader.node().name()) {
                evidence
            } else {
                Evidence::Lacking("the leader changed during the test".to_owned())
            }
        } else {
            Evidence::Lacking(
                "no single member is known to lead; a `leader` question can name one".to_owned(),
            )
        };
        Ok(Proof {
            claim: "writes wait for a follower",
            evidence,
        })
    }

    async fn test_leader(
        self,
        leader: &Member,
        live: &mut dyn FnMut(TrialUpdate<'_>),
    ) -> Result<Evidence, TrialError> {
        let name = leader.node().name();
        let others = self
            .deployment
            .members
            .iter()
            .filter(|member| member.node().name() != name);
        let followers = Pause::of(self, others).await?;
        let mut client = ProbeClient::start(self, vec![leader.address], Requests::Writes).await?;
        let evidence = self
            .until_writes_wait(name, &followers, &mut client, live)
            .await;
        client.stop().await;
        evidence
    }

    async fn until_writes_wait(
        self,
        leader: &NodeName,
        followers: &Pause,
        client: &mut ProbeClient,
        live: &mut dyn FnMut(TrialUpdate<'_>),
    ) -> Result<Evidence, TrialError> {
        let target = self.cell.target.target();
        let within = target.start_within();
        let deadline = Instant::now() + within.duration();
        let (mut waits, mut unclear, mut was_refuted) = (0, 0, false);
        while let Some(usual) = usual_latency(client).await? {
            let length = (4 * usual).clamp(MIN_PAUSE, MAX_PAUSE);
            let pause = pause(followers, length, client).await?;
            let Some(writes) = writes_until(client, pause.end).await? else {
                break;
            };
            match judge(&writes, &pause, usual) {
                Writes::Acknowledged if was_refuted && Instant::now() > deadline => {
                    return Err(TrialError::NoMajority {
                        target: target.name().to_owned(),
                        leader: leader.clone(),
                        within,
                    });
                }
                Writes::Acknowledged => {
                    if !was_refuted {
                        live(TrialUpdate::Note(&format!(
                            "{leader} acknowledges writes without its followers; waiting up to {within} for them to become voters"
                        )));
                    }
                    (waits, unclear, was_refuted) = (0, 0, true);
                    let retry = Instant::now() + RETRY_AFTER;
                    while client.next(retry).await?.is_some() {}
                }
                Writes::Waited => waits += 1,
                Writes::Unclear => unclear += 1,
            }
            if waits
                == if was_refuted {
                    2 * MIN_WAITS
                } else {
                    MIN_WAITS
                }
            {
                return Ok(Evidence::Shown(format!(
                    "{leader} acknowledged none while all its followers were paused for {} ms",
                    length.as_millis()
                )));
            } else if unclear >= MAX_UNCLEAR_PAUSES && (!was_refuted || Instant::now() > deadline) {
                return Ok(Evidence::Lacking(format!(
                    "a pause of {} ms does not stand out from writes that take {} ms, and a longer one could cause an election",
                    length.as_millis(),
                    usual.as_millis()
                )));
            }
        }
        Ok(Evidence::Lacking(client.with_last_error(&format!(
            "{leader} acknowledged too few writes within {ACK_TIMEOUT}"
        ))))
    }
}

pub(super) fn between(from: TrialTime, to: TrialTime) -> Duration {
    Duration::from_nanos((to.nanos() - from.nanos()).max(0) as u64)
}

/// Returns the median latency of the next few writes, or `None` if they are not acknowledged.
async fn usual_latency(client: &mut ProbeClient) -> Result<Option<Duration>, TrialError> {
    let deadline = Instant::now() + ACK_TIMEOUT.duration();
    let mut latencies = Vec::new();
    while let Some(write) = client.next(deadline).await? {
        if write.output == Output::Ok {
            latencies.push(between(write.invoked, write.returned));
        }
        if latencies.len() == WRITES_BETWEEN {
            latencies.sort_unstable();
            return Ok(Some(latencies[WRITES_BETWEEN / 2]));
        }
    }
    Ok(None)
}

/// The writes up to one that began after `end` and was acknowledged, which shows that the group works again.
async fn writes_until(
    client: &mut ProbeClient,
    end: TrialTime,
) -> Result<Option<Vec<Operation>>, TrialError> {
    let deadline = Instant::now() + ACK_TIMEOUT.duration();
    let mut writes = Vec::new();
    while let Some(write) = client.next(deadline).await? {
        if write.output == Output::Ok && write.invoked > end {
            return Ok(Some(writes));
        }
        writes.push(write);
    }
    Ok(None)
}

fn judge(writes: &[Operation], pause: &Range<TrialTime>, usual: Duration) -> Writes {
    let is_acknowledged =
        |write: &Operation| write.output == Output::Ok && write.returned < pause.end;
    let min_wait = (2 * usual).max(MIN_PAUSE / 2);
    let had_time = |write: &Operation| {
        write.returned > pause.start
            && between(write.invoked.max(pause.start), pause.end) >= min_wait
    };
    if writes
        .iter()
        .any(|write| write.invoked > pause.start && is_acknowledged(write))
    {
        Writes::Acknowledged
    } else if writes
        .iter()
        .any(|write| had_time(write) && !is_acknowledged(write))
    {
        Writes::Waited
    } else {
        Writes::Unclear
    }
}

/// Returns an interval, by the client's clock, in which all followers were certainly stopped.
async fn pause(
    followers: &Pause,
    length: Duration,
    client: &ProbeClient,
) -> Result<Range<TrialTime>, TrialError> {
    let interval = async {
        let start = client.now().plus(client.clock_error.into());
        sleep(length).await;
        Ok(start
            ..TrialTime::from_nanos(client.now().nanos() - client.clock_error.as_nanos() as i64))
    };
    followers.during(interval).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_write_inside_the_pause_refutes_the_claim() {
        let at = |millis: i64| TrialTime::from_nanos(millis * 1_000_000);
        let (acknowledged, failed) = (Operation::write(0, 0, 1), Operation::unknown_write(0, 0, 1));
        for (write, from, to, usual, expected) in [
            (acknowledged, 110, 190, 5, Writes::Acknowledged),
            (acknowledged, 110, 205, 5, Writes::Waited),
            (acknowledged, 95, 205, 5, Writes::Waited),
            (failed, 110, 150, 5, Writes::Waited),
            // The followers may have answered before they stopped.
            (acknowledged, 95, 150, 5, Writes::Unclear),
            // The client was held up, or writes are slow anyway.
            (acknowledged, 190, 205, 5, Writes::Unclear),
            (acknowledged, 110, 205, 90, Writes::Unclear),
            (failed, 10, 20, 5, Writes::Unclear),
        ] {
            let judged = judge(
                &[write.took(at(from), at(to))],
                &(at(100)..at(200)),
                Duration::from_millis(usual),
            );
            assert_eq!(judged, expected, "{from}..{to}");
        }
    }
}
