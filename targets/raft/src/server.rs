//! A replica as a process runs it, with its client port.

use std::rc::Rc;
use std::time::Duration;

use depfast::{Env, real};
use kv::server::{serve_clients, until_shutdown};
use kv::{Replica, ReplicaRole};

use crate::config::{Config, ConfigError};
use crate::replica::Raft;

/// How long the last replies have to reach their clients.
const REPLY_TIME: Duration = Duration::from_millis(20);

/// Why a replica does not start, or had to stop.
pub type ServeError = kv::ServeError<ConfigError>;

/// Runs one replica on this thread until the process is asked to stop (SIGTERM or SIGINT) or the replica fails.
///
/// # Errors
///
/// Says why the replica does not start, or had to stop.
pub fn serve(config: Config) -> Result<(), ServeError> {
    config.validate()?;
    let id = config.id;
    let options = real::Options {
        larger_turns: true,
        ..real::Options::new(&config.data_dir)
    };
    real::run(options, |env| run(env, config)).map_err(|source| ServeError::Start { id, source })?
}

/// Runs one replica in an environment until that is asked to stop or the replica fails. A leader transfers
/// its leadership before it stops.
///
/// # Errors
///
/// As for [`serve`].
pub async fn run(env: Env, config: Config) -> Result<(), ServeError> {
    let id = config.id;
    let failed_to_start = |source| ServeError::Start { id, source };
    let raft = Raft::start(&env, &config).await.map_err(failed_to_start)?;
    if !config.mitigation {
        // The replica does not act on the alerts, but they are shown by `DF.ALERTS`.
        kv::health::watch(&env);
    }
    let replica = Rc::<Raft>::clone(&raft);
    let listen = config.client_listen.as_deref();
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
        .map_err(ServeError::Log)
}
