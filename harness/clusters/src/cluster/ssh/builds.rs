//! The builds of depbench that are uploaded to machines: this program, and those that the experiment names for other
//! architectures.

use std::collections::BTreeMap;
use std::env::consts::ARCH;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::agent::program_hash;
use crate::cluster::error::ClusterError;

/// Each architecture's name in `uname -m`, and its machine number in an ELF header.
const ARCHITECTURES: &[(&str, u16)] = &[
    ("x86_64", 62),
    ("aarch64", 183),
    ("riscv64", 243),
    ("loongarch64", 258),
    ("ppc64le", 21),
    ("s390x", 22),
    ("armv7l", 40),
    ("armv6l", 40),
    ("i686", 3),
    ("i586", 3),
];

/// A program, and the hash that identifies its build.
#[derive(Debug, Clone)]
pub(super) struct Build {
    pub(super) program: PathBuf,
    pub(super) hash: String,
}

/// The available programs, by architecture.
#[derive(Debug, Clone)]
pub(super) struct ProgramBuilds(BTreeMap<String, Build>);

impl ProgramBuilds {
    /// Collects this program, and those that are `named` for an architecture.
    ///
    /// # Errors
    /// Fails if a program cannot be read, or is built for a different architecture than stated.
    pub(super) fn of(
        program: &Path,
        named: &BTreeMap<String, PathBuf>,
    ) -> Result<ProgramBuilds, ClusterError> {
        for (arch, program) in named {
            let other = machine(program).map_err(ClusterError::program(program))?;
            if let Some(problem) = mismatch(arch, other) {
                return Err(ClusterError::Impossible(format!(
                    "`programs: {{{arch}: {}}}`: {problem}",
                    program.display()
                )));
            }
        }
        let named = named
            .iter()
            .map(|(arch, program)| (arch.as_str(), program.as_path()));
        let builds = std::iter::once((ARCH, program))
            .chain(named)
            .map(|(arch, program)| {
                let build = Build {
                    program: program.to_owned(),
                    hash: program_hash(program).map_err(ClusterError::program(program))?,
                };
                Ok((arch.to_owned(), build))
            });
        Ok(ProgramBuilds(builds.collect::<Result<_, ClusterError>>()?))
    }

    /// The program for a machine.
    ///
    /// # Errors
    /// Fails if there is no build for the architecture.
    pub(super) fn build(&self, arch: &str) -> Result<&Build, String> {
        self.0.get(arch).ok_or_else(|| {
            format!(
                "the machine is {arch} and this program is for {ARCH}: build depbench for that architecture and name the \
                 file with `programs: {{ARCHITECTURE: FILE}}`"
            )
        })
    }

    /// Returns each architecture with the hash of its program.
    pub(super) fn identities(&self) -> impl Iterator<Item = [&str; 2]> {
        self.0
            .iter()
            .map(|(arch, build)| [arch.as_str(), build.hash.as_str()])
    }
}

/// Reads the machine number from a program's ELF header.
fn machine(program: &Path) -> io::Result<Option<u16>> {
    let mut header = Vec::new();
    File::open(program)?.take(20).read_to_end(&mut header)?;
    Ok(match header[..] {
        [0x7f, b'E', b'L', b'F', _, order, .., first, second] if header.len() == 20 => {
            let big_endian = order == 2;
            let bytes = [first, second];
            Some(if big_endian {
                u16::from_be_bytes(bytes)
            } else {
                u16::from_le_bytes(bytes)
            })
        }
        _ => None,
    })
}

/// Explains why the ELF machine number `found` does not match `arch`. Architectures that are not in the table are
/// accepted.
fn mismatch(arch: &str, found: Option<u16>) -> Option<String> {
    let Some(found) = found else {
        return Some(format!(
            "that file is not a Linux executable, expected one for {arch}"
        ));
    };
    let (_, expected) = ARCHITECTURES.iter().find(|(known, _)| *known == arch)?;
    let other = || {
        let known = ARCHITECTURES.iter().find(|(_, number)| *number == found);
        known.map_or("another architecture", |(name, _)| *name)
    };
    (found != *expected)
        .then(|| format!("that program is for {}, expected one for {arch}", other()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_architecture_from_elf_header() {
        let own = machine(Path::new("/proc/self/exe")).unwrap();
        assert_eq!(mismatch(ARCH, own), None);
        let other = mismatch("s390x", own).unwrap();
        assert!(
            other.contains(ARCH) && other.contains("expected one for s390x"),
            "{other}"
        );
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_owned();
        for (bytes, expected) in [
            (&b""[..], None),
            (&b"#!/bin/sh\nexit 0\n\n\n\n"[..], None),
            (
                &b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\xb7\0"[..],
                Some(183),
            ),
            (
                &b"\x7fELF\x02\x02\x01\0\0\0\0\0\0\0\0\0\0\x02\0\x16"[..],
                Some(22),
            ),
            (&b"\x7fELF\x02\x01\x01"[..], None),
        ] {
            std::io::Write::write_all(&mut file, bytes).unwrap();
            assert_eq!(machine(&path).unwrap(), expected, "{bytes:?}");
            file.as_file().set_len(0).unwrap();
            std::io::Seek::rewind(&mut file).unwrap();
        }
        assert!(
            mismatch("aarch64", None)
                .unwrap()
                .contains("not a Linux executable")
        );
    }
}
