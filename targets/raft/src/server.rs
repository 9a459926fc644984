//! Runs a replica and its client port as a server process.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::{Env, real};
use kv::owner::{Owner, Protocol};
use kv::server::{admit, run_process, serve_clients, until_shutdown};
use kv::{Replica, ReplicaRole};

use crate::config::{Config, ConfigError};
use crate::identity::LostLog;
use crate::membership::GroupMembers;
use crate::replica::Raft;

/// How long the last replies have to reach their clients.
const REPLY_TIME: Duration = Duration::from_millis(20);

/// The interval at which a membership change is polled until it is committed.
const COMMIT_POLL: Duration = Duration::from_millis(10);

/// Why a replica does not start, or had to stop.
pub type ServeError = kv::ServeError<ConfigError>;

/// Runs one replica on this thread until the process is asked to stop (SIGTERM or SIGINT) or the replica fails.
///
/// # Errors
///
/// Returns the reason why the replica could not start or had to stop.
pub fn serve(config: Config) -> Result<(), ServeError> {
    config.validate()?;
    let id = config.id;
    let options = real::Options {
        larger_turns: true,
        ..real::Options::new(&config.data_dir)
    };
    run_process(options, config.durability, |env| run(env, config))
        .map_err(|source| ServeError::Start { id, source })?
}

/// Runs one replica in an environment until that is asked to stop or the replica fails. A leader transfers
/// its leadership before it stops.
///
/// # Errors
///
/// Returns the same errors as [`serve`].
pub async fn run(env: Env, config: Config) -> Result<(), ServeError> {
    let id = config.id;
    let failed_to_start = |source| ServeError::Start { id, source };
    let listen = config.client_listen.as_deref();
    let claimant = Owner::new(Protocol::Raft, id, &config.members, config.joins);
    let admitted = admit(&env, claimant, config.durability, listen).await;
    let owner = admitted.map_err(failed_to_start)?;
    let raft = Raft::start(&env, &config).await.map_err(failed_to_start)?;
    if let Some(owner) = owner {
        env.spawn(record_owner(Rc::clone(&raft), owner));
    }
    let replica = Rc::<Raft>::clone(&raft);
    serve_clients(&env, replica, id, &config.members, listen, config.limits)
        .await
        .map_err(failed_to_start)?;

    let (leaving, leaves) = (Rc::clone(&raft), env.clone());
    let before_exit = async move {
        if leaving.status().role == ReplicaRole::Leader && leaving.transfer_leadership(None).await {
            // Clients that sent requests in the meantime are redirected.
            leaves.timeout("shutdown", REPLY_TIME).await;
        }
    };
    until_shutdown(&env, before_exit, raft.wal.failure())
        .await
        .map_err(|error| {
            match error
                .get_ref()
                .and_then(|why| why.downcast_ref::<LostLog>())
            {
                Some(lost) => failed_to_start(io::Error::from(*lost)),
                None => ServeError::Log(error),
            }
        })
}

/// Records the replica as the owner of its data directory, and notes there when the log has committed other members.
/// From then on the replica may be restarted with the old list of members or a new one.
async fn record_owner(raft: Rc<Raft>, owner: Owner) {
    owner.record(&raft.env).await;
    let differs = |group: &GroupMembers| owner.is_changed_by(group);
    let is_committed = || {
        let state = raft.state.borrow();
        differs(state.membership.group_at(state.commit))
    };
    while !is_committed() {
        raft.members_changed
            .wait("other members", |()| differs(&raft.group.borrow()))
            .await;
        raft.env.timeout("commit of members", COMMIT_POLL).await;
    }
    owner.with_changed_members().record(&raft.env).await;
}
