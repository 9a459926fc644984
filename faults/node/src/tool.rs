//! Builds and runs the command lines of external tools, and reports their errors with a remedy.

pub(crate) mod ip;
pub mod iptables;
pub mod tc;

use std::fmt;
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};

use nix::unistd::{AccessFlags, access};
use serde::{Deserialize, Serialize};

use crate::error::{SystemError, cannot};

/// A program that depbench may call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Tool {
    /// Configures traffic control, which delays, drops and throttles packets.
    Tc,
    /// Lets users inspect links and addresses. depbench itself uses netlink.
    Ip,
    /// Configures the IPv4 packet filter.
    Iptables,
    /// The packet filter for IP version 6.
    Ip6tables,
    /// Lists all rules of the IPv4 packet filter.
    IptablesSave,
    /// Lists all rules of the IPv6 packet filter.
    Ip6tablesSave,
    /// The packet filter's newer front end.
    Nft,
    /// Makes ext4 file systems.
    MkfsExt4,
    /// Identifies the contents of a block device.
    Blkid,
    /// Provides the images of a Compose project.
    Docker,
    /// Compose as a program of its own, where it is not a plugin of Docker.
    DockerCompose,
    /// Unpacks images.
    Tar,
}

impl Tool {
    /// The programs that nodes and their faults may need.
    pub const ALL: [Tool; 7] = [
        Tool::Tc,
        Tool::Ip,
        Tool::Iptables,
        Tool::Ip6tables,
        Tool::Nft,
        Tool::MkfsExt4,
        Tool::Blkid,
    ];

    /// Returns the name of the executable.
    pub fn name(self) -> &'static str {
        self.names().0
    }

    /// Returns the Debian package that provides the tool, and the Fedora package if that differs.
    pub fn package(self) -> &'static str {
        self.names().1
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            Tool::Tc => ("tc", "iproute2 (Fedora: iproute-tc)"),
            Tool::Ip => ("ip", "iproute2 (Fedora: iproute)"),
            Tool::Iptables => ("iptables", "iptables"),
            Tool::Ip6tables => ("ip6tables", "iptables"),
            Tool::IptablesSave => ("iptables-save", "iptables"),
            Tool::Ip6tablesSave => ("ip6tables-save", "iptables"),
            Tool::Nft => ("nft", "nftables"),
            Tool::MkfsExt4 => ("mkfs.ext4", "e2fsprogs"),
            Tool::Blkid => ("blkid", "util-linux"),
            Tool::Docker => ("docker", "docker.io (Fedora: moby-engine)"),
            Tool::DockerCompose => ("docker-compose", "docker-compose"),
            Tool::Tar => ("tar", "tar"),
        }
    }

    /// Finds the tool on `PATH`, or in a system directory that a user's or an ssh command's `PATH` often lacks.
    pub fn find(self) -> Option<PathBuf> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let system = ["/usr/local/sbin", "/usr/sbin", "/sbin", "/usr/bin", "/bin"];
        std::env::split_paths(&path)
            .filter(|dir| dir.is_absolute())
            .chain(system.iter().map(PathBuf::from))
            .map(|dir| dir.join(self.name()))
            .find(|file| access(file, AccessFlags::X_OK).is_ok() && file.is_file())
    }
}

impl fmt::Display for Tool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A program with its arguments. They go to the program as they are, never through a shell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ToolCall {
    program: Tool,
    arguments: Vec<String>,
}

impl ToolCall {
    /// A call without arguments so far.
    pub fn new(program: Tool) -> ToolCall {
        ToolCall {
            program,
            arguments: Vec::new(),
        }
    }

    /// Appends arguments to the command line.
    #[must_use]
    pub fn args<S: AsRef<str>>(mut self, arguments: impl IntoIterator<Item = S>) -> ToolCall {
        self.arguments
            .extend(arguments.into_iter().map(|text| text.as_ref().to_owned()));
        self
    }

