//! The invariants that must hold at every moment, whatever goes wrong (Raft paper, figure 3).
//!
//! Each log entry is compared with all entries ever observed on any replica. An entry is checked once per replica, and
//! everything is checked again at the end of a run.

use std::collections::btree_map::Entry as Place;
use std::collections::{BTreeMap, BTreeSet};

use depfast_raft::{LogIndex, Raft, ReplicaId, Term};
use kv::{Replica, ReplicaRole};
use testkit::sim::value_of;

use super::cluster::Cluster;
use super::groups::{Group, Groups};

/// The checksum of an entry, if any replica had it in memory. Keeping only checksums saves memory.
type Content = Option<u32>;

/// The observations so far, against which new state is checked.
#[derive(Default)]
pub(crate) struct Invariants {
    leaders: BTreeMap<Term, ReplicaId>,
    /// Every entry of any log by index and term, with the term of the entry before it.
    entries: BTreeMap<(LogIndex, Term), (Term, Content)>,
    /// Every committed entry, with the term in which it was seen to be committed.
    committed: BTreeMap<LogIndex, (Term, Term)>,
    /// The digest of the state machine after each entry.
    states: BTreeMap<LogIndex, u64>,
    /// The value that each entry writes.
    values: BTreeMap<(LogIndex, Term), u64>,
    pub(crate) groups: Groups,
    seen: BTreeMap<ReplicaId, Seen>,
    installed: u64,
}

/// How far a replica has been checked.
#[derive(Default)]
struct Seen {
    end: (LogIndex, Term),
    commit: LogIndex,
    applied: Option<u64>,
    installed: u64,
    /// The term and the committed index up to which leader completeness has been checked.
    complete: (Term, LogIndex),
}

