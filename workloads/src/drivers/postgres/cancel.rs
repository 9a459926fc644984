//! Cancels the queries that clients have given up.
//!
//! A backend that waits for a standby or a lock does not watch its client's socket. Without a cancel request, each timeout would
//! leave one behind, until the server has no connections left.

use std::sync::LazyLock;
use std::time::Duration;
use std::{future, io, thread};

use tokio::runtime::{Builder, Handle};
use tokio::time::timeout;

use super::messages::{self, BackendKey};
use super::session::PostgresSession;
use crate::connector::Destination;
use crate::exchange::Exchange;
use crate::pipelined::WireProtocol as _;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Each request needs a new connection to a server that may be slow, so they are sent from a thread of their own.
static BACKGROUND: LazyLock<io::Result<Handle>> = LazyLock::new(|| {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let handle = runtime.handle().clone();
    thread::Builder::new().spawn(move || runtime.block_on(future::pending::<()>()))?;
    Ok(handle)
});

/// Returns at once. The protocol has no reply to this request, so a failure is not reported either.
pub(super) fn request(server: Destination, key: BackendKey) {
    if let Ok(background) = &*BACKGROUND {
        background.spawn(async move { timeout(TIMEOUT, send(server, key)).await });
    }
}

async fn send(server: Destination, key: BackendKey) -> io::Result<()> {
    let mut message = Vec::new();
    messages::cancel_request(&mut message, key);
    let mut session = PostgresSession::new(&server.connector, None);
    let mut exchange = Exchange::before_login(server, &mut session).await?;
    // Wait for the server to close the connection, because a reset could discard the request.
    exchange
        .ask(&message, |bytes| Ok(Some(((), bytes.len()))))
        .await
}
