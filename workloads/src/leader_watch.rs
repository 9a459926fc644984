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
            DriverKind::Etcd | DriverKind::Zookeeper | DriverKind::Rethinkdb => job.to_leader,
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
    fn first_leader(&self) -> Result<usize, LoadError> {
        let give_up = Instant::now() + START_TIMEOUT;
        loop {
            if let Some(leader) = self.find(0) {
                return Ok(leader);
            }
            if Instant::now() > give_up {
                return Err(LoadError::Unreachable {
                    servers: self.servers.clone(),
                    failure: Some("none of them says that it leads".to_owned()),
                });
            }
            std::thread::sleep(INTERVAL / 5);
        }
    }

    fn watch(&self, leader: &AtomicUsize, stopped: &Receiver<()>) {
        while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if let Some(found) = self.find(leader.load(Ordering::Relaxed)) {
                leader.store(found, Ordering::Relaxed);
            }
        }
    }

    /// The member that says it leads. The one that did last is asked first: one that was deposed without noticing stops
    /// leading by itself soon.
    fn find(&self, last: usize) -> Option<usize> {
        let others = (0..self.servers.len()).filter(|index| *index != last);
        let mut in_turn = [last].into_iter().chain(others);
        in_turn.find(|index| {
            let leads = self.leads(self.servers[*index]);
            let answer = async { timeout(ANSWER_TIMEOUT, leads).await };
            self.runtime.block_on(answer) == Ok(true)
        })
    }

    async fn leads(&self, server: SocketAddr) -> bool {
        match self.driver {
            DriverKind::Mongodb => {
                matches!(mongodb::member_role(server).await, Ok(Some(Role::Leader)))
            }
            DriverKind::Rethinkdb => {
                matches!(rethinkdb::member_role(server).await, Ok(Some(Role::Leader)))
            }
            DriverKind::Etcd => etcd::member_status_by(&self.etcd, server)
                .await
                .is_ok_and(|status| status.is_leader()),
            DriverKind::Zookeeper => zookeeper::member_status(server)
                .await
                .is_ok_and(|status| status.is_leader()),
            _ => false,
        }
    }
}
