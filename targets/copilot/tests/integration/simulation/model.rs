//! A model of an acceptor, which follows the records on a replica's disk and judges each of them.
//!
//! It shares only data types with the replica, so a mistake in a rule is not made on both sides.

use std::collections::BTreeMap;

use depfast_copilot::ReplicaId;
use depfast_copilot::core::{
    Acceptor, Ballot, BriefChoice, Choice, Commit, Entry, Index, PerPilot, PilotRole,
    PrepareReport, Record, View, ViewState, Vote,
};

use super::scene::{COPILOT, PILOT};

pub(crate) struct Model {
    pub(crate) id: ReplicaId,
    pub(crate) logs: PerPilot<ModelLog>,
}

pub(crate) struct ModelLog {
    pub(crate) views: ViewState,
    /// The checkpoint covers the entries up to here.
    base: Index,
    /// Of the entries that the checkpoint covers, only decided ones remain.
    entries: BTreeMap<Index, Entry>,
    /// The report that the replica had to make with each promise.
    pub(crate) reports: BTreeMap<(Index, Ballot), PrepareReport>,
    /// The lowest start index that the replica could name when it promised each view.
    pub(crate) least_starts: BTreeMap<(u64, ReplicaId), Index>,
    /// The view with which the file begins, and how far the log was known when each view since then ended.
    first_view: View,
    ended: BTreeMap<View, Index>,
}

impl ModelLog {
    fn new(views: ViewState, base: Index) -> Self {
        Self {
            views,
            base,
            entries: BTreeMap::new(),
            reports: BTreeMap::new(),
            least_starts: BTreeMap::new(),
            first_view: views.current,
            ended: BTreeMap::new(),
        }
    }

    fn is_in(&self, view: View) -> bool {
        self.views.current == view && self.views.promised <= view.name()
    }

    fn known(&self) -> Index {
        let last = self.entries.iter().rfind(|(_, entry)| entry.is_known());
        last.map_or(self.base, |(index, _)| self.base.max(*index))
    }

    pub(crate) fn is_decided(&self, index: Index) -> bool {
        index <= self.base
            || self
                .entries
                .get(&index)
                .is_some_and(|entry| entry.commit.is_some())
    }

    /// Whether an answer about an entry in `view` is on the disk, unless a checkpoint or a later view has outdated it.
    pub(crate) fn holds(
        &self,
        index: Index,
        view: View,
        fits: impl FnOnce(&Entry) -> bool,
    ) -> bool {
        let current = self.views.current;
        index <= self.base
            || current > view
            || (current == view && self.entries.get(&index).is_some_and(fits))
    }

    /// Whether the replica can have known the log up to `index` while it took part in `view`.
    pub(crate) fn has_seen(&self, view: View, index: Index) -> bool {
        match self.ended.get(&view) {
            Some(known) => index <= *known,
            None if self.is_in(view) => index <= self.known(),
            None => view <= self.first_view,
        }
    }

    /// Checks an attempt at an entry, and returns the entry as it was before.
    fn admit(&self, id: ReplicaId, index: Index, ballot: Ballot) -> Option<&Entry> {
        let entry = self.entries.get(&index);
        assert!(
            self.is_in(ballot.view),
            "promise: {id} takes part in {ballot} despite {:?}",
            self.views
        );
        assert!(
            !self.is_decided(index),
            "{id} takes part in {ballot} at {index}, which it knows to be decided"
        );
        assert!(
            entry.and_then(|entry| entry.promised) <= Some(ballot),
            "promise: {id} takes part in {ballot} at {index} despite {entry:?}"
        );
        entry
    }

    fn end_view(&mut self) {
        if self.is_in(self.views.current) {
            self.ended.insert(self.views.current, self.known());
        }
    }
}

impl Model {
    pub(crate) fn new(id: ReplicaId) -> Self {
        let first = |role| ViewState::first([PILOT, COPILOT][role as usize]);
        Self {
            id,
            logs: PerPilot::new(|role| ModelLog::new(first(role), Index::ZERO)),
        }
    }

    pub(crate) fn restore(&mut self, views: &PerPilot<ViewState>, executed: &PerPilot<Index>) {
        self.logs = PerPilot::new(|role| ModelLog::new(views[role], executed[role]));
    }

