use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::process::Stdio;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use nix::sys::prctl;
use nix::sys::signal::{Signal, killpg};
use nix::time::ClockId;
use nix::unistd::Pid;
use records::ErrorKind;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::time::timeout;

use super::AdapterSpec;
use super::cost::Cost;
use super::lines::{self, Answer, PING};
use crate::task_loop::Failure;

/// A worker has 30 s to get ready.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// A workload's values are at most 1 MiB long.
const MAX_LINE_MIB: u64 = 2;

/// The maximum number of pings that are timed, and the time after which no further one is sent.
const PINGS: (usize, Duration) = (100, Duration::from_millis(200));

/// A running adapter. Its whole process group is killed on drop.
pub(super) struct AdapterProcess {
    /// The child is not reaped before it is dropped, so `pid` cannot be reused.
    _child: Child,
    pid: Pid,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    cpu_at_start: Option<Duration>,
    cost: Rc<RefCell<Cost>>,
}

impl AdapterProcess {
    /// Starts an adapter and waits until it responds.
    pub(super) async fn start(
        spec: &AdapterSpec,
        cost: Rc<RefCell<Cost>>,
    ) -> Result<AdapterProcess, String> {
        let (program, arguments) = spec
            .command
            .split_first()
            .ok_or("the adapter has no program")?;
        let mut command = Command::new(program);
        command
            .args(arguments)
            .envs(&spec.env)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .process_group(0);
        // SAFETY: between fork and exec only a system call is made.
        unsafe {
            command.pre_exec(|| Ok(prctl::set_pdeathsig(Signal::SIGKILL)?));
        }
        let mut child = command
            .spawn()
            .map_err(|error| format!("cannot start the adapter `{program}`: {error}"))?;
        let mut process = AdapterProcess {
            pid: Pid::from_raw(child.id().expect("nobody has waited for it") as i32),
            input: child.stdin.take().expect("it is piped"),
            output: BufReader::new(child.stdout.take().expect("it is piped")),
            _child: child,
            cpu_at_start: None,
            cost,
        };
        process.ping().await?;
        process.cpu_at_start = process.cpu_time();
        Ok(process)
    }

    /// Measures the round-trip time of a line.
    pub(super) async fn time_pings(&mut self) -> Result<(), String> {
        let began = Instant::now();
        for _ in (0..PINGS.0).take_while(|_| began.elapsed() < PINGS.1) {
            let sent = Instant::now();
            self.ping().await?;
            self.cost.borrow_mut().pings.record(sent.elapsed());
        }
        self.cpu_at_start = self.cpu_time();
        Ok(())
    }

    async fn ping(&mut self) -> Result<(), String> {
        match timeout(START_TIMEOUT, self.ask(PING)).await {
            Ok(Ok(Answer::Done(_))) => Ok(()),
            Ok(Ok(_)) => Err("the adapter must answer the line `ping` with `ok`".to_owned()),
            Ok(Err(failure)) => Err(failure.detail),
            Err(_) => Err(format!(
                "the adapter did not answer the line `ping` within {START_TIMEOUT:?}: does it flush its output after each line? If it does, there may be more clients than this machine can start in that time"
            )),
        }
    }

    /// Sends a line and reads the answer. After an error the process must not be used again.
    pub(super) async fn ask(&mut self, request: &[u8]) -> Result<Answer, Failure> {
        self.check_silent()?;
        let mut line = Vec::new();
        let mut output = (&mut self.output).take(MAX_LINE_MIB << 20);
        let read: io::Result<usize> = async {
            self.input.write_all(request).await?;
            output.read_until(b'\n', &mut line).await
        }
        .await;
        let detail = match read {
            Ok(_) if line.ends_with(b"\n") => return lines::answer(request, &String::from_utf8_lossy(&line)),
            _ if output.limit() == 0 => format!("the adapter printed a line of more than {MAX_LINE_MIB} MiB"),
            _ => "the adapter ended without an answer; its standard error is in the log of the load worker".to_owned(),
        };
        Err(Failure::new(ErrorKind::Connection, detail))
    }

    /// Fails if output is waiting although nothing was asked. The runtime knows that already, so it takes no system call.
    pub(super) fn check_silent(&mut self) -> Result<(), Failure> {
        let waiting =
            Pin::new(&mut self.output).poll_fill_buf(&mut Context::from_waker(Waker::noop()));
        let Poll::Ready(Ok(output @ [_, ..])) = waiting else {
            return Ok(());
        };
        let output = String::from_utf8_lossy(output);
        let line = output.lines().next().unwrap_or_default();
        let detail = format!(
            "the adapter printed `{}` although no request was waiting for a reply; it must print exactly one line for each request",
            lines::shown(line)
        );
        if lines::is_answer(line) {
            self.cost
                .borrow_mut()
                .extra_reply
                .get_or_insert_with(|| detail.clone());
        }
        Err(Failure::new(ErrorKind::Protocol, detail))
    }

    /// Discards the reply to a request that timed out. Returns the adapter if it can be used again.
    pub(super) async fn skip_late_reply(mut self) -> Option<AdapterProcess> {
        let mut line = Vec::new();
        let mut output = (&mut self.output).take(MAX_LINE_MIB << 20);
        output.read_until(b'\n', &mut line).await.ok()?;
        (line.ends_with(b"\n") && lines::is_answer(&String::from_utf8_lossy(&line))).then_some(self)
    }

    fn cpu_time(&self) -> Option<Duration> {
        ClockId::pid_cpu_clock_id(self.pid)
            .and_then(ClockId::now)
            .ok()
            .map(Duration::from)
    }
}

impl Drop for AdapterProcess {
    fn drop(&mut self) {
        if let Some((now, start)) = self.cpu_time().zip(self.cpu_at_start) {
            self.cost.borrow_mut().cpu += now.saturating_sub(start);
        }
        let _ended = killpg(self.pid, Signal::SIGKILL);
    }
}
