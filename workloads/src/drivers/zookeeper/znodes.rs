use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use super::client::{ZookeeperClient, invalid, refused};
use super::messages::{self, NODE_EXISTS};
use crate::connector::Destination;
use crate::drivers::DriverSettings;
use crate::error::LoadError;
use crate::key_prefix::KeyPrefix;

/// The number of znodes per transaction. A batch costs little more than a single znode, and stays far below the limit of one
/// megabyte per request.
const BATCH_SIZE: u64 = 1000;

/// The timeout of each request.
const IO_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout for finding a member that creates the first batch.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout for creating all znodes. The worker's parent waits 30 s for it to connect.
const TIMEOUT: Duration = Duration::from_secs(25);

/// The pause between attempts.
const PAUSE: Duration = Duration::from_millis(100);

/// Creates an empty znode for each key that has none. The number of keys is rounded up to whole batches, so each batch exists
/// completely or not at all, even if other workers create znodes concurrently or did so earlier.
pub(super) fn create(
    servers: &[SocketAddr],
    settings: &DriverSettings,
    keys: u64,
) -> Result<(), LoadError> {
    let start = Instant::now();
    let mut created = 0;
    for server in servers.iter().cycle() {
        let (member, prefix) = (settings.connector.to(*server), &settings.key_prefix);
        let Err(error) = create_at(member, prefix, keys, &mut created, start + TIMEOUT) else {
            return Ok(());
        };
        let failure = format!("{server}: {error}");
        if created == 0 && start.elapsed() > START_TIMEOUT {
            return Err(LoadError::Unreachable {
                servers: servers.to_vec(),
                failure: Some(failure),
            });
        }
        if start.elapsed() > TIMEOUT {
            return Err(LoadError::Unprepared(format!(
                "only {created} of {keys} znodes were created within {TIMEOUT:?}, and ZooKeeper can only write to existing \
                 ones; last error: {failure}; use fewer keys"
            )));
        }
        std::thread::sleep(PAUSE);
    }
    Err(LoadError::NoServers)
}

/// Creates znodes at `server`, resuming after the `created` znodes of earlier attempts.
fn create_at(
    server: Destination,
    prefix: &KeyPrefix,
    keys: u64,
    created: &mut u64,
    give_up: Instant,
) -> io::Result<()> {
    let mut client = ZookeeperClient::connect(server, IO_TIMEOUT)?;
    let parent = client.ask(messages::create_parent)?;
    accept(parent.error)?;
    while *created < keys {
        if Instant::now() > give_up {
            return Err(io::ErrorKind::TimedOut.into());
        }
        let batch = *created..*created + BATCH_SIZE;
        let names = batch.clone().map(|key| prefix.key(key));
        let reply = client.ask(|out, number| messages::create_all(out, number, names))?;
        accept(reply.error)?;
        accept(messages::multi_error(&mut reply.content()?).map_err(invalid)?)?;
        *created = batch.end;
    }
    Ok(())
}

/// Treats an existing znode as success, because the rest of its batch then exists too.
fn accept(error: i32) -> io::Result<()> {
    match error {
        0 | NODE_EXISTS => Ok(()),
        error => Err(refused(error)),
    }
}