    /// Appends the space-separated words of `text`. Use [`ToolCall::args`] for arguments that may contain spaces, such
    /// as paths.
    #[must_use]
    pub(crate) fn words(self, text: &str) -> ToolCall {
        self.args(text.split(' '))
    }

    /// Builds a `Command`, which the caller can place in namespaces or cgroups before running it.
    pub fn command(&self) -> Result<Command, ToolError> {
        let path = self.program.find().ok_or(ToolError::Missing {
            program: self.program,
        })?;
        let mut command = Command::new(path);
        command
            .args(&self.arguments)
            .env("LC_ALL", "C")
            .stdin(Stdio::null());
        if matches!(self.program, Tool::Iptables | Tool::Ip6tables)
            && access("/run", AccessFlags::W_OK).is_err()
        {
            // Within a user namespace the tables are our own, but the usual lock file is not ours to open.
            let lock = format!("depbench-xtables-{}.lock", nix::unistd::getuid());
            command.env("XTABLES_LOCKFILE", std::env::temp_dir().join(lock));
        }
        Ok(command)
    }

    /// Runs the tool in the calling thread's namespaces and returns its standard output.
    ///
    /// # Errors
    /// Fails if the tool is not installed, cannot be started, or reports a failure. The error includes its standard
    /// error.
    pub fn run(&self) -> Result<String, ToolError> {
        self.finish(self.command()?)
    }

    /// Runs `command`, which was made by [`ToolCall::command`].
    ///
    /// # Errors
    /// As [`ToolCall::run`].
    pub fn finish(&self, mut command: Command) -> Result<String, ToolError> {
        let output = command
            .output()
            .map_err(cannot(format!("start `{self}`")))?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        Err(ToolError::Failed {
            call: self.to_string(),
            status: output.status,
            said: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        })
    }
}

impl fmt::Display for ToolCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.program.name())?;
        self.arguments
            .iter()
            .try_for_each(|argument| write!(f, " {argument}"))
    }
}

/// An external tool is missing or has failed.
#[derive(Debug, thiserror::Error)]
pub enum ToolError {
    /// The program is not installed.
    #[error("program `{program}` is not installed: install the package {}", program.package())]
    Missing {
        /// The missing program, which determines the package that the message suggests.
        program: Tool,
    },
    /// The program could not be started.
    #[error(transparent)]
    Start(#[from] SystemError),
    /// The program ran and reported a failure.
    #[error("`{call}` failed ({status}): {said}")]
    Failed {
        /// The command line, so that the user can repeat it.
        call: String,
        /// The exit code, or the signal that ended the program.
        status: ExitStatus,
        /// The program's standard error.
        said: String,
    },
}

impl ToolError {
    /// Whether the program lacked the privilege.
    pub(crate) fn is_denied(&self) -> bool {
        self.says_any(&["Permission denied", "Operation not permitted"])
    }

    /// Whether the program is missing, or the kernel lacks what it manages.
    pub(crate) fn is_unsupported(&self) -> bool {
        matches!(self, ToolError::Missing { .. }) || self.says_any(&["not supported"])
    }

    fn says_any(&self, texts: &[&str]) -> bool {
        texts.iter().any(|text| self.stderr().contains(text))
    }

    /// Returns the program's standard error, which is empty if it never ran.
    pub fn stderr(&self) -> &str {
        match self {
            ToolError::Failed { said, .. } => said,
            ToolError::Missing { .. } | ToolError::Start(_) => "",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_the_stderr_of_a_failing_program() {
        let error = ToolCall::new(Tool::Tc)
            .args(["qdisc", "show", "dev", "no-such-link"])
            .run()
            .unwrap_err();
        let text = error.to_string();
        assert!(
            text.contains("tc qdisc show dev no-such-link") || text.contains("iproute2"),
            "{text}"
        );
    }

    #[test]
    fn names_the_package_of_a_missing_program() {
        let text = ToolError::Missing {
            program: Tool::MkfsExt4,
        }
        .to_string();
        assert!(text.contains("install the package e2fsprogs"), "{text}");
    }
}
