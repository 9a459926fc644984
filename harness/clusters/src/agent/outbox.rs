use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use super::stdio::Channel;
use super::wire::{AgentResponse, FromAgent, NodeEvent, ProcessNumber, RequestId, write_frame};

/// The number of frames that are buffered for a slow controller, not counting process output.
const CONTROL_FRAMES: usize = 256;

/// The number of output frames that are buffered. When the buffer is full, processes block on their output.
const OUTPUT_FRAMES: usize = 16;

/// An entry in a queue to the controller.
enum OutgoingFrame {
    /// A message and its payload.
    Message(Box<FromAgent>, Vec<u8>),
    /// A marker that is acknowledged once all earlier frames are written.
    Mark(oneshot::Sender<()>),
}

/// The bounded queues from the agent to the controller. Output has its own queue, so it never delays a response.
#[derive(Clone)]
pub(super) struct Outbox {
    control: mpsc::Sender<OutgoingFrame>,
    output: mpsc::Sender<OutgoingFrame>,
    send_timeout: Duration,
}

/// The controller has gone, or has read nothing for the length of the lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ControllerLost;

impl Outbox {
    /// Writes to `channel` in a task of its own, on the current local set.
    pub(super) fn new(channel: Channel, send_timeout: Duration) -> Outbox {
        let (control, control_queue) = mpsc::channel(CONTROL_FRAMES);
        let (output, output_queue) = mpsc::channel(OUTPUT_FRAMES);
        tokio::task::spawn_local(write(channel, control_queue, output_queue));
        Outbox {
            control,
            output,
            send_timeout,
        }
    }

    /// Answers a request.
    pub(super) async fn respond(
        &self,
        id: RequestId,
        result: Result<AgentResponse, String>,
    ) -> Result<(), ControllerLost> {
        self.respond_with(id, result, Vec::new()).await
    }

    /// Answers a request with a payload.
    pub(super) async fn respond_with(
        &self,
        id: RequestId,
        result: Result<AgentResponse, String>,
        payload: Vec<u8>,
    ) -> Result<(), ControllerLost> {
        let response = Box::new(FromAgent::Response { id, result });
        self.send(OutgoingFrame::Message(response, payload)).await
    }

    /// Sends an event that must not be lost.
    pub(super) async fn send_event(&self, event: NodeEvent) -> Result<(), ControllerLost> {
        let event = Box::new(FromAgent::Event(event));
        self.send(OutgoingFrame::Message(event, Vec::new())).await
    }

    /// Sends a message if there is room. Use it for messages that a later one replaces.
    pub(super) fn offer(&self, message: FromAgent) {
        let message = OutgoingFrame::Message(Box::new(message), Vec::new());
        let _full_or_gone = self.control.try_send(message);
    }

    /// Forwards a piece of a process's output; waits for room.
    pub(super) async fn output(
        &self,
        process: ProcessNumber,
        payload: Vec<u8>,
    ) -> Result<(), ControllerLost> {
        self.output
            .send(OutgoingFrame::Message(
                Box::new(FromAgent::Output { process }),
                payload,
            ))
            .await
            .map_err(|_| ControllerLost)
    }

    /// Waits until all frames queued so far are written, for at most `within`.
    pub(super) async fn drain(&self, within: Duration) {
        let (mark, reached) = oneshot::channel();
        let _late_or_gone = tokio::time::timeout(within, async {
            if self.control.send(OutgoingFrame::Mark(mark)).await.is_ok() {
                let _gone = reached.await;
            }
        })
        .await;
    }

    async fn send(&self, frame: OutgoingFrame) -> Result<(), ControllerLost> {
        match tokio::time::timeout(self.send_timeout, self.control.send(frame)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(ControllerLost),
        }
    }
}

async fn write(
    mut channel: Channel,
    mut control: mpsc::Receiver<OutgoingFrame>,
    mut output: mpsc::Receiver<OutgoingFrame>,
) {
    loop {
        let next = tokio::select! {
            biased;
            frame = control.recv() => frame,
            Some(frame) = output.recv() => Some(frame),
        };
        match next {
            None => return,
            Some(OutgoingFrame::Mark(mark)) => drop(mark.send(())),
            Some(OutgoingFrame::Message(message, payload)) => {
                if write_frame(&mut channel, &message, &payload).await.is_err() {
                    return;
                }
            }
        }
    }
}
