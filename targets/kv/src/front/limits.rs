//! The limits on a client's requests and unread replies, and on the number of connections.

use resp::Malformed;

use crate::store::VALUE_BYTES;

/// The file descriptors that are reserved for logs, snapshots and peer connections, with a margin.
const RESERVED_FILES: usize = 64;

/// The limits on the resources that clients can use. Beyond them, a client gets an error or has to wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientLimits {
    /// The maximum length of a key in bytes.
    pub key_bytes: usize,
    /// The maximum length of a value in bytes.
    pub value_bytes: usize,
    /// The maximum number of arguments in a request.
    pub args: usize,
    /// The maximum number of unanswered requests on a connection. Further requests are read only after replies have
    /// been sent.
    pub pipeline: u64,
    /// The bytes of unread replies beyond which a client's further requests wait. A reply that is not ready yet counts with
    /// the present size of its values.
    pub unread_bytes: usize,
    /// The bytes of unread replies beyond which a client is disconnected. That takes values that others make much longer
    /// while the client's reads of them are under way.
    pub answer_bytes: usize,
    /// The bytes of waiting requests that are kept for a client that reads no replies. Beyond that they are refused.
    pub read_ahead_bytes: usize,
    /// The maximum bytes of requests, of all clients, that the replica has not answered. Further ones wait.
    pub backlog_bytes: usize,
    /// The maximum number of those requests.
    pub backlog_requests: usize,
    /// The maximum number of connections. Further ones are refused with an error.
    pub connections: usize,
}

impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            key_bytes: 64 << 10,
            value_bytes: VALUE_BYTES,
            args: 8192,
            pipeline: 1024,
            unread_bytes: 4 << 20,
            answer_bytes: 256 << 20,
            read_ahead_bytes: 256 << 20,
            backlog_bytes: 4 << 20,
            backlog_requests: 1 << 15,
            connections: 10_000,
        }
    }
}

impl ClientLimits {
    /// Lowers the connection limit to fit a process that may have `open_files` files open. An excess client then gets
    /// an error, instead of waiting forever to be accepted.
    #[must_use]
    pub fn within(self, open_files: usize) -> Self {
        let room = open_files.saturating_sub(RESERVED_FILES).max(1);
        Self {
            connections: self.connections.min(room),
            ..self
        }
    }

    pub(super) const fn wire(&self) -> resp::Limits {
        // The parser allows twice the maximum length, so that a value a little too long gets a clear error instead of a
        // closed connection.
        let bulk_bytes = 2 * self.value_bytes;
        resp::Limits {
            args: self.args,
            bulk_bytes,
            request_bytes: 2 * bulk_bytes,
            inline_bytes: 64 << 10,
        }
    }

    /// Returns the error message for the requests of a pipeline that is too long.
    pub(super) fn pipeline_error(&self) -> String {
        format!(
            "ERR not executed: more than {} bytes of requests were sent without reading a reply. Use shorter pipelines",
            self.read_ahead_bytes
        )
    }

    /// Returns the error message for a client that is disconnected for a malformed request.
    pub(super) fn explain(&self, malformed: Malformed) -> String {
        let wire = self.wire();
        match malformed {
            Malformed::ArrayLength => {
                format!(
                    "ERR {malformed}: a request has at most {} arguments",
                    wire.args
                )
            }
            Malformed::BulkLength => format!(
                "ERR {malformed}: a key has at most {} bytes, a value {}",
                self.key_bytes, self.value_bytes
            ),
            Malformed::RequestLength => format!(
                "ERR {malformed}: a request has at most {} bytes",
                wire.request_bytes
            ),
            _ => format!("ERR {malformed}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_leave_room_for_the_replica_itself() {
        let connections = |open_files| ClientLimits::default().within(open_files).connections;
        assert_eq!(connections(1 << 20), 10_000);
        assert_eq!(connections(1024), 960);
        assert_eq!(connections(10), 1);
    }
}
