use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, killpg};
use nix::sys::signalfd::SignalFd;
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid};
use nix::unistd::Pid;
use vocab::time::Monotonic;

use crate::clock;
use crate::error::LoadError;

/// The interval for checking whether the program has exited. A process that it left running may keep its output open.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The time between SIGTERM and SIGKILL.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Longer lines are truncated.
const MAX_LINE_BYTES: usize = 64 << 10;

/// The signal that ends a worker, and the program with it. A worker that starts a program blocks it in all its threads.
pub(crate) fn stop_signal() -> SigSet {
    SigSet::from(Signal::SIGTERM)
}

/// A running program, whose output is read line by line and kept in a log. It is killed on drop, or when the thread that started
/// it exits.
pub(crate) struct LoadProcess<'a> {
    child: Child,
    /// Standard output and standard error, until they are closed.
    outputs: Vec<OutputStream>,
    lines: VecDeque<PrintedLine>,
    log: &'a mut dyn Write,
    stop_signals: SignalFd,
}

/// An event from a running program.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ProcessEvent {
    /// The program printed a line.
    Line(PrintedLine),
    /// The deadline passed.
    Nothing,
    /// The program exited.
    End(ProgramExit),
}

/// How a program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ProgramExit {
    Code(i32),
    Signal(Signal),
}

impl fmt::Display for ProgramExit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProgramExit::Code(code) => write!(f, "exit code {code}"),
            ProgramExit::Signal(signal) => write!(f, "signal {signal}"),
        }
    }
}

/// A line of output without its terminator, which is a newline or a carriage return.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct PrintedLine {
    /// The time at which the line was read.
    pub(crate) at: Monotonic,
    pub(crate) text: String,
}

impl<'a> LoadProcess<'a> {
    /// Starts a program with its arguments.
    ///
    /// # Errors
    /// Fails if it cannot be started.
    pub(crate) fn start(
        argv: &[String],
        env: &BTreeMap<String, String>,
        log: &'a mut dyn Write,
    ) -> Result<LoadProcess<'a>, LoadError> {
        let nothing = || LoadError::Program("there is no program to start".to_owned());
        let (program, arguments) = argv.split_first().ok_or_else(nothing)?;
        let refused =
            |error: io::Error| LoadError::Program(format!("cannot start `{program}`: {error}"));
        let stop_signals = SignalFd::new(&stop_signal()).map_err(io::Error::from)?;
        let mut command = Command::new(program);
        command
            .args(arguments)
            .envs(env)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // A separate process group lets the program be stopped together with its descendants.
            .process_group(0);
        // SAFETY: between fork and exec only a system call is made.
        unsafe {
            command.pre_exec(|| Ok(prctl::set_pdeathsig(Signal::SIGKILL)?));
        }
        let mut child = command.spawn().map_err(refused)?;
        let stdout = child.stdout.take().map(OwnedFd::from);
        let stderr = child.stderr.take().map(OwnedFd::from);
        let outputs = [stdout, stderr].into_iter().flatten();
        Ok(LoadProcess {
            child,
            outputs: outputs.map(OutputStream::new).collect(),
            lines: VecDeque::new(),
            log,
            stop_signals,
        })
    }

    /// Waits for the next line, until `deadline` at most.
    ///
    /// # Errors
    /// Fails if this process is told to stop, or a system call fails.
    pub(crate) fn next(&mut self, deadline: Monotonic) -> io::Result<ProcessEvent> {
        loop {
            if let Some(line) = self.lines.pop_front() {
                return Ok(ProcessEvent::Line(line));
            }
            let now = clock::now();
            if now >= deadline {
                return Ok(ProcessEvent::Nothing);
            }
            // Check before reading, so that no output from before the exit is missed.
            let end = self.end()?;
            let wait = match end {
                Some(_) => Duration::ZERO,
                None => deadline.since(now).min(EXIT_POLL_INTERVAL),
            };
            if !self.read(wait)?
                && let Some(end) = end
            {
                for output in &mut self.outputs {
                    output.end_line(now, &mut self.lines, self.log);
                }
                if self.lines.is_empty() {
                    return Ok(ProcessEvent::End(end));
                }
            }
        }
    }

    /// Stops the program and its process group, and logs its remaining output.
    ///
    /// # Errors
    /// Fails if a system call fails.
    pub(crate) fn stop(mut self) -> io::Result<()> {
        self.signal(Signal::SIGTERM);
        let deadline = clock::now() + STOP_TIMEOUT;
        while let ProcessEvent::Line(_) = self.next(deadline)? {}
        Ok(())
    }

    /// Returns the exit status if the program has exited. The process is not reaped until drop, so its PID cannot be reused.
    fn end(&self) -> io::Result<Option<ProgramExit>> {
        let flags = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
        Ok(match waitid(Id::Pid(self.pid()), flags)? {
            WaitStatus::Exited(_, code) => Some(ProgramExit::Code(code)),
            WaitStatus::Signaled(_, signal, _) => Some(ProgramExit::Signal(signal)),
            _ => None,
        })
    }

    /// Reads the available output, waiting up to `wait` for some. Returns false if nothing arrived.
    fn read(&mut self, wait: Duration) -> io::Result<bool> {
        let pipes = self.outputs.iter().map(|output| output.pipe.as_fd());
        let watched = [self.stop_signals.as_fd()].into_iter().chain(pipes);
        let mut watched: Vec<PollFd<'_>> = watched
            .map(|fd| PollFd::new(fd, PollFlags::POLLIN))
            .collect();
        let timeout = PollTimeout::try_from(wait).unwrap_or(PollTimeout::MAX);
        match poll(&mut watched, timeout) {
            Ok(_) | Err(nix::Error::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
        let is_ready = |fd: &PollFd<'_>| fd.revents().is_some_and(|events| !events.is_empty());
        let ready: Vec<bool> = watched.iter().map(is_ready).collect();
        if ready[0] {
            return Err(io::Error::other("it was told to stop"));
        }
        let at = clock::now();
        let mut came = false;
        for (output, ready) in self.outputs.iter_mut().zip(&ready[1..]) {
            came |= *ready && output.read(at, &mut self.lines, self.log);
        }
        self.outputs.retain(|output| !output.closed);
        Ok(came)
    }

    fn signal(&self, signal: Signal) {
        // The process group's ID equals the PID. The whole group may already have exited.
        let _ended = killpg(self.pid(), signal);
    }

    fn pid(&self) -> Pid {
        Pid::from_raw(self.child.id() as i32)
    }
}

impl Drop for LoadProcess<'_> {
    fn drop(&mut self) {
        self.signal(Signal::SIGKILL);
        let _ended = self.child.wait();
    }
}

