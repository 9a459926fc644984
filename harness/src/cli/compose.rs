//! Derives an experiment from a Compose file that is given in its place.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::num::NonZeroU8;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clusters::compose::{Discovery, Project, StartFailure, discover};
use clusters::runtime::{self, StopSignals};
use clusters::secrets::references;
use clusters::spec::{BudgetSpec, ClusterSpec, DiskSpec, LocalSpec, ModeSpec, PinSpec};
use clusters::{Cluster, Settings, run_of};
use experiment::{Experiment, ExperimentError, LoadOptions, LoadPurpose, is_compose_file, load_as};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use targets::ComposeSpec;
use trials::run::RunError;
use trials::sudo::Handover;
use vocab::ids::{ExperimentName, TargetName};
use vocab::terminal::print_error;
use vocab::units::{Bytes, Span};
use workloads::DriverKind;

use super::CliError;

const WHERE_TO_ADD: &str =
    "Settings for depbench go below a top-level key `x-depbench:` in the Compose file.";

/// Loads an experiment file, or the experiment that is derived from a Compose file.
pub(super) fn load(file: &Path, options: &LoadOptions) -> Result<Experiment, CliError> {
    match load_as(file, options) {
        Err(ExperimentError::Wrong(_)) if is_compose_file(file) => {}
        loaded => return Ok(loaded?),
    }
    if options.purpose == LoadPurpose::Show || !nix::unistd::geteuid().is_root() {
        return Err(CliError::Refused(format!(
            "{0} is a Compose file, which depbench must start as root to derive an experiment; `sudo depbench check {0}` does that, and saves the experiment",
            file.display()
        )));
    }
    Ok(load_as(&derive(file)?, options)?)
}

fn unclear(reason: impl std::fmt::Display) -> CliError {
    CliError::Refused(format!("{reason}\n{WHERE_TO_ADD}"))
}

fn read<T: DeserializeOwned>(field: &str, value: Option<&Value>) -> Result<Option<T>, CliError> {
    value
        .map(T::deserialize)
        .transpose()
        .map_err(|error| CliError::Refused(format!("`x-depbench.{field}` is wrong: {error}")))
}

/// Starts a copy of the project, and returns the file in which its experiment is saved.
fn derive(file: &Path) -> Result<PathBuf, CliError> {
    let whole = std::path::absolute(file).map_err(CliError::system("find the Compose file"))?;
    let project = Project::read(&whole).map_err(CliError::Refused)?;
    let mut additions = project.additions.clone();
    let mut spec = ComposeSpec {
        file: whole.to_string_lossy().into_owned(),
        ..ComposeSpec::default()
    };
    for option in ComposeSpec::OPTIONS {
        if let Some(value) = additions.shift_remove(option) {
            let mut changed = json!(spec);
            changed[option] = value;
            spec = read(option, Some(&changed))?.unwrap_or(spec);
        }
    }
    project.selection(&spec).map_err(unclear)?;
    // `experiment` adds entries to it.
    read::<Map<String, Value>>(
        "secrets",
        additions.get("secrets").filter(|all| !all.is_null()),
    )?;
    let (port, within) = (
        read("port", additions.get("port"))?,
        read("start_within", additions.get("start_within"))?,
    );
    print_error(&format!(
        "Starting a private copy of {} to find its members.\n",
        file.display()
    ));
    super::heal::before_a_run();
    let found = runtime::block_on(start_once(&spec, port, within.unwrap_or(Span::seconds(60))))??;
    let members = Vec::from_iter(
        (1..)
            .zip(&found.members)
            .map(|(number, (name, _))| format!("{name} (s{number})")),
    )
    .join(", ");
    if found.driver.is_none() && !additions.contains_key("driver") {
        return Err(unclear(format!(
            "the protocol of {members} was not recognised; add a line such as `driver: redis`, `driver: http` or `driver: adapter`"
        )));
    }
    let name = project.name.replace('_', "-");
    let is_usable = name.parse::<ExperimentName>().is_ok() && name.parse::<TargetName>().is_ok();
    let name = if is_usable { name.as_str() } else { "compose" };
    let document = experiment(name, &project, spec, &found, additions);
    let text = serde_yaml::to_string(&document).expect("JSON is a part of YAML");
    let saved =
        save(name, &text).map_err(CliError::system("save the derived experiment in `runs`"))?;
    print_error(&format!(
        "The members are {members}. The experiment is saved as {}.\n{WHERE_TO_ADD}\n",
        saved.display()
    ));
    if found.driver == Some(DriverKind::Nats) {
        print_error(
            "The load needs a key-value bucket. An init job or `form` can create it, as with `nats kv add depbench --replicas 3`.\n",
        );
    }
    Ok(saved)
}