    /// Puts its batch into a brief record. The file must hold that batch already.
    pub(crate) fn complete(&self, record: Record) -> Record {
        let choice = |role: PilotRole, index: Index, BriefChoice { origin, dep }| {
            let Entry { vote, accepted, .. } = self.logs[role]
                .entries
                .get(&index)
                .cloned()
                .unwrap_or_default();
            let mut held = (vote.map(|vote| vote.value).into_iter())
                .chain(accepted.and_then(|(_, choice)| choice.value));
            let value = held.find(|value| value.origin == origin);
            assert!(
                value.is_some(),
                "durability: the file of {} lacks the batch of {record:?}",
                self.id
            );
            Choice { value, dep }
        };
        match record {
            Record::BrieflyAccepted(role, index, ballot, brief) => {
                Record::Accepted(role, index, ballot, choice(role, index, brief))
            }
            Record::BrieflyCommitted(role, index, brief, dep_seen) => {
                let choice = choice(role, index, brief);
                Record::Committed(role, index, Commit { choice, dep_seen })
            }
            whole => whole,
        }
    }

    /// Checks that the replica may make this change now, and notes what it must answer.
    pub(crate) fn check(&mut self, record: &Record) {
        let id = self.id;
        match *record {
            Record::Voted(role, index, ref vote) => self.check_vote(role, index, vote),
            Record::Accepted(role, index, ballot, _) => {
                self.logs[role].admit(id, index, ballot);
            }
            Record::Promised(role, index, ballot) => {
                let log = &mut self.logs[role];
                let Entry { accepted, vote, .. } =
                    log.admit(id, index, ballot).cloned().unwrap_or_default();
                log.reports
                    .insert((index, ballot), PrepareReport { accepted, vote });
            }
            Record::ViewPromised(role, number, pilot) => {
                let log = &mut self.logs[role];
                assert!(
                    (number, pilot) > log.views.promised,
                    "promise: {id} goes back from {:?}",
                    log.views
                );
                log.least_starts.insert(
                    (number, pilot),
                    log.known().next().max(log.views.current.start),
                );
            }
            Record::ViewEntered(role, view) => {
                let views = self.logs[role].views;
                assert!(
                    view.name() >= views.promised,
                    "promise: {id} enters {view} despite {views:?}"
                );
            }
            Record::Fenced(role, index, _) => {
                assert!(
                    !self.logs[role].is_decided(index),
                    "{id} validates the decided {role} {index}"
                );
            }
            Record::Committed(..) | Record::ProposedUpTo(..) => {}
            Record::BrieflyAccepted(..) | Record::BrieflyCommitted(..) => {
                unreachable!("it was completed")
            }
        }
    }

    /// A replica votes once, and its dependency covers every entry of the other log that may not depend on this one.
    fn check_vote(&self, role: PilotRole, index: Index, vote: &Vote) {
        let (id, log) = (self.id, &self.logs[role]);
        if vote.is_placeholder() {
            return assert!(
                vote.dep == Index::ZERO && index > log.known(),
                "{id} puts {vote:?} at {role} {index}"
            );
        }
        let earlier = log
            .admit(id, index, vote.ballot())
            .and_then(|entry| entry.vote.as_ref());
        assert!(
            earlier.is_none_or(|earlier| earlier.value.origin != vote.value.origin),
            "{id} votes twice on {role} {index}"
        );
        assert!(
            vote.dep >= vote.proposed,
            "{id} lowers the dependency of {role} {index}"
        );
        for (other, entry) in self.logs[role.other()].entries.range(vote.dep.next()..) {
            assert!(
                !may_precede(entry, index),
                "conflict: {id} lets {role} {index} depend on {}, although {other} is {entry:?}",
                vote.dep
            );
        }
    }

