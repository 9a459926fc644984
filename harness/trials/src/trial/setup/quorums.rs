//! Tests that every follower has caught up, by making the group depend on it.
//!
//! The followers are paused in turn, as many at a time as a majority can spare, while one client writes. The same is done before
//! the load. That gives the usual speed, and excuses a system that cannot do without some member even when all are well.

use std::time::Duration;

use history::Output;
use results::record::QuorumTest;
use targets::WriteGuarantee;
use tokio::time::Instant;

use super::Setup;
use super::client::{ProbeClient, Requests};
use super::majority::between;
use super::pause::{MAX_PAUSE, Pause};
use crate::trial::TrialError;
use crate::trial::deploy::Member;
use crate::trial::roles::Roles;

/// The time in which a majority must regain the usual speed, besides the time that its writes take. While writes wait for a
/// member, it catches up however it lagged, so this is the smallest lag that can be found. A shorter time would count stalls of a
/// busy machine.
const PATIENCE: Duration = Duration::from_secs(1);

/// A majority must stall this often to be blamed, because a busy disk can stall any majority once. After a single stall it is not
/// cleared either, because a member that lagged has used that time to catch up.
const STALLS: usize = 2;

/// The time in which the whole group must have the usual speed, before any member is paused.
const SETTLING: Duration = Duration::from_secs(3);

/// Writes have their usual speed if this many in a row have it.
const STREAK: usize = 3;

/// A write may take this many times as long as before the load, and [`SLACK`] more.
const MAX_SLOWDOWN: u32 = 3;

/// A server with a CPU budget waits for about this long now and then.
const SLACK: Duration = Duration::from_millis(20);

/// A pause before the load is short, so it may fall into a stall of the machine.
const REHEARSALS: usize = 4;

/// A group that served with each majority before the load.
#[derive(Clone, Copy)]
pub(in crate::trial) struct Quorums<'a> {
    setup: Setup<'a>,
    /// The latency of a write with the slowest majority.
    usual: Duration,
    /// Whether writes wait for a majority. Otherwise a group that serves them says nothing about its followers.
    pub(in crate::trial) need_majority: bool,
}

impl<'a> Setup<'a> {
    /// Whether the trial must show that its followers have caught up, and can do so.
    pub(in crate::trial) fn tests_followers(self, roles: &Roles) -> bool {
        self.cell.must_catch_up
            && !self.cell.faults.is_empty()
            && self.has_writes()
            && ProbeClient::is_possible(self)
            // With shards, one key says nothing about the others.
            && roles.claimants().len() <= 1
    }

    /// Tries each majority of the healthy group. Returns `None` if the test is not wanted, or does not suit the system.
    pub(in crate::trial) async fn rehearse_quorums(
        self,
        roles: &mut Roles,
    ) -> Result<Option<Quorums<'a>>, TrialError> {
        if !self.tests_followers(roles) {
            return Ok(None);
        }
        let rehearsal = async {
            let (mut client, minorities) = self.writer(roles).await?;
            let found = async {
                let Some(usual) = self.slowest_majority(&mut client, &minorities).await? else {
                    return Ok(None);
                };
                let need_majority = self.need_majority(&mut client, roles).await?;
                Ok(Some(Quorums {
                    setup: self,
                    usual,
                    need_majority,
                }))
            };
            let found = found.await;
            client.stop().await;
            found
        };
        let quorums = match rehearsal.await {
            Err(TrialError::Load(_) | TrialError::Fault { .. }) => None,
            quorums => quorums?,
        };
        self.deployment.until_settled(roles).await?;
        Ok(quorums)
    }

    /// A claim of `durability: fsync` has been proven before. Any other system must stall each time that it lacks a majority.
    async fn need_majority(
        self,
        client: &mut ProbeClient,
        roles: &Roles,
    ) -> Result<bool, TrialError> {
        if self.cell.target.target().guarantee() == WriteGuarantee::Fsync {
            return Ok(true);
        }
        let members = self.leader_first(roles);
        let pause = Pause::of(self, members[members.len() / 2..].iter().copied()).await?;
        for _ in 0..STALLS {
            if serves(client, STREAK, MAX_PAUSE, SETTLING).await?.is_none()
                || pause
                    .during(serves(client, 1, MAX_PAUSE, MAX_PAUSE))
                    .await?
                    .is_some()
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn leader_first(self, roles: &Roles) -> Vec<&'a Member> {
        let mut members = Vec::from_iter(&self.deployment.members);
        members.sort_by_key(|member| Some(member.node().name()) != roles.leader());
        members
    }

    /// Starts a client at the leader, or else at the first member. Also returns the sets of other members to pause.
    async fn writer(
        self,
        roles: &Roles,
    ) -> Result<(ProbeClient, Vec<Vec<&'a Member>>), TrialError> {
        let members = self.leader_first(roles);
        // Some drivers use their servers in turn, and would wait for one that is paused.
        let client = ProbeClient::start(self, vec![members[0].address], Requests::Writes).await?;
        Ok((client, minorities(&members[1..])))
    }

    async fn slowest_majority(
        self,
        client: &mut ProbeClient,
        minorities: &[Vec<&Member>],
    ) -> Result<Option<Duration>, TrialError> {
        let mut slowest = None;
        'minorities: for minority in minorities {
            let pause = Pause::of(self, minority.iter().copied()).await?;
            for _ in 0..REHEARSALS {
                if serves(client, STREAK, MAX_PAUSE, SETTLING).await?.is_none() {
                    break;
                }
                if let Some(latency) = pause
                    .during(serves(client, 1, MAX_PAUSE, MAX_PAUSE))
                    .await?
                {
                    slowest = slowest.max(Some(latency));
                    continue 'minorities;
                }
            }
            return Ok(None);
        }
        Ok(slowest)
    }
}

