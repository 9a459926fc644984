use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use tokio::runtime::Runtime;
use tokio::time::timeout;
use vocab::ids::Role;

use crate::etcd;
use crate::job::{DriverKind, LoadJob};
use crate::redis::{ReplicationRole, replication_role};
use crate::worker::LoadError;
use crate::{mongodb, rethinkdb, zookeeper};

/// How often the leader is asked whether it still is.
const INTERVAL: Duration = Duration::from_millis(500);

/// How long a member may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(300);

/// How long it may take to find the first leader.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// Keeps track of which member leads, on a thread of its own: for systems that do not send clients on to it.
#[derive(Debug)]
pub(crate) struct LeaderWatch {
    servers: Vec<SocketAddr>,
    /// Its place among them.
    leader: Arc<AtomicUsize>,
    /// The thread ends when it is dropped.
    _stop: Sender<()>,
}

impl LeaderWatch {
    /// Finds the leader, if the connections of `job` are all to go there and would not by themselves.
    pub(crate) fn start(job: &LoadJob) -> Result<Option<LeaderWatch>, LoadError> {
        let is_needed = match job.driver {
            DriverKind::Etcd | DriverKind::Zookeeper | DriverKind::Rethinkdb | DriverKind::Resp => {
                job.to_leader
            }
            DriverKind::Mongodb => true,
            _ => false,
        };
        if !is_needed {
            return Ok(None);
        }
        let members = WatchedMembers {
            driver: job.driver,
            servers: job.servers.clone(),
            etcd: etcd::Connector::with(&job.credentials, ANSWER_TIMEOUT)?,
            runtime: tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?,
        };
        if job.driver == DriverKind::Resp && !members.have_a_primary() {
            return Ok(None);
        }
        let leader = Arc::new(AtomicUsize::new(members.first_leader()?));
        let (stop, stopped) = channel();
        let found = leader.clone();
        std::thread::spawn(move || members.watch(&found, &stopped));
        Ok(Some(LeaderWatch {
            servers: job.servers.clone(),
            leader,
            _stop: stop,
        }))
    }

    /// The member that leads, or did last.
    pub(crate) fn leader(&self) -> SocketAddr {
        self.servers[self.index()]
    }

    /// Its place among the servers of the job.
    pub(crate) fn index(&self) -> usize {
        self.leader.load(Ordering::Relaxed)
    }
}

/// The members, as the thread asks them.
struct WatchedMembers {
    driver: DriverKind,
    servers: Vec<SocketAddr>,
    /// For members of etcd.
    etcd: etcd::Connector,
    runtime: Runtime,
}

impl WatchedMembers {
    /// Whether the servers are Redis with a primary, as the first one that answers tells.
    fn have_a_primary(&self) -> bool {
        let ask = |server: &SocketAddr| {
            let answer = async { timeout(START_TIMEOUT, replication_role(*server)).await };
            self.runtime.block_on(answer).ok()?.ok()
        };
        self.servers.iter().find_map(ask).flatten().is_some()
    }

    fn first_leader(&self) -> Result<usize, LoadError> {
        let give_up = Instant::now() + START_TIMEOUT;
        loop {
            match self.find(0) {
                Ok(leader) => return Ok(leader),
                Err(answers) if Instant::now() > give_up => {
                    return Err(no_leader(self.driver, &answers));
                }
                Err(_) => std::thread::sleep(INTERVAL / 5),
            }
        }
    }

    fn watch(&self, leader: &AtomicUsize, stopped: &Receiver<()>) {
        while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if let Ok(found) = self.find(leader.load(Ordering::Relaxed)) {
                leader.store(found, Ordering::Relaxed);
            }
        }
    }

    /// The member that says it leads, or else what each one answered. The one that did last is asked first: one that was
    /// deposed without noticing stops leading by itself soon.
    fn find(&self, last: usize) -> Result<usize, Vec<String>> {
        let others = (0..self.servers.len()).filter(|index| *index != last);
        let mut answers = Vec::new();
        for index in [last].into_iter().chain(others) {
            let server = self.servers[index];
            let answer = async { timeout(ANSWER_TIMEOUT, self.leads(server)).await };
            let answer = match self.runtime.block_on(answer) {
                Ok(Ok(true)) => return Ok(index),
                Ok(Ok(false)) => "it does not lead".to_owned(),
                Ok(Err(reason)) => reason.to_string(),
                Err(_) => format!("no answer within {ANSWER_TIMEOUT:?}"),
            };
            answers.push(format!("{server}: {answer}"));
        }
        Err(answers)
    }

    async fn leads(&self, server: SocketAddr) -> io::Result<bool> {
        Ok(match self.driver {
            DriverKind::Mongodb => mongodb::member_role(server).await? == Some(Role::Leader),
            DriverKind::Rethinkdb => rethinkdb::member_role(server).await? == Some(Role::Leader),
            DriverKind::Etcd => {
                let status = etcd::member_status_by(&self.etcd, server).await;
                status.map_err(io::Error::other)?.is_leader()
            }
            DriverKind::Zookeeper => zookeeper::member_status(server).await?.is_leader(),
            DriverKind::Resp => match replication_role(server).await? {
                Some(ReplicationRole::Replica(primary)) => {
                    return Err(io::Error::other(format!("it is a replica of {primary}")));
                }
                role => role == Some(ReplicationRole::Primary),
            },
            _ => false,
        })
    }
}

/// The error with each member's answer, and with the remedy if one is known.
fn no_leader(driver: DriverKind, answers: &[String]) -> LoadError {
    let mut answers = answers.join("; ");
    if driver == DriverKind::Etcd && answers.contains("permission denied") {
        answers.push_str(
            "; etcd 3.6.0 to 3.6.11 tell who leads only to users with the role `root`: use such a user, or leave out \
             `--to-leader` and name only the leader",
        );
    }
    LoadError::NoLeader(answers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_whom_etcd_does_not_tell_its_leader_learns_the_remedy() {
        let said = |answer: &str| no_leader(DriverKind::Etcd, &[answer.to_owned()]).to_string();
        let refused = said("127.0.0.1:2379: etcdserver: permission denied");
        assert!(
            refused.contains("permission denied; etcd 3.6.0 to 3.6.11"),
            "{refused}"
        );
        assert!(!said("127.0.0.1:2379: it does not lead").contains("root"));
    }
}
