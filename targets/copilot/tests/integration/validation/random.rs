//! One random run. It ends ten times, once for each pair of replicas that can fail.

use depfast::Rng;
use depfast_copilot::Mutation;
use depfast_copilot::core::{Index, PerPilot, PilotRole};
use testkit::sim::{Life, pick};

use super::group::{ALL, Group, Place};

type Step = fn(&mut Group, &mut Rng) -> Option<()>;

const STEPS: [Step; 12] = [
    depose,
    stall_validation,
    propose,
    resume,
    take_over,
    learn,
    truncate,
    change_view,
    spread_view,
    restart,
    lose_proposal,
    replace,
];

pub(crate) fn run(seed: u64, mutation: Option<Mutation>) -> Life {
    let (rng, mut group) = (&mut Rng::new(seed), Group::new(mutation));
    // Each seed favours some steps and omits others, which makes long chains of rare ones likely.
    let mut steps = vec![propose as Step; 6];
    for step in STEPS {
        steps.extend(std::iter::repeat_n(step, pick(rng, &[0, 0, 1, 4])));
    }
    for _ in 0..rng.below(8..80) {
        pick(rng, &steps)(&mut group, rng);
    }
    group.rounds.clear();
    for failed in (0..32_u32).filter(|set| set.count_ones() == 2) {
        let alive = Vec::from_iter(
            shuffled(rng)
                .into_iter()
                .filter(|member| failed >> member & 1 == 0),
        );
        let mut rest = group.clone();
        let ends = PerPilot::new(|role| group.last_known(role, &ALL));
        // Stale votes are discarded as the logs are recovered, so the order matters.
        let role = pick(rng, &PilotRole::BOTH);
        if rng.chance(0.5) {
            rest.change_view(role, &alive);
        }
        for index in Index::ZERO.until(ends[role]) {
            rest.recover((role, index), &alive);
        }
        rest.recover_all(&alive, &ends);
        group.counts = rest.counts;
    }
    Life {
        counts: group.counts,
        ..Life::default()
    }
}

fn shuffled(rng: &mut Rng) -> [usize; 5] {
    let mut members = ALL;
    for last in 1..members.len() {
        members.swap(last, pick(rng, &ALL[..=last]));
    }
    members
}

/// Delivers a round and those that follow from it, each to few replicas, and may stop at any point.
fn advance(group: &mut Group, rng: &mut Rng, mut round: usize) -> Option<()> {
    loop {
        let mut peers = shuffled(rng).to_vec();
        peers.retain(|member| *member != group.rounds[round].owner);
        group.deliver(round, &peers[..pick(rng, &[0, 1, 1, 2, 2, 2, 2, 2, 3])]);
        if rng.chance(0.1) {
            return Some(());
        }
        round = group.conclude(round)?;
    }
}

fn propose(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let round = shuffled(rng)
        .into_iter()
        .find_map(|member| group.propose(member))?;
    advance(group, rng, round)
}

/// A pilot reaches only one peer. Returns the entry, that peer, and the other three replicas.
fn propose_to_one(group: &mut Group, rng: &mut Rng) -> Option<(Place, [usize; 4])> {
    let round = shuffled(rng)
        .into_iter()
        .find_map(|member| group.propose(member))?;
    let mut peers = shuffled(rng).to_vec();
    peers.retain(|member| *member != group.rounds[round].owner);
    group.deliver(round, &peers[..1]);
    Some((group.rounds[round].place, peers.try_into().ok()?))
}

/// A pilot and one peer are cut off, while the others begin a view and go on in it.
fn depose(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let ((role, _), [_, others @ ..]) = propose_to_one(group, rng)?;
    group.change_view(role, &others)?;
    for _ in 0..rng.below(0..8) {
        let mut round = group.propose(pick(rng, &others));
        while let Some(current) = round.filter(|_| rng.chance(0.7)) {
            group.deliver(current, &others);
            round = group.conclude(current);
        }
    }
    Some(())
}

/// Further proposals come between a doubtful recovery's choice and its acceptance.
fn stall_validation(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let (place, [reporters @ .., _]) = propose_to_one(group, rng)?;
    let mut round = group.prepare(pick(rng, &reporters), place)?;
    for _phase in 0..2 {
        group.deliver(round, &reporters);
        round = group.conclude(round)?;
    }
    for _ in 0..rng.below(0..3) {
        propose(group, rng);
    }
    advance(group, rng, round)
}

/// Picks a random round, favouring recent ones.
fn some_round(group: &Group, rng: &mut Rng) -> Option<usize> {
    let reach = pick(rng, &[2, 5, 30]);
    Some(
        group
            .rounds
            .len()
            .checked_sub(1)?
            .saturating_sub(rng.below(0..reach) as usize),
    )
}

fn resume(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let round = some_round(group, rng)?;
    advance(group, rng, round)
}

fn take_over(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let place = group.rounds[some_round(group, rng)?].place;
    let round = group.prepare(pick(rng, &ALL), place)?;
    advance(group, rng, round)
}

fn learn(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let member = pick(rng, &ALL);
    let mut places = Vec::from_iter(group.decisions.keys().copied());
    places.retain(|_| rng.chance(0.7));
    for place in &places {
        group.learn(member, *place);
    }
    (!places.is_empty()).then_some(())
}

fn truncate(group: &mut Group, rng: &mut Rng) -> Option<()> {
    learn(group, rng)?;
    let members = shuffled(rng);
    for member in &members[..3] {
        group.truncate(*member, rng.chance(0.5));
    }
    group.send_snapshot(members[0], members[4]);
    Some(())
}

fn change_view(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let voters = &shuffled(rng)[..pick(rng, &[1, 3, 3, 3, 3, 3, 4])];
    group
        .change_view(pick(rng, &PilotRole::BOTH), voters)
        .map(drop)
}

fn spread_view(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let ([from, to, ..], role) = (shuffled(rng), pick(rng, &PilotRole::BOTH));
    let view = group.replicas[from].view_state(role).current;
    group.replicas[to].enter(role, view).ok()
}

fn restart(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let member = pick(rng, &ALL);
    let role = group.roles[member];
    group.restart(member);
    group.change_view(role?, &shuffled(rng)[..3]).map(drop)
}

/// A pilot sends two proposals, and crashes before the second one is durable.
fn lose_proposal(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let pilot = pick(rng, &ALL);
    let first = group.propose(pilot)?;
    let durable = group.replicas[pilot].clone();
    let second = group.propose(pilot)?;
    group.replicas[pilot] = durable;
    group.restart(pilot);
    group.count("lost proposals");
    advance(group, rng, first);
    advance(group, rng, second)
}

fn replace(group: &mut Group, rng: &mut Rng) -> Option<()> {
    let [member, a, b, c, _] = shuffled(rng);
    // A replacement decides nearly everything, so frequent ones would leave no doubts.
    rng.chance(0.5).then(|| group.replace(member, [a, b, c]))
}
