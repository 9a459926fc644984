//! The processes of members that ended during a trial, and whether the experiment allows that.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clusters::agent::wire::{ChildExit, ChildReport, ExitCause, LogLengths};
use faults::FaultSpec;
use faults::spec::Reaction;
use results::{EventKind, InvalidCause, TrialEvent};
use vocab::ids::{FaultName, NodeName};
use vocab::time::Monotonic;

use super::deploy::Deployment;
use super::objection::Objection;
use super::recorder::event;

/// A probe or a client may fail because of the exit of a member this long before its agent reports it.
pub(super) const REPORTED_WITHIN: Duration = Duration::from_millis(300);

/// How long after the load an allowed restart may finish. A longer time would suit slower supervisors, but every trial whose
/// server stays down waits for all of it.
pub(super) const RESTART_GRACE: Duration = Duration::from_secs(30);

/// A main process that ends this soon after its child merely passes that exit on, as a wrapper script does.
const PASSED_ON_WITHIN: Duration = Duration::from_secs(2);

/// The exit of a member's main process, or of one below it.
#[derive(Debug, Clone)]
pub(super) struct MemberExit {
    pub(super) node: NodeName,
    pub(super) at: Monotonic,
    pub(super) cause: Option<ExitCause>,
    /// `None` for the main process.
    pub(super) child: Option<ChildExit>,
    /// The lengths of the member's logs at the exit.
    pub(super) log_end: LogLengths,
    /// The exit as an objection to the numbers.
    pub(super) reason: String,
}

impl MemberExit {
    pub(super) fn of_child(node: &NodeName, child: ChildExit) -> MemberExit {
        let what = child.address.map_or("a process", |_| "the server");
        let cause = child
            .cause
            .map_or(String::new(), |cause| format!(", {cause}"));
        MemberExit {
            node: node.clone(),
            at: child.at,
            cause: child.cause,
            log_end: child.log_end,
            reason: format!(
                "{what} on {node} (`{}`, process {}{cause}) ended during the trial, while the program that had started it kept running",
                child.name, child.pid
            ),
            child: Some(child),
        }
    }

    /// Describes the cause of the exit, and names the process unless it is the main one.
    pub(super) fn describe(&self) -> String {
        let cause = self
            .cause
            .map_or("status unknown".to_owned(), |cause| cause.to_string());
        match &self.child {
            Some(child) => format!("`{}` ended: {cause}", child.name),
            None => cause,
        }
    }

    fn event(&self) -> (Monotonic, TrialEvent) {
        let kind = match self.cause {
            Some(ExitCause::OutOfMemory) => EventKind::OomKill,
            _ => EventKind::ProcessExited,
        };
        (
            self.at,
            event(kind)
                .on(self.node.clone())
                .with_detail(self.describe()),
        )
    }

    fn passes_on(&self, other: &MemberExit) -> bool {
        self.node == other.node
            && self.child.is_none()
            && other.child.is_some()
            && self.at.since(other.at) <= PASSED_ON_WITHIN
    }
}

impl From<MemberExit> for Objection {
    fn from(exit: MemberExit) -> Objection {
        Objection::new(InvalidCause::MemberEnded, exit.reason)
    }
}

/// The exits of a trial. Exits and injections may be reported in any order, so each question is answered from all of them.
#[derive(Default)]
pub(super) struct Exits {
    allowed_by: BTreeMap<FaultName, Vec<Reaction>>,
    /// When a fault that allows a reaction was first injected on a node.
    allowed_since: BTreeMap<(Reaction, NodeName), Monotonic>,
    main: BTreeMap<NodeName, MemberExit>,
    children: BTreeMap<NodeName, Vec<MemberExit>>,
    /// Whether a member has had a child whose crash would not have been seen.
    pub(super) has_blind_spot: bool,
}

impl Exits {
    pub(super) fn new(faults: &[FaultSpec]) -> Exits {
        let allowed = |fault: &FaultSpec| (fault.name.clone(), fault.allow.clone());
        Exits {
            allowed_by: faults.iter().map(allowed).collect(),
            ..Exits::default()
        }
    }

    pub(super) fn fault_injected(&mut self, fault: &FaultName, node: &NodeName, at: Monotonic) {
        for reaction in self.allowed_by.get(fault).into_iter().flatten() {
            self.allowed_since
                .entry((*reaction, node.clone()))
                .or_insert(at);
        }
    }

    /// Records the exits of main processes, and returns events for the new ones.
    pub(super) fn update_main(&mut self, deployment: &Deployment) -> Vec<(Monotonic, TrialEvent)> {
        let mut events = Vec::new();
        for member in &deployment.members {
            let node = member.node().name();
            if let Some(exit) = member
                .process
                .exit()
                .filter(|_| !self.main.contains_key(node))
            {
                let exit = MemberExit {
                    node: node.clone(),
                    at: exit.at,
                    cause: Some(exit.cause),
                    child: None,
                    log_end: exit.log_end,
                    reason: deployment.ended(member, exit).to_string(),
                };
                events.push(exit.event());
                self.main.insert(node.clone(), exit);
            }
        }
        events
    }

