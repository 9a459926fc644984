use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{broadcast, mpsc, oneshot, watch};
use tokio::time::timeout;
use vocab::ids::NodeName;
use vocab::terminal::escape_control;

use super::clock::ClockOffset;
use super::error::NodeError;
use super::event::ClusterEvent;
use crate::agent::clock;
use crate::agent::wire::{
    AgentRequest, AgentResponse, FromAgent, NodeEvent, ProcessExit, ProcessNumber, RequestId,
    ToAgent,
};

mod tasks;
mod transport;

pub(super) use tasks::{Ending, start};
pub(super) use transport::Launch;

/// The number of requests that can be queued for the agent.
const MAX_QUEUED_REQUESTS: usize = 64;

/// The number of times that a node's clock is read. The reading with the shortest round trip is used.
const CLOCK_SAMPLES: usize = 8;

/// The number of output chunks that are buffered for the reader of a job. When the buffer is full, the whole link
/// blocks.
const OUTPUT_CAPACITY: usize = 64;

/// The connection to one agent, shared by its clones. When the last clone is dropped, the agent's standard input closes. The
/// agent then undoes its changes and ends.
#[derive(Clone)]
pub(super) struct AgentLink {
    outgoing: mpsc::Sender<(ToAgent, Vec<u8>)>,
    shared: Arc<LinkShared>,
    ids: Arc<AtomicU64>,
}

/// The state that callers share with the task that reads responses.
pub(super) struct LinkShared {
    node: NodeName,
    state: Mutex<LinkState>,
    /// The reason why the agent was lost, or `None` while it is connected.
    lost: watch::Sender<Option<String>>,
    events: broadcast::Sender<ClusterEvent>,
}

#[derive(Default)]
struct LinkState {
    waiting: HashMap<RequestId, PendingRequest>,
    processes: HashMap<ProcessNumber, ProcessSink>,
    clock: ClockOffset,
}

/// A request that awaits its response.
struct PendingRequest {
    response: oneshot::Sender<Result<(AgentResponse, Vec<u8>), NodeError>>,
    /// Receives output and exit of the process that the request starts.
    sink: Option<ProcessSink>,
}

/// The channels for the output and the exit of a process.
pub(super) struct ProcessSink {
    /// `None` once the process has closed its output.
    output: Option<mpsc::Sender<Vec<u8>>>,
    exit: watch::Sender<Option<ProcessExit>>,
}

impl ProcessSink {
    /// Creates a sink, and the receivers for the output and the exit.
    pub(super) fn new() -> (
        ProcessSink,
        mpsc::Receiver<Vec<u8>>,
        watch::Receiver<Option<ProcessExit>>,
    ) {
        let (output, output_end) = mpsc::channel(OUTPUT_CAPACITY);
        let (exit, exit_end) = watch::channel(None);
        let output = Some(output);
        (ProcessSink { output, exit }, output_end, exit_end)
    }

    /// Returns whether the process has exited, and its output is closed or has no reader.
    fn is_done(&self) -> bool {
        let output = self.output.as_ref();
        self.exit.borrow().is_some() && output.is_none_or(mpsc::Sender::is_closed)
    }
}

impl AgentLink {
    /// Sends a request and waits up to `within` for the response. The output and exit of a process that is started go to
    /// `sink`.
    pub(super) async fn ask(
        &self,
        request: AgentRequest,
        payload: Vec<u8>,
        within: Duration,
        sink: Option<ProcessSink>,
    ) -> Result<(AgentResponse, Vec<u8>), NodeError> {
        let id = RequestId(self.ids.fetch_add(1, Ordering::Relaxed));
        let (response, answer) = oneshot::channel();
        let waiting = PendingRequest { response, sink };
        self.shared.state().waiting.insert(id, waiting);
        let exchange = async {
            // A lost agent is noticed here, or by the reading task, which drops all waiting requests.
            if self.shared.lost.borrow().is_some() {
                return Err(self.shared.lost_error());
            }
            let request = Box::new(request);
            let message = ToAgent::Request { id, request };
            let sent = self.outgoing.send((message, payload)).await;
            sent.map_err(|_| self.shared.lost_error())?;
            let answer = answer.await;
            answer.unwrap_or_else(|_| Err(self.shared.lost_error()))
        };
        let result = timeout(within, exchange).await;
        self.shared.state().waiting.remove(&id);
        result.unwrap_or_else(|_| {
            Err(NodeError::Slow {
                node: self.shared.node.clone(),
                within,
            })
        })
    }