impl Quorums<'_> {
    /// Tries each majority again. If writes need none, only a stall means anything.
    pub(in crate::trial) async fn test(
        self,
        roles: &Roles,
    ) -> Result<Option<QuorumTest>, TrialError> {
        let test = async {
            let (mut client, minorities) = self.setup.writer(roles).await?;
            let outcome = self.first_stall(&mut client, minorities).await;
            client.stop().await;
            outcome
        };
        let outcome = match test.await {
            Err(TrialError::Load(reason) | TrialError::Fault { reason, .. }) => {
                QuorumTest::Unknown {
                    reason: format!("the followers could not be tested after the load: {reason}"),
                }
            }
            outcome => outcome?,
        };
        Ok(
            (self.need_majority || matches!(outcome, QuorumTest::Stalled { .. }))
                .then_some(outcome),
        )
    }

    async fn first_stall(
        self,
        client: &mut ProbeClient,
        minorities: Vec<Vec<&Member>>,
    ) -> Result<QuorumTest, TrialError> {
        let limit = MAX_SLOWDOWN * self.usual + SLACK;
        let within = PATIENCE + STREAK as u32 * self.usual;
        let mut outcome = QuorumTest::Served;
        'minorities: for minority in minorities {
            let paused = Vec::from_iter(minority.iter().map(|member| member.node().name().clone()));
            let pause = Pause::of(self.setup, minority).await?;
            for _ in 0..STALLS {
                if serves(client, STREAK, limit, SETTLING).await?.is_none() {
                    let reason = client.with_last_error(
                        "writes were slow after the load even with no follower paused",
                    );
                    return Ok(QuorumTest::Unknown { reason });
                }
                let served = pause.during(serves(client, STREAK, limit, within));
                if served.await?.is_some() {
                    continue 'minorities;
                }
                outcome = QuorumTest::Unknown {
                    reason: "with a follower paused, writes stalled once but not again, so either \
                             another follower had a short lag or the machine stalled"
                        .to_owned(),
                };
            }
            return Ok(QuorumTest::Stalled {
                paused,
                waited: within.into(),
            });
        }
        Ok(outcome)
    }
}

/// The largest sets of followers that a majority can spare, chosen so that each follower is outside one of them.
fn minorities<T: Copy>(followers: &[T]) -> Vec<Vec<T>> {
    let from = |first| {
        followers
            .iter()
            .copied()
            .cycle()
            .skip(first)
            .take(followers.len() / 2)
            .collect()
    };
    (0..followers.len()).map(from).collect()
}

/// Waits until `count` new writes in a row have each succeeded within `limit`, and returns the latency of the last.
async fn serves(
    client: &mut ProbeClient,
    count: usize,
    limit: Duration,
    within: Duration,
) -> Result<Option<Duration>, TrialError> {
    let (since, deadline) = (
        client.now().plus(client.clock_error.into()),
        Instant::now() + within,
    );
    let mut streak = 0;
    while let Some(write) = client.next(deadline).await? {
        let latency = between(write.invoked, write.returned);
        let counts = write.invoked > since && write.output == Output::Ok && latency <= limit;
        streak = if counts { streak + 1 } else { 0 };
        if streak == count {
            return Ok(Some(latency));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_follower_is_needed_in_some_bare_majority() {
        for members in 2..=9 {
            let followers = Vec::from_iter(1..members);
            let paused = minorities(&followers);
            assert!(
                paused
                    .iter()
                    .all(|set| members - set.len() == members / 2 + 1)
            );
            for follower in followers {
                assert!(paused.iter().any(|set| !set.contains(&follower)));
            }
        }
    }
}
