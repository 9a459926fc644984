//! The operator's random steps. Each follows the manual most of the time, and any part of it may go wrong.

use std::rc::Rc;
use std::time::Duration;

use depfast::NodeId;
use kv::Durability;

use super::site::{LONG_TIMEOUT, MACHINES, Members, SHORT_TIMEOUT, Site, at, machines};
use super::{CommandLine, Operated, Settings};
use crate::sim::draw::Weighted;
use crate::sim::{any_magnitude, ask, pick};

/// The names under which the steps are counted.
pub const STEPS: [&str; 12] = [
    "newcomers",
    "replacements of a member",
    "removals",
    "moves to another machine",
    "lost disks",
    "missing and older files",
    "disks that come back",
    "restarts with other options",
    "changes of settings",
    "stray commands",
    "faults beside the operator",
    "repairs",
];

/// The operator lets no group grow beyond this.
const MAX_SIZE: usize = 5;

impl<S: Operated> Site<S> {
    pub(super) async fn take_steps(self: &Rc<Self>) {
        let steps = [&STEPS[..], &STEPS[..4]].concat();
        let steps = Weighted::new(&mut self.rng(), &steps);
        let count = self.rng().below(2..if S::CAN_GROW { 11 } else { 5 });
        for _ in 0..count {
            let mut step = steps.draw(&mut self.rng());
            if self.wait_for_service().await.is_none() && self.chance(0.5) {
                step = "repairs";
            } else if S::CAN_GROW && self.members.borrow().len() < 3 && self.chance(0.5) {
                step = "newcomers";
            }
            self.maybe_back_up();
            self.env.mark(step);
            self.note(step);
            self.take(step).await;
            self.pause().await;
        }
        // The faults in the background end by themselves.
        self.sleep(self.usual.timeout * 9 / 2).await;
    }

    async fn take(self: &Rc<Self>, step: &str) -> Option<()> {
        match step {
            "newcomers" => self.grow(self.any([1, 2])?).await?,
            "replacements of a member" => self.replace().await?,
            "removals" => {
                for _ in 0..self.any([1, 1, 3])? {
                    self.remove(self.any_member()).await?;
                    self.pause().await;
                    self.review().await?;
                }
            }
            "moves to another machine" => {
                let old = Vec::from_iter(self.members.borrow().keys().copied());
                self.grow(1).await?;
                for id in old {
                    self.wait_for_service().await?;
                    self.remove(id).await?;
                }
            }
            "lost disks" => {
                let machine = self.machine_of(self.any_member())?;
                let line = self.last_command(machine);
                self.take_disk(machine, None).await.then_some(())?;
                self.start(machine, &line.filter(|_| self.chance(0.6))?);
            }
            "disks that come back" => {
                let shelf = self.any(self.shelves())?;
                let line = self.last_command(shelf)?;
                let machine = machines().find(|machine| at(*machine) == line.members[&line.id])?;
                self.take_disk(machine, Some(shelf)).await.then_some(())?;
                self.start(machine, &line);
            }
            "missing and older files" => self.tamper().await?,
            "restarts with other options" => self.restart_otherwise(self.any_machine()),
            "changes of settings" => self.change_settings().await,
            "stray commands" => self.send_stray_command().await?,
            "faults beside the operator" => self.inject_fault(),
            _ => {
                self.end_faults();
                self.restart_rightly().await;
                self.sleep(self.usual.timeout * 3).await;
            }
        }
        Some(())
    }

    /// A careless operator does not wait for an election.
    async fn wait_for_service(&self) -> Option<()> {
        for _ in 0..if self.errs(0.5) { 0 } else { 4 } {
            if self.review().await.is_some() {
                return Some(());
            }
            self.sleep(self.usual.timeout).await;
        }
        self.review().await
    }

    async fn pause(&self) {
        let range = self.usual.timeout / 16..self.usual.timeout * 3;
        let time = any_magnitude(&mut self.rng(), range);
        self.sleep(time).await;
    }

    pub(super) fn any_machine(&self) -> NodeId {
        NodeId(1 + u32::try_from(self.rng().below(0..MACHINES.into())).unwrap())
    }

    pub(super) fn any_member(&self) -> NodeId {
        self.any(self.members.borrow().keys().copied()).unwrap()
    }

    /// Most IDs are free, and many of those were used before.
    fn any_id(&self) -> NodeId {
        let members = self.members.borrow();
        let mut free = machines().filter(|id| !members.contains_key(id));
        let id = free.find(|_| self.chance(0.6));
        id.unwrap_or_else(|| self.any_machine())
    }

    fn has_memory_replica(&self) -> bool {
        let mut lines = machines().filter_map(|machine| self.last_command(machine));
        lines.any(|line| line.settings.durability == Durability::Memory)
    }

