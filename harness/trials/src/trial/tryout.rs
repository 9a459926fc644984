use clusters::{Cluster, Node, NodeError};
use experiment::Cell;
use targets::TargetSpec;
use tokio::time::Instant;
use vocab::units::Span;

use super::deploy::{Clients, Deployment, LogOffsets};
use super::fault::MemberRoles;
use super::roles::Roles;
use super::setup::{Proof, Setup};
use super::workers::LOAD_WORKER;
use super::{TrialError, TrialUpdate, connections, rehearsal};

/// The outcome of starting a target once, without load.
#[derive(Debug)]
pub struct TryOut {
    /// Whether the members became ready as one group, with a leader if the target has one, no test refuted the
    /// set-up, and every fault could be prepared.
    pub works: bool,
    /// The observations, as lines of text.
    pub seen: Vec<String>,
}

/// Starts the members of the target of a cell, proves their set-up, and stops them again. Meanwhile it prepares the faults of
/// the `alike` cells, which have the same members.
///
/// # Errors
/// Fails if a node is lost.
pub async fn try_out(
    cluster: &Cluster,
    cell: &Cell,
    alike: &[&Cell],
    live: &mut dyn FnMut(TrialUpdate<'_>),
) -> Result<TryOut, NodeError> {
    let spec = &cell.target;
    let servers: Vec<Node> = cluster.servers().take(cell.servers()).cloned().collect();
    let logs = LogOffsets::begin(cluster).await?;
    let name = spec.target().name();
    let began = Instant::now();
    let deployment = match Deployment::start(cluster, cell, &servers).await {
        Ok(deployment) => deployment,
        Err(TrialError::Node(lost)) => return Err(lost),
        Err(error) => return Ok(failed(&error.to_string())),
    };
    let mut roles = Roles::default();
    let ready = deployment.until_ready(&mut roles, Clients::of(&cell.workload));
    let mut ready = connections::diagnose(cluster, &deployment, ready.await).await;
    let mut tried = match &ready {
        Ok(_) => {
            let took = Span::millis(began.elapsed().as_millis() as u64);
            TryOut {
                works: true,
                seen: vec![format!("target {name} started in {took}")],
            }
        }
        Err(error) => failed(&error.to_string()),
    };
    let names = deployment.names();
    for (member, (node, role)) in deployment.members.iter().zip(roles.of(&names)) {
        if ready.is_ok() {
            let role = role.map_or("no role".to_owned(), |role| role.to_string());
            tried.seen.push(format!("  {node}: {role}"));
        }
        let answers = member.answers().await?.into_iter();
        tried
            .seen
            .extend(answers.map(|answer| format!("  {node}: {answer}")));
    }
    if let Ok(shown) = &ready
        && names.len() > 1
    {
        tried.seen.push(match shown {
            Some(shown) => format!("  the members are one group: {shown}"),
            None if !matches!(spec, TargetSpec::Command(_)) => "  it is not known whether the members are one group".to_owned(),
            None => "  it is not known whether the members are one group; add a `group` question to the target to check this".to_owned(),
        });
    }
    if ready.is_ok() {
        tried.refuse(connections::blocked_for_clients(cluster, &deployment, cell).await?);
    }
    // The proofs pause members, which may leave them without their roles for a while.
    let members = roles.of(&names);
    if tried.works {
        let setup = Setup {
            cluster,
            cell,
            deployment: &deployment,
        };
        for proof in prove(setup, &mut roles, live).await {
            match proof {
                Ok(proof) => tried.seen.push(format!("  {proof}")),
                Err(error) => {
                    tried.refuse([error.to_string()]);
                    if let (TrialError::Load(_) | TrialError::WorkerDied { .. }, Some(client)) =
                        (&error, cluster.clients().next())
                        && let Some((_, words)) = logs.last_output(client, LOAD_WORKER).await
                    {
                        tried.seen.push(format!(
                            "  the client said last:\n    {}",
                            words.replace('\n', "\n    ")
                        ));
                    }
                    ready = Err(error);
                }
            }
        }
    }
    if tried.works {
        tried.rehearse(cluster, alike, &members).await;
    }
    let blamed = deployment.failed(&ready);
    // The logs are read first, or they would end with what the members say about being stopped.
    for node in servers.iter().filter(|node| blamed.contains(node.name())) {
        for (_, words) in logs.last_outputs(node, name).await {
            let words = words.replace('\n', "\n    ");
            let node = node.name();
            tried
                .seen
                .push(format!("  {node}: {name} said last:\n    {words}"));
        }
    }
    deployment.stop().await;
    match ready {
        Err(TrialError::Node(lost)) => Err(lost),
        _ => Ok(tried),
    }
}

/// Takes the steps that precede the load of a trial, and tests the adapter.
async fn prove(
    setup: Setup<'_>,
    roles: &mut Roles,
    live: &mut dyn FnMut(TrialUpdate<'_>),
) -> Vec<Result<Proof, TrialError>> {
    let mut is_refused = false;
    if setup.has_writes() {
        match setup.await_write(roles.leader()).await {
            Ok(is_served) => is_refused = !is_served,
            Err(error) => return vec![Err(error)],
        }
    }
    let read_back = setup.prove_read_back(roles.leader()).await;
    let mut proofs = vec![read_back, setup.prove_majority(roles, live).await];
    if proofs.iter().all(Result::is_ok) {
        proofs.extend(setup.prove_adapter().await.transpose());
    }
    // The other tests give a more precise reason, if they have one.
    if is_refused && proofs.iter().all(Result::is_ok) {
        proofs.push(Err(TrialError::Load(
            "no write was acknowledged; `depbench run` shows the servers' answers".to_owned(),
        )));
    }
    proofs
}

impl TryOut {
    async fn rehearse(&mut self, cluster: &Cluster, cells: &[&Cell], members: &MemberRoles) {
        for (index, cell) in cells.iter().enumerate() {
            if cells[..index]
                .iter()
                .all(|other| other.faults != cell.faults)
            {
                self.refuse(rehearsal::obstacles(cluster, cell, members).await);
            }
        }
        if self.works && cells.iter().any(|cell| !cell.faults.is_empty()) {
            self.seen.push("  every fault could be prepared".to_owned());
        }
    }

    fn refuse(&mut self, reasons: impl IntoIterator<Item = String>) {
        for reason in reasons {
            self.works = false;
            let line = format!("not possible: {reason}");
            if !self.seen.contains(&line) {
                self.seen.push(line);
            }
        }
    }
}

fn failed(reason: &str) -> TryOut {
    TryOut {
        works: false,
        seen: vec![format!("not possible: {reason}")],
    }
}