    pub(crate) fn apply(&mut self, record: Record) {
        match record {
            Record::Voted(role, index, vote) => self.entry(role, index).vote = Some(vote),
            Record::Accepted(role, index, ballot, choice) => {
                let entry = self.entry(role, index);
                (entry.promised, entry.accepted) = (Some(ballot), Some((ballot, choice)));
            }
            Record::Promised(role, index, ballot) => {
                self.entry(role, index).promised = Some(ballot);
            }
            Record::Committed(role, index, commit) => self.entry(role, index).commit = Some(commit),
            Record::Fenced(role, index, dep) => self.entry(role, index).fence = Some(dep),
            Record::ProposedUpTo(..) => {}
            Record::BrieflyAccepted(..) | Record::BrieflyCommitted(..) => {
                unreachable!("it was completed")
            }
            Record::ViewPromised(role, number, pilot) => {
                self.logs[role].end_view();
                self.logs[role].views.promised = (number, pilot);
            }
            Record::ViewEntered(role, view) => {
                let log = &mut self.logs[role];
                log.end_view();
                log.views = ViewState {
                    current: view,
                    promised: view.name(),
                };
                log.entries
                    .retain(|index, entry| *index < view.start || entry.commit.is_some());
            }
        }
    }

    fn entry(&mut self, role: PilotRole, index: Index) -> &mut Entry {
        self.logs[role].entries.entry(index).or_default()
    }

    /// Takes over from the model of the file that a compaction has replaced. The new file must have lost nothing.
    pub(crate) fn succeed(&mut self, mut old: Self) {
        let id = self.id;
        for role in PilotRole::BOTH {
            let (log, old) = (&mut self.logs[role], &mut old.logs[role]);
            assert!(
                log.views.promised >= old.views.promised && log.views.current >= old.views.current,
                "durability: a compaction of {id} loses {:?}",
                old.views
            );
            for (index, was) in old.entries.split_off(&log.base.next()) {
                let is_kept = |now: &Entry| {
                    ballots(now)
                        .iter()
                        .zip(ballots(&was))
                        .all(|(now, was)| *now >= was)
                };
                assert!(
                    log.is_decided(index)
                        || (was.commit.is_none() && log.holds(index, old.views.current, is_kept)),
                    "durability: a compaction of {id} loses {role} {index}: {was:?}"
                );
            }
            old.entries.retain(|_, entry| entry.commit.is_some());
            log.entries.append(&mut old.entries);
            log.reports.append(&mut old.reports);
            log.least_starts.append(&mut old.least_starts);
        }
    }

    /// A replica that has flushed all its records has the state that they lead to, also after a restart.
    pub(crate) fn compare(&self, core: &Acceptor) {
        let (id, nothing) = (self.id, Entry::default());
        for role in PilotRole::BOTH {
            let (log, real) = (&self.logs[role], core.log(role));
            assert!(
                log.views == *core.view_state(role),
                "durability: {id} has {:?}, but its disk has {:?}",
                core.view_state(role),
                log.views
            );
            assert!(
                log.is_decided(real.executed()) && real.base() <= real.executed(),
                "durability: {id} has passed {role} {}, which is undecided on its disk",
                real.executed()
            );
            let last = log.entries.keys().next_back().copied().unwrap_or_default();
            for index in real.executed().until(last.max(real.last())) {
                let [held, flushed] = [real.get(index), log.entries.get(&index)]
                    .map(|entry| entry.unwrap_or(&nothing));
                assert!(
                    held == flushed,
                    "durability: {id} has {held:?} at {role} {index}, but its disk has {flushed:?}"
                );
            }
            assert!(
                core.first_free(role) >= log.known().next().max(log.views.current.start),
                "{id} would let a view of the {role} begin at {}",
                core.first_free(role)
            );
        }
    }
}

fn ballots(entry: &Entry) -> [Option<Ballot>; 3] {
    [
        entry.promised,
        entry.accepted.as_ref().map(|accepted| accepted.0),
        entry.vote.as_ref().map(Vote::ballot),
    ]
}

/// Whether the replica has supported commands at an entry that do not depend on `index` of the other log.
fn may_precede(entry: &Entry, index: Index) -> bool {
    let misses = |choice: &Choice| choice.value.is_some() && choice.dep < index;
    match &entry.commit {
        Some(commit) => misses(&commit.choice),
        None => {
            entry.vote.iter().any(|vote| vote.dep < index)
                || entry.fence.is_some_and(|dep| dep < index)
                || entry.accepted.iter().any(|(_, choice)| misses(choice))
        }
    }
}
