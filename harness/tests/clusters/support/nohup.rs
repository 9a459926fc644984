//! Runs depbench under `nohup` in a terminal that can be closed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::program::Program;
use super::{PROGRAM, wait_for, wait_until};

/// A command that was started with `nohup … &`.
pub struct Nohup {
    terminal: Program,
    dir: PathBuf,
}

impl Nohup {
    /// Starts depbench in the terminal of the program `script`, whose working directory is `dir`.
    pub fn start(script: Command, arguments: &str, dir: &Path) -> Nohup {
        // The second job shares the process group, and shows that the hang-up has arrived there.
        let line = format!(
            "nohup sh -c '{PROGRAM} {arguments}; echo $? >code' & \
             sh -c 'trap \"touch hung-up\" HUP; sleep 600 & wait' & wait"
        );
        Nohup {
            terminal: Program::at_terminal(script, &line, dir),
            dir: dir.to_owned(),
        }
    }

    /// Waits until depbench has printed `words`.
    pub fn until(&self, words: &str) {
        wait_until(&format!("it says `{words}`"), || {
            let (has_ended, said) = (self.dir.join("code").exists(), read(&self.dir, "nohup.out"));
            assert!(said.contains(words) || !has_ended, "{said}");
            said.contains(words)
        });
    }

    /// Closes the terminal while depbench runs, and asserts that it still succeeds.
    pub fn assert_survives_terminal(self) {
        let Nohup { terminal, dir } = self;
        terminal.kill();
        wait_until("the terminal hangs up", || dir.join("hung-up").exists());
        let ended_early = dir.join("code").exists();
        let code = wait_for("depbench ends", || {
            Some(read(&dir, "code")).filter(|code| !code.is_empty())
        });
        let said = read(&dir, "nohup.out");
        assert_eq!((code.trim(), ended_early), ("0", false), "{said}");
        assert!(!said.contains("measured again"), "{said}");
    }
}

fn read(dir: &Path, file: &str) -> String {
    fs::read_to_string(dir.join(file)).unwrap_or_default()
}
