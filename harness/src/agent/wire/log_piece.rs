use serde::{Deserialize, Serialize};

/// A piece of a log, whose middle the node may have freed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LogPiece {
    /// How many bytes are gone between the offset that was asked for and this piece.
    pub left_out: u64,
    /// What follows them; nothing at the end of the log.
    pub bytes: Vec<u8>,
}

impl LogPiece {
    /// How much further the next piece begins.
    pub fn extent(&self) -> u64 {
        self.left_out + self.bytes.len() as u64
    }

    /// Its bytes, after a line that says how many are left out before them, if any are.
    pub fn marked(&self) -> Vec<u8> {
        let mark = match self.left_out {
            0 => String::new(),
            count => format!("\n[depbench: {count} bytes of this log are left out here]\n"),
        };
        [mark.as_bytes(), &self.bytes].concat()
    }
}
