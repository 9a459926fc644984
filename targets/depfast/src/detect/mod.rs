//! Detects at run time that a node has become slow.
//!
//! A [`Monitor`] samples the node periodically and passes each sample to its detectors. A finding becomes an [`Alert`],
//! which protocol code can wait for and which can be exported.
//!
//! | detector | finds | paper (appendix A.2) |
//! |---|---|---|
//! | [`CpuDetector`] | the worker thread gets less CPU than it wants | first mechanism |
//! | [`WaitDetector`] | waits that take far longer than before, or exceed a limit | second mechanism |
//! | [`StallDetector`] | a coroutine that is suspended for too long, by name | second mechanism |
//! | any [`Detector`], also a closure | a custom condition | third mechanism |
//!
//! ```
//! use std::time::Duration;
//! use depfast::detect::{CpuDetector, Monitor};
//! use depfast::sim::Sim;
//!
//! let sim = Sim::new(1);
//! let env = sim.env();
//! let monitor = Monitor::start(&env, Duration::from_millis(100));
//! monitor.register(CpuDetector::default());
//! env.clone().spawn(async move {
//!     let alerts = env.alerts();
//!     let mut seen = alerts.total();
//!     loop {
//!         alerts.wait_past("alerts", seen).await;
//!         for alert in alerts.since(seen) {
//!             // A leader would hand over its leadership here.
//!             println!("{alert}");
//!         }
//!         seen = alerts.total();
//!     }
//! });
//! sim.run_for(Duration::from_secs(1));
//! ```

mod alert;
mod cpu;
mod stall;
mod waits;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

pub use alert::{Alert, Alerts};
pub use cpu::{CpuDetector, CpuTimes};
pub use stall::StallDetector;
pub use waits::WaitDetector;

use crate::env::Env;
use crate::time::Instant;
use crate::trace::Trace;

/// A check that a monitor runs on each sample.
pub trait Detector {
    /// The name that its alerts carry.
    fn name(&self) -> &'static str;

    /// Examines one sample of the node. The monitor calls this periodically.
    fn observe(&mut self, seen: &Observation<'_>) -> Vec<Finding>;
}

/// A pair of a name and a closure can be used as a detector.
impl<F: FnMut(&Observation<'_>) -> Vec<Finding>> Detector for (&'static str, F) {
    fn name(&self) -> &'static str {
        self.0
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<Finding> {
        (self.1)(seen)
    }
}

/// One sample of a node's state.
pub struct Observation<'a> {
    /// The time at which this sample was taken.
    pub now: Instant,
    /// The time since the previous observation.
    pub window: Duration,
    /// The CPU times of the worker thread within the window.
    pub cpu: CpuTimes,
    /// The resident memory of the process in bytes, or zero if it is unknown.
    pub resident: u64,
    /// All waits of the node since its start.
    pub trace: &'a Trace,
}

/// A measurement that has crossed a detector's threshold.
#[derive(Clone, Debug, PartialEq)]
pub struct Finding {
    /// The name of the measured quantity, such as the label of a wait.
    pub label: String,
    /// The measured value, in the detector's unit.
    pub measured: f64,
    /// The threshold that the measured value crossed.
    pub threshold: f64,
}

/// Samples a node periodically. Clones are handles to the same monitor, which lives as long as the node.
#[derive(Clone)]
pub struct Monitor(Rc<RefCell<Vec<Box<dyn Detector>>>>);

impl Monitor {
    /// Starts to sample `env` once per `period`. Ten samples a second have no noticeable cost.
    pub fn start(env: &Env, period: Duration) -> Self {
        let monitor = Self(Rc::default());
        let (detectors, env) = (Rc::clone(&monitor.0), env.clone());
        env.clone().spawn(async move {
            let (mut then, mut cpu) = (env.now(), env.cpu_times());
            loop {
                env.timeout("monitor", period).await;
                let (now, times) = (env.now(), env.cpu_times());
                let trace = env.trace();
                let seen = Observation {
                    now,
                    window: now - then,
                    cpu: times - cpu,
                    resident: env.resident_memory(),
                    trace: &trace,
                };
                (then, cpu) = (now, times);
                // The list is moved out of its cell, so that a detector can register another one.
                let mut current = detectors.take();
                for detector in &mut current {
                    let name = detector.name();
                    for finding in detector.observe(&seen) {
                        env.alerts().raise(Alert::new(now, name, finding));
                    }
                }
                detectors.borrow_mut().splice(0..0, current);
            }
        });
        monitor
    }

    /// Adds a detector, which receives every sample from now on.
    pub fn register(&self, detector: impl Detector + 'static) {
        self.0.borrow_mut().push(Box::new(detector));
    }
}

/// Counts consecutive bad observations, so that a single outlier raises no alert.
#[derive(Clone, Copy, Debug, Default)]
struct Strikes(u32);

impl Strikes {
    /// Records an observation. Returns true, and resets the count, after `patience` consecutive bad ones.
    const fn count(&mut self, bad: bool, patience: u32) -> bool {
        self.0 = if bad { self.0 + 1 } else { 0 };
        let complete = self.0 >= patience;
        if complete {
            self.0 = 0;
        }
        bad && complete
    }
}
