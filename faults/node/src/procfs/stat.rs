use std::fs;
use std::io;
use std::path::Path;

use crate::error::is_gone;
use crate::identity::ProcessId;

/// The fields that depbench uses from the `stat` file of a process or thread.
#[derive(Debug)]
pub(crate) struct Stat {
    pub(crate) process: ProcessId,
    state: char,
    pub(crate) parent: i32,
    pub(super) major_faults: u64,
    pub(super) cpu_ticks: u64,
    pub(super) children_cpu_ticks: u64,
    pub(super) resident_pages: u64,
    /// How a zombie ended, in the form of `wait`.
    pub(crate) exit_status: Option<i32>,
}

impl Stat {
    /// Reads `stat` from the process's directory under `/proc`; `None` if there is no such process.
    pub(crate) fn read(dir: impl AsRef<Path>) -> io::Result<Option<Stat>> {
        let path = dir.as_ref().join("stat");
        let text = match fs::read(&path) {
            Err(error) if is_gone(&error) => return Ok(None),
            text => text?,
        };
        // The kernel cuts a long name anywhere, even within a character.
        let stat = Stat::parse(&String::from_utf8_lossy(&text));
        let incomplete = || io::Error::other(format!("{} has too few fields", path.display()));
        stat.map(Some).ok_or_else(incomplete)
    }

    /// Returns whether the process has exited and is only waiting to be reaped.
    pub(crate) fn has_ended(&self) -> bool {
        matches!(self.state, 'Z' | 'X')
    }

    /// Returns whether a signal has stopped the process.
    pub(crate) fn is_stopped(&self) -> bool {
        self.state == 'T'
    }

    pub(super) fn parse(text: &str) -> Option<Stat> {
        // The name in field 2 may hold blanks and parentheses.
        let (start, rest) = text.rsplit_once(')')?;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        // The manual counts from 1 and the state is field 3.
        let field = |number: usize| fields.get(number - 3)?.parse::<u64>().ok();
        Some(Stat {
            process: ProcessId {
                pid: start.split(' ').next()?.parse().ok()?,
                start_ticks: field(22)?,
            },
            state: fields.first()?.chars().next()?,
            parent: fields.get(1)?.parse().ok()?,
            major_faults: field(12)?,
            cpu_ticks: field(14)?.saturating_add(field(15)?),
            children_cpu_ticks: field(16)?.saturating_add(field(17)?),
            resident_pages: field(24)?,
            exit_status: field(52).and_then(|status| status.try_into().ok()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hostile_process_name_does_not_shift_the_fields() {
        // Linux 5.4 and 6.18 have the same 52 fields.
        let text = "4711 (a) S 1 (tmux: x) S 17 4711 4711 0 -1 4194304 90 0 3 0 250 50 0 0 20 0 4 0 9000 8192 12 \
                    18446744073709551615 0 0 0 0 0 0 0 4096 65536 0 0 0 17 1 0 0 0 0 0 0 0 0 0 0 0 0 0\n";
        let stat = Stat::parse(text).unwrap();
        assert_eq!((stat.process.pid, stat.process.start_ticks), (4711, 9000));
        assert_eq!((stat.parent, stat.major_faults), (17, 3));
        assert_eq!((stat.cpu_ticks, stat.resident_pages), (300, 12));
        assert!(!stat.has_ended());
        assert!(Stat::parse("7 (short) S 1").is_none());
    }
}
