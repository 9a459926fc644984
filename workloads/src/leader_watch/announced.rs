//! Follows the leader that the controller announces, for protocols that do not tell who leads.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::{fs, io};

use super::{INTERVAL, LeaderWatch};
use crate::connector::Destination;
use crate::error::LoadError;
use crate::exchange::Blocking;
use crate::job::LoadJob;

/// The file in which the controller, which asks all members for their roles, names the newest leader.
pub(super) struct LeaderFile(PathBuf);

impl LeaderFile {
    /// Empties the job's file, which may still name the leader of the previous trial.
    pub(super) fn of(job: &LoadJob) -> io::Result<Option<LeaderFile>> {
        let empty = |path: PathBuf| fs::write(&path, "").map(|()| LeaderFile(path));
        job.leader_file.clone().map(empty).transpose()
    }

    /// Returns the index of the server that the file names.
    pub(super) fn leader(&self, servers: &[SocketAddr]) -> Option<usize> {
        let named: SocketAddr = fs::read_to_string(&self.0).ok()?.parse().ok()?;
        servers.iter().position(|server| *server == named)
    }
}

impl LeaderWatch {
    /// Starts a watch if the load should go to the leader and a controller announces it. The first server counts as the leader
    /// until the first announcement.
    ///
    /// A description may name a fixed leader. So clients are sent there only while `greet` succeeds with it: they use the
    /// other members while it is down, and return afterwards.
    pub(crate) fn announced<T>(
        job: &LoadJob,
        greet: impl AsyncFn(Destination) -> io::Result<T> + Send + 'static,
    ) -> Result<Option<LeaderWatch>, LoadError> {
        let Some(file) = LeaderFile::of(job)?.filter(|_| job.to_leader) else {
            return Ok(None);
        };
        let (servers, leader) = (job.servers.clone(), Arc::new(AtomicUsize::new(0)));
        let (stop, stopped) = channel();
        let watch = LeaderWatch {
            servers: servers.clone(),
            leader: leader.clone(),
            suspect: Arc::default(),
            _stop: stop,
        };
        // With half the timeout, an unresponsive leader is detected before its clients time out.
        let greeting_timeout = job.workload.timeout.duration() / 2;
        let connector = job.settings.connector.clone();
        let blocking = Blocking::new()?;
        std::thread::spawn(move || {
            let mut index = 0;
            while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let answered = blocking.within(greeting_timeout, async {
                    loop {
                        tokio::select! {
                            biased;
                            next = successor(&file, &servers, index) => index = next,
                            greeted = greet(connector.to(servers[index])) => return greeted.map(drop),
                        }
                    }
                });
                leader.store(answered.map_or(usize::MAX, |()| index), Ordering::Relaxed);
            }
        });
        Ok(Some(watch))
    }
}

/// Waits until the file names another server than `last`.
async fn successor(file: &LeaderFile, servers: &[SocketAddr], last: usize) -> usize {
    loop {
        match file.leader(servers) {
            Some(next) if next != last => return next,
            _ => tokio::time::sleep(INTERVAL).await,
        }
    }
}
