//! Experiments to start from.

use targets::{DepfastCpp, ReferenceCopilot, TargetSpec};
use vocab::ids::Role;

/// Names every part of an experiment file and runs as it is.
pub const TEXT: &str = include_str!("starter.yaml");

/// An experiment with one system, all of whose settings are written out; `None` if there is no such system.
///
/// # Panics
/// Never: settings are plain data.
pub fn of_target(name: &str) -> Option<String> {
    let mut all = TargetSpec::all().into_iter();
    let spec = match all.find(|spec| spec.target().name() == name)? {
        // It is no more than its description.
        TargetSpec::Redis(redis) => TargetSpec::Command(Box::new(redis.description())),
        // Nobody else can know where it is.
        TargetSpec::ReferenceCopilot(copilot) => TargetSpec::ReferenceCopilot(ReferenceCopilot {
            path: Some("~/copilot/bin".to_owned()),
            ..copilot
        }),
        TargetSpec::DepfastCpp(artifact) => TargetSpec::DepfastCpp(DepfastCpp {
            path: Some("~/depfast-ae".to_owned()),
            ..artifact
        }),
        spec => spec,
    };
    let written = match spec.shipped() {
        Some(shipped) => format!("- command:\n{}", shipped.text).replace('\n', "\n    "),
        None => serde_yaml::to_string(&[&spec]).expect("settings are plain data"),
    };
    let indented = written.trim_end().replace('\n', "\n  ");
    let (before, rest) = TEXT.split_once("\ntargets:\n").expect("it has targets");
    let (_, after) = rest.split_once("\n\n").expect("other sections follow");
    let text = format!("{before}\ntargets:\n  {indented}\n\n{after}");
    Some(match spec.target().roles().contains(&Role::Follower) {
        true => text,
        false => text.replace("role: follower", "role: leader"),
    })
}

/// The names that [`of_target`] knows.
pub fn targets() -> Vec<String> {
    TargetSpec::all()
        .iter()
        .map(|spec| spec.target().name().to_owned())
        .collect()
}
