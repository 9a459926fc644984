//! Runs depbench as a user would, with an experiment file in a temporary directory, and gives access to the results.

use std::fs;
use std::os::unix::fs::chown;
use std::path::{Path, PathBuf};
use std::process::Command;

use results::stats::TrialData;
use results::{RunDir, Validity};
use tempfile::TempDir;
use testenv::MachineLock;

use super::kept::keep_if_failing;
use super::leftovers::{self, Leftovers};
use super::program::{Ended, Program};
use super::repeat::repeat_if_stalled;
use super::{NOBODY, PROGRAM, install_program, needs_root, wait_until_none};

/// A load that leaves most of a CPU to the tests beside it.
pub const LIGHT: &str = "workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}\n";

/// The quickest run there is.
pub const QUICK: &str = "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}
phases: {warmup: 0s, baseline: 1s}
";

/// A test's experiment, with its working directory, its results, and checks for leftovers.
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

    /// Creates a lab for a test that needs root, or returns `None` without root.
    pub fn as_root(test: &str) -> Option<Lab> {
        needs_root(test).then(|| Lab::new(test))
    }

    /// Takes a machine-wide lock, because two tests that measure would compete for the CPU.
    pub fn alone(mut self) -> Lab {
        self._alone = Some(MachineLock::acquire("cpu"));
        self
    }

    /// Creates a lab for a concurrent experiment that shares this state directory.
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

    /// Returns the experiment's name, which is the prefix of its runs' names.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the state directory.
    pub fn state(&self) -> &Path {
        &self.state
    }

    /// The directory of results that [`Lab::start`] names.
    pub fn out(&self) -> PathBuf {
        self.path().join("out")
    }

    /// Writes an experiment file that consists of the lab's name and `body`.
    pub fn file(&self, body: &str) -> PathBuf {
        let path = self.path().join("experiment.yaml");
        fs::write(&path, format!("name: {}\n{body}", self.name)).unwrap();
        path
    }

    /// Starts a run of an experiment.
    pub fn start(&self, body: &str) -> Program {
        self.start_with(&[], body)
    }

    /// Starts a run with additional command-line options.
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
        self.valid(|| {
            let mut run = self.start_with(&["--keep"], body);
            run.until("stays up until Ctrl-C", 1);
            run
        })
    }

    /// Runs an experiment, and asserts that all its trials are valid and that it leaves nothing behind.
    pub fn run_valid(&self, body: &str) -> Ended {
        self.valid(|| {
            let ended = self.start(body).end();
            self.assert_clean();
            assert!(matches!(ended.status.code(), Some(0..=2)), "{ended}");
            ended
        })
    }

    /// Asserts that all trials of a run are valid. The run is repeated once if the machine has spoilt it.
    pub fn valid<T>(&self, run: impl Fn() -> T) -> T {
        repeat_if_stalled(&self.out(), || {
            let done = run();
            self.all_valid().map(|()| done)
        })
    }

    /// Resumes the run.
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

    /// Returns a command that runs `program` in the lab's directory.
    pub fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(program);
        command
            .args(arguments)
            .env("DEPBENCH_STATE_DIR", &self.state)
            // Tests wait for single events, which only the full output has.
            .env("DEPBENCH_VERBOSE", "1")
            .current_dir(self.path());
        command
    }

    /// Starts depbench as the user `nobody`, who is made the owner of the lab's directory.
    pub fn as_nobody(&self, arguments: &[&str]) -> Program {
        let program = self.path().join("depbench");
        if !program.exists() {
            install_program(&program);
            chown(self.path(), Some(NOBODY), Some(NOBODY)).unwrap();
        }
        let (user, group) = (format!("--reuid={NOBODY}"), format!("--regid={NOBODY}"));
        // An unprivileged user cannot raise a lowered priority again.
        let mut command = self.command("nice", &["setpriv", &user, &group, "--clear-groups"]);
        command.arg(program).args(arguments);
        command.env("HOME", self.path());
        Program::start(command, self.path())
    }

    /// The results of the run.
    pub fn results(&self) -> RunDir {
        RunDir::open(&self.out()).unwrap()
    }

    /// Returns the validity of each trial that was begun, in the order of the experiment.
    pub fn validities(&self) -> Vec<Validity> {
        let trials = self.results().trials().unwrap();
        trials
            .iter()
            .map(|trial| trial.record().validity())
            .collect()
    }

    /// Fails with the reasons of all invalid trials, including those whose baseline turns out to be unusable when it is judged.
    pub fn all_valid(&self) -> Result<(), String> {
        let trials = self.results().trials().unwrap();
        let reasons = Vec::from_iter(trials.iter().filter_map(|trial| {
            let validity = TrialData::load(trial).unwrap().record.validity();
            validity.reason().map(str::to_owned)
        }));
        if reasons.is_empty() {
            Ok(())
        } else {
            Err(reasons.join("; "))
        }
    }

    /// Asserts that the run succeeded with this many valid trials and left nothing behind.
    pub fn assert_sound(&self, ended: &Ended, trials: usize) {
        ended.expect(0);
        assert_eq!(self.validities(), vec![Validity::Valid; trials], "{ended}");
        self.assert_clean();
    }

    /// Returns the leftovers of the experiment's runs.
    pub fn leftovers(&self) -> Leftovers {
        leftovers::find(&self.name, &self.state)
    }

    /// Asserts that the experiment's runs have left nothing behind.
    pub fn assert_clean(&self) {
        assert_eq!(self.leftovers(), Leftovers::new());
    }

    /// Waits until nothing is left. Agents undo everything once their controller is gone.
    pub fn assert_clean_soon(&self) {
        wait_until_none("of the run", || self.leftovers());
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        keep_if_failing(self.path());
    }
}
