use std::io::{self, BufRead, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::time::TimeSpec;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::HelperError;

/// A helper's connection to the process that started it.
pub(super) struct ParentLink {
    signals: SignalFd,
}

/// Why a wait is over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Wake {
    /// The deadline has passed.
    Deadline,
    /// The other descriptor can be read.
    Readable,
    /// The parent sent this line and expects the state in reply.
    Asked(String),
    /// The helper must exit.
    End,
}

/// Signals that ask a program to end.
const TERMINATION_SIGNALS: [Signal; 4] = [
    Signal::SIGTERM,
    Signal::SIGINT,
    Signal::SIGHUP,
    Signal::SIGQUIT,
];

impl ParentLink {
    /// Waits for the job.
    ///
    /// # Errors
    /// Fails if stdin closes first or the line is not a valid job.
    pub(super) fn job<Job: DeserializeOwned>() -> Result<(ParentLink, Job), HelperError> {
        let set: SigSet = TERMINATION_SIGNALS.into_iter().collect();
        set.thread_block()
            .map_err(HelperError::system("block signals"))?;
        let signals = SignalFd::with_flags(&set, SfdFlags::SFD_CLOEXEC)
            .map_err(HelperError::system("wait for signals"))?;
        let line = read_line()?.ok_or(HelperError::NoJob)?;
        let job = serde_json::from_str(&line).map_err(HelperError::Job)?;
        Ok((ParentLink { signals }, job))
    }

    /// Writes a reply line. Write errors are ignored, because the end of stdin also shows that the parent is gone.
    pub(super) fn answer<Answer: Serialize>(&self, answer: &Answer) {
        if let Ok(line) = serde_json::to_string(answer) {
            let mut out = io::stdout().lock();
            let _ = writeln!(out, "{line}").and_then(|()| out.flush());
        }
    }

    /// Waits for the next event, with a resolution well below a millisecond.
    ///
    /// # Errors
    /// Fails if polling or reading fails.
    pub(super) fn wait(
        &self,
        until: Option<Instant>,
        other: Option<BorrowedFd<'_>>,
    ) -> Result<Wake, HelperError> {
        let stdin = io::stdin();
        let readable = |fd| PollFd::new(fd, PollFlags::POLLIN);
        let mut fds = vec![readable(stdin.as_fd()), readable(self.signals.as_fd())];
        fds.extend(other.map(readable));
        loop {
            let left = until.map(|until| until.saturating_duration_since(Instant::now()));
            match ppoll(&mut fds, left.map(TimeSpec::from_duration), None) {
                Ok(0) => return Ok(Wake::Deadline),
                Ok(_) => break,
                Err(Errno::EINTR) => {}
                Err(error) => return Err(HelperError::system("wait")(error)),
            }
        }
        let woke = |fd: &PollFd<'_>| fd.any().unwrap_or(true);
        match (woke(&fds[1]), woke(&fds[0])) {
            (true, _) => Ok(Wake::End),
            (_, true) => Ok(read_line()?.map_or(Wake::End, Wake::Asked)),
            _ => Ok(Wake::Readable),
        }
    }

    /// Waits for the next line, and returns `None` if the helper must exit.
    ///
    /// # Errors
    /// Fails if polling or reading fails.
    pub(super) fn next_line(&self) -> Result<Option<String>, HelperError> {
        match self.wait(None, None)? {
            Wake::Asked(line) => Ok(Some(line)),
            Wake::Deadline | Wake::Readable | Wake::End => Ok(None),
        }
    }

    /// Replies to the job and to every later line with the current state, until the helper must exit.
    ///
    /// # Errors
    /// Fails if polling or reading fails.
    pub(super) fn serve<State: Serialize>(
        &self,
        state: impl Fn() -> State,
    ) -> Result<(), HelperError> {
        self.answer(&state());
        while self.next_line()?.is_some() {
            self.answer(&state());
        }
        Ok(())
    }
}

/// Reads a line from stdin, or returns `None` at the end of the input.
fn read_line() -> Result<Option<String>, HelperError> {
    let mut line = String::new();
    match io::stdin().lock().read_line(&mut line) {
        Ok(0) => Ok(None),
        Ok(_) => Ok(Some(line)),
        Err(error) => Err(HelperError::system("read stdin")(error)),
    }
}

/// Makes timers fire when they are due, not up to 50 microseconds later.
pub(super) fn minimize_timer_slack() {
    // If this fails, the default timer slack applies.
    let _ = nix::sys::prctl::set_timerslack(Duration::from_nanos(1).as_nanos() as u64);
}
