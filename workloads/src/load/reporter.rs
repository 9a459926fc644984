use std::io::Write;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;

use crate::report::LoadReport;

/// Writes reports on a background thread, because encoding a histogram takes longer than a request. Dropping it waits until all
/// reports are written. The default reporter discards every report.
#[derive(Debug, Default)]
pub(crate) struct Reporter {
    /// The sender is taken on drop, which stops the thread.
    reports: Option<Sender<LoadReport>>,
    thread: Option<JoinHandle<()>>,
}

impl Reporter {
    /// Starts writing to `out`.
    pub(crate) fn start(out: impl Write + Send + 'static) -> Reporter {
        let (reports, inbox) = channel();
        Reporter {
            reports: Some(reports),
            thread: Some(std::thread::spawn(move || write_all(&inbox, out))),
        }
    }

    /// Creates a reporter that hands its reports over as they are.
    #[cfg(test)]
    pub(super) fn to(reports: Sender<LoadReport>) -> Reporter {
        Reporter {
            reports: Some(reports),
            thread: None,
        }
    }

    /// Queues `report` for writing.
    pub(crate) fn send(&self, report: LoadReport) {
        if let Some(reports) = &self.reports {
            // The thread ends early only when the reports are no longer read.
            let _ = reports.send(report);
        }
    }

    /// Returns whether the reader of the reports has gone, in which case the load can stop.
    pub(crate) fn reader_left(&self) -> bool {
        self.thread.as_ref().is_some_and(JoinHandle::is_finished)
    }
}

impl Drop for Reporter {
    /// Waits until all reports are written.
    fn drop(&mut self) {
        self.reports = None;
        if let Some(thread) = self.thread.take() {
            // A panic of the thread has been printed already.
            let _ = thread.join();
        }
    }
}

fn write_all(reports: &Receiver<LoadReport>, mut out: impl Write) {
    lower_priority();
    for report in reports {
        let mut line = serde_json::to_vec(&report).expect("a report has only text as map keys");
        line.push(b'\n');
        if out.write_all(&line).and_then(|()| out.flush()).is_err() {
            return;
        }
    }
}

/// Low enough to yield to the load on a shared CPU, high enough to get through once a second on a crowded machine.
const NICENESS: i32 = 10;

/// Makes the calling thread yield to the load when both have only one CPU.
fn lower_priority() {
    // SAFETY: changes only the priority of the calling thread; a refusal changes nothing.
    unsafe {
        libc::setpriority(libc::PRIO_PROCESS, libc::gettid().unsigned_abs(), NICENESS);
    }
}