impl Invariants {
    /// Checks the new state of all running replicas.
    pub(crate) fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        cluster.check_each(|id, raft| self.check_leader(id, raft))?;
        cluster.check_each(|id, raft| self.check_replica(id, raft))
    }

    /// Checks the new state of one replica.
    pub(crate) fn check_replica(&mut self, id: ReplicaId, raft: &Raft) -> Result<(), String> {
        self.check_leader(id, raft)?;
        self.check_log(id, raft)?;
        self.check_committed(id, raft)?;
        self.groups.check(id, raft)?;
        let seen = self.seen.entry(id).or_default();
        self.installed += raft.installed().saturating_sub(seen.installed);
        seen.installed = raft.installed();
        let applied = raft.status().applied;
        if seen.applied.replace(applied) != Some(applied) {
            self.check_state(id, raft)?;
        }
        self.check_complete(id, raft)
    }

    /// Makes the next check of a restarted replica start from the beginning.
    pub(crate) fn forget(&mut self, id: ReplicaId) {
        self.seen.remove(&id);
    }

    /// The members that a committed entry has left in force.
    pub(crate) fn committed_group(&self, index: LogIndex) -> Option<&Group> {
        self.groups.after((index, self.committed.get(&index)?.0))
    }

    /// The latest term that has had a leader.
    pub(crate) fn latest_term(&self) -> Option<Term> {
        self.leaders.keys().next_back().copied()
    }

    /// Checks the whole state of all running replicas.
    pub(crate) fn check_all(&mut self, cluster: &Cluster) -> Result<(), String> {
        for seen in self.seen.values_mut() {
            *seen = Seen {
                installed: seen.installed,
                ..Seen::default()
            };
        }
        self.check(cluster)
    }

    /// Election safety: all agree on the one leader of a term.
    fn check_leader(&mut self, id: ReplicaId, raft: &Raft) -> Result<(), String> {
        let status = raft.status();
        let Some(leader) = (status.role == ReplicaRole::Leader)
            .then_some(id)
            .or(status.leader)
        else {
            return Ok(());
        };
        let known = *self.leaders.entry(Term(status.term)).or_insert(leader);
        if known != leader {
            return Err(format!(
                "election safety: {known} and {leader} both lead term {}",
                status.term
            ));
        }
        Ok(())
    }

    /// Log matching: entries with the same index and term are identical on all replicas, and so are all entries before
    /// them.
    fn check_log(&mut self, id: ReplicaId, raft: &Raft) -> Result<(), String> {
        let seen = self.seen.entry(id).or_default();
        let mut after = seen.end.0;
        let mut still_there = after == LogIndex::ZERO;
        raft.inspect_log(after.previous(), |index, term, _| {
            still_there |= (index, term) == seen.end;
        });
        if !still_there {
            // A leader has replaced the end of the log, or a snapshot has replaced all of it.
            after = LogIndex::ZERO;
        }
        let (mut previous, mut violation) = (None, None);
        if after > LogIndex::ZERO {
            previous = Some(seen.end);
        }
        let (entries, values) = (&mut self.entries, &mut self.values);
        raft.inspect_log(after, |index, term, bytes| {
            let content = bytes.map(crc32fast::hash);
            if let Some(value) = bytes.and_then(value_of) {
                values.insert((index, term), value);
            }
            let before = match previous {
                Some((at, term)) if index.previous() == at => term,
                // The first entry after a snapshot.
                Some(_) | None if index > LogIndex(1) => {
                    let Some((before, _)) = self.committed.get(&index.previous()) else {
                        previous = Some((index, term));
                        return;
                    };
                    *before
                }
                Some(_) | None => Term(0),
            };
            previous = Some((index, term));
            if let Some(bytes) = bytes {
                self.groups.add((index, term), before, bytes);
            }
            match entries.entry((index, term)) {
                Place::Vacant(place) => {
                    place.insert((before, content));
                }
                Place::Occupied(mut place) => {
                    let (known_before, known) = place.get_mut();
                    let other = known
                        .zip(content)
                        .is_some_and(|(known, other)| known != other);
                    if *known_before != before || other {
                        violation.get_or_insert(index);
                    }
                    *known = known.or(content);
                }
            }
        });
        if let Some(index) = violation {
            return Err(format!(
                "log matching: {id} has another {index} of the same term than somebody else"
            ));
        }
        if let Some(end) = previous {
            self.seen.entry(id).or_default().end = end;
        }
        Ok(())
    }

    /// State machine safety: no two replicas commit different entries at the same index.
    fn check_committed(&mut self, id: ReplicaId, raft: &Raft) -> Result<(), String> {
        let status = raft.status();
        if status.commit > status.last {
            return Err(format!(
                "{id} has committed up to #{} but holds only {}",
                status.commit, status.last
            ));
        }
        let seen = self.seen.entry(id).or_default();
        let commit = LogIndex(status.commit);
        let mut violation = None;
        let committed = &mut self.committed;
        raft.inspect_log(seen.commit.min(commit), |index, term, _| {
            if index > commit {
                return;
            }
            let known = *committed.entry(index).or_insert((term, Term(status.term)));
            if known.0 != term {
                violation.get_or_insert(index);
            }
        });
        // A replica that restarts learns again what is committed.
        seen.commit = commit;
        violation.map_or(Ok(()), |index| {
            Err(format!(
                "state machine safety: {id} commits something else at {index}"
            ))
        })
    }

    /// State machine safety: replicas that have applied the same entries have the same store.
    fn check_state(&mut self, id: ReplicaId, raft: &Raft) -> Result<(), String> {
        let applied = LogIndex(raft.status().applied);
        let digest = raft.inspect_store(kv::Store::digest);
        let known = *self.states.entry(applied).or_insert(digest);
        if known == digest {
            Ok(())
        } else {
            Err(format!(
                "state machine safety: {id}'s store differs from another's after {applied}"
            ))
        }
    }

    /// Leader completeness: a leader holds everything that was committed in earlier terms.
    fn check_complete(&mut self, id: ReplicaId, raft: &Raft) -> Result<(), String> {
        let status = raft.status();
        let term = Term(status.term);
        if status.role != ReplicaRole::Leader {
            return Ok(());
        }
        let seen = self.seen.entry(id).or_default();
        let after = if seen.complete.0 == term {
            seen.complete.1
        } else {
            LogIndex::ZERO
        };
        let mut held = BTreeMap::new();
        let mut first = LogIndex(u64::MAX);
        raft.inspect_log(after, |index, term, _| {
            first = first.min(index);
            held.insert(index, term);
        });
        for (index, (entry_term, committed_in)) in self.committed.range(after.next()..) {
            // Entries that a snapshot covers are checked through the store.
            let covered = *index < first && *index <= LogIndex(status.commit);
            if *committed_in < term && !covered && held.get(index) != Some(entry_term) {
                return Err(format!(
                    "leader completeness: {id}, leader of {term}, lacks {index} committed in {committed_in}"
                ));
            }
            seen.complete = (term, *index);
        }
        Ok(())
    }

    /// Every acknowledged value must be in the committed log; entries that were never seen in memory may hold any
    /// value.
    pub(crate) fn check_kept(&self, acknowledged: &BTreeSet<u64>) -> Result<(), String> {
        let (mut kept, mut unseen) = (BTreeSet::new(), 0);
        let mut end = LogIndex::ZERO;
        for (index, (term, _)) in &self.committed {
            // Some entries were appended and compacted between two checks.
            unseen += usize::try_from(index.0 - end.0 - 1).unwrap();
            end = *index;
            match self.entries.get(&(*index, *term)) {
                Some((_, Some(_))) => kept.extend(self.values.get(&(*index, *term))),
                _ => unseen += 1,
            }
        }
        let lost: Vec<_> = acknowledged.difference(&kept).collect();
        if lost.len() > unseen {
            Err(format!("acknowledged writes are lost: {lost:?}"))
        } else {
            Ok(())
        }
    }

    /// No write that was refused is committed.
    pub(crate) fn check_refusals(&self, written: &BTreeSet<u64>) -> Result<(), String> {
        let mut values = self
            .committed
            .iter()
            .filter_map(|(index, (term, _))| self.values.get(&(*index, *term)));
        values
            .find(|value| !written.contains(value))
            .map_or(Ok(()), |value| {
                Err(format!(
                    "the write of {value} was refused, but is committed"
                ))
            })
    }

    pub(crate) fn committed(&self) -> usize {
        self.committed.len()
    }

    /// Returns the number of snapshot installations that were observed.
    pub(crate) fn installed(&self) -> u64 {
        self.installed
    }

    /// How many terms have had a leader.
    pub(crate) fn leaders(&self) -> usize {
        self.leaders.len()
    }
}
