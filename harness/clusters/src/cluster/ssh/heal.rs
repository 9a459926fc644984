use std::path::Path;

use tokio::sync::mpsc;
use tokio::task::JoinSet;
use vocab::ids::NodeName;
use vocab::terminal::escape_control;

use super::builds::ProgramBuilds;
use super::deadline::{FINISH_TIMEOUT, within};
use super::explain::with_hint;
use super::host::Host;
use super::socket_dir::SocketDir;
use crate::cluster::error::ClusterError;
use crate::cluster::spec::{SshNode, SshSpec};

/// The result of healing a machine.
#[derive(Debug)]
pub struct HealedMachine {
    /// The node name of the machine.
    pub node: NodeName,
    /// The report of the undone changes, or an error if some could not be undone or the machine was unreachable.
    pub outcome: Result<String, String>,
}

/// Makes every machine of a cluster undo the changes of dead runs. Live runs are not touched.
///
/// # Errors
/// Fails if this machine cannot reach any other.
pub async fn heal(spec: &SshSpec, program: &Path) -> Result<Vec<HealedMachine>, ClusterError> {
    let builds = ProgramBuilds::of(program, &spec.programs)?;
    let sockets = SocketDir::for_sockets()?;
    let mut healing = JoinSet::new();
    for node in &spec.nodes {
        let (spec, node, builds) = (spec.clone(), node.clone(), builds.clone());
        let control = sockets.path().to_owned();
        healing.spawn(async move {
            let outcome = heal_one(&spec, &node, &control, &builds).await;
            HealedMachine {
                outcome: match outcome {
                    Ok(said) => Ok(escape_control(&said)),
                    Err(said) => Err(escape_control(&said)),
                },
                node: node.name,
            }
        });
    }
    let mut healed = healing.join_all().await;
    healed.sort_by(|a, b| a.node.cmp(&b.node));
    Ok(healed)
}

async fn heal_one(
    spec: &SshSpec,
    node: &SshNode,
    control: &Path,
    builds: &ProgramBuilds,
) -> Result<String, String> {
    let (ignored, _) = mpsc::unbounded_channel();
    let host = Host::reach(spec, node, control, builds, ignored).await?;
    let command = host.command();
    let (program, before) = command.split_first().expect("a command has a program");
    let mut heal = host.session.command(program.as_str());
    heal.args(before).arg("heal");
    // The option is only passed if it is set, because sudo rules may allow `heal` only without arguments.
    if let Some(dir) = &host.login.state_dir {
        heal.arg("--state-dir").arg(dir.display().to_string());
    }
    let output = within(FINISH_TIMEOUT, "undo what was left", heal.output()).await?;
    let said = [&output.stdout, &output.stderr].map(|part| String::from_utf8_lossy(part));
    let said = said.concat().trim().to_owned();
    if output.status.success() {
        Ok(said)
    } else {
        Err(with_hint(&said))
    }
}
