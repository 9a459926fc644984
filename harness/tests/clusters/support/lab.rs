//! Runs of the program as a person makes them: an experiment file, a directory for everything, and what came of it.

use std::fs;
use std::os::unix::fs::chown;
use std::path::{Path, PathBuf};
use std::process::Command;

use results::{RunDir, Validity};
use tempfile::TempDir;
use testkit::process::MachineLock;

use super::leftovers::{self, Leftovers};
use super::program::{Ended, Program};
use super::{NOBODY, PROGRAM, install_program, needs_root, wait_until_none};

/// How often an inconclusive experiment is run before its test fails. A wrong verdict is never repeated.
pub const TRIES: usize = 3;

/// A load that leaves most of a CPU to the tests beside it.
pub const LIGHT: &str = "workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}\n";

/// The quickest run there is.
pub const QUICK: &str = "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}
phases: {warmup: 0s, baseline: 1s}
";

/// Reports that an inconclusive run is repeated, in the form that `scripts/test.sh` lists in its summary.
pub fn report_repeat(reason: &str) {
    println!("repeated: {reason}");
}

/// An experiment of a test's own, everything it makes, and what must not be left of it.
pub struct Lab {
    name: String,
    dir: TempDir,
    state: PathBuf,
    _alone: Option<MachineLock>,
}

impl Lab {
    pub fn new(test: &str) -> Lab {
        let mut lab = Lab::beside(test, Path::new(""));
        lab.state = lab.path().join("state");
        lab
    }

    /// For tests that need root; `None` without it.
    pub fn as_root(test: &str) -> Option<Lab> {
        needs_root(test).then(|| Lab::new(test))
    }

    /// Waits until no other test of this machine is alone: two that measure would take each other's CPU.
    pub fn alone(mut self) -> Lab {
        self._alone = Some(MachineLock::acquire("cpu"));
        self
    }

    /// Another experiment at the same time and with the same state directory.
    pub fn neighbour(&self, test: &str) -> Lab {
        Lab::beside(test, &self.state)
    }

    fn beside(test: &str, state: &Path) -> Lab {
        let name = format!("t-{test}-{:x}", std::process::id());
        assert!(
            name.len() <= 23,
            "a run's name begins with 23 characters of its experiment's: {name}"
        );
        let dir = tempfile::Builder::new().prefix("db-test-").tempdir();
        Lab {
            name,
            dir: dir.unwrap(),
            state: state.to_owned(),
            _alone: None,
        }
    }

    /// The experiment's name, with which those of its runs begin.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Where everything lies that must outlive the program's processes.
    pub fn state(&self) -> &Path {
        &self.state
    }

    /// The directory of results that [`Lab::start`] names.
    pub fn out(&self) -> PathBuf {
        self.path().join("out")
    }

    /// Writes an experiment file; `body` is all of it but the name.
    pub fn file(&self, body: &str) -> PathBuf {
        let path = self.path().join("experiment.yaml");
        fs::write(&path, format!("name: {}\n{body}", self.name)).unwrap();
        path
    }

    /// Starts a run of an experiment.
    pub fn start(&self, body: &str) -> Program {
        self.start_with(&[], body)
    }

    /// The same with more options.
    pub fn start_with(&self, options: &[&str], body: &str) -> Program {
        let (file, out) = (self.file(body), self.out());
        let run = [
            "run",
            file.to_str().unwrap(),
            "--out",
            out.to_str().unwrap(),
        ];
        self.depbench(&[&run[..], options].concat())
    }

    /// Runs an experiment, whose cluster stays up after its valid trials until the program is interrupted.
    pub fn keep(&self, body: &str) -> Program {
        self.until_valid(|| {
            let mut run = self.start_with(&["--keep"], body);
            run.until("stays up until Ctrl-C", 1);
            run
        })
    }

    /// Runs an experiment until all its trials are valid. Nothing may be left of it.
    pub fn run_valid(&self, body: &str) -> Ended {
        self.until_valid(|| {
            let ended = self.start(body).end();
            self.assert_clean();
            assert!(matches!(ended.status.code(), Some(0..=2)), "{ended}");
            ended
        })
    }

    /// Repeats a run whose trials are invalid, [`TRIES`] times at most; then the test fails with the reasons.
    pub fn until_valid<T>(&self, run: impl Fn() -> T) -> T {
        let mut left = TRIES;
        loop {
            // Of the run before.
            let _none = fs::remove_dir_all(self.out());
            let done = run();
            let reasons = self.reasons();
            if reasons.is_empty() {
                return done;
            }
            report_repeat(&reasons.join("; "));
            left -= 1;
            assert!(left > 0, "{TRIES} runs were invalid: {reasons:#?}");
        }
    }

    /// Starts what is missing of the run.
    pub fn resume(&self) -> Program {
        self.depbench(&["run", "--resume", self.out().to_str().unwrap()])
    }

    /// Draws the report of the run again.
    pub fn report(&self) -> Ended {
        self.depbench(&["report", self.out().to_str().unwrap()])
            .end()
    }

    /// Starts the program.
    pub fn depbench(&self, arguments: &[&str]) -> Program {
        Program::start(self.command(PROGRAM, arguments), self.path())
    }

    /// Any program, in this directory.
    pub fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(program);
        command
            .args(arguments)
            .env("DEPBENCH_STATE_DIR", &self.state)
            .current_dir(self.path());
        command
    }

    /// The program, run by a user without any rights who owns this directory.
    pub fn as_nobody(&self, arguments: &[&str]) -> Program {
        let program = self.path().join("depbench");
        if !program.exists() {
            install_program(&program);
            chown(self.path(), Some(NOBODY), Some(NOBODY)).unwrap();
        }
        let (user, group) = (format!("--reuid={NOBODY}"), format!("--regid={NOBODY}"));
        // A user who gave up some priority cannot have it back.
        let mut command = self.command("nice", &["setpriv", &user, &group, "--clear-groups"]);
        command.arg(program).args(arguments);
        command.env("HOME", self.path());
        Program::start(command, self.path())
    }

    /// The results of the run.
    pub fn results(&self) -> RunDir {
        RunDir::open(&self.out()).unwrap()
    }

    /// What became of each trial that was begun, in the order of the experiment.
    pub fn validities(&self) -> Vec<Validity> {
        let trials = self.results().trials().unwrap();
        trials
            .iter()
            .map(|trial| trial.record().validity())
            .collect()
    }

    /// Why trials are invalid.
    fn reasons(&self) -> Vec<String> {
        let validities = self.validities();
        let reasons = validities.iter().filter_map(Validity::reason);
        reasons.map(str::to_owned).collect()
    }

    /// All these trials ran to their end and are valid, and nothing is left.
    pub fn assert_sound(&self, ended: &Ended, trials: usize) {
        ended.expect(0);
        assert_eq!(self.validities(), vec![Validity::Valid; trials], "{ended}");
        self.assert_clean();
    }

    /// What is there of the experiment's runs.
    pub fn leftovers(&self) -> Leftovers {
        leftovers::find(&self.name, &self.state)
    }

    /// Nothing is there of the experiment's runs.
    pub fn assert_clean(&self) {
        assert_eq!(self.leftovers(), Leftovers::new());
    }

    /// Nothing is left soon, because agents undo everything once their controller is gone.
    pub fn assert_clean_soon(&self) {
        wait_until_none("of the run", || self.leftovers());
    }
}
