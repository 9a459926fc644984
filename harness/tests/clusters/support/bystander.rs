//! An unrelated process, into which faults are injected.

use std::fs;
use std::process::{Child, Command, Stdio};

use super::{wait_until, wait_until_none};

/// An unrelated process that is always busy.
pub struct Bystander(Child);

impl Bystander {
    pub fn start() -> Bystander {
        let busy = Command::new("sh")
            .args(["-c", "while :; do :; done"])
            .stdin(Stdio::null())
            .spawn();
        Bystander(busy.unwrap())
    }

    pub fn pid(&self) -> String {
        self.0.id().to_string()
    }

    /// Returns the process's cgroups, and whether it is stopped.
    pub fn condition(&self) -> (String, bool) {
        let read = |file: &str| fs::read_to_string(format!("/proc/{}/{file}", self.pid())).unwrap();
        let stopped = read("status").contains("State:\tT");
        (read("cgroup"), stopped)
    }

    pub fn until_stopped(&self) {
        wait_until("it is stopped", || self.condition().1);
    }

    /// Waits until the process's condition equals `wanted`.
    pub fn until(&self, wanted: &(String, bool)) {
        wait_until_none("another condition", || {
            Some(self.condition()).filter(|now| now != wanted)
        });
    }
}

impl Drop for Bystander {
    fn drop(&mut self) {
        let _ended_before = self.0.kill();
        let _status = self.0.wait();
    }
}
