//! Unpacks the records of a case, and hands them to the code that judges them.

mod run;
pub(crate) mod snapshot;

use std::fmt::Debug;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

pub(crate) use run::Run;

/// A temporary copy of the records of a case.
pub(crate) struct Records {
    pub(crate) case: &'static str,
    dir: TempDir,
}

impl Records {
    pub(crate) fn of(case: &'static str) -> Records {
        let dir = tempfile::tempdir().unwrap();
        let package = env!("CARGO_MANIFEST_DIR");
        let archive = format!("{package}/tests/recorded/runs/{case}.tar.gz");
        let mut tar = Command::new("tar");
        tar.args(["-xmzf", &archive]).current_dir(&dir);
        assert!(tar.status().unwrap().success(), "cannot unpack {archive}");
        // Some archives hold read-only files, which only root could change or remove.
        let mut chmod = Command::new("chmod");
        chmod.args(["-R", "u+w"]).arg(dir.path());
        assert!(chmod.status().unwrap().success());
        Records { case, dir }
    }

    pub(crate) fn path(&self) -> &Path {
        self.dir.path()
    }

    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path().join(file)).unwrap()
    }

    /// Replaces a section of the experiment, so that another question can be asked of the same measurements.
    pub(crate) fn with(self, section: &str, yaml: &str) -> Records {
        let mut experiment: serde_json::Value =
            serde_yaml::from_str(&self.read("experiment.yaml")).unwrap();
        experiment[section] = serde_yaml::from_str(yaml).unwrap();
        fs::write(self.path().join("experiment.yaml"), experiment.to_string()).unwrap();
        self
    }

    /// Provides a program that depbench looks for but must not run, so that the test does not need the real one.
    pub(crate) fn with_stand_in(self, program: &str) -> Records {
        let bin = self.path().join("bin");
        fs::create_dir_all(&bin).unwrap();
        std::os::unix::fs::symlink("/bin/false", bin.join(program)).unwrap();
        self
    }

    /// Runs the program in the directory of the records, asserts its exit code, and returns its standard output.
    #[track_caller]
    pub(crate) fn depbench(&self, arguments: &[&str], code: i32) -> String {
        let path = format!(
            "{}/bin:{}",
            self.path().display(),
            std::env::var("PATH").unwrap()
        );
        let ended = Command::new(env!("CARGO_BIN_EXE_depbench"))
            .args(arguments)
            .env("DEPBENCH_STATE_DIR", self.path().join("state"))
            .env("PATH", path)
            .current_dir(self.path())
            .output()
            .unwrap();
        let [out, err] = [ended.stdout, ended.stderr].map(|text| String::from_utf8(text).unwrap());
        assert_eq!(ended.status.code(), Some(code), "{out}{err}");
        out
    }
}

#[track_caller]
pub(crate) fn assert_within(found: f64, truth: Range<f64>) {
    assert!(truth.contains(&found), "{found} is not in {truth:?}");
}

/// Marks an answer that contradicts the truth. The test fails once the answer is right, so that the mark cannot outlive the bug.
#[track_caller]
pub(crate) fn known_wrong<T: PartialEq + Debug>(answer: &T, truth: &T) {
    assert_ne!(
        answer, truth,
        "this answer is right now, so replace `known_wrong` with `assert_eq!` and rename the test"
    );
}
