//! The protocol between controller and agent, over the agent's standard input and output.
//!
//! The agent first prints one [`Hello`] line. The controller skips anything that a login shell prints before it. After
//! that both sides send frames: the length of a JSON header, the length of a binary payload (both `u32`, little endian),
//! the header, the payload. A response repeats the id of its request. Events are unsolicited. Every frame from the
//! controller renews the agent's lease.

mod children;
mod event;
mod frame;
mod hello;
mod log_piece;
mod observe;
mod request;
mod upload;

pub use children::{ChildExit, ChildReport};
pub use event::{CanaryRun, ExitCause, LogLengths, NodeEvent, ProcessExit, Sample};
pub use frame::{MAX_PAYLOAD, WireError, read_frame, write_frame};
pub use hello::{Greeting, Hello, HelloError, read_hello};
pub use log_piece::LogPiece;
pub use observe::Observe;
pub use request::{
    AgentRequest, AgentResponse, Budget, DataLocation, DirEntry, FaultOrder, Format,
    FormatPermission, Layer, NodeRequirements, Prepared, ProcessGroup, ProcessNumber, Spawn,
    StdoutTarget,
};
pub use upload::{Checksum, UploadEntry};

use serde::{Deserialize, Serialize};

/// The ID of a request, which is unique within one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(pub u64);

/// A message from the controller to an agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ToAgent {
    /// Only renews the lease.
    Heartbeat,
    /// A request, which gets exactly one response. Responses may arrive out of order.
    Request {
        /// The ID that the response repeats.
        id: RequestId,
        /// The requested operation.
        request: Box<AgentRequest>,
    },
}

/// A message from an agent to the controller.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum FromAgent {
    /// Answers a heartbeat.
    Heartbeat,
    /// The answer to a request.
    Response {
        /// The ID of the request that is answered.
        id: RequestId,
        /// The result. An error says what failed, where, and what would help.
        result: Result<AgentResponse, String>,
    },
    /// The payload is the next piece of a process's standard output; an empty one ends it.
    Output {
        /// The process that wrote the output.
        process: ProcessNumber,
    },
    /// Something happened on the node.
    Event(NodeEvent),
}
