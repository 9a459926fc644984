//! Runs the programs of one member of `reference-copilot`, and answers status queries on its behalf.
//!
//! The authors' replicas do not tell whether they are ready or who leads, and they take the first connections for those of
//! their peers. So nobody talks to them before they say in their log that all are connected. Their supervisor reads it,
//! answers `INFO` as other members do, and tells load workers what they must know. It ends with the first of its programs:
//! replicas that have ended cannot be started again.

mod replica;

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use workloads::genericsmr::Protocol;

use self::replica::SupervisedReplica;
use super::programs::SupervisedProgram;
use super::{SupervisorError, front};
use crate::Durability;

/// The port of the first replica. The others use the following ports, because each replica also listens on all
/// addresses at its port plus 1000.
const REPLICA_PORT: u16 = 7070;

const MASTER_PORT: u16 = 7087;

/// The authors' default. Copilot's main loop never yields, so with a single thread, messages would wait until Go preempts it.
const MIN_THREADS: usize = 2;

/// The configuration of one member's supervisor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CopilotMember {
    /// The folder with the programs `master` and `server`.
    pub programs: PathBuf,
    /// The replication protocol that the servers run.
    pub protocol: Protocol,
    /// Whether the servers sync their log.
    pub durability: Durability,
    /// Whether the servers are only ready when their fast takeover is on.
    pub waits_for_takeover: bool,
    /// The zero-based index of this member.
    pub index: usize,
    /// The addresses of all members.
    pub members: Vec<IpAddr>,
    /// The working directory of the programs, in which a replica writes its log.
    pub data: PathBuf,
}

impl CopilotMember {
    /// Starts the programs, and answers status queries until one of them exits.
    pub(super) async fn run(self) -> Result<Infallible, SupervisorError> {
        let listener = front::listen(self.members[self.index]).await?;
        let replica = Rc::new(SupervisedReplica::new(self));
        let member = &replica.member;
        std::fs::create_dir_all(&member.data).map_err(SupervisorError::system(format!(
            "make {}",
            member.data.display()
        )))?;
        // The first member also runs the master.
        let master = match member.index {
            0 => Some(member.start("master", &member.master_arguments())?),
            _ => None,
        };
        let master = async {
            match master {
                Some(master) => master.watch(check_master).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            ended = master => ended,
            ended = replica.run() => ended,
            ended = replica.watch_pilots() => match ended {},
            ended = front::serve(listener, replica.clone()) => ended,
        }
    }

    fn start(
        &self,
        name: &str,
        arguments: &[String],
    ) -> Result<SupervisedProgram, SupervisorError> {
        SupervisedProgram::start(name, &self.programs.join(name), arguments, &self.data)
    }

    /// Where replicas take requests, in the order of their ids.
    fn replicas(&self) -> Vec<SocketAddr> {
        let ports = REPLICA_PORT..;
        let members = self.members.iter().zip(ports);
        members
            .map(|(ip, port)| SocketAddr::new(*ip, port))
            .collect()
    }

    fn master_arguments(&self) -> Vec<String> {
        let two_leaders = self.protocol.has_pilots();
        vec![
            format!("-port={MASTER_PORT}"),
            format!("-N={}", self.members.len()),
            format!("-twoLeaders={two_leaders}"),
        ]
    }

    /// `cpus` is the number of whole CPUs that the node may use.
    fn server_arguments(&self, cpus: usize) -> Vec<String> {
        let protocol = match self.protocol {
            Protocol::Copilot => Some("-copilot"),
            Protocol::LatentCopilot => Some("-latentcopilot"),
            Protocol::Epaxos => Some("-e"),
            Protocol::Mencius => Some("-m"),
            Protocol::MultiPaxos => None,
        };
        let own = self.replicas()[self.index];
        let mut arguments = vec![
            format!("-addr={}", own.ip()),
            format!("-port={}", own.port()),
            format!("-maddr={}", self.members[0]),
            format!("-mport={MASTER_PORT}"),
            format!("-p={}", cpus.max(MIN_THREADS)),
            // Without these, replicas acknowledge writes that they have not done, and answer reads with nothing.
            "-exec".to_owned(),
            "-dreply".to_owned(),
            format!("-durable={}", self.durability == Durability::Fsync),
        ];
        arguments.extend(protocol.map(str::to_owned));
        arguments
    }
}

/// Recognises the line with which the master gives up, because that line does not say why.
fn check_master(line: &str) -> Result<(), SupervisorError> {
    if line.contains("Error connecting to replica") {
        Err(SupervisorError::LateReplica)
    } else {
        Ok(())
    }
}

#[cfg(test)]
fn example(protocol: Protocol, index: usize) -> CopilotMember {
    CopilotMember {
        programs: "/opt/copilot".into(),
        protocol,
        durability: Durability::Fsync,
        waits_for_takeover: protocol.has_pilots(),
        index,
        members: (1..=3).map(|i| IpAddr::from([10, 0, 0, i])).collect(),
        data: "/data/replica".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_master_that_gives_up_is_explained() {
        assert!(check_master("2026/01/01 00:00:00 ...waiting for 3 replicas\n").is_ok());
        let late = check_master("2026/01/01 00:00:04 Error connecting to replica 0\n");
        assert!(matches!(late, Err(SupervisorError::LateReplica)));
    }

    #[test]
    fn replicas_and_their_master_know_each_other() {
        let second = example(Protocol::Copilot, 1);
        assert_eq!(
            second.master_arguments().join(" "),
            "-port=7087 -N=3 -twoLeaders=true"
        );
        assert_eq!(
            second.server_arguments(1).join(" "),
            "-addr=10.0.0.2 -port=7071 -maddr=10.0.0.1 -mport=7087 -p=2 -exec -dreply -durable=true -copilot"
        );
        let third = CopilotMember {
            durability: Durability::Memory,
            ..example(Protocol::MultiPaxos, 2)
        };
        let arguments = third.server_arguments(8).join(" ");
        assert!(
            arguments.ends_with(
                "-port=7072 -maddr=10.0.0.1 -mport=7087 -p=8 -exec -dreply -durable=false"
            )
        );
        assert!(
            third
                .master_arguments()
                .contains(&"-twoLeaders=false".to_owned())
        );
    }
}
