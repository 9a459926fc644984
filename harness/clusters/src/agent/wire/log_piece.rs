use serde::{Deserialize, Serialize};

/// A piece of a log, whose middle the node may have freed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LogPiece {
    /// The number of bytes that were freed between the requested offset and this piece.
    pub left_out: u64,
    /// The content, which is empty at the end of the log.
    pub bytes: Vec<u8>,
}

impl LogPiece {
    /// Returns the distance from the requested offset to the next piece.
    pub fn extent(&self) -> u64 {
        self.left_out + self.bytes.len() as u64
    }

    /// Returns the content, preceded by a line with the number of omitted bytes if there are any.
    pub fn marked(&self) -> Vec<u8> {
        let mark = match self.left_out {
            0 => String::new(),
            count => format!("\n[depbench: {count} bytes of this log are left out here]\n"),
        };
        [mark.as_bytes(), &self.bytes].concat()
    }
}
