//! Shares a bounded number of system threads among a node's blocking calls, in the same way in both environments.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::{Rc, Weak};
use std::sync::mpsc;

use crate::env::{Env, LocalFuture};
use crate::event::{BlockingError, BlockingEvent, Completion};

const MAX_THREADS: usize = 16;
/// Without a limit, calls would pile up behind a library that hangs.
const MAX_QUEUED_CALLS: usize = 4096;

pub(crate) type Work = Box<dyn FnOnce() + Send>;

/// A real or simulated thread. Dropping it does not wait for its work.
pub(crate) trait SystemThread {
    /// Returns a future that ends when `work` has run, or has been dropped because the thread could not be started.
    fn run(&mut self, work: Work) -> LocalFuture<()>;
}

impl Env {
    /// Runs `call` on a system thread, so that it can block without delaying any coroutine.
    ///
    /// A node runs up to 16 calls at once, in no particular order. Up to 4096 more wait for a thread, and further ones
    /// fail with [`BlockingError::QueueFull`]. A panic in `call` becomes [`BlockingError::Panicked`].
    ///
    /// When the node ends, the calls that wait for a thread are dropped. The others are neither interrupted nor waited
    /// for, and their results are dropped.
    ///
    /// A call whose event is dropped, or whose wait times out, still runs and keeps its thread until it returns. The wait is
    /// traced as `local`, so [`WaitDetector`](crate::detect::WaitDetector) reports it only if its label has a limit.
    ///
    /// A simulation runs `call` on its only thread and gives it a [virtual duration](crate::sim::Sim::set_blocking_time).
    /// There, `call` must not wait for a coroutine or another call, and a run is only as deterministic as `call` is.
    pub fn blocking<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> T + Send + 'static,
    ) -> BlockingEvent<T> {
        let completion = Completion::default();
        let job = Job::new(call, completion.clone());
        if let Err(error) = self.blocking_pool().get().submit(self, job) {
            completion.complete(Err(error));
        }
        BlockingEvent::new(self.clone(), completion)
    }
}

/// A call, split into the part that goes to a system thread and the part that stays on the worker.
struct Job {
    work: Work,
    finish: Box<dyn FnOnce()>,
}

impl Job {
    fn new<T: Send + 'static>(
        call: impl FnOnce() -> T + Send + 'static,
        completion: Completion<Result<T, BlockingError>>,
    ) -> Self {
        let (sender, receiver) = mpsc::sync_channel(1);
        Self {
            work: Box::new(move || {
                let result = catch_unwind(AssertUnwindSafe(call))
                    .map_err(|payload| BlockingError::from_panic(&*payload));
                let _the_node_may_have_ended = sender.send(result);
            }),
            finish: Box::new(move || {
                completion.complete(receiver.try_recv().unwrap_or(Err(BlockingError::NoThread)));
            }),
        }
    }
}

/// A node's pool, which is created on first use. Only the pool's coroutines own it, so its threads and queued calls go
/// away with the node even if an [`Env`] survives.
#[derive(Default)]
pub(crate) struct PoolHandle(RefCell<Weak<Pool>>);

impl PoolHandle {
    fn get(&self) -> Rc<Pool> {
        let pool = self.0.borrow().upgrade().unwrap_or_default();
        self.0.replace(Rc::downgrade(&pool));
        pool
    }
}

#[derive(Default)]
struct Pool {
    threads: Cell<usize>,
    /// For each idle thread, the place where its coroutine expects the next job.
    idle: RefCell<Vec<Completion<Job>>>,
    queue: RefCell<VecDeque<Job>>,
}

impl Pool {
    fn submit(self: Rc<Self>, env: &Env, job: Job) -> Result<(), BlockingError> {
        let idle = self.idle.borrow_mut().pop();
        if let Some(idle) = idle {
            idle.complete(job);
        } else if self.threads.get() < MAX_THREADS {
            self.threads.update(|threads| threads + 1);
            env.spawn(self.feed(env.system_thread(), job));
        } else if self.queue.borrow().len() < MAX_QUEUED_CALLS {
            self.queue.borrow_mut().push_back(job);
        } else {
            return Err(BlockingError::QueueFull);
        }
        Ok(())
    }

    /// Gives one thread its jobs. These waits are not traced, because an idle thread is not a stall.
    async fn feed(self: Rc<Self>, mut thread: Box<dyn SystemThread>, mut job: Job) {
        loop {
            thread.run(job.work).await;
            (job.finish)();
            job = self.next_job().untraced().await;
        }
    }

    fn next_job(&self) -> Completion<Job> {
        if let Some(job) = self.queue.borrow_mut().pop_front() {
            return Completion::done(job);
        }
        let next = Completion::default();
        self.idle.borrow_mut().push(next.clone());
        next
    }
}