    fn any_settings(&self) -> Settings {
        let (mut settings, rng) = (self.usual, &mut self.rng());
        match rng.below(0..4) {
            0 if !self.has_memory_replica() => settings.durability = Durability::Memory,
            1 => settings.has_shortcut ^= true,
            _ if settings.timeout == LONG_TIMEOUT => settings.timeout = SHORT_TIMEOUT,
            _ => settings.timeout = LONG_TIMEOUT,
        }
        settings
    }

    /// Starts replicas, mostly on empty disks, and adds them.
    async fn grow(self: &Rc<Self>, count: u32) -> Option<()> {
        let mut newcomers = Vec::new();
        for _ in 0..count {
            let members = self.members.borrow().clone();
            let is_free = |machine: &NodeId| !members.values().any(|used| *used == at(*machine));
            let machine = self.any(machines().filter(is_free))?;
            let kept = self.last_command(machine).filter(|_| self.errs(0.4));
            if kept.is_none() && !self.take_disk(machine, None).await {
                continue;
            }
            let late = self.any(self.lost.borrow().iter().copied());
            let id = (kept.map(|line| line.id))
                .or(late.filter(|_| self.chance(0.1)))
                .unwrap_or_else(|| self.any_id());
            newcomers.push((id, machine));
        }
        self.bring_in(&newcomers).await
    }

    async fn replace(self: &Rc<Self>) -> Option<()> {
        let lost = self.any(self.lost.borrow().iter().copied());
        let oldest = self.seniority.borrow().first().copied();
        let old = lost.or(oldest.filter(|_| self.chance(0.5)));
        let old = old.unwrap_or_else(|| self.any_member());
        let mut machine = self.machine_of(old)?;
        if !self.take_disk(machine, None).await {
            // A small group can spare a disk only after the removal.
            self.remove(old).await?;
            self.wait_for_service().await?;
            self.take_disk(machine, None).await.then_some(())?;
        }
        let mut id = old;
        if S::CAN_GROW {
            self.pause().await;
            if self.errs(0.2) {
                self.remove(self.any_member()).await?;
            } else if !self.errs(0.1) {
                self.remove(old).await?;
            }
            self.wait_for_service().await;
            if self.chance(0.3) {
                id = self.any_id();
            }
        }
        let elsewhere = self.any_machine();
        if self.chance(0.2) && self.take_disk(elsewhere, None).await {
            machine = elsewhere;
        }
        self.bring_in(&[(id, machine)]).await
    }

    async fn bring_in(self: &Rc<Self>, newcomers: &[(NodeId, NodeId)]) -> Option<()> {
        let mut all = self.members.borrow().clone();
        all.extend(newcomers.iter().map(|(id, machine)| (*id, at(*machine))));
        let is_newcomer = !self.errs(0.3);
        let lists_all = self.chance(if is_newcomer && S::CAN_GROW { 0.3 } else { 0.9 });
        // Members need not agree on their timeouts, so this is no mistake.
        let timeout = pick(
            &mut self.rng(),
            &[self.usual.timeout, self.usual.timeout, SHORT_TIMEOUT],
        );
        for (id, machine) in newcomers {
            let mut members = if lists_all {
                all.clone()
            } else {
                Members::new()
            };
            members.insert(*id, at(*machine));
            let settings = self.errs(0.2).then(|| self.any_settings());
            let line = CommandLine {
                id: *id,
                members,
                is_newcomer,
                settings: settings.unwrap_or(Settings {
                    timeout,
                    ..self.usual
                }),
            };
            self.start(*machine, &line);
        }
        self.pause().await;
        for (id, machine) in newcomers {
            if S::CAN_GROW {
                self.add(*id, *machine).await;
            } else {
                self.wait_for_replacement(*id, *machine).await;
            }
        }
        if timeout < self.usual.timeout {
            self.maybe_cut_off_leader();
        }
        Some(())
    }

    /// A member counts as intact again once its replacement serves the group and has had the time to log that it votes.
    async fn wait_for_replacement(self: &Rc<Self>, id: NodeId, machine: NodeId) -> Option<()> {
        self.maybe_interrupt();
        let line = self.last_command(machine)?;
        (line.is_newcomer && self.machine_of(id) == Some(machine)).then_some(())?;
        self.sleep(self.usual.timeout * 5).await;
        let stream = self.connect_to_group(machine).await?;
        let info = self.ask(&stream, &["INFO"]).await?;
        self.sleep(self.usual.timeout).await;
        if !info.contains("role:learner") && self.write(machine, &stream).await {
            self.env.mark("completed changes");
            self.lost.borrow_mut().remove(&id);
        }
        Some(())
    }

