//! The name of a run. It names its directory below `runs` and tags everything that the run makes on nodes.

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener};
use std::path::{Path, PathBuf};

use vocab::ids::RunName;
use vocab::time::Wall;

/// The maximum length of a name, in characters.
const MAX_NAME_LENGTH: usize = 40;

/// A name that no other run on this machine gets until this value is dropped or its process dies.
pub struct ReservedName {
    run: RunName,
    /// An abstract socket: the kernel gives each address to one process only, and removes it with the process.
    _held: UnixListener,
}

impl ReservedName {
    /// Names a run after its experiment and the time. Adds a number if the name or its directory exists.
    ///
    /// # Errors
    /// Fails if no socket can be created.
    pub fn reserve(experiment: &str, began: Wall) -> io::Result<ReservedName> {
        let label = began.label();
        let mut number = 1;
        loop {
            let run = name(experiment, &label, number);
            if !dir(&run).exists() {
                let address = SocketAddr::from_abstract_name(format!("depbench-run/{run}"))?;
                match UnixListener::bind_addr(&address) {
                    Ok(_held) => return Ok(ReservedName { run, _held }),
                    Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                    Err(error) => return Err(error),
                }
            }
            number += 1;
        }
    }

    /// The name that is reserved for the run.
    pub fn run(&self) -> &RunName {
        &self.run
    }

    /// The directory for its results, unless another was asked for.
    pub fn dir(&self) -> PathBuf {
        dir(&self.run)
    }
}

fn dir(run: &RunName) -> PathBuf {
    Path::new("runs").join(run.as_str())
}

fn name(experiment: &str, label: &str, number: u32) -> RunName {
    let end = match number {
        1 => format!("-{label}"),
        _ => format!("-{label}-{number}"),
    };
    let mut name = experiment.to_owned();
    name.truncate(MAX_NAME_LENGTH - end.len());
    (name + &end)
        .parse()
        .expect("an experiment's name, a time and a number make a name")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_in_the_same_second_get_unique_names() {
        let began = Wall::from_unix_nanos(1_795_000_000_123_456_789);
        // The name includes the PID, because other tests may run at the same time.
        let long = format!("same-{}-first-letters-but", std::process::id());
        let reserve = |experiment: &str| ReservedName::reserve(experiment, began).unwrap();
        let first = reserve(&format!("{long}-another-end"));
        let second = reserve(&format!("{long}-an-end"));
        let third = reserve(&format!("{long}-an-end"));
        let names = [&first, &second, &third].map(|name| name.run().to_string());
        assert!(names[0].ends_with("-20261118T110640Z"), "{names:?}");
        assert!(names[1].ends_with("-20261118T110640Z-2"), "{names:?}");
        assert!(names[2].ends_with("-20261118T110640Z-3"), "{names:?}");
        drop(second);
        assert_eq!(reserve(&long).run().as_str(), names[1]);
    }
}
