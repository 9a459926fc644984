//! Measures how far each member lags under the load, in a group whose writes do not depend on its followers.
//!
//! One client keeps writing a key, and another one at each member keeps reading it. What a read returns is that member's position.
//! This happens beside the load, because a member that cannot keep up may catch up as soon as the load ends.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::join_all;
use history::{Input, Operation, Output};
use tokio::time::Instant;
use vocab::ids::NodeName;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::Setup;
use super::client::{ProbeClient, Requests};
use super::majority::between;
use super::pause::Pause;
use crate::trial::TrialError;
use crate::trial::deploy::Member;

/// The load has ended at most this long before its last report is read.
const END_OF_LOAD: Duration = Duration::from_millis(500);

/// A read or a write that is older than this at the end of the load says nothing about that end.
const RECENT: Duration = Duration::from_secs(2);

/// The time in which a member must answer a read while the others are paused. It holds several reads.
const PATIENCE: Duration = Duration::from_millis(700);

/// The clients that watch the members.
pub(in crate::trial) struct Positions<'a> {
    setup: Setup<'a>,
    writer: Watcher,
    readers: Vec<(&'a Member, Watcher)>,
}

struct Watcher {
    client: ProbeClient,
    operations: Vec<Operation>,
}

impl Watcher {
    fn new(client: ProbeClient) -> Watcher {
        Watcher {
            client,
            operations: Vec::new(),
        }
    }

    /// A client that breaks down leaves its member without a position.
    async fn collect(&mut self) {
        let next_hour = || Instant::now() + Duration::from_secs(3600);
        while let Ok(operation) = self.client.next(next_hour()).await {
            self.operations.extend(operation);
        }
    }

    /// Returns the operations that began before the last `moment`, with times that count back from it.
    fn until(&self, moment: Duration) -> Vec<Operation> {
        let end = self.client.now().nanos() - moment.as_nanos() as i64;
        let shift = |at: TrialTime| TrialTime::from_nanos(at.nanos() - end);
        let all = self
            .operations
            .iter()
            .filter(|operation| operation.invoked.nanos() < end);
        Vec::from_iter(all.map(|one| one.took(shift(one.invoked), shift(one.returned))))
    }

    async fn answers_now(&mut self) -> Result<bool, TrialError> {
        let since = self.client.now().plus(self.client.clock_error.into());
        let deadline = Instant::now() + PATIENCE;
        while let Ok(Some(read)) = self.client.next(deadline).await {
            if read.invoked > since {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl<'a> Positions<'a> {
    /// Starts the clients. Returns `None` if the writer cannot connect.
    pub(in crate::trial) async fn start(
        setup: Setup<'a>,
        leader: Option<&NodeName>,
    ) -> Option<Positions<'a>> {
        let writer = ProbeClient::start(setup, setup.endpoints(leader), Requests::RareWrites);
        let writer = Watcher::new(writer.await.ok()?);
        let readers = setup.deployment.members.iter().map(async |member| {
            let reader = ProbeClient::start(setup, vec![member.address], Requests::RareReads);
            Some((member, Watcher::new(reader.await.ok()?)))
        });
        Some(Positions {
            setup,
            writer,
            readers: join_all(readers).await.into_iter().flatten().collect(),
        })
    }

    /// Reads the operations for as long as it is polled.
    pub(in crate::trial) async fn collect(&mut self) -> Infallible {
        let readers = self.readers.iter_mut().map(|(_, reader)| reader);
        join_all(readers.chain([&mut self.writer]).map(Watcher::collect)).await;
        std::future::pending().await
    }

    /// Returns the lag of each member at the end of the load. A member that passes reads on to another one has none, so each must
    /// still answer while the others are paused.
    pub(in crate::trial) async fn lags(&mut self) -> Result<BTreeMap<NodeName, Span>, TrialError> {
        let (writes, mut lags) = (self.writer.until(END_OF_LOAD), BTreeMap::new());
        let readers = self.readers.iter();
        let found =
            Vec::from_iter(readers.map(|(_, reader)| lag(&writes, &reader.until(END_OF_LOAD))));
        for ((member, reader), lag) in self.readers.iter_mut().zip(found) {
            let (Some(lag), name) = (lag, member.node().name()) else {
                continue;
            };
            let members = self.setup.deployment.members.iter();
            let others = members.filter(|other| other.node().name() != name);
            let is_own = async {
                Pause::of(self.setup, others)
                    .await?
                    .during(reader.answers_now())
                    .await
            };
            match is_own.await {
                Ok(true) => drop(lags.insert(name.clone(), lag.into())),
                Ok(false) | Err(TrialError::Fault { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(lags)
    }

    pub(in crate::trial) async fn stop(self) {
        let readers = self.readers.into_iter().map(|(_, reader)| reader);
        join_all(
            readers
                .chain([self.writer])
                .map(|watcher| watcher.client.stop()),
        )
        .await;
    }
}

/// Returns how long before the last read the first write was acknowledged that this read missed. All times count back from the end.
fn lag(writes: &[Operation], reads: &[Operation]) -> Option<Duration> {
    let is_recent =
        |operation: &&Operation| between(operation.invoked, TrialTime::default()) < RECENT;
    writes
        .iter()
        .filter(is_recent)
        .find(|write| write.output == Output::Ok)?;
    let read = reads.last().filter(is_recent)?;
    let later = match read.output {
        Output::Value(None) => writes,
        Output::Value(Some(number)) => {
            &writes[1 + writes
                .iter()
                .position(|write| write.input == Input::Write(number))?..]
        }
        Output::Ok | Output::Unknown => return None,
    };
    let missed = later
        .iter()
        .find(|write| write.output == Output::Ok && write.returned < read.invoked);
    Some(missed.map_or(Duration::ZERO, |write| {
        between(write.returned, read.invoked)
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_is_the_age_of_the_first_write_that_a_member_lacks() {
        let at = |seconds: i64| TrialTime::from_nanos(seconds * 1_000_000_000);
        let write = |number| {
            Operation::write(1, 7, number).took(at(number as i64 - 10), at(number as i64 - 10))
        };
        let writes = Vec::from_iter((0..10).map(write));
        let lag_of = |writes, value, second| {
            let read = Operation::read(2, 7, value).took(at(second), at(second));
            lag(writes, &[read]).map(|lag| lag.as_secs())
        };
        assert_eq!(lag_of(&writes, Some(9), 0), Some(0));
        assert_eq!(lag_of(&writes, Some(3), 0), Some(6));
        assert_eq!(lag_of(&writes, None, 0), Some(10));
        assert_eq!(lag_of(&writes, Some(4), -5), None);
        assert_eq!(lag_of(&writes[..5], Some(4), 0), None);
    }
}
