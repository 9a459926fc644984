//! Alerts: the findings of detectors, kept in a bounded list for protocol code and for export.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::fmt;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::Finding;
use crate::event::Waiters;
use crate::time::Instant;
use crate::trace::{Trace, WaitsOn};

/// The maximum number of alerts kept. Beyond it, the oldest is dropped.
const MAX_ALERTS: usize = 256;

/// A sign that the node, or what it depends on, has failed slow.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    /// The time of the alert on the node's clock.
    pub at: Instant,
    /// The detector that raised it.
    pub detector: String,
    /// The name of the measured quantity, such as the label of a wait.
    pub label: String,
    /// The measured value: a share from 0 to 1 for the CPU, seconds for waits, the detector's own unit for others.
    pub measured: f64,
    /// The threshold that the measured value crossed.
    pub threshold: f64,
}

impl Alert {
    /// Creates an alert from a detector's finding.
    pub fn new(at: Instant, detector: &str, finding: Finding) -> Self {
        Self {
            at,
            detector: detector.to_owned(),
            label: finding.label,
            measured: finding.measured,
            threshold: finding.threshold,
        }
    }
}

impl fmt::Display for Alert {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            at,
            detector,
            label,
            measured,
            threshold,
        } = self;
        write!(
            f,
            "{at} {detector}: {label} is {measured:.3}, threshold {threshold:.3}"
        )
    }
}

/// The latest alerts of a node.
pub struct Alerts {
    kept: RefCell<VecDeque<Alert>>,
    total: Cell<u64>,
    waiters: Waiters,
    /// The environment owns the alerts, so holding an `Env` here would create a reference cycle.
    trace: Rc<Trace>,
}

impl Alerts {
    pub(crate) fn new(trace: Rc<Trace>) -> Self {
        Self {
            kept: RefCell::default(),
            total: Cell::new(0),
            waiters: Waiters::default(),
            trace,
        }
    }

    /// Adds an alert and wakes the coroutines that wait for one. Protocol code may raise its own.
    pub fn raise(&self, alert: Alert) {
        {
            let mut kept = self.kept.borrow_mut();
            if kept.len() == MAX_ALERTS {
                kept.pop_front();
            }
            kept.push_back(alert);
        }
        self.total.set(self.total.get() + 1);
        self.waiters.wake_all();
    }

    /// The number of alerts raised so far, including those that are no longer kept.
    pub fn total(&self) -> u64 {
        self.total.get()
    }

    /// Returns the alerts that were raised after the first `seen`. Only the latest 256 are kept.
    pub fn since(&self, seen: u64) -> Vec<Alert> {
        let kept = self.kept.borrow();
        let new = usize::try_from(self.total().saturating_sub(seen)).unwrap_or(usize::MAX);
        let skipped = kept.len().saturating_sub(new);
        kept.iter().skip(skipped).cloned().collect()
    }

    /// Suspends the coroutine until more than `seen` alerts have been raised.
    pub async fn wait_past(&self, label: &'static str, seen: u64) {
        let reached = || self.total() > seen;
        if !reached() {
            let _waiting = self.trace.begin(label, WaitsOn::Local);
            self.waiters.wait_until(reached).await;
        }
    }

    /// The kept alerts as a JSON array, oldest first.
    pub fn export(&self) -> String {
        serde_json::to_string(&*self.kept.borrow()).expect("alerts are plain values")
    }
}
