//! Writes the files of a trial on a thread of their own, so that a stalled disk cannot delay the trial's faults.

use std::io;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use crate::error::ResultsError;

type Job = Box<dyn FnOnce() + Send>;

/// Carries out writes in their order. The error of a write is returned by a later call.
#[derive(Clone)]
pub(super) struct WriteQueue {
    jobs: Sender<Job>,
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
            jobs,
            failure: Arc::default(),
        })
    }

    pub(super) fn push(&self, write: impl FnOnce() -> Result<(), ResultsError> + Send + 'static) {
        let failure = Arc::clone(&self.failure);
        self.send(Box::new(move || {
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
        let (reached, waiting) = channel::<()>();
        self.send(Box::new(move || drop(reached)));
        let _reached = waiting.recv();
    }

    fn send(&self, job: Job) {
        self.jobs
            .send(job)
            .expect("the thread lives as long as the queue");
    }
}
