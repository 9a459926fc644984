//! What the operator does with care: founding the group, counting its intact logs, and bringing it back.

use std::collections::BTreeSet;

use depfast::NodeId;
use depfast::sim::DiskSpeed;
use kv::MemberEndpoints;

use super::clients::NAME;
use super::site::{Members, Site, at, machines};
use super::{CommandLine, Operated};
use crate::sim::pick;

/// How often the operator tries something that a sound group does within a few elections.
const ATTEMPTS: u32 = 60;

impl<S: Operated> Site<S> {
    pub(super) fn founder(&self, id: NodeId) -> CommandLine {
        CommandLine {
            id,
            members: self.members.borrow().clone(),
            is_newcomer: false,
            settings: self.usual,
        }
    }

    /// Starts a new group. Sometimes one founder is left out, and may be started later in any way.
    pub(super) async fn found(&self) -> Result<(), String> {
        let size = pick(&mut self.rng(), S::SIZES);
        let ids = || (1..=size).map(NodeId);
        self.members.replace(ids().map(|id| (id, at(id))).collect());
        let late = self.any(ids().filter(|_| size > 2 && self.chance(0.05)));
        self.lost.borrow_mut().extend(late);
        for id in ids().filter(|id| Some(*id) != late) {
            self.start(id, &self.founder(id));
        }
        self.name_group().await
    }

    pub(super) async fn name_group(&self) -> Result<(), String> {
        let name = self.history.name.get().to_string();
        let ids = Vec::from_iter(self.members.borrow().keys().copied());
        for id in ids.iter().cycle().take(ids.len() * ATTEMPTS as usize) {
            self.sleep(self.usual.timeout / 4).await;
            let machine = self.machine_of(*id).unwrap();
            if let Some(stream) = self.connect(machine)
                && self.ask(&stream, &["SET", NAME, &name]).await == Some("OK".into())
            {
                self.history.leader.set(Some(machine));
                return Ok(());
            }
        }
        Err("the new group does not serve".into())
    }

    /// Finds out which members are committed. Returns `None` if the group does not serve.
    pub(super) async fn review(&self) -> Option<()> {
        let leader = self.history.leader.get()?;
        let stream = self.connect_to_group(leader).await?;
        let list = ["DF.MEMBER", "LIST"];
        let requests = self
            .changing
            .borrow()
            .is_empty()
            .then(|| self.requests.get());
        let listed = self.ask(&stream, &list).await?;
        self.write(leader, &stream).await.then_some(())?;
        if S::CAN_GROW {
            (self.ask(&stream, &list).await? == listed).then_some(())?;
            let members = voters(&listed);
            self.lost.borrow_mut().retain(|id| members.contains_key(id));
            let mut seniority = self.seniority.borrow_mut();
            seniority.retain(|id| members.contains_key(id));
            let new = Vec::from_iter(members.keys().filter(|id| !seniority.contains(id)));
            seniority.extend(new);
            self.members.replace(members);
            self.reviewed_requests.set(requests);
        }
        Some(())
    }

    /// Exchanges a machine's disk if the group can spare it. Returns whether it could.
    pub(super) async fn take_disk(&self, machine: NodeId, shelf: Option<NodeId>) -> bool {
        let commands = self.commands.borrow().get(&machine).cloned();
        let ids = BTreeSet::from_iter(commands.iter().flatten().map(|line| line.id));
        if !ids.is_empty() {
            // A change that is answered during the review may still be missing from its result.
            let changing = self.changing.borrow().clone();
            if self.review().await.is_none() {
                return false;
            }
            let (members, mut lost) = (self.members.borrow(), self.lost.borrow_mut());
            let is_doubtful = |id| ids.contains(id) || lost.contains(id) || changing.contains(id);
            let intact = members.keys().filter(|id| !is_doubtful(id)).count();
            if 2 * intact <= BTreeSet::from_iter(members.keys().chain(&changing)).len() {
                return false;
            }
            lost.extend(ids);
        }
        self.swap_disk(machine, shelf);
        true
    }

    /// Gives each machine the usual settings, and the first of its commands that its directory accepts.
    pub(super) async fn restart_rightly(&self) {
        for machine in machines() {
            let commands = self.commands.borrow().get(&machine).cloned();
            let commands = commands.unwrap_or_default();
            let right = |line: &CommandLine| {
                let mut line = line.clone();
                line.settings = self.usual;
                // The addresses of others may be out of date, and a member that has joined finds them in its log.
                let is_needed = |id: &NodeId| !S::CAN_GROW || !line.is_newcomer || *id == line.id;
                line.members.retain(|id, _| is_needed(id));
                line
            };
            if self.sim.is_up(machine) && commands.iter().all(|line| *line == right(line)) {
                continue;
            }
            for line in commands.iter().map(right) {
                self.start(machine, &line);
                if self.has_started(machine).await {
                    self.commands.borrow_mut().insert(machine, vec![line]);
                    break;
                }
            }
        }
    }

    /// Restarts the members whose commands have outdated addresses of others. Two such members may have no way to each other.
    fn correct_addresses(&self) {
        let members = self.members.borrow().clone();
        for machine in members.keys().filter_map(|id| self.machine_of(*id)) {
            let Some(mut line) = self.last_command(machine) else {
                continue;
            };
            let mut is_outdated = false;
            for (id, given) in line.members.iter_mut().filter(|(id, _)| **id != line.id) {
                let known = members.get(id).unwrap_or(given).clone();
                is_outdated |= std::mem::replace(given, known.clone()) != known;
            }
            if is_outdated {
                self.env.mark("corrected addresses");
                self.start(machine, &line);
            }
        }
    }

    pub(super) fn end_faults(&self) {
        self.sim.restore();
        for machine in machines() {
            self.sim.set_disk_speed(machine, DiskSpeed::default());
        }
    }

    /// Repairs the site, and reads every key into the history.
    pub(super) async fn expect_everything(&self) -> Result<(), String> {
        self.history.is_paused.set(true);
        self.note("the operator repairs everything");
        self.end_faults();
        self.restart_rightly().await;
        for (attempt, machine) in (0..ATTEMPTS * 7).zip(machines().cycle()) {
            if attempt == ATTEMPTS * 7 / 2 {
                self.correct_addresses();
            }
            if self.reads_everything(machine).await.is_some() {
                return Ok(());
            }
            self.sleep(self.usual.timeout / 7).await;
        }
        for machine in machines() {
            if let Some(stream) = self.connect(machine) {
                let info = self.ask(&stream, &["INFO", "replication"]).await;
                let members = self.ask(&stream, &["DF.MEMBER", "LIST"]).await;
                self.note(&format!("{machine} says {info:?} and {members:?}"));
            }
        }
        Err("the group does not serve, although a majority of its members have their logs".into())
    }

    async fn reads_everything(&self, machine: NodeId) -> Option<()> {
        let stream = self.connect_to_group(machine).await?;
        self.write(machine, &stream).await.then_some(())?;
        for key in self.history.keys() {
            self.read(&stream, key).await.then_some(())?;
        }
        Some(())
    }
}

/// Reads the reply to `DF.MEMBER LIST`.
fn voters(listed: &str) -> Members {
    let words = listed.replace(['[', ']'], "");
    let words = Vec::from_iter(words.split(' '));
    let voters = words.chunks(4).filter(|words| words[3] == "voter");
    let member = |words: &[&str]| {
        let (peer, client) = (words[1].into(), words[2].into());
        let id = NodeId(words[0].parse().unwrap());
        (id, MemberEndpoints { peer, client })
    };
    voters.map(member).collect()
}
