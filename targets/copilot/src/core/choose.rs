//! The rule by which a recovery (fast takeover) chooses the value of an entry.

use super::entry::{Choice, Vote};
use super::types::{Ballot, Quorums, ReplicaId};
use super::validate::Doubt;

/// A replica's reply to the Prepare request of a recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct PrepareReport {
    /// The choice that the replica accepted last, with its ballot.
    pub accepted: Option<(Ballot, Choice)>,
    /// The replica's vote on the pilot's proposal.
    pub vote: Option<Vote>,
}

/// Returns a safe choice, given the reports of at least a majority, none of which knows a decision. The recovering
/// replica reports too.
///
/// A pilot that reports has not committed its proposal on the fast path and, having promised, no longer can. Without
/// its report, the proposal may have been committed if its voters and those who do not report are a fast quorum. With a
/// fast quorum of `2f`, its voters and its pilot are then `f + 1` replicas that refuse whatever is incompatible, so that it
/// is safe to choose it even if it was not committed. With a smaller one, the choice is safe only if there is no [`doubt`].
///
/// A [placeholder](Vote::placeholder) is not a vote, and is passed over.
pub fn choose(quorums: Quorums, reports: &[(ReplicaId, PrepareReport)]) -> Choice {
    choose_from_votes(quorums, reports, |vote| !vote.is_placeholder()).0
}

/// Returns the proposal that must be validated, if [`choose`] selects one whose voters are not a majority even with its
/// pilot.
pub fn doubt(quorums: Quorums, reports: &[(ReplicaId, PrepareReport)]) -> Option<Doubt> {
    let (proposal, is_doubtful) =
        choose_from_votes(quorums, reports, |vote| !vote.is_placeholder());
    let proposer = proposal.value.as_ref()?.origin.pilot;
    is_doubtful.then(|| Doubt {
        proposal,
        known_voters: reports
            .iter()
            .map(|(id, _)| *id)
            .chain([proposer])
            .collect(),
    })
}

/// Returns the choice that [`Mutation::CountPlaceholders`](crate::Mutation::CountPlaceholders) makes.
#[cfg(feature = "mutations")]
pub fn choose_counting_placeholders(
    quorums: Quorums,
    reports: &[(ReplicaId, PrepareReport)],
) -> Choice {
    choose_from_votes(quorums, reports, |_| true).0
}

/// Returns the choice, and whether it is doubtful.
fn choose_from_votes(
    quorums: Quorums,
    reports: &[(ReplicaId, PrepareReport)],
    counts: fn(&&Vote) -> bool,
) -> (Choice, bool) {
    // A proposal of a later view shows that nothing older can have been committed at its index.
    let votes = reports
        .iter()
        .filter_map(|(_, report)| report.vote.as_ref());
    let latest = votes.filter(counts).map(|vote| vote.value.origin).max();
    let accepted = reports
        .iter()
        .filter_map(|(_, report)| report.accepted.as_ref())
        .filter(|(ballot, _)| latest.is_none_or(|view| *ballot >= Ballot::initial(view)))
        .max_by_key(|(ballot, _)| *ballot);
    if let Some((_, choice)) = accepted {
        return (choice.clone(), false);
    }
    let Some(view) = latest else {
        return (Choice::NOOP, false);
    };
    let agreeing: Vec<_> = reports
        .iter()
        .filter_map(|(member, report)| Some((*member, report.vote.as_ref()?)))
        .filter(|(_, vote)| vote.value.origin == view && vote.is_ok())
        .collect();
    let Some((_, vote)) = agreeing.first() else {
        return (Choice::NOOP, false);
    };
    let proposer_reports = reports.iter().any(|(member, _)| *member == view.pilot);
    let needed = if proposer_reports {
        quorums.majority()
    } else {
        // The replicas that do not report, the pilot among them, may all have agreed.
        quorums.fast() - (quorums.members - reports.len())
    };
    if agreeing.len() >= needed {
        (vote.proposal(), agreeing.len() < quorums.faults())
    } else {
        (Choice::NOOP, false)
    }
}

#[cfg(test)]
mod tests {
    use super::super::entry::Value;
    use super::super::types::{FastQuorum, Index, View};
    use super::*;
    use crate::batch::Batch;

    /// Returns an empty report, an agreeing and a disagreeing vote, a placeholder, and an earlier and a later
    /// acceptance.
    fn kinds_of_reports() -> [PrepareReport; 6] {
        let view = View {
            number: 0,
            pilot: ReplicaId(0),
            start: Index(1),
        };
        let value = Value {
            origin: view,
            batch: Batch::empty(),
        };
        let vote = |dep| Vote {
            value: value.clone(),
            proposed: Index(0),
            dep,
        };
        let accepted = |round, choice: Choice| {
            let initial = Ballot::initial(view);
            Some((Ballot { round, ..initial }, choice))
        };
        let regular = Choice {
            dep: Index(1),
            ..vote(Index(0)).proposal()
        };
        let of = |vote, accepted| PrepareReport { accepted, vote };
        [
            PrepareReport::default(),
            of(Some(vote(Index(0))), None),
            of(Some(vote(Index(1))), None),
            of(Some(Vote::placeholder(ReplicaId(2))), None),
            of(Some(vote(Index(1))), accepted(0, regular)),
            of(None, accepted(1, Choice::NOOP)),
        ]
    }

    #[test]
    fn a_placeholder_of_any_replica_counts_as_no_vote() {
        let quorums = Quorums::new(3);
        for other in kinds_of_reports() {
            let with = |vote| {
                let report = PrepareReport {
                    accepted: None,
                    vote,
                };
                choose(
                    quorums,
                    &[(ReplicaId(1), other.clone()), (ReplicaId(2), report)],
                )
            };
            for id in (0..3).map(ReplicaId) {
                assert_eq!(with(Some(Vote::placeholder(id))), with(None), "{other:?}");
            }
        }
    }

    #[test]
    fn a_choice_from_more_reports_also_follows_from_a_majority() {
        let kinds = kinds_of_reports();
        let three_of_five = Quorums {
            members: 5,
            fast_quorum: FastQuorum::Majority,
        };
        for quorums in [Quorums::new(3), Quorums::new(5), three_of_five] {
            let members = quorums.members;
            let sets = || 1_u32..1 << members;
            let size = |set: &u32| set.count_ones() as usize;
            let is_majority = |set: &u32| size(set) == quorums.majority();
            let majorities: Vec<u32> = sets().filter(is_majority).collect();
            for number in 0..kinds.len().pow(members as u32) {
                let report = |id: u32| {
                    let kind = number / kinds.len().pow(id) % kinds.len();
                    (ReplicaId(id), kinds[kind].clone())
                };
                let all: Vec<_> = (0..members as u32).map(report).collect();
                let chosen = |set: u32| {
                    let those = all.iter().filter(|(id, _)| set & 1 << id.0 != 0);
                    let those = Vec::from_iter(those.cloned());
                    doubt(quorums, &those)
                        .is_none()
                        .then(|| choose(quorums, &those))
                };
                for set in sets().filter(|set| size(set) > quorums.majority()) {
                    let choice = chosen(set).expect("more than a majority leaves no doubt");
                    let mut within = majorities.iter().filter(|part| *part & set == **part);
                    assert!(
                        within
                            .any(|part| chosen(*part).is_some_and(|other| other.is_same(&choice))),
                        "{choice:?} from {set:b} of {all:?}"
                    );
                }
            }
        }
    }
}
