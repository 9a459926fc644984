//! Replicas of a built-in system, started by hand, so that any of them can be killed.

use std::net::SocketAddr;
use std::time::Duration;

use targets::TargetSpec;
use testenv::reserve_address;
use tokio::time::timeout;
use vocab::ids::Role;

use super::lab::Lab;
use super::program::Program;
use super::wait_for;

/// Durable replicas, whose data directories survive restarts.
pub struct Group<'a> {
    lab: &'a Lab,
    /// The system's name in `depbench serve`.
    system: &'static str,
    target: TargetSpec,
    members: Vec<(SocketAddr, SocketAddr)>,
    replicas: Vec<Option<Program>>,
    runtime: tokio::runtime::Runtime,
}

impl<'a> Group<'a> {
    /// Starts three replicas.
    pub fn start(lab: &'a Lab, system: &'static str, target: TargetSpec) -> Group<'a> {
        let mut group = Group::stopped(lab, system, target, 3);
        for index in 0..3 {
            group.start_replica(index);
        }
        group
    }

    /// Reserves the addresses of `size` replicas, and starts none of them.
    pub fn stopped(
        lab: &'a Lab,
        system: &'static str,
        target: TargetSpec,
        size: usize,
    ) -> Group<'a> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        Group {
            lab,
            system,
            target,
            members: (0..size)
                .map(|_| (reserve_address(), reserve_address()))
                .collect(),
            replicas: (0..size).map(|_| None).collect(),
            runtime,
        }
    }

    pub fn start_replica(&mut self, index: usize) {
        self.replicas[index] = Some(self.spawn(index, &[]));
    }

    /// Starts a replica with more options, and leaves it to the caller.
    pub fn spawn(&self, index: usize, options: &[&str]) -> Program {
        let arguments = self.arguments(index);
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        self.lab.depbench(&[&arguments, options].concat())
    }

    /// The command line that starts a replica.
    pub fn arguments(&self, index: usize) -> Vec<String> {
        let data = self.lab.path().join(format!("replica-{index}"));
        let mut arguments = vec![
            "serve".to_owned(),
            self.system.to_owned(),
            "--durability=fsync".to_owned(),
        ];
        arguments.push(format!("--id={}", index + 1));
        arguments.push(format!("--data={}", data.display()));
        for (id, (peer, client)) in (1..).zip(&self.members) {
            arguments.push(format!("--member={id}={peer},{client}"));
        }
        arguments
    }

    pub fn kill(&mut self, index: usize) {
        self.replicas[index].take().unwrap().kill();
    }

    pub fn clients(&self) -> Vec<SocketAddr> {
        self.members.iter().map(|(_, client)| *client).collect()
    }

    /// Waits until a running replica has `role`, and returns the index of the one with the newest term.
    pub fn holder(&mut self, role: Role) -> usize {
        let target = self.target.target();
        wait_for(&format!("a replica is {role}"), || {
            for replica in self.replicas.iter_mut().flatten() {
                assert!(!replica.has_ended(), "a replica ended: {}", replica.said());
            }
            let mut holders = Vec::new();
            for (index, (_, client)) in self.members.iter().enumerate() {
                let poll = async {
                    timeout(Duration::from_secs(1), target.status((*client).into())).await
                };
                let status = self.runtime.block_on(poll);
                if let Ok(Ok(status)) = status
                    && status.role == Some(role)
                {
                    holders.push((status.term, index));
                }
            }
            let (_, holder) = holders.into_iter().max()?;
            Some(holder)
        })
    }
}
