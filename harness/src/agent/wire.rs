//! The protocol between controller and agent, over the agent's standard input and output.
//!
//! The agent first prints one [`Hello`] line. The controller skips anything that a login shell prints before it. After
//! that both sides send frames: the length of a JSON header, the length of a binary payload (both `u32`, little endian),
//! the header, the payload. A response repeats the id of its request. Events come unasked. Every frame from the
//! controller renews the agent's lease.

mod event;
mod frame;
mod hello;
mod log_piece;
mod observe;
mod request;
mod upload;

pub use event::{AgentEvent, CanaryRun, ExitCause, ProcessExit, Sample};
pub use frame::{MAX_PAYLOAD, WireError, read_frame, write_frame};
pub use hello::{Greeting, Hello, HelloError, read_hello};
pub use log_piece::LogPiece;
pub use observe::Observe;
pub use request::{
    AgentRequest, AgentResponse, Budget, DataLocation, DirEntry, FaultOrder, Format,
    FormatPermission, Layer, ListenerState, NodeRequirements, Prepared, ProcessGroup,
    ProcessNumber, Spawn, StdoutTarget,
};
pub use upload::{Checksum, UploadEntry};

use serde::{Deserialize, Serialize};

/// Numbers a request within one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(pub u64);

/// What the controller sends.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ToAgent {
    /// Only renews the lease.
    Heartbeat,
    /// Something to do; answered once, perhaps after later requests.
    Request {
        /// Repeated in the response.
        id: RequestId,
        /// What to do.
        request: Box<AgentRequest>,
    },
}

/// What the agent sends.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum FromAgent {
    /// Answers a heartbeat.
    Heartbeat,
    /// The answer to a request.
    Response {
        /// The ID of the request that is answered.
        id: RequestId,
        /// What came of it; the error says what failed, where, and what would help.
        result: Result<AgentResponse, String>,
    },
    /// Something happened on the node.
    Event(AgentEvent),
}
