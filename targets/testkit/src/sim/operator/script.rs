//! An operator who follows a script. Member `n` runs on machine `n` with its original command, unless a test says otherwise.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use depfast::NodeId;
use depfast::sim::Sim;
use kv::Durability;
use kv::rebuild::{Salvage, new_logs};

use super::site::at;
use super::{CommandLine, Operated, Settings};
use crate::sim::rebuild::run_process;
use crate::sim::{ask, client_address, salvage};

/// The longest wait for an answer or a leader.
const PATIENCE: Duration = Duration::from_secs(15);

/// Some machines, which are known by their numbers.
pub struct Script<S> {
    /// The simulation in which the machines run.
    pub sim: Sim,
    /// The program that the next start runs.
    pub program: S,
    /// The options of the next start.
    pub settings: Settings,
    stops: Rc<RefCell<BTreeMap<u32, String>>>,
}

impl<S: Operated> Script<S> {
    /// Starts the founders of a group, with a timeout of 500 ms unless `adjust` changes it.
    pub fn founded(
        seed: u64,
        program: S,
        founders: &[u32],
        adjust: impl FnOnce(&mut Settings),
    ) -> Self {
        let sim = Sim::new(seed);
        sim.route_by_address();
        let mut settings = Settings {
            timeout: Duration::from_millis(500),
            durability: Durability::Fsync,
            has_shortcut: false,
        };
        adjust(&mut settings);
        let script = Self {
            sim,
            program,
            settings,
            stops: Rc::default(),
        };
        script.start_all(founders);
        script
    }

    /// The command of member `id` among these members.
    pub fn line(&self, id: u32, members: &[u32]) -> CommandLine {
        CommandLine {
            id: NodeId(id),
            members: members
                .iter()
                .map(|id| (NodeId(*id), at(NodeId(*id))))
                .collect(),
            is_newcomer: false,
            settings: self.settings,
        }
    }

    /// Kills whatever runs on a machine, and gives a replica the time to start there.
    pub fn run(&self, machine: u32, line: CommandLine) {
        let (program, stops) = (self.program.clone(), Rc::clone(&self.stops));
        stops.borrow_mut().remove(&machine);
        self.kill(&[machine]);
        self.sim.start(NodeId(machine), move |env| async move {
            let message = program.serve(env, line).await;
            stops.borrow_mut().insert(machine, message);
        });
        self.sim.run_for(Duration::from_millis(20));
    }

    /// Starts or restarts a founder.
    pub fn start(&self, id: u32, members: &[u32]) {
        self.run(id, self.line(id, members));
    }

    /// Starts or restarts all founders.
    pub fn start_all(&self, members: &[u32]) {
        for id in members {
            self.start(*id, members);
        }
    }

    /// Starts a replica that waits to be added, on the machine's present disk.
    pub fn join(&self, id: u32, machine: u32) {
        let mut line = self.line(id, &[]);
        line.members.insert(NodeId(id), at(NodeId(machine)));
        line.is_newcomer = true;
        self.run(machine, line);
    }

    /// Asks a leader to add member `id` on a machine, and returns the reply.
    pub fn add(&self, leader: u32, id: u32, machine: u32) -> String {
        let at = at(NodeId(machine));
        self.ask(
            leader,
            &format!("DF.MEMBER ADD {id} {} {}", at.peer, at.client),
        )
    }

    /// Cuts the power of these machines.
    pub fn kill(&self, machines: &[u32]) {
        for machine in machines {
            self.sim.crash(NodeId(*machine));
        }
    }

    /// Kills a machine's replica, and removes the chosen files.
    pub fn remove(&self, machine: u32, is_chosen: impl Fn(&str) -> bool) {
        self.sim
            .copy_files(NodeId(u32::MAX - 1), NodeId(machine), is_chosen);
    }

    /// The message with which a machine's latest replica has stopped by itself. It is empty if there is none.
    pub fn stop_message(&self, machine: u32) -> String {
        self.stops
            .borrow()
            .get(&machine)
            .cloned()
            .unwrap_or_default()
    }

    /// Sends a command, and returns the reply. That is `-` if there is none.
    pub fn ask(&self, machine: u32, command: &str) -> String {
        let Ok(stream) = self.sim.connect(&client_address(NodeId(machine))) else {
            return "-".into();
        };
        let (reply, command) = (Rc::new(RefCell::new(None)), command.to_owned());
        let filled = Rc::clone(&reply);
        self.sim.env().spawn(async move {
            filled.replace(Some(
                ask(&stream, &Vec::from_iter(command.split(' '))).await,
            ));
        });
        self.sim.run_until(PATIENCE, || reply.borrow().is_some());
        reply.take().flatten().unwrap_or_else(|| "-".into())
    }

    /// Waits until one of these machines serves, and returns it.
    ///
    /// # Panics
    ///
    /// Panics if none does.
    pub fn leader(&self, machines: &[u32]) -> u32 {
        let end = self.sim.now() + PATIENCE;
        loop {
            if let Some(leader) = machines
                .iter()
                .find(|machine| !self.ask(**machine, "DBSIZE").starts_with('-'))
            {
                return *leader;
            }
            assert!(self.sim.now() < end, "none of {machines:?} serves");
            self.sim.run_for(Duration::from_millis(5));
        }
    }

    /// Sets each key to its own number, at whichever of the machines serves. The others then have the time to learn of it.
    ///
    /// # Panics
    ///
    /// Panics if a write is not acknowledged.
    pub fn write(&self, machines: &[u32], keys: Range<u64>) {
        let leader = self.leader(machines);
        for key in keys {
            assert_eq!(self.ask(leader, &format!("SET {key} {key}")), "OK");
        }
        self.sim.run_for(Duration::from_millis(300));
    }

    /// Counts the keys that [`write`](Self::write) has set and that the group lacks.
    pub fn missing(&self, machines: &[u32], keys: Range<u64>) -> usize {
        let leader = self.leader(machines);
        keys.filter(|key| self.ask(leader, &format!("GET {key}")) != key.to_string())
            .count()
    }

    /// Merges the directories of the machines `from`, and puts new directories on the machines of `members`.
    ///
    /// # Panics
    ///
    /// Panics if a directory is refused.
    pub fn rebuild(&self, from: &[u32], members: &[u32]) -> Rc<Salvage> {
        let from = Vec::from_iter(from.iter().copied().map(NodeId));
        let salvage = Rc::new(salvage::<S::Merge>(&self.sim, &from).unwrap());
        let logs = new_logs(&self.line(0, members).members, &mut self.sim.rng());
        for id in members {
            self.remove(*id, |_| true);
            let (program, line) = (self.program.clone(), self.line(*id, members));
            let (salvage, logs) = (Rc::clone(&salvage), logs.clone());
            let found = async move |env| program.found(env, line, &salvage.store, &logs).await;
            run_process(&self.sim, NodeId(*id), found).unwrap();
        }
        salvage
    }
}
