use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use crate::error::ResultsError;

/// An append-only file of lines, whose errors include its path.
pub(super) struct LineFile {
    path: PathBuf,
    file: BufWriter<File>,
}

impl LineFile {
    pub(super) fn create(path: &Path) -> Result<LineFile, ResultsError> {
        let file = File::create(path).map_err(ResultsError::write(path))?;
        Ok(LineFile {
            path: path.to_owned(),
            file: BufWriter::with_capacity(1 << 16, file),
        })
    }

    /// Appends the output of `write`, which must end with a newline.
    pub(super) fn write(
        &mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), ResultsError> {
        write(&mut self.file).map_err(ResultsError::write(&self.path))
    }

    /// Flushes the buffer to the kernel, so that the data survives a crash of this process.
    pub(super) fn flush(&mut self) -> Result<(), ResultsError> {
        self.file.flush().map_err(ResultsError::write(&self.path))
    }

    /// Syncs the file to disk, so that the data survives a crash of the machine.
    pub(super) fn sync(&mut self) -> Result<(), ResultsError> {
        self.flush()?;
        self.file
            .get_ref()
            .sync_all()
            .map_err(ResultsError::write(&self.path))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_an_error_that_names_the_file() {
        let mut full = LineFile::create(Path::new("/dev/full")).unwrap();
        let result = full
            .write(|out| out.write_all(b"line\n"))
            .and_then(|()| full.flush());
        let message = result.unwrap_err().to_string();
        assert!(message.contains("cannot write /dev/full"), "{message}");
        assert!(message.contains("No space left"), "{message}");
    }
}
