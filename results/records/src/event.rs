use vocab::ids::{FaultName, NodeName};
use vocab::time::{TrialTime, Wall};

use serde::{Deserialize, Serialize};

use crate::string_enum;

string_enum! {
    /// What happened.
    pub enum EventKind {
        /// The trial began: its cluster is being built.
        TrialStarted = "trial-started",
        /// Load began; time zero of the trial.
        LoadStarted = "load-started",
        /// A phase began; the detail is its name.
        PhaseStarted = "phase-started",
        /// A paired window began. Only runs of earlier versions have this event, and their logs still show it.
        WindowStarted = "window-started",
        /// Load ended.
        LoadEnded = "load-ended",
        /// A fault was ordered.
        FaultCommanded = "fault-commanded",
        /// A fault is in place.
        FaultEffective = "fault-effective",
        /// A fault is out again.
        FaultCleared = "fault-cleared",
        /// Another member leads; the node is the new leader.
        LeaderChanged = "leader-changed",
        /// There was an election, which the previous leader won.
        LeaderReelected = "leader-reelected",
        /// One of several leaders no longer leads.
        LeaderSteppedDown = "leader-stepped-down",
        /// The detectors of a member found that it, or what it depends on, is slow.
        Alert = "alert",
        /// A process of the target ended by itself.
        ProcessExited = "process-exited",
        /// The kernel killed a process for lack of memory.
        OomKill = "oom-kill",
        /// What the load generator noticed: a redirect to a new leader, a lost connection.
        ClientNotice = "client-notice",
        /// depbench began to restart so many of its clients that the load says nothing about the target.
        ClientsMissing = "clients-missing",
        /// Those clients were back, or the load ended.
        ClientsBack = "clients-back",
        /// An agent no longer answers.
        AgentLost = "agent-lost",
        /// A node whose agent was lost in an earlier trial is up again; the detail says whether its machine has started
        /// again in between.
        NodeRebuilt = "node-rebuilt",
        /// Something that makes numbers worth a second look.
        Warning = "warning",
        /// The trial ended.
        TrialEnded = "trial-ended",
    }
}

impl EventKind {
    /// Whether the event is the outcome of an election, regardless of the winner.
    pub fn is_election(self) -> bool {
        matches!(self, EventKind::LeaderChanged | EventKind::LeaderReelected)
    }
}

/// Something that happened at a moment of a trial.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialEvent {
    /// The time since the load started, which is negative for earlier events.
    pub at: TrialTime,
    /// The wall-clock time, which is only a label and never used to measure.
    pub wall: Wall,
    /// The category of the event.
    pub kind: EventKind,
    /// The node on which the event happened, if any.
    pub node: Option<NodeName>,
    /// The fault that the event concerns, if any.
    pub fault: Option<FaultName>,
    /// A one-line description. Control characters are written to files as spaces.
    pub detail: String,
}

impl TrialEvent {
    /// Creates an event without a node, a fault or a description.
    pub fn new(at: TrialTime, wall: Wall, kind: EventKind) -> TrialEvent {
        TrialEvent {
            at,
            wall,
            kind,
            node: None,
            fault: None,
            detail: String::new(),
        }
    }

    /// Sets the node.
    #[must_use]
    pub fn on(mut self, node: NodeName) -> TrialEvent {
        self.node = Some(node);
        self
    }

    /// Sets the fault.
    #[must_use]
    pub fn of(mut self, fault: FaultName) -> TrialEvent {
        self.fault = Some(fault);
        self
    }

    /// Sets the description.
    #[must_use]
    pub fn with_detail(mut self, detail: impl Into<String>) -> TrialEvent {
        self.detail = detail.into();
        self
    }
}
