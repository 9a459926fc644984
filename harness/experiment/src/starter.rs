//! Starter experiments for `depbench init`.

use targets::{DepfastCpp, Libpaxos, ReferenceCopilot, SPaxos, TargetSpec};
use vocab::ids::Role;

/// The default starter, which shows every part of an experiment file and runs unchanged.
pub const TEXT: &str = include_str!("starter.yaml");

/// A file that a starter needs beside it: its name and its content.
type Script = (&'static str, &'static str);

const STORE: Script = ("example_store.py", include_str!("../example_store.py"));
const ADAPTER: Script = (
    "example_adapter.py",
    include_str!("starter/example_adapter.py"),
);

/// A starter for a system without a dedicated driver.
struct OwnSystem {
    driver: &'static str,
    settings: &'static str,
    scripts: &'static [Script],
}

const OWN_SYSTEMS: [OwnSystem; 2] = [
    OwnSystem {
        driver: "http",
        settings: r#"
      write: {method: PUT, path: "/{key}", body: "{value}"}
      read: {method: GET, path: "/{key}"}"#,
        scripts: &[STORE],
    },
    OwnSystem {
        driver: "adapter",
        settings: r#" {command: [python3, "{folder}/example_adapter.py"]}"#,
        scripts: &[STORE, ADAPTER],
    },
];

/// The names and contents of the files that the experiment of [`of_target`] needs beside it.
pub fn scripts(name: &str) -> &'static [Script] {
    let own = OWN_SYSTEMS.iter().find(|own| own.driver == name);
    own.map_or(&[], |own| own.scripts)
}

/// An experiment with one system, all of whose settings are written out; `None` if there is no such system.
///
/// # Panics
/// Never: settings are plain data.
pub fn of_target(name: &str) -> Option<String> {
    if let Some(own) = OWN_SYSTEMS.iter().find(|own| own.driver == name) {
        let common = include_str!("starter/own_system.yaml").replace("DRIVER", name);
        let text = with_targets(&format!("{common}    {name}:{}", own.settings));
        // These clients share nothing: each has a connection or a whole process.
        let text = text.replace("clients share connections, each with", "each client has");
        return Some(text.replace(
            "clients: 64\n  connections: 16\n  write: 100%",
            "clients: 4\n  write: 50%",
        ));
    }
    let mut all = TargetSpec::all().into_iter();
    let spec = match all.find(|spec| spec.target().name() == name)? {
        // This target is fully defined by its description.
        TargetSpec::Redis(redis) => TargetSpec::Command(Box::new(redis.description())),
        // The path has no default, so the starter shows an example.
        TargetSpec::ReferenceCopilot(copilot) => TargetSpec::ReferenceCopilot(ReferenceCopilot {
            path: Some("~/copilot/bin".to_owned()),
            ..copilot
        }),
        TargetSpec::DepfastCpp(artifact) => TargetSpec::DepfastCpp(DepfastCpp {
            path: Some("~/depfast-ae".to_owned()),
            ..artifact
        }),
        TargetSpec::SPaxos(paxos) => TargetSpec::SPaxos(SPaxos {
            path: Some("~/S-Paxos".to_owned()),
            ..paxos
        }),
        TargetSpec::Libpaxos(_) => TargetSpec::Libpaxos(Libpaxos {
            path: Some("~/libpaxos/build".to_owned()),
        }),
        spec => spec,
    };
    let written = match spec.shipped() {
        Some(shipped) => format!("- command:\n{}", shipped.text).replace('\n', "\n    "),
        None => serde_yaml::to_string(&[&spec]).expect("settings are plain data"),
    };
    let text = with_targets(&written);
    Some(if spec.target().roles().contains(&Role::Follower) {
        text
    } else {
        text.replace("role: follower", "role: leader")
    })
}

fn with_targets(written: &str) -> String {
    let indented = written.trim_end().replace('\n', "\n  ");
    let (before, rest) = TEXT.split_once("\ntargets:\n").expect("it has targets");
    let (_, after) = rest.split_once("\n\n").expect("other sections follow");
    format!("{before}\ntargets:\n  {indented}\n\n{after}")
}

/// The names that [`of_target`] knows.
pub fn targets() -> Vec<String> {
    TargetSpec::all()
        .iter()
        .map(|spec| spec.target().name().to_owned())
        .chain(OWN_SYSTEMS.map(|own| own.driver.to_owned()))
        .collect()
}
