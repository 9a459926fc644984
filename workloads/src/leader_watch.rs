mod announced;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use tokio::runtime::Runtime;
use tokio::time::timeout;

use crate::error::LoadError;
use crate::job::LoadJob;

/// How often the leader is asked whether it still is.
const INTERVAL: Duration = Duration::from_millis(500);

/// How long a member may take to answer.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_millis(300);

/// How long it may take to find the first leader.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// Keeps track of which member leads, on a thread of its own: for systems that do not send clients on to it.
#[derive(Debug)]
pub(crate) struct LeaderWatch {
    servers: Vec<SocketAddr>,
    /// Its place among them, or a number beyond them while clients are to choose for themselves.
    leader: Arc<AtomicUsize>,
    /// The thread ends when it is dropped.
    _stop: Sender<()>,
}

impl LeaderWatch {
    /// Starts one if the connections of `job` are all to go to the leader.
    pub(crate) fn if_wanted(
        job: &LoadJob,
        leads: impl AsyncFnMut(SocketAddr) -> io::Result<bool> + Send + 'static,
    ) -> Result<Option<LeaderWatch>, LoadError> {
        job.to_leader
            .then(|| LeaderWatch::start(job, leads))
            .transpose()
    }

    /// Finds the leader. `leads` asks one member whether it is the leader.
    pub(crate) fn start(
        job: &LoadJob,
        leads: impl AsyncFnMut(SocketAddr) -> io::Result<bool> + Send + 'static,
    ) -> Result<LeaderWatch, LoadError> {
        let mut members = WatchedMembers {
            servers: job.servers.clone(),
            leads,
            runtime: tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?,
        };
        let leader = Arc::new(AtomicUsize::new(members.first_leader()?));
        let (stop, stopped) = channel();
        let found = leader.clone();
        std::thread::spawn(move || members.watch(&found, &stopped));
        Ok(LeaderWatch {
            servers: job.servers.clone(),
            leader,
            _stop: stop,
        })
    }

    /// The member that leads, or did last; `None` while an announced leader does not answer.
    pub(crate) fn leader(&self) -> Option<SocketAddr> {
        self.servers
            .get(self.leader.load(Ordering::Relaxed))
            .copied()
    }
}

/// The members, as the thread asks them.
struct WatchedMembers<F> {
    servers: Vec<SocketAddr>,
    leads: F,
    runtime: Runtime,
}

impl<F: AsyncFnMut(SocketAddr) -> io::Result<bool>> WatchedMembers<F> {
    fn first_leader(&mut self) -> Result<usize, LoadError> {
        let give_up = Instant::now() + START_TIMEOUT;
        loop {
            match self.find(0) {
                Ok(leader) => return Ok(leader),
                Err(answers) if Instant::now() > give_up => {
                    return Err(LoadError::NoLeader(answers.join("; ")));
                }
                Err(_) => std::thread::sleep(INTERVAL / 5),
            }
        }
    }

    fn watch(&mut self, leader: &AtomicUsize, stopped: &Receiver<()>) {
        while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if let Ok(found) = self.find(leader.load(Ordering::Relaxed)) {
                leader.store(found, Ordering::Relaxed);
            }
        }
    }

    /// The member that says it leads, or else what each one answered. The one that did last is asked first: one that was
    /// deposed without noticing stops leading by itself soon.
    fn find(&mut self, last: usize) -> Result<usize, Vec<String>> {
        let others = (0..self.servers.len()).filter(|index| *index != last);
        let mut answers = Vec::new();
        for index in [last].into_iter().chain(others) {
            let server = self.servers[index];
            let answer = async { timeout(ANSWER_TIMEOUT, (self.leads)(server)).await };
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
}
