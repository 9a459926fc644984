//! Single queries outside the load. Callers must apply a timeout to the asynchronous ones.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use vocab::ids::Role;

use super::messages;
use super::session::PostgresSession;
use crate::connector::{Connector, Destination};
use crate::error::LoadError;
use crate::exchange::{Blocking, Exchange};

const CREATE_TIMEOUT: Duration = Duration::from_secs(20);
const IS_STANDBY: &str = "SELECT pg_is_in_recovery()";

/// Asks a member whether it is the primary or a standby.
///
/// # Errors
/// Fails if the member cannot be queried.
pub async fn member_role(server: Destination) -> io::Result<Option<Role>> {
    let is_standby = ask(&mut log_in(server).await?, IS_STANDBY).await? == "t";
    Ok(Some(if is_standby {
        Role::Follower
    } else {
        Role::Leader
    }))
}

/// Asks a member for the number that a primary shares with all its standbys.
///
/// # Errors
/// Fails if the member cannot be queried.
pub async fn system_identifier(server: Destination) -> io::Result<String> {
    ask(
        &mut log_in(server).await?,
        "SELECT system_identifier FROM pg_control_system()",
    )
    .await
}

/// Asks members whether they are the primary. It keeps its connection, because each new one costs the server a process.
pub(super) fn primary_check() -> impl AsyncFnMut(Destination) -> io::Result<bool> + Send {
    let mut kept: Option<(SocketAddr, Exchange)> = None;
    async move |server: Destination| {
        let address = server.address;
        let mut exchange = match kept.take() {
            Some((same, exchange)) if same == address => exchange,
            _ => log_in(server).await?,
        };
        let is_primary = ask(&mut exchange, IS_STANDBY).await? == "f";
        kept = Some((address, exchange));
        Ok(is_primary)
    }
}

/// Creates the table if it does not exist, trying each server in turn.
pub(super) fn create_table(servers: &[SocketAddr], connector: &Connector) -> Result<(), LoadError> {
    let blocking = Blocking::new()?;
    let mut failures = Vec::new();
    for server in servers {
        match blocking.within(CREATE_TIMEOUT, create_table_at(connector.to(*server))) {
            Ok(_) => return Ok(()),
            Err(error) => failures.push(format!("{server}: {error}")),
        }
    }
    Err(LoadError::Unprepared(format!(
        "cannot create the table `kv`: {}",
        failures.join("; ")
    )))
}

async fn create_table_at(server: Destination) -> io::Result<String> {
    let mut exchange = log_in(server).await?;
    let create = "CREATE TABLE IF NOT EXISTS kv (k bytea PRIMARY KEY, v bytea NOT NULL)";
    match ask(&mut exchange, create).await {
        // A standby refuses even if it has the table, and so does a primary at which another worker was just creating it.
        Err(refusal) => ask(&mut exchange, "SELECT v FROM kv LIMIT 0")
            .await
            .or(Err(refusal)),
        created => created,
    }
}

async fn log_in(server: Destination) -> io::Result<Exchange> {
    Ok(Exchange::open::<PostgresSession>(server).await?.0)
}

/// The single value that a query returns, as text.
async fn ask(exchange: &mut Exchange, sql: &str) -> io::Result<String> {
    let mut request = Vec::new();
    messages::query(&mut request, sql);
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let parse = |bytes: &[u8]| {
        Ok(messages::reply(bytes)?.map(|reply| match reply.error {
            Some((_, error)) => (Err(io::Error::other(text(error))), reply.length),
            None => (Ok(text(reply.value.unwrap_or_default())), reply.length),
        }))
    };
    exchange.ask(&request, parse).await?
}
