use serde::{Deserialize, Serialize};

/// The progress of a helper that competes with the server.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct ContentionProgress {
    /// Bytes written.
    pub(crate) bytes: u64,
}