    /// Measures the offset of the agent's clock and from now on converts the agent's times with it.
    pub(super) async fn sync_clock(&self, within: Duration) -> Result<(), NodeError> {
        let found = self.compare_clock(within).await?;
        self.shared.state().clock = found;
        Ok(())
    }

    /// Measures the offset of the agent's clock.
    pub(super) async fn compare_clock(&self, within: Duration) -> Result<ClockOffset, NodeError> {
        let mut best: Option<ClockOffset> = None;
        for _ in 0..CLOCK_SAMPLES {
            let sent = clock::now();
            let (answer, _) = self
                .ask(AgentRequest::Clock, Vec::new(), within, None)
                .await?;
            if let AgentResponse::Clock(remote) = answer {
                let measured = ClockOffset::measured(sent, remote, clock::now());
                best = Some(best.map_or(measured, |best| best.or(measured)));
            }
        }
        Ok(best.unwrap_or_default())
    }

    /// The offset with which the agent's times are converted.
    pub(super) fn clock(&self) -> ClockOffset {
        self.shared.state().clock
    }

    /// Subscribes to the loss of the agent and its reason.
    pub(super) fn lost(&self) -> watch::Receiver<Option<String>> {
        self.shared.lost.subscribe()
    }
}

impl LinkShared {
    pub(super) fn lost_error(&self) -> NodeError {
        let reason = self
            .lost
            .borrow()
            .clone()
            .unwrap_or_else(|| "its connection is closed".into());
        NodeError::Lost {
            node: self.node.clone(),
            reason,
        }
    }

    /// Marks the agent as lost. The first call fails all waiting requests and publishes the event.
    pub(super) fn lose(&self, reason: String) {
        let first = self.lost.send_if_modified(|lost| {
            let first = lost.is_none();
            lost.get_or_insert(reason.clone());
            first
        });
        self.state().waiting.clear();
        self.state().processes.clear();
        if first {
            self.publish(NodeEvent::AgentLost { reason });
        }
    }

    /// Handles one frame; waits while a job's reader is slow.
    pub(super) async fn receive(&self, message: FromAgent, payload: Vec<u8>) {
        match message {
            FromAgent::Heartbeat => {}
            FromAgent::Response { id, result } => self.answer(id, result, payload),
            FromAgent::Output { process } => {
                let is_end = payload.is_empty();
                let output = |sink: &mut ProcessSink| {
                    if is_end {
                        sink.output.take()
                    } else {
                        sink.output.clone()
                    }
                };
                let output = self.state().processes.get_mut(&process).and_then(output);
                if let Some(output) = output {
                    // The reader may be gone.
                    let _unwanted = output.send(payload).await;
                }
                self.forget_if_done(process);
            }
            FromAgent::Event(event) => self.receive_event(event),
        }
    }

    /// Converts the time of an event to the controller's clock, and publishes the event.
    fn receive_event(&self, mut event: NodeEvent) {
        match &mut event {
            NodeEvent::Exited { process, exit } => {
                exit.at = self.state().clock.local(exit.at);
                if let Some(sink) = self.state().processes.get(process) {
                    sink.exit.send_replace(Some(*exit));
                }
                self.forget_if_done(*process);
            }
            NodeEvent::Sample(sample) => sample.at = self.state().clock.local(sample.at),
            NodeEvent::FaultCleared { at, .. } => *at = self.state().clock.local(*at),
            NodeEvent::AgentLost { reason } => return self.lose(escape_control(reason)),
        }
        self.publish(event);
    }

    /// Drops the sink of a finished process. Sinks would otherwise pile up, because a status command may run every
    /// second for days.
    fn forget_if_done(&self, process: ProcessNumber) {
        let mut state = self.state();
        let sink = state.processes.get(&process);
        if sink.is_some_and(ProcessSink::is_done) {
            state.processes.remove(&process);
        }
    }

    fn answer(&self, id: RequestId, result: Result<AgentResponse, String>, payload: Vec<u8>) {
        let Some(waiting) = self.state().waiting.remove(&id) else {
            return;
        };
        if let (Ok(AgentResponse::Spawned { process, .. }), Some(sink)) = (&result, waiting.sink) {
            self.state().processes.insert(*process, sink);
        }
        let result = result
            .map(|response| (response, payload))
            .map_err(|reason| NodeError::Refused {
                node: self.node.clone(),
                reason: escape_control(&reason),
            });
        // The caller may have stopped waiting.
        let _unwanted = waiting.response.send(result);
    }

    fn publish(&self, event: NodeEvent) {
        // Without a subscriber the event is dropped.
        let _unheard = self.events.send(ClusterEvent {
            node: self.node.clone(),
            event,
        });
    }

    fn state(&self) -> MutexGuard<'_, LinkState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
