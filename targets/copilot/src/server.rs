//! Runs a replica and its client port as a server process.

use std::io;
use std::rc::Rc;

use depfast::{Env, real};
use kv::owner::{Owner, Protocol};
use kv::server::{admit, run_process, serve_clients, until_shutdown};

use crate::config::{Config, ConfigError};
use crate::replica::Copilot;
use crate::roster::{LostLog, QuorumMismatch, Replaced};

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
    let options = real::Options::new(&config.data_dir);
    run_process(options, config.durability, |env| run(env, config))
        .map_err(|source| ServeError::Start { id, source })?
}

/// Runs one replica in an environment until that is asked to stop or the replica fails.
///
/// # Errors
///
/// Returns the same errors as [`serve`].
pub async fn run(env: Env, config: Config) -> Result<(), ServeError> {
    let id = config.id;
    let failed_to_start = |source| ServeError::Start { id, source };
    let listen = config.client_listen.as_deref();
    let claimant = Owner::new(Protocol::Copilot, id, &config.members, false);
    let admitted = admit(&env, claimant, config.durability, listen).await;
    let owner = admitted.map_err(failed_to_start)?;
    let copilot = Copilot::start(&env, &config)
        .await
        .map_err(failed_to_start)?;
    if let Some(owner) = owner {
        let recording = env.clone();
        env.spawn(async move { owner.record(&recording).await });
    }
    let replica = Rc::<Copilot>::clone(&copilot);
    serve_clients(&env, replica, id, &config.members, listen, config.limits)
        .await
        .map_err(failed_to_start)?;
    until_shutdown(&env, async {}, copilot.wal.failure())
        .await
        .map_err(|error| match error.get_ref() {
            Some(why)
                if why.is::<LostLog>() || why.is::<Replaced>() || why.is::<QuorumMismatch>() =>
            {
                failed_to_start(io::Error::new(io::ErrorKind::InvalidInput, why.to_string()))
            }
            _ => ServeError::Log(error),
        })
}
