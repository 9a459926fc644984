//! Writes the files of a trial on a thread of their own, so that a stalled disk cannot delay the trial's faults.

use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use crate::error::ResultsError;

type Job = Box<dyn FnOnce() + Send>;

/// How long an abandoned queue waits for its last writes. An interrupted trial must go on to clear its faults.
const DROP_TIMEOUT: Duration = Duration::from_millis(500);

/// The way to the thread.
struct Jobs(Sender<Job>);

impl Jobs {
    fn send(&self, job: Job) {
        self.0
            .send(job)
            .expect("the thread lives as long as the queue");
    }

    /// Returns a channel that closes when all jobs so far have ended.
    fn drained(&self) -> Receiver<()> {
        let (reached, waiting) = channel();
        self.send(Box::new(move || drop(reached)));
        waiting
    }
}

impl Drop for Jobs {
    fn drop(&mut self) {
        let _reached_or_not = self.drained().recv_timeout(DROP_TIMEOUT);
    }
}

/// Carries out writes in their order. The error of a write is returned by a later call.
#[derive(Clone)]
pub(super) struct WriteQueue {
    jobs: Arc<Jobs>,
    failure: Arc<Mutex<Option<ResultsError>>>,
}

impl WriteQueue {
    /// Starts the thread, which ends after the last clone is dropped.
    pub(super) fn start() -> io::Result<WriteQueue> {
        let (jobs, queued) = channel::<Job>();
        thread::Builder::new()
            .name("results".to_owned())
            .spawn(move || queued.into_iter().for_each(|job| job()))?;
        Ok(WriteQueue {
            jobs: Arc::new(Jobs(jobs)),
            failure: Arc::default(),
        })
    }

    pub(super) fn push(&self, write: impl FnOnce() -> Result<(), ResultsError> + Send + 'static) {
        let failure = Arc::clone(&self.failure);
        self.jobs.send(Box::new(move || {
            if let Err(error) = write() {
                let mut first = failure.lock().unwrap_or_else(PoisonError::into_inner);
                first.get_or_insert(error);
            }
        }));
    }

    /// Fails if a write has failed since the last check.
    pub(super) fn check(&self) -> Result<(), ResultsError> {
        let mut failure = self.failure.lock().unwrap_or_else(PoisonError::into_inner);
        failure.take().map_or(Ok(()), Err)
    }

    /// Waits until all writes so far have ended.
    pub(super) fn wait(&self) {
        let _reached = self.jobs.drained().recv();
    }
}
