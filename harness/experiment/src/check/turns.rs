//! Rejects settings that conflict with a fault that takes each follower in turn.

use faults::spec::{Reaction, shortest_phase_for_turns};
use faults::{FaultSpec, Resolve};
use vocab::ids::{Phase, Role};
use vocab::problem::{FieldPath, Problems};

use crate::Spec;

pub(super) fn check(
    spec: &Spec,
    fault: &FaultSpec,
    members: usize,
    at: &FieldPath,
    problems: &mut Problems,
) {
    if !fault.takes_turns() {
        return;
    }
    let at = at.key("on").key("count");
    let conflicts = [
        (
            fault.on.role.is_some_and(|role| role != Role::Follower),
            "another role than `follower`",
        ),
        (fault.on.resolve == Resolve::Track, "`resolve: track`"),
        (
            !fault.is_plain() || fault.during != Phase::Fault,
            "`at`, `for`, `schedule` or `during`",
        ),
        (fault.find.is_some(), "`find`"),
        (
            fault.allow.contains(&Reaction::Exit),
            "`allow: [exit]`, because the exits would add up",
        ),
        (spec.faults.len() > 1, "a second fault"),
        (
            spec.expected_ratios().count() < spec.expect.len(),
            "`never`, because only the worst turn is searched for symptoms",
        ),
    ];
    for (_, what) in conflicts.into_iter().filter(|(applies, _)| *applies) {
        problems.add(
            at.clone(),
            format!("`count: each` cannot be used with {what}"),
        );
    }
    let shortest = shortest_phase_for_turns(members.saturating_sub(1));
    if spec.phases.fault.is_some_and(|phase| phase < shortest) {
        problems.add_with_help(
            at,
            format!("a turn for each follower needs a fault phase of at least {shortest}"),
            "make `phases.fault` longer",
        );
    }
}
