//! Child processes of a test, and their output.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::{wait_for, wait_until};

/// A running program, which is killed on drop.
pub struct Program {
    child: Child,
    out: PathBuf,
    err: PathBuf,
}

impl Program {
    /// Starts `command` with an empty standard input. Its output goes to files in `dir`.
    pub fn start(command: Command, dir: &Path) -> Program {
        Program::reading(Stdio::null(), command, dir)
    }

    /// Starts a command line in a pseudo-terminal, whose content goes to standard output.
    pub fn at_terminal(mut script: Command, line: &str, dir: &Path) -> Program {
        script.args(["-qefc", line, "/dev/null"]);
        Program::reading(Stdio::piped(), script, dir)
    }

    fn reading(input: Stdio, mut command: Command, dir: &Path) -> Program {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let file = |ending: &str| dir.join(format!("program-{number}.{ending}"));
        let (out, err) = (file("out"), file("err"));
        command
            .stdin(input)
            .stdout(File::create(&out).unwrap())
            .stderr(File::create(&err).unwrap());
        let child = command.spawn();
        Program {
            child: child.unwrap_or_else(|error| panic!("{command:?}: {error}")),
            out,
            err,
        }
    }

    /// Types Ctrl-C, which interrupts every process of the terminal.
    pub fn press_ctrl_c(&mut self) {
        let keyboard = self.child.stdin.as_mut().expect("it is at a terminal");
        keyboard.write_all(b"\x03").unwrap();
    }

    pub fn pid(&self) -> i32 {
        self.child.id() as i32
    }

    /// Waits until `words` has appeared `times` times on standard error, and returns that output.
    pub fn until(&mut self, words: &str, times: usize) -> String {
        self.until_in(&self.err.clone(), words, times)
    }

    /// Waits until `words` has appeared `times` times on standard output, and returns that output.
    pub fn until_printed(&mut self, words: &str, times: usize) -> String {
        self.until_in(&self.out.clone(), words, times)
    }

    fn until_in(&mut self, file: &Path, words: &str, times: usize) -> String {
        wait_for(&format!("it says `{words}`"), || {
            let has_ended = self.has_ended();
            let said = read(file);
            if said.matches(words).count() >= times {
                return Some(said);
            }
            assert!(!has_ended, "ended without saying `{words}`: {said}");
            None
        })
    }

    /// Waits until the first fault is in effect, and returns the name of its node.
    pub fn until_slow(&mut self) -> String {
        let said = self.until("fault-effective ", 1);
        let (_, from) = said.split_once("fault-effective ").unwrap();
        from.split_once(':').unwrap().0.to_owned()
    }

    /// Waits until a condition holds, and panics if the program exits first.
    pub fn wait_until(&mut self, what: &str, mut holds: impl FnMut() -> bool) {
        wait_until(what, || {
            let has_ended = self.has_ended();
            let holds = holds();
            assert!(
                holds || !has_ended,
                "it ended before {what}: {}",
                self.said()
            );
            holds
        });
    }

    pub fn has_ended(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    pub fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.pid()), signal).unwrap();
    }

    /// Sends SIGINT and waits for the program to exit.
    pub fn interrupt(self) -> Ended {
        self.signal(Signal::SIGINT);
        self.end()
    }

    /// Sends SIGKILL and waits for the program to exit.
    pub fn kill(self) {
        self.signal(Signal::SIGKILL);
        let ended = self.end();
        assert_eq!(
            ended.status.signal(),
            Some(Signal::SIGKILL as i32),
            "{ended}"
        );
    }

    /// Waits for the program to exit.
    pub fn end(mut self) -> Ended {
        let status = wait_for("the program ends", || self.child.try_wait().unwrap());
        Ended {
            status,
            out: read(&self.out),
            err: read(&self.err),
        }
    }

    /// Returns the standard output and standard error so far.
    pub fn said(&self) -> String {
        read(&self.out) + &read(&self.err)
    }
}

fn read(path: &Path) -> String {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
}

impl Drop for Program {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("process {} has said: {}", self.pid(), self.said());
        }
        // Agents undo everything when their controller is gone.
        let _ended_before = self.child.kill();
        let _status = self.child.wait();
    }
}

/// A program that has ended.
pub struct Ended {
    pub status: ExitStatus,
    pub out: String,
    pub err: String,
}

impl std::fmt::Display for Ended {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}\n--- standard output\n{}\n--- standard error\n{}",
            self.status, self.out, self.err
        )
    }
}

impl Ended {
    /// Returns the standard output followed by the standard error.
    pub fn said(&self) -> String {
        self.out.clone() + &self.err
    }

    /// Returns the reason that the answer gives for its verdict, which is short enough for the summary of the tests.
    pub fn why(&self) -> String {
        let why = self.out.lines().find_map(|line| line.strip_prefix("why:"));
        why.unwrap_or("the run was inconclusive").trim().to_owned()
    }

    /// Returns this run, or as an error the reason why its verdict is undecided.
    pub fn decided(self) -> Result<Ended, String> {
        if self.status.code() != Some(2) {
            return Ok(self);
        }
        println!("{self}");
        Err(self.why())
    }

    /// Asserts that the program exited with `code`.
    pub fn expect(&self, code: i32) -> &Ended {
        assert_eq!(self.status.code(), Some(code), "{self}");
        self
    }

    /// Asserts that the output contains all of `parts`.
    pub fn says(&self, parts: &[&str]) -> &Ended {
        for part in parts {
            assert!(self.said().contains(part), "`{part}` is not in: {self}");
        }
        self
    }

    /// Asserts that the output contains none of `parts`.
    pub fn never_says(&self, parts: &[&str]) -> &Ended {
        for part in parts {
            assert!(!self.said().contains(part), "`{part}` is in: {self}");
        }
        self
    }
}
