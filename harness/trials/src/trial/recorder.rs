//! Writes the events of a trial into its files, with times relative to the start of load.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use clusters::agent::clock;
use clusters::agent::wire::Sample;
use clusters::secrets::mask;
use history::Operation;
use results::record::{CheckedWrite, MemberObservation};
use results::{EventKind, LoadStart, NodeSample, ResultsError, TrialEvent, TrialWriter};
use vocab::ids::{FaultName, NodeName};
use vocab::time::{Monotonic, TrialTime, Wall};

use super::linearizability::TrialHistory;

/// An event whose times are filled in when it is recorded.
pub(super) fn event(kind: EventKind) -> TrialEvent {
    TrialEvent::new(TrialTime::default(), Wall::now(), kind)
}

/// The files of a trial, and the clock that its times refer to.
pub(super) struct TrialRecorder {
    writer: TrialWriter,
    zero: Option<LoadStart>,
    /// Events from before load started, whose time in the trial is not known until it does.
    early: Vec<(Monotonic, TrialEvent)>,
    history: TrialHistory,
    /// How long the two logs of each member were at known times.
    log_lengths: BTreeMap<NodeName, Vec<(TrialTime, [u64; 2])>>,
    /// The injections so far.
    injections: Vec<TrialEvent>,
}

impl TrialRecorder {
    pub(super) fn new(writer: TrialWriter) -> TrialRecorder {
        TrialRecorder {
            writer,
            zero: None,
            early: Vec::new(),
            history: TrialHistory::default(),
            log_lengths: BTreeMap::new(),
            injections: Vec::new(),
        }
    }

    /// Notes that these members are to be checked for linearizability, so that even an empty history gets a verdict.
    pub(super) fn expect_history(
        &mut self,
        members: Vec<(NodeName, SocketAddr)>,
        hides_deposed_leader: bool,
    ) {
        self.history.hides_deposed_leader = hides_deposed_leader;
        self.history.members = Some(members);
    }

    /// Records an operation on a sampled key.
    pub(super) fn operation(&mut self, operation: Operation) -> Result<(), ResultsError> {
        self.writer.history(&operation.to_json())?;
        self.history.add(operation);
        Ok(())
    }

    /// Records what became of the writes of the ledger.
    pub(super) fn read_back(&mut self, writes: &[CheckedWrite]) -> Result<(), ResultsError> {
        self.history.ledger = writes.to_vec();
        self.writer.read_back(writes)
    }

    /// Notes why the recorded operations cannot be checked.
    pub(super) fn cannot_judge(&mut self, reason: &str) {
        self.history.mark_unknown(reason.to_owned());
    }

    /// Checks the operations recorded so far on another thread; does nothing if none were expected.
    pub(super) async fn judge(&mut self) -> Result<(), ResultsError> {
        match std::mem::take(&mut self.history).judge().await {
            Some(verdict) => self.writer.history_verdict(verdict),
            None => Ok(()),
        }
    }

    /// Fixes time zero.
    pub(super) fn load_started(&mut self, start: LoadStart) -> Result<(), ResultsError> {
        self.writer.load_started(start)?;
        self.zero = Some(start);
        for (at, event) in std::mem::take(&mut self.early) {
            self.write(at, event)?;
        }
        Ok(())
    }

    /// Converts a timestamp to trial time, which is zero until the load has started.
    pub(super) fn time(&self, at: Monotonic) -> TrialTime {
        let zero = self.zero.map_or(at, |start| start.monotonic);
        TrialTime::from_nanos(at.nanos() as i64 - zero.nanos() as i64)
    }

    /// Records an event that happened at a moment of this machine's clock.
    pub(super) fn event(&mut self, at: Monotonic, event: TrialEvent) -> Result<(), ResultsError> {
        let ago = clock::now().since(at).as_nanos() as i64;
        let wall = Wall::from_unix_nanos(Wall::now().unix_nanos() - ago);
        let event = TrialEvent { wall, ..event };
        if self.zero.is_some() {
            return self.write(at, event);
        }
        self.early.push((at, event));
        Ok(())
    }

    /// Records an event that happens now.
    pub(super) fn event_now(&mut self, event: TrialEvent) -> Result<(), ResultsError> {
        self.event(clock::now(), event)
    }

    /// Returns whether a fault has been injected into a node.
    pub(super) fn was_injected(&self, fault: &FaultName, node: &NodeName) -> bool {
        self.injections
            .iter()
            .any(|event| event.fault.as_ref() == Some(fault) && event.node.as_ref() == Some(node))
    }

    /// Notes that the leader has just reported its term.
    pub(super) fn term_seen(&mut self) {
        self.writer.term_seen(self.time(clock::now()));
    }

    /// Records the usage of a node.
    pub(super) fn sample(&mut self, sample: Sample) -> Result<(), ResultsError> {
        let at = self.time(sample.at);
        for run in &sample.canary {
            self.writer.canary(&run.reading(at, &sample.usage.node))?;
        }
        for (age, mut activity) in sample.observed {
            for line in &mut activity.new_log_lines {
                *line = mask(line);
            }
            let began = at.nanos() - age.as_nanos() as i64 - activity.length_ns as i64;
            let lengths = activity
                .log_lengths
                .drain(..)
                .map(|(after, lengths)| (TrialTime::from_nanos(began + after as i64), lengths));
            self.log_lengths
                .entry(sample.usage.node.clone())
                .or_default()
                .extend(lengths);
            self.writer.observation(&MemberObservation {
                at: TrialTime::from_nanos(at.nanos() - age.as_nanos() as i64),
                node: sample.usage.node.clone(),
                activity,
            })?;
        }
        let sample = NodeSample { at, ..sample.usage };
        self.writer.sample(&sample)
    }

    /// Removes and returns how long the logs of a node's member were at known times.
    pub(super) fn take_log_lengths(&mut self, node: &NodeName) -> Vec<(TrialTime, [u64; 2])> {
        self.log_lengths.remove(node).unwrap_or_default()
    }

    /// Returns the writer, for records that already have their trial time.
    pub(super) fn files(&mut self) -> &mut TrialWriter {
        &mut self.writer
    }

    /// Writes the events held back, and returns the files to be finished.
    pub(super) fn into_files(mut self) -> Result<TrialWriter, ResultsError> {
        if self.zero.is_none()
            && let Some((last, _)) = self.early.last()
        {
            // Load never started: the last event is as good a zero as any.
            let last = *last;
            for (at, event) in std::mem::take(&mut self.early) {
                let at = TrialTime::from_nanos(at.nanos() as i64 - last.nanos() as i64);
                self.writer.event(&TrialEvent { at, ..event })?;
            }
        }
        Ok(self.writer)
    }

    fn write(&mut self, at: Monotonic, event: TrialEvent) -> Result<(), ResultsError> {
        let at = self.time(at);
        if event.kind == EventKind::FaultEffective {
            self.history.first_fault.get_or_insert(at);
        }
        if event.kind == EventKind::FaultCommanded {
            self.injections.push(event.clone());
        }
        self.writer.event(&TrialEvent { at, ..event })
    }
}
