//! Tries the credentials at every server before a load. A server that refuses them would otherwise look like one that is down,
//! perhaps only after a failover.

use std::time::Duration;

use tokio::runtime::Builder;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{sleep, timeout};

use crate::connector::{Denial, Destination};
use crate::error::LoadError;
use crate::job::LoadJob;

/// A server that takes longer is left to the load, which reports it.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);

/// A new user needs a moment to reach all replicas, but many attempts could lock an account.
const ATTEMPTS: u32 = 3;
const PAUSE: Duration = Duration::from_secs(1);

pub(crate) fn check(job: &LoadJob) -> Result<(), LoadError> {
    let connector = &job.settings.connector;
    if connector.is_plain() {
        return Ok(());
    }
    let runtime = Builder::new_current_thread().enable_all().build()?;
    LocalSet::new().block_on(&runtime, async {
        let mut checks = JoinSet::new();
        for server in &job.servers {
            checks.spawn_local(check_at(connector.to(*server), job.clone()));
        }
        checks.join_all().await.into_iter().collect()
    })
}

async fn check_at(server: Destination, job: LoadJob) -> Result<(), LoadError> {
    let mut denial = None;
    for attempt in 1..=ATTEMPTS {
        let login = job.driver.try_login(server.clone(), &job.settings);
        match timeout(ATTEMPT_TIMEOUT, login).await {
            Ok(Ok(())) => return Ok(()),
            // A reset can overtake the reason for it, so other errors are tried again too.
            Ok(Err(error)) => denial = Denial::find(&error).or(denial),
            Err(_) => break,
        }
        if attempt < ATTEMPTS {
            sleep(PAUSE).await;
        }
    }
    let server = server.address;
    denial.map_or(Ok(()), |denial| Err(LoadError::Denied { server, denial }))
}