    async fn add(self: &Rc<Self>, id: NodeId, machine: NodeId) -> Option<()> {
        (self.members.borrow().len() < MAX_SIZE).then_some(())?;
        let (asked, address) = (self.addressee()?, at(machine));
        let words = ["ADD", &id.0.to_string(), &address.peer, &address.client];
        self.maybe_interrupt_catching_up(id, machine);
        if self.change(asked, id, &words).await.is_none() && self.chance(0.9) {
            let cancel = ["REMOVE", &id.0.to_string()];
            if self.change(asked, id, &cancel).await != Some(true) && self.chance(0.5) {
                self.start(asked, &self.last_command(asked)?);
            }
        }
        Some(())
    }

    async fn remove(self: &Rc<Self>, id: NodeId) -> Option<()> {
        let words = ["REMOVE", &id.0.to_string()];
        self.change(self.addressee()?, id, &words).await;
        Some(())
    }

    /// Mostly the leader, but sometimes a follower or the leader of another group.
    fn addressee(&self) -> Option<NodeId> {
        let leader = self.history.leader.get().filter(|_| !self.errs(0.15));
        leader.or_else(|| self.any(machines().filter(|machine| self.sim.is_up(*machine))))
    }

    /// Returns whether the change succeeded, or `None` if the operator has lost patience. The request then goes on.
    async fn change(self: &Rc<Self>, asked: NodeId, id: NodeId, words: &[&str]) -> Option<bool> {
        let Some(stream) = self.connect(asked) else {
            return Some(false);
        };
        self.note(&format!("{asked} is asked to {words:?}"));
        self.changing.borrow_mut().push(id);
        self.requests.set(self.requests.get() + 1);
        let result = depfast::ValueEvent::new(&self.env, None);
        let (this, answered, text) = (Rc::clone(self), result.clone(), words.join(" "));
        self.env.spawn(async move {
            let words = Vec::from_iter(["DF.MEMBER"].into_iter().chain(text.split(' ')));
            let reply = ask(&stream, &words).await;
            this.note(&format!("{asked} answers {text} with {reply:?}"));
            let mut changing = this.changing.borrow_mut();
            let position = changing.iter().position(|other| *other == id).unwrap();
            changing.remove(position);
            let is_done = reply.as_deref() == Some("OK");
            if is_done {
                this.env.mark("completed changes");
            }
            answered.set(Some(is_done));
        });
        self.maybe_interrupt();
        let patience = self.usual.timeout / 64..self.usual.timeout * 4;
        let short = any_magnitude(&mut self.rng(), patience.clone());
        let patience = pick(&mut self.rng(), &[short, patience.end, patience.end]);
        let answer = result.wait("change", Option::is_some);
        self.env.within("patience", patience, answer).await;
        result.get()
    }

    async fn send_stray_command(self: &Rc<Self>) -> Option<()> {
        let (machine, id) = (self.any_machine(), self.any_machine());
        let kind = self.rng().below(0..4);
        match kind {
            0 => self.add(id, machine).await,
            1 => self.add(self.last_command(machine)?.id, machine).await,
            2 => self.remove(id).await,
            _ => {
                let stream = self.connect(self.addressee()?)?;
                self.ask(&stream, &["DF.TRANSFER", &id.0.to_string()]).await;
                Some(())
            }
        }
    }

    /// Restarts a replica on its disk, or a founder that has never run, with another list of members, ID or flag.
    pub(super) fn restart_otherwise(&self, machine: NodeId) {
        let mut line = (self.last_command(machine)).unwrap_or_else(|| self.founder(machine));
        let kind = self.rng().below(0..5);
        match kind {
            0 => line.members.clear(),
            1 => line.members.clone_from(&self.members.borrow()),
            2 => line
                .members
                .extend(machines().take(5).map(|id| (id, at(id)))),
            3 => line.id = self.any_id(),
            _ => {}
        }
        line.members.insert(line.id, at(machine));
        line.is_newcomer ^= self.chance(0.5);
        self.start(machine, &line);
    }

    /// Restarts some replicas one after the other with another setting, and the leader last or not at all.
    async fn change_settings(self: &Rc<Self>) {
        let (settings, share) = (self.any_settings(), self.any([0.3, 1.0, 1.0]).unwrap());
        let leader = self.history.leader.get();
        let followers = machines().filter(|machine| Some(*machine) != leader);
        for machine in followers.chain(leader.filter(|_| self.chance(0.3))) {
            if let Some(line) = self.last_command(machine).filter(|_| self.chance(share)) {
                self.start(machine, &CommandLine { settings, ..line });
                let pause = Duration::from_millis(1)..self.usual.timeout / 2;
                let pause = any_magnitude(&mut self.rng(), pause);
                self.sleep(pause).await;
                if settings.durability == Durability::Memory {
                    break;
                }
            }
        }
        self.pause().await;
        self.inject_fault();
    }
}
