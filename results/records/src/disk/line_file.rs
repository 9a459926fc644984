use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use super::write_queue::WriteQueue;
use crate::error::ResultsError;

/// How many bytes are collected before they are written without a flush.
const BUFFER_SIZE: usize = 1 << 16;

/// An append-only file of lines, whose errors include its path. Only its queue waits for the disk.
pub(super) struct LineFile {
    path: PathBuf,
    file: Arc<OnceLock<File>>,
    buffer: Vec<u8>,
    queue: WriteQueue,
}

impl LineFile {
    pub(super) fn create(path: &Path, queue: &WriteQueue) -> LineFile {
        let file = Arc::new(OnceLock::new());
        let (place, name) = (Arc::clone(&file), path.to_owned());
        queue.push(move || {
            let created = File::create(&name).map_err(ResultsError::write(&name))?;
            place.get_or_init(|| created);
            Ok(())
        });
        LineFile {
            path: path.to_owned(),
            file,
            buffer: Vec::new(),
            queue: queue.clone(),
        }
    }

    /// Appends the output of `write`, which must end with a newline.
    pub(super) fn write(
        &mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), ResultsError> {
        write(&mut self.buffer).map_err(ResultsError::write(&self.path))?;
        if self.buffer.len() >= BUFFER_SIZE {
            self.flush();
        }
        Ok(())
    }

    /// Passes the buffer on to the kernel, where the data survives a crash of this process.
    pub(super) fn flush(&mut self) {
        let lines = std::mem::take(&mut self.buffer);
        if !lines.is_empty() {
            self.queue(move |mut file| file.write_all(&lines));
        }
    }

    /// Passes the buffer on to the disk, where the data survives a crash of the machine.
    pub(super) fn sync(&mut self) {
        self.flush();
        self.queue(File::sync_all);
    }

    fn queue(&self, operation: impl FnOnce(&File) -> io::Result<()> + Send + 'static) {
        let (file, path) = (Arc::clone(&self.file), self.path.clone());
        self.queue.push(move || {
            // The queue has the error of a file that could not be created.
            let done = file.get().map_or(Ok(()), operation);
            done.map_err(ResultsError::write(&path))
        });
    }
}

impl Drop for LineFile {
    fn drop(&mut self) {
        self.flush();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_an_error_that_names_the_file() {
        let queue = WriteQueue::start().unwrap();
        let mut full = LineFile::create(Path::new("/dev/full"), &queue);
        full.write(|out| out.write_all(b"line\n")).unwrap();
        drop(full);
        queue.wait();
        let message = queue.check().unwrap_err().to_string();
        assert!(message.contains("cannot write /dev/full"), "{message}");
        assert!(message.contains("No space left"), "{message}");
    }

    #[test]
    fn lines_are_accepted_while_the_disk_stands_still() {
        let dir = tempfile::tempdir().unwrap();
        let (path, queue) = (dir.path().join("lines"), WriteQueue::start().unwrap());
        let (thaw, frozen) = std::sync::mpsc::channel::<()>();
        queue.push(move || {
            frozen.recv().unwrap();
            Ok(())
        });
        let mut file = LineFile::create(&path, &queue);
        for number in 0..3 {
            file.write(|out| writeln!(out, "{number}")).unwrap();
            file.sync();
        }
        drop(file);
        assert!(!path.exists());
        thaw.send(()).unwrap();
        queue.wait();
        assert_eq!(std::fs::read_to_string(path).unwrap(), "0\n1\n2\n");
    }
}
