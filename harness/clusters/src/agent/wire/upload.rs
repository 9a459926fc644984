use std::fmt;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

/// A file or directory of the controller that a node needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UploadEntry {
    /// A directory, without its content.
    Directory,
    /// A regular file.
    File {
        /// The checksum of the content.
        checksum: Checksum,
        /// The size in bytes.
        bytes: u64,
        /// Whether the file is executable.
        is_executable: bool,
    },
}

/// The SHA-256 of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Checksum([u8; 32]);

impl Checksum {
    pub(crate) fn of(path: &Path) -> io::Result<Checksum> {
        let (mut file, mut context) = (File::open(path)?, Context::new(&SHA256));
        let mut buffer = vec![0; 1 << 16];
        while let length @ 1.. = vocab::io::uninterrupted(|| file.read(&mut buffer))? {
            context.update(&buffer[..length]);
        }
        let digest = context.finish().as_ref().try_into();
        Ok(Checksum(digest.expect("SHA-256 has 32 bytes")))
    }
}

impl fmt::Display for Checksum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}