struct OutputStream {
    pipe: File,
    closed: bool,
    /// The incomplete last line.
    partial: Vec<u8>,
}

impl OutputStream {
    fn new(pipe: OwnedFd) -> OutputStream {
        OutputStream {
            pipe: pipe.into(),
            closed: false,
            partial: Vec::new(),
        }
    }

    /// Reads once from a readable pipe. Returns false if the pipe is closed.
    fn read(
        &mut self,
        at: Monotonic,
        lines: &mut VecDeque<PrintedLine>,
        log: &mut dyn Write,
    ) -> bool {
        let mut buffer = [0; 16 << 10];
        let length = self.pipe.read(&mut buffer).unwrap_or(0);
        for byte in &buffer[..length] {
            if matches!(byte, b'\n' | b'\r') {
                self.end_line(at, lines, log);
            } else if self.partial.len() < MAX_LINE_BYTES {
                self.partial.push(*byte);
            }
        }
        if length == 0 {
            self.end_line(at, lines, log);
            self.closed = true;
        }
        length > 0
    }

    fn end_line(&mut self, at: Monotonic, lines: &mut VecDeque<PrintedLine>, log: &mut dyn Write) {
        let text = String::from_utf8_lossy(&self.partial).trim().to_owned();
        self.partial.clear();
        if !text.is_empty() {
            // A failure to log must not stop the load.
            let _unwritten = writeln!(log, "{text}");
            lines.push_back(PrintedLine { at, text });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start<'a>(script: &str, log: &'a mut Vec<u8>) -> LoadProcess<'a> {
        let argv = ["sh", "-c", script].map(str::to_owned);
        LoadProcess::start(&argv, &BTreeMap::new(), log).unwrap()
    }

    /// Runs `script` and returns its lines and its exit status.
    fn run(script: &str) -> (Vec<String>, String) {
        let mut log = Vec::new();
        let mut process = start(script, &mut log);
        let deadline = clock::now() + Duration::from_secs(20);
        let mut lines = Vec::new();
        let end = loop {
            match process.next(deadline).unwrap() {
                ProcessEvent::Line(line) => lines.push(line.text),
                ProcessEvent::Nothing => panic!("it does not end"),
                ProcessEvent::End(end) => break end.to_string(),
            }
        };
        drop(process);
        assert_eq!(String::from_utf8(log).unwrap(), lines.join("\n") + "\n");
        (lines, end)
    }

    #[test]
    fn splits_lines_at_any_terminator() {
        let (lines, end) = run(r"printf 'one\r   \rtwo\n\nthree'; exit 3");
        assert_eq!(lines, ["one", "two", "three"]);
        assert_eq!(end, "exit code 3");
        let (lines, end) = run("echo oops >&2; kill -KILL $$");
        assert_eq!(
            (lines, end.as_str()),
            (vec!["oops".to_owned()], "signal SIGKILL")
        );
    }

    #[test]
    fn a_missing_program_is_named() {
        let argv = ["no-such-program".to_owned()];
        let error = LoadProcess::start(&argv, &BTreeMap::new(), &mut io::sink()).map(drop);
        let error = error.unwrap_err().to_string();
        assert!(
            error.starts_with("cannot start `no-such-program`: No such file"),
            "{error}"
        );
    }

    #[test]
    fn child_processes_end_with_the_program() {
        let mut log = Vec::new();
        let mut process = start("sleep 600 & echo $!; trap '' TERM; wait", &mut log);
        let deadline = clock::now() + Duration::from_secs(20);
        let ProcessEvent::Line(line) = process.next(deadline).unwrap() else {
            panic!("no line");
        };
        drop(process);
        let sleeper = format!("/proc/{}/stat", line.text);
        let lives = || std::fs::read_to_string(&sleeper).is_ok_and(|stat| !stat.contains(") Z"));
        while lives() {
            assert!(clock::now() < deadline, "{sleeper}");
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}
