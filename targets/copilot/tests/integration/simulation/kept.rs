//! Checks that a replica remembers its answers about undecided entries, even across restarts.

use std::collections::BTreeMap;

use depfast_copilot::ReplicaId;
use depfast_copilot::core::{Acceptor, Ballot, Entry, Index, PilotRole, Vote};

/// The last observed state of each replica.
#[derive(Default)]
pub(crate) struct Kept(BTreeMap<(ReplicaId, PilotRole), LogAnswers>);

/// A replica's observed state for one log.
#[derive(Default)]
struct LogAnswers {
    /// Everything up to here is decided.
    committed: Index,
    /// The replica may have told others that it has seen the log up to here.
    known: Index,
    /// The replica's answers about the entries after the decided ones.
    entries: BTreeMap<Index, EntryAnswers>,
}

/// A replica's answers about one entry.
#[derive(Debug)]
struct EntryAnswers {
    ballots: [(&'static str, Option<Ballot>); 3],
    is_decided: bool,
}

impl EntryAnswers {
    fn of(entry: &Entry) -> Self {
        let accepted = entry.accepted.as_ref().map(|(ballot, _)| *ballot);
        let voted = entry.vote.as_ref().map(Vote::ballot);
        Self {
            ballots: [
                ("promise", entry.promised),
                ("acceptance", accepted),
                ("vote", voted),
            ],
            is_decided: entry.commit.is_some(),
        }
    }
}

impl Kept {
    /// Forgets what a member has said, because it was replaced.
    pub(crate) fn forget(&mut self, id: ReplicaId) {
        self.0.retain(|(member, _), _| *member != id);
    }

    /// I8: only a later view may discard an answer about an undecided entry, and a decision is never discarded.
    pub(crate) fn check(&mut self, id: ReplicaId, core: &Acceptor) -> Result<(), String> {
        for role in PilotRole::BOTH {
            let log = core.log(role);
            let view = core.view_state(role).current;
            let said = LogAnswers {
                committed: log.committed(),
                known: log.known(),
                entries: log
                    .committed()
                    .until(log.last())
                    .filter_map(|index| Some((index, EntryAnswers::of(log.get(index)?))))
                    .collect(),
            };
            let before = self.0.entry((id, role)).or_default();
            if before.committed > said.committed {
                return Err(format!("{id} forgot decisions after {}", said.committed));
            }
            // Only a view that the replica has entered may discard entries that it has seen, and no later view begins
            // before that view.
            if core.first_free(role) < before.known.next().min(view.start) {
                return Err(format!(
                    "{id} forgot that it has seen {role} {}",
                    before.known
                ));
            }
            let still_open = before.entries.range(said.committed.next()..);
            for (index, was) in still_open {
                let now = said.entries.get(index);
                if was.is_decided && !now.is_some_and(|now| now.is_decided) {
                    return Err(format!("{id} forgot its decision on {role} {index}"));
                }
                for (place, (what, ballot)) in was.ballots.iter().enumerate() {
                    let is_over = ballot.is_none_or(|ballot| ballot.view.name() < view.name());
                    let is_kept = now.is_some_and(|now| now.ballots[place].1 >= *ballot);
                    if !is_over && !is_kept {
                        return Err(format!(
                            "{id} forgot its {what} at {role} {index}: {was:?}, then {now:?}"
                        ));
                    }
                }
            }
            *before = said;
        }
        Ok(())
    }
}
