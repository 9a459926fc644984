//! Runs a server of the C++ artifact, and answers status queries on its behalf.
//!
//! The path of its Raft log is compiled in. Members on one machine would share that file, it would not lie on the disk that
//! faults slow down, and if its folder is missing the server goes on without a log. So a copy of the program runs, from memory,
//! in which that one text is replaced.

use std::cell::Cell;
use std::convert::Infallible;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::rc::Rc;

use nix::sys::memfd::{MFdFlags, memfd_create};
use serde::{Deserialize, Serialize};
use workloads::depfast_cpp::{CppBuild, CppProtocol, CppSite, control_port};
use workloads::{Keys, Workload};

use super::SupervisorError;
use super::front::{self, Supervised, is_disk_full};
use super::programs::{SupervisedProgram, until_listening};
use crate::Durability;

const COMPILED_LOG: &[u8; 13] = b"/db/data.txt\0";

/// The configuration of one member's supervisor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CppMember {
    pub(crate) build: CppBuild,
    pub(crate) durability: Durability,
    pub(crate) rows: u64,
    pub(crate) index: usize,
    pub(crate) members: Vec<IpAddr>,
    pub(crate) data: PathBuf,
    #[serde(skip)]
    pub(crate) is_connected: Cell<bool>,
}

impl CppMember {
    pub(super) async fn run(self) -> Result<Infallible, SupervisorError> {
        let (site, ip) = (CppSite::Server(self.index), self.members[self.index]);
        let listener = front::listen(ip).await?;
        let table = Workload {
            keys: Keys::Uniform { count: self.rows },
            ..Workload::default()
        };
        let arguments = self
            .build
            .configure(site, &self.members, &table, &self.data);
        let arguments = arguments.map_err(SupervisorError::system("write the configuration"))?;
        let unusable = SupervisorError::system(format!("use {}", self.build.program().display()));
        let copy = self.copy_program().map_err(unusable)?;
        let path = format!("/proc/self/fd/{}", copy.as_raw_fd());
        let server =
            SupervisedProgram::start("deptran_server", path.as_ref(), &arguments, &self.data)?;
        let member = Rc::new(self);
        let connect = async {
            until_listening(SocketAddr::new(ip, control_port(site))).await;
            member.is_connected.set(true);
            std::future::pending().await
        };
        tokio::select! {
            ended = server.watch(|_| Ok(())) => ended,
            ended = front::serve(listener, member.clone()) => ended,
            never = connect => never,
        }
    }

    fn copy_program(&self) -> io::Result<File> {
        let mut image = read_segments(File::open(self.build.program())?)?;
        if self.build.protocol == CppProtocol::Raft {
            move_log(&mut image, self.durability)?;
        }
        let mut copy = File::from(memfd_create("deptran_server", MFdFlags::MFD_CLOEXEC)?);
        copy.write_all(&image)?;
        Ok(copy)
    }
}

impl Supervised for CppMember {
    fn info(&self) -> String {
        let role = match (self.is_connected.get(), self.build.protocol, self.index) {
            (false, ..) => "starting",
            (_, CppProtocol::Raft, 0) => "leader",
            (_, CppProtocol::Copilot, 0) => "pilot",
            (_, CppProtocol::Copilot, 1) => "copilot",
            _ => "follower",
        };
        let is_full = self.durability == Durability::Fsync && is_disk_full(&self.data);
        format!("role:{role}\r\ndisk_full:{}\r\n", u8::from(is_full))
    }
}

/// Reads an executable up to the end of its segments. The debug information after them would count towards the member's
/// memory.
fn read_segments(mut program: File) -> io::Result<Vec<u8>> {
    let mut image = Vec::new();
    (&program).take(4096).read_to_end(&mut image)?;
    let end = end_of_segments(&image)
        .ok_or_else(|| io::Error::other("it is not a 64-bit ELF program"))?;
    image.clear();
    program.rewind()?;
    program.take(end).read_to_end(&mut image)?;
    Ok(image)
}

fn end_of_segments(start: &[u8]) -> Option<u64> {
    let word = |bytes: &[u8], at: usize| Some(u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
    start.strip_prefix(b"\x7fELF\x02\x01")?;
    // Read `e_phoff` and `e_phnum`, and then `p_offset` and `p_filesz` from each program header.
    let (table, count) = (word(start, 32)? as usize, word(start, 56)? as u16);
    let headers = start.get(table..)?.chunks_exact(56).take(count.into());
    headers
        .filter_map(|header| word(header, 8)?.checked_add(word(header, 32)?))
        .max()
}

fn move_log(image: &mut [u8], durability: Durability) -> io::Result<()> {
    let path = match durability {
        Durability::Fsync => b"raft-log.bin\0",
        Durability::Memory => b"////dev/null\0",
    };
    let find = |image: &[u8]| {
        image
            .windows(path.len())
            .position(|text| text == COMPILED_LOG)
    };
    find(image).ok_or_else(|| {
        io::Error::other("it does not keep its log in /db/data.txt, as the branch atc_ae does")
    })?;
    while let Some(at) = find(image) {
        image[at..at + path.len()].copy_from_slice(path);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_path_of_the_log_changes() {
        let mut image = *b"a\0/db/data.txt\0b";
        move_log(&mut image, Durability::Fsync).unwrap();
        assert_eq!(&image, b"a\0raft-log.bin\0b");
        assert!(move_log(&mut image, Durability::Fsync).is_err());
    }

    #[test]
    fn omits_data_after_the_loaded_segments() {
        let whole = std::fs::read("/bin/sh").unwrap();
        let loaded = read_segments(File::open("/bin/sh").unwrap()).unwrap();
        assert!(whole.starts_with(&loaded) && (4096..whole.len()).contains(&loaded.len()));
        assert_eq!(end_of_segments(b"#!/bin/sh\n"), None);
    }
}