async fn start_once(
    spec: &ComposeSpec,
    port: Option<u16>,
    within: Span,
) -> Result<Discovery, CliError> {
    let mut signals = StopSignals::catch().map_err(CliError::system("catch signals"))?;
    let bare = LocalSpec {
        mode: ModeSpec::Root,
        budget: BudgetSpec::None,
        pin: PinSpec::None,
        disk: DiskSpec::Shared,
        ..LocalSpec::new(NonZeroU8::MIN, NonZeroU8::MIN)
    };
    let cluster = Cluster::up(
        &ClusterSpec::Local(bare),
        Settings::new(run_of("compose"))?,
        drop,
    )
    .await?;
    let found = tokio::select! {
        biased;
        () = signals.stopped() => Err(RunError::Interrupted { dir: None }.into()),
        found = discover(&cluster, spec, port, within.duration()) => found.map_err(|failure| match failure {
            StartFailure::Project(reason) => unclear(reason),
            StartFailure::Node(lost) => lost.into(),
        }),
    };
    cluster.down().await?;
    found
}

fn experiment(
    name: &str,
    project: &Project,
    mut spec: ComposeSpec,
    found: &Discovery,
    mut additions: Map<String, Value>,
) -> Value {
    let usual = additions
        .shift_remove("port")
        .unwrap_or(json!(found.members[0].1));
    spec.members = found.members.iter().map(|(name, _)| name.clone()).collect();
    let others = found.members.iter().filter(|(_, port)| usual != *port);
    spec.ports = BTreeMap::from_iter(
        others.filter_map(|(name, port)| Some((name.clone(), (*port).try_into().ok()?))),
    );
    if !project.additions.contains_key("data") {
        spec.data = found
            .data
            .iter()
            .map(|path| path.to_string_lossy().into_owned())
            .collect();
    }
    let mut target =
        json!({"name": name, "driver": found.driver, "port": usual, "durability": "unknown"});
    // These two always wait for a majority, and sync unless an option with a warning forbids it.
    let reads = match found.driver {
        Some(DriverKind::Etcd) => Some("quorum"),
        Some(DriverKind::Zookeeper) => Some("leader"),
        _ => None,
    };
    if let Some(reads) = reads {
        target["durability"] = json!("fsync");
        target["reads"] = json!(reads);
    }
    // A replica of Redis neither takes writes nor redirects them.
    if found.driver == Some(DriverKind::Resp) {
        target["endpoints"] = json!("leader");
    }
    if let Some(login) = found
        .driver
        .and_then(|driver| project.login(&spec.members, driver))
    {
        target["login"] = json!(login);
    }
    if json!(additions).to_string().contains("{folder}") {
        target["folder"] = json!(Path::new(&spec.file).parent());
    }
    let mut document = json!({"name": name, "cluster": {"local": {"servers": spec.members.len()}}});
    if let Some(bytes) = project.memory_limit(&spec.members) {
        document["cluster"]["local"]["machine"] = json!({"memory": Bytes(bytes)});
    }
    for (field, value) in additions {
        let place = if field == "secrets" {
            &mut document
        } else {
            &mut target
        };
        place[field] = value;
    }
    // The saved file is in another folder.
    for field in ["/tls/ca", "/tls/cert", "/tls/key"] {
        if let Some(Value::String(path)) = target.pointer_mut(field)
            && !path.starts_with(['{', '~'])
        {
            *path = Path::new(&spec.file)
                .with_file_name(&path)
                .to_string_lossy()
                .into_owned();
        }
    }
    // Each run reads the passwords from the project again.
    for (_, name) in references(&target.to_string()) {
        if project.hidden.contains_key(name) {
            document["secrets"][name] = json!({"inline": {"experiment": spec.file}});
        }
    }
    target["compose"] = json!(spec);
    document["targets"] = json!([{"command": target}]);
    document
}

/// Saves a text under the first name that is free or has it already, because the user may have edited an earlier one.
fn save(name: &str, text: &str) -> io::Result<PathBuf> {
    let mut path = PathBuf::from(format!("runs/{name}.yaml"));
    for number in 2.. {
        let _handover = Handover::of_new(&path);
        fs::create_dir_all("runs")?;
        // It may hold a secret that nothing marks as one.
        match OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&path)
        {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            file => file?.write_all(text.as_bytes())?,
        }
        if fs::read(&path).is_ok_and(|saved| saved == text.as_bytes()) {
            break;
        }
        path.set_file_name(format!("{name}-{number}.yaml"));
    }
    Ok(path)
}
