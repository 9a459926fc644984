//! Reads and writes the files of a run. They stay readable while they are being written.

mod atomic_file;
mod latency_log;
mod line_file;
mod logs;
mod row_file;
mod rows;
mod run_dir;
mod text_file;
mod trial_dir;
mod trial_writer;
mod write_queue;

pub use atomic_file::replace_file;
pub use logs::LogLine;
pub use run_dir::RunDir;
pub use trial_dir::TrialDir;
pub use trial_writer::TrialWriter;

pub use atomic_file::{create_file, read_json, write_atomically, write_json, write_named_file};
pub use run_dir::subdirectories;
