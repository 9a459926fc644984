//! The tasks that depbench runs on a member's node, for systems that need more than a single program that reports its
//! own status.

pub(crate) mod depfast_cpp;
mod front;
pub(crate) mod programs;
pub(crate) mod reference_copilot;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::process::ExitStatusExt as _;

use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};

use crate::{Layout, TargetSpec};

/// The argument of `depbench member-task`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberTask {
    /// Makes the members at these addresses a group, and ends.
    Form(TargetSpec, Vec<IpAddr>),
    /// Starts each program once the previous one is listening, and exits as soon as any of them does.
    InTurn(Vec<programs::MemberService>),
    /// Supervises a member of `reference-copilot`.
    ReferenceCopilot(reference_copilot::CopilotMember),
    /// Supervises a member of `depfast-cpp`.
    DepfastCpp(depfast_cpp::CppMember),
}

impl MemberTask {
    /// The command line that runs this task.
    pub(crate) fn argv(&self, layout: &Layout) -> Vec<String> {
        vec![
            layout.program.to_string_lossy().into_owned(),
            "member-task".to_owned(),
            serde_json::to_string(self).expect("it is plain data"),
        ]
    }

    /// Runs the task. It needs a single-threaded runtime and a `LocalSet`.
    ///
    /// # Errors
    /// Fails if the task fails or a supervised program exits.
    pub async fn run(self) -> Result<(), SupervisorError> {
        let Err(ended) = match self {
            MemberTask::Form(spec, members) => {
                let target = spec.target();
                let members: Vec<SocketAddr> = members
                    .iter()
                    .map(|ip| target.client_address(*ip))
                    .collect();
                return target
                    .form(&members)
                    .await
                    .map_err(SupervisorError::system("form the group"));
            }
            MemberTask::InTurn(services) => programs::run_in_turn(&services).await,
            MemberTask::ReferenceCopilot(member) => member.run().await,
            MemberTask::DepfastCpp(member) => member.run().await,
        };
        Err(ended)
    }
}

/// Why a member has ended.
#[derive(Debug, thiserror::Error)]
pub enum SupervisorError {
    /// The supervisor cannot do its work.
    #[error("cannot {what}")]
    System {
        /// The operation that failed, worded to fit into the error message.
        what: String,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// One of the programs has ended.
    #[error("{program} has ended ({status}): {complaint}")]
    Ended {
        /// The program that exited.
        program: String,
        /// The exit code or signal.
        status: std::process::ExitStatus,
        /// The program's own explanation, taken from its standard error.
        complaint: String,
    },
    /// The master of the reference Copilot gave up on a replica that was still starting.
    #[error(
        "the master waits only 2 s for the replicas to start, and one was not listening by then: give the servers more CPU time, \
         or check that the master can reach the ports from 8070 up"
    )]
    LateReplica,
    /// The replicas did not register in the order of their members.
    #[error(
        "this is replica {found}, expected {expected}: the machine is too busy to start replicas in order"
    )]
    Order {
        /// The ID that the replica was assigned.
        found: usize,
        /// The index of its member.
        expected: usize,
    },
}

impl SupervisorError {
    fn system(what: impl Into<String>) -> impl FnOnce(io::Error) -> SupervisorError {
        let what = what.into();
        move |source| SupervisorError::System { what, source }
    }

    /// Whether a program was killed, by the kernel or by hand.
    pub fn was_killed(&self) -> bool {
        let SupervisorError::Ended { status, .. } = self else {
            return false;
        };
        status.signal() == Some(Signal::SIGKILL as i32)
    }
}
