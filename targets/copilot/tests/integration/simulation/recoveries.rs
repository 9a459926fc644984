//! I4: every future recovery would choose the decided value, even if all replicas that know the decision are down.
//!
//! A wrong recovery needs a further coincidence before anybody carries it out. This check does not wait for that.

use depfast_copilot::core::{
    Acceptor, Choice, Index, PilotRole, PrepareReport, Resolution, choose,
    choose_counting_placeholders, doubt,
};
use depfast_copilot::{Mutation, ReplicaId};

use super::entries::Replicas;
use super::order::Decisions;

/// Tries the recovery of each decided entry with every majority that does not know the decision. Returns how many entries
/// had such a majority.
pub(crate) fn check(
    decisions: &Decisions,
    replicas: &Replicas,
    mutation: Option<Mutation>,
) -> Result<u64, String> {
    let Some((_, any)) = replicas.first() else {
        return Ok(0);
    };
    let quorums = any.inspect(|core, _| core.quorums());
    // The check asks what these replicas would choose.
    let choose = match mutation {
        Some(Mutation::CountPlaceholders) => choose_counting_placeholders,
        _ => choose,
    };
    let mut tried = 0;
    for role in PilotRole::BOTH {
        let Some(known_to_enough) = known_to_every_majority(replicas, role, quorums.majority())
        else {
            continue;
        };
        for (index, decided) in decisions[role].range(known_to_enough.next()..) {
            let all = reports(replicas, role, *index);
            tried += u64::from(all.len() >= quorums.majority());
            for reports in subsets(&all, quorums.majority()) {
                let mut chosen: Choice = choose(quorums, &reports);
                if let Some(doubt) = doubt(quorums, &reports) {
                    let inspect =
                        |id: ReplicaId| &replicas.iter().find(|replica| replica.0 == id).unwrap().1;
                    let conflicts = |id| {
                        inspect(id).inspect(|core, _| core.conflicts(role, *index, chosen.dep))
                    };
                    let answers = Vec::from_iter(all.iter().map(|(id, _)| (*id, conflicts(*id))));
                    let resolution = inspect(reports[0].0)
                        .inspect(|core, _| core.resolve(role, *index, &doubt, &answers));
                    if let Resolution::Chosen(choice) = resolution {
                        chosen = choice;
                    }
                }
                if !chosen.is_same(decided) {
                    return Err(format!(
                        "recovery: {role} {index} was decided as {decided:?}, but {reports:?} lead to {chosen:?}"
                    ));
                }
            }
        }
    }
    Ok(tried)
}

/// Returns the index up to which every majority of these replicas has a member that knows all decisions, or `None` if
/// they are fewer than a majority.
fn known_to_every_majority(replicas: &Replicas, role: PilotRole, majority: usize) -> Option<Index> {
    let committed = |core: &Acceptor| core.log(role).committed();
    let all = replicas.iter();
    let mut all: Vec<_> = all
        .map(|(_, replica)| replica.inspect(|core, _| committed(core)))
        .collect();
    all.sort_unstable();
    all.get(majority - 1).copied()
}

/// Returns the reports that a recovery would get from the replicas that do not know an entry's decision.
fn reports(replicas: &Replicas, role: PilotRole, index: Index) -> Vec<(ReplicaId, PrepareReport)> {
    let report = |core: &Acceptor| {
        if core.is_decided(role, index) {
            return None;
        }
        let entry = core.log(role).get(index).cloned().unwrap_or_default();
        Some(PrepareReport {
            accepted: entry.accepted,
            vote: entry.vote,
        })
    };
    let all = replicas.iter();
    all.filter_map(|(id, replica)| Some((*id, replica.inspect(|core, _| report(core))?)))
        .collect()
}

/// Returns the choice that a recovery must make from the reports of a majority, computed independently of the replica's
/// [`choose`]. A fast commit may lack `spare` votes.
pub(crate) fn safe_choice(
    members: usize,
    spare: usize,
    reports: &[(ReplicaId, PrepareReport)],
) -> Choice {
    let votes = reports
        .iter()
        .flat_map(|(_, report)| &report.vote)
        .filter(|vote| !vote.is_placeholder());
    let latest = votes.clone().max_by_key(|vote| vote.value.origin);
    let accepted = reports
        .iter()
        .flat_map(|(_, report)| &report.accepted)
        .max_by_key(|accepted| accepted.0);
    match (accepted, latest) {
        (Some((ballot, choice)), _)
            if latest.is_none_or(|vote| ballot.view >= vote.value.origin) =>
        {
            choice.clone()
        }
        (_, Some(vote)) => {
            let view = vote.value.origin;
            let agreeing = votes
                .filter(|vote| vote.value.origin == view && vote.dep == vote.proposed)
                .count();
            let has_pilot = reports.iter().any(|(id, _)| *id == view.pilot);
            let needed = if has_pilot {
                members / 2 + 1
            } else {
                reports.len() - spare
            };
            if agreeing >= needed {
                vote.proposal()
            } else {
                Choice::NOOP
            }
        }
        (_, None) => Choice::NOOP,
    }
}

pub(crate) fn subsets<T: Clone>(all: &[T], at_least: usize) -> impl Iterator<Item = Vec<T>> {
    let masks = (0..1u32 << all.len()).filter(move |mask| mask.count_ones() as usize >= at_least);
    masks.map(|mask| {
        let positions = (0..all.len()).filter(|position| mask >> position & 1 == 1);
        positions.map(|position| all[position].clone()).collect()
    })
}
