//! Checks that the experiment can decide its expectations.

use results::stats::Symptom;
use results::{ExpectEntry, Expectation, Ops};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, nearest};

use super::Spec;

impl Spec {
    /// Returns the expectations that bound a ratio.
    pub fn expected_ratios(&self) -> impl Iterator<Item = Expectation> {
        let kinds = self.workload.with_ycsb_expanded().kinds();
        self.expect
            .iter()
            .filter_map(ExpectEntry::ratio)
            .map(move |mut expectation| {
                // The only kind of a load has no statistics apart from the total.
                expectation.op.take_if(|op| {
                    self.workload.command.is_none()
                        && kinds.iter().all(|kind| *op == Ops::Only(*kind))
                });
                expectation
            })
    }
}

pub(super) fn check(spec: &Spec, problems: &mut Problems) {
    if spec.trials.get() == 1 && spec.measure.is_none() && spec.expected_ratios().next().is_some() {
        problems.add_with_help(
            FieldPath::root().key("expect"),
            "a single trial gives no confidence interval, so it cannot be judged",
            "write `trials: 5`, or `measure: {until: decided}`",
        );
    }
    for (index, expectation) in spec.expect.iter().enumerate() {
        let at = FieldPath::root().key("expect").index(index);
        target(spec, expectation, &at, problems);
        if let Some((least, length)) = expectation
            .min_recovery()
            .zip(spec.phases.length(Phase::Recovery))
            && length < least
        {
            problems.add_with_help(
                at.key("at_most"),
                "the recovery phase is too short to judge this bound",
                format!("write `recovery: {least}` in `phases`"),
            );
        }
        if let Some(ratio) = expectation.ratio() {
            phase(spec, &ratio, &at, problems);
            operation(spec, &ratio, &at, problems);
        } else if let Some(symptom) = expectation.never {
            time_to_show(spec, symptom, &at, problems);
        }
    }
}

/// Checks that the load has the operations of an expectation's `op`.
fn operation(spec: &Spec, expectation: &Expectation, at: &FieldPath, problems: &mut Problems) {
    let kinds = spec.workload.with_ycsb_expanded().kinds();
    if let (Some(Ops::Only(kind)), None) = (expectation.op, &spec.workload.command)
        && !kinds.contains(&kind)
    {
        problems.add_with_help(
            at.key("op"),
            format!("the load has no {kind} requests"),
            "leave out the kind of request, or mix the load, as with `--write 50%`",
        );
    }
}

fn time_to_show(spec: &Spec, symptom: Symptom, at: &FieldPath, problems: &mut Problems) {
    let (phase, least) = (symptom.phase(), Symptom::MIN_PHASE_LENGTH);
    if spec
        .phases
        .length(phase)
        .is_none_or(|length| length.duration() < least)
    {
        problems.add_with_help(
            at.key("never"),
            format!("`{symptom}` can only be seen in a {phase} phase of at least {least:?}"),
            format!("write `{phase}: 15s` in `phases`"),
        );
    }
}

fn target(spec: &Spec, expectation: &ExpectEntry, at: &FieldPath, problems: &mut Problems) {
    let Some(name) = &expectation.target else {
        return;
    };
    let targets: Vec<&str> = spec
        .targets
        .iter()
        .map(|entry| entry.target().name())
        .collect();
    if !targets.contains(&name.as_str()) {
        let help = nearest(name, targets.iter().copied()).map_or_else(
            || format!("expected one of {}", targets.join(", ")),
            |near| format!("did you mean `{near}`?"),
        );
        let message = format!("`{name}` is not a target of this experiment");
        problems.add_with_help(at.key("target"), message, help);
    }
}

fn phase(spec: &Spec, expectation: &Expectation, at: &FieldPath, problems: &mut Problems) {
    if spec.phases.length(expectation.during).is_none() {
        problems.add_with_help(
            at.key("during"),
            format!("`{}` is not a phase of this experiment", expectation.during),
            format!("add `{}: 15s` to `phases`", expectation.during),
        );
    }
}
