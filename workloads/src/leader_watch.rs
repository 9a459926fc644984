mod announced;

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::runtime::Runtime;
use tokio::time::timeout;

use self::announced::LeaderFile;
use crate::connector::{Connector, Destination};
use crate::error::LoadError;
use crate::job::LoadJob;

/// The interval at which the leader's role is checked.
const INTERVAL: Duration = Duration::from_millis(500);

/// How long a member may take to answer.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_millis(300);

/// How long it may take to find the first leader.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// Tracks the leader on a background thread, for systems that do not redirect clients to it.
#[derive(Debug)]
pub(crate) struct LeaderWatch {
    servers: Vec<SocketAddr>,
    /// The leader's index in `servers`. It is out of range while clients should choose a server themselves.
    leader: Arc<AtomicUsize>,
    /// The index of the last leader at which a request timed out, until the thread has acted on it.
    suspect: Arc<Mutex<Option<usize>>>,
    /// Dropping this sender stops the thread.
    _stop: Sender<()>,
}

impl LeaderWatch {
    /// Starts a watch if all connections of `job` should go to the leader.
    pub(crate) fn if_wanted(
        job: &LoadJob,
        leads: impl AsyncFnMut(Destination) -> io::Result<bool> + Send + 'static,
    ) -> Result<Option<LeaderWatch>, LoadError> {
        job.to_leader
            .then(|| LeaderWatch::start(job, leads))
            .transpose()
    }

    /// Finds the leader. `leads` asks one member whether it is the leader.
    pub(crate) fn start(
        job: &LoadJob,
        leads: impl AsyncFnMut(Destination) -> io::Result<bool> + Send + 'static,
    ) -> Result<LeaderWatch, LoadError> {
        let mut members = WatchedMembers {
            servers: job.servers.clone(),
            announcements: LeaderFile::of(job)?,
            connector: job.settings.connector.clone(),
            leads,
            runtime: tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?,
        };
        let leader = Arc::new(AtomicUsize::new(members.first_leader()?));
        let (stop, stopped) = channel();
        let found = leader.clone();
        let suspect = Arc::default();
        let suspected = Arc::clone(&suspect);
        std::thread::spawn(move || members.watch(&found, &suspected, &stopped));
        Ok(LeaderWatch {
            servers: job.servers.clone(),
            leader,
            suspect,
            _stop: stop,
        })
    }

    /// Reports a timeout at `server`. A leader whose log hangs may go on saying that it leads after the others have replaced it.
    pub(crate) fn suspect(&self, server: SocketAddr) {
        let index = self.leader.load(Ordering::Relaxed);
        if self.servers.get(index) == Some(&server)
            && let Ok(mut suspect) = self.suspect.lock()
        {
            *suspect = Some(index);
        }
    }

    /// Returns the member that comes this many places after the last known leader.
    pub(crate) fn after_leader(&self, places: usize) -> Option<SocketAddr> {
        let index = self.leader.load(Ordering::Relaxed);
        (index < self.servers.len()).then(|| self.servers[(index + places) % self.servers.len()])
    }

    /// Returns the last known leader, or `None` while an announced leader is unresponsive.
    pub(crate) fn leader(&self) -> Option<SocketAddr> {
        self.after_leader(0)
    }
}

/// The members that the background thread polls.
struct WatchedMembers<F> {
    servers: Vec<SocketAddr>,
    announcements: Option<LeaderFile>,
    connector: Connector,
    leads: F,
    runtime: Runtime,
}

impl<F: AsyncFnMut(Destination) -> io::Result<bool>> WatchedMembers<F> {
    fn first_leader(&mut self) -> Result<usize, LoadError> {
        let give_up = Instant::now() + START_TIMEOUT;
        loop {
            match self.find(0) {
                Ok(leader) => return Ok(leader),
                Err(error) if Instant::now() > give_up => return Err(error),
                Err(_) => std::thread::sleep(INTERVAL / 5),
            }
        }
    }

    fn watch(
        &mut self,
        leader: &AtomicUsize,
        suspect: &Mutex<Option<usize>>,
        stopped: &Receiver<()>,
    ) {
        let mut followed = None;
        while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let last = leader.load(Ordering::Relaxed);
            let is_suspect = suspect
                .lock()
                .is_ok_and(|mut suspect| suspect.take() == Some(last));
            let announced = self.announcements.as_ref();
            let news = announced
                .and_then(|file| file.leader(&self.servers))
                .filter(|index| Some(*index) != followed);
            // A newly announced leader is asked first, because the old one may go on claiming to lead. Otherwise the last leader
            // is asked first, or after all others if it is a suspect.
            if let Ok(found) = self.find(news.unwrap_or(last + usize::from(is_suspect))) {
                if news == Some(found) {
                    followed = news;
                }
                leader.store(found, Ordering::Relaxed);
            }
        }
    }

    /// Polls the members in turn, starting at `first`, and returns the first that claims to lead. The error lists each response.
    fn find(&mut self, first: usize) -> Result<usize, LoadError> {
        let mut is_denied = false;
        let (count, mut answers) = (self.servers.len(), Vec::new());
        for index in (first..first + count).map(|index| index % count) {
            let server = self.servers[index];
            let destination = self.connector.to(server);
            let answer = async { timeout(ANSWER_TIMEOUT, (self.leads)(destination)).await };
            let answer = match self.runtime.block_on(answer) {
                Ok(Ok(true)) => return Ok(index),
                Ok(Ok(false)) => "it does not lead".to_owned(),
                Ok(Err(reason)) => {
                    is_denied |= reason.kind() == io::ErrorKind::PermissionDenied;
                    reason.to_string()
                }
                Err(_) => format!("no answer within {ANSWER_TIMEOUT:?}"),
            };
            answers.push(format!("{server}: {answer}"));
        }
        Err(LoadError::NoLeader {
            answers: answers.join("; "),
            is_denied,
        })
    }
}
