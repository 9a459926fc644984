//! Checks that the experiment can decide its expectations.

use results::stats::Symptom;
use results::{ExpectEntry, Expectation, Metric, Ops};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, nearest};

use super::Spec;

impl Spec {
    /// Returns the expectations that bound a ratio.
    pub fn expected_ratios(&self) -> impl Iterator<Item = Expectation> {
        self.expect.iter().filter_map(ExpectEntry::ratio)
    }
}

pub(super) fn check(spec: &Spec, problems: &mut Problems) {
    let of_trials = |expectation: Expectation| !of_windows(spec, &expectation);
    let adds_trials = spec.measure.is_some() && spec.phases.paired.is_none();
    if spec.trials.get() == 1 && !adds_trials && spec.expected_ratios().any(of_trials) {
        problems.add_with_help(
            FieldPath::root().key("expect"),
            "a single trial gives no confidence interval, so it cannot be judged",
            "write `trials: 5`, or `phases.paired` for pairs of windows in one trial",
        );
    }
    for (index, expectation) in spec.expect.iter().enumerate() {
        let at = FieldPath::root().key("expect").index(index);
        target(spec, expectation, &at, problems);
        if let Some(ratio) = expectation.ratio() {
            phase(spec, &ratio, &at, problems);
            operation(spec, &ratio, &at, problems);
        } else if let Some(symptom) = expectation.never {
            time_to_show(spec, symptom, &at, problems);
        }
    }
}

/// Checks an expectation's `op`. Only the operations of a mixed load have separate statistics, so any other would stay
/// undecided.
fn operation(spec: &Spec, expectation: &Expectation, at: &FieldPath, problems: &mut Problems) {
    let kinds = spec.workload.with_ycsb_expanded().kinds();
    if let (Some(Ops::Only(kind)), None) = (expectation.op, &spec.workload.command)
        && (kinds.len() < 2 || !kinds.contains(&kind))
    {
        problems.add_with_help(
            at.key("op"),
            format!("the load does not mix {kind} requests with others"),
            "leave out `op`, or give `workload` a mix such as `write: 50%`",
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

fn of_windows(spec: &Spec, expectation: &Expectation) -> bool {
    spec.phases.paired.is_some() && expectation.during == Phase::Fault
}

fn phase(spec: &Spec, expectation: &Expectation, at: &FieldPath, problems: &mut Problems) {
    if spec.phases.length(expectation.during).is_none() {
        problems.add_with_help(
            at.key("during"),
            format!("`{}` is not a phase of this experiment", expectation.during),
            format!("add `{}: 15s` to `phases`", expectation.during),
        );
    } else if of_windows(spec, expectation) && !Metric::OF_WINDOWS.contains(&expectation.of) {
        problems.add_with_help(
            at.key("of"),
            "windows are compared by throughput, mean, p50, p99 and errors only",
            "write `of: p99`",
        );
    }
}