    /// Records an agent's report, and returns events for the new exits.
    pub(super) fn update_children(
        &mut self,
        node: &NodeName,
        report: ChildReport,
    ) -> Vec<(Monotonic, TrialEvent)> {
        let exits = self.children.entry(node.clone()).or_default();
        let known = exits.len();
        *exits = Vec::from_iter(
            report
                .exits
                .into_iter()
                .map(|child| MemberExit::of_child(node, child)),
        );
        self.has_blind_spot |= report.has_blind_spot;
        exits.iter().skip(known).map(MemberExit::event).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all().next().is_none()
    }

    /// The first exit of each member that the experiment does not allow, the earliest first.
    pub(super) fn unexpected(&self) -> Vec<MemberExit> {
        let (mut exits, mut nodes) = (self.with(None), BTreeSet::new());
        exits.retain(|exit| nodes.insert(exit.node.clone()));
        exits
    }

    /// The exits that count as this reaction, the earliest first.
    pub(super) fn allowed(&self, reaction: Reaction) -> Vec<MemberExit> {
        self.with(Some(reaction))
    }

    /// Returns whether this exit would have been allowed if another server had listened in its place.
    pub(super) fn lacks_restart(&self, exit: &MemberExit) -> bool {
        let mut restarted = exit.clone();
        if let Some(child) = &mut restarted.child {
            child.is_replaced = true;
        }
        self.reaction(exit).is_none() && self.reaction(&restarted).is_some()
    }

    /// Returns whether a restart could still excuse this member's first unexpected exit.
    pub(super) fn awaits_restart(&self, node: &NodeName) -> bool {
        self.unexpected()
            .iter()
            .any(|exit| exit.node == *node && self.lacks_restart(exit))
    }

    /// Returns whether this member has stopped, as its fault allows.
    pub(super) fn has_left(&self, node: &NodeName) -> bool {
        self.allowed(Reaction::Exit)
            .iter()
            .any(|exit| exit.node == *node)
    }

    /// Returns whether its fault allows this member to stop.
    pub(super) fn may_leave(&self, node: &NodeName) -> bool {
        self.allowed_since
            .contains_key(&(Reaction::Exit, node.clone()))
    }

    fn all(&self) -> impl Iterator<Item = &MemberExit> {
        self.main.values().chain(self.children.values().flatten())
    }

    fn with(&self, reaction: Option<Reaction>) -> Vec<MemberExit> {
        let mut exits: Vec<MemberExit> = Vec::new();
        for exit in self.all().filter(|exit| self.reaction(exit) == reaction) {
            match exits.iter_mut().find(|main| main.passes_on(exit)) {
                Some(main) => main.at = main.at.min(exit.at),
                None => exits.push(exit.clone()),
            }
        }
        exits.sort_by_key(|exit| exit.at);
        exits
    }

    fn reaction(&self, exit: &MemberExit) -> Option<Reaction> {
        if exit
            .cause
            .is_some_and(|cause| cause.is_crash() || cause.relays_crash())
        {
            return None;
        }
        let is_restart = exit.child.as_ref().is_some_and(|child| child.is_replaced);
        let mut allowed = self.allowed_since.iter();
        allowed.find_map(|((reaction, victim), since)| {
            let applies = match reaction {
                // After a failover, a supervisor may also restart the healthy members.
                Reaction::Restart => is_restart,
                Reaction::Exit => !is_restart && *victim == exit.node,
            };
            (applies && *since <= exit.at).then_some(*reaction)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allows_only_the_declared_reaction_after_the_injection() {
        use ExitCause::{Code, OutOfMemory, Signal};
        use Reaction::{Exit, Restart};
        for (allowed, node, at, cause, is_replaced, is_allowed) in [
            (Exit, "s1", 11, Code(61), false, true),
            (Exit, "s1", 9, Code(61), false, false),
            (Exit, "s2", 11, Code(61), false, false),
            (Exit, "s1", 11, Code(0), true, false),
            (Exit, "s1", 11, Code(139), false, false),
            (Exit, "s1", 11, OutOfMemory, false, false),
            (Restart, "s2", 11, Signal(9), true, true),
            (Restart, "s1", 11, Code(0), false, false),
            (Restart, "s1", 11, Signal(11), true, false),
        ] {
            let fault: FaultName = "slow".parse().unwrap();
            let mut exits = Exits::default();
            exits.allowed_by.insert(fault.clone(), vec![allowed]);
            let exit = ChildExit {
                pid: 7,
                name: "server".to_owned(),
                at: Monotonic::from_nanos(at),
                cause: Some(cause),
                address: None,
                is_replaced,
                log_start: [0; 2],
                log_end: [0; 2],
            };
            let report = ChildReport {
                is_watching: true,
                has_blind_spot: true,
                exits: vec![exit.clone()],
            };
            let node = node.parse().unwrap();
            let events = exits.update_children(&node, report.clone());
            assert!(events.len() == 1 && exits.has_blind_spot);
            assert_eq!(exits.update_children(&node, report), []);
            exits.fault_injected(&fault, &"s1".parse().unwrap(), Monotonic::from_nanos(10));
            assert_eq!(exits.unexpected().is_empty(), is_allowed, "{exit:?}");
            let lacks_restart = exits
                .unexpected()
                .iter()
                .any(|exit| exits.lacks_restart(exit));
            assert_eq!(lacks_restart, allowed == Restart && !is_replaced);
            assert_eq!(exits.awaits_restart(&node), lacks_restart);
            assert_eq!(exits.allowed(allowed).len(), usize::from(is_allowed));
        }
    }
}
