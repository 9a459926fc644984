use std::io;

use tokio::sync::Mutex;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::{Code, Status};

use super::client::{EtcdClient, reason};
use super::dialer::{Dialer, try_tls};
use super::messages::AuthenticateRequest;
use crate::connector::{Connector, Destination};

/// Returns the request that logs in, if there is a login.
pub(super) fn login_request(connector: &Connector) -> Option<AuthenticateRequest> {
    let (name, password) = connector.login().pair("root")?;
    Some(AuthenticateRequest {
        name: name.to_owned(),
        password: password.to_owned(),
    })
}

/// Returns whether a call failed for the lack of a valid login. etcd uses the same codes for other errors.
pub(super) fn lacks_login(status: &Status) -> bool {
    [
        "authentication failed",
        "authentication is not enabled",
        "user name is empty",
    ]
    .iter()
    .any(|text| status.message().contains(text))
}

/// Returns whether a token has expired, is unknown to the member, or is older than the last change of users and roles.
pub(super) fn is_token_stale(status: &Status) -> bool {
    status.code() == Code::Unauthenticated
        || status.message().contains("revision of auth store is old")
}

pub(crate) async fn try_login(server: Destination) -> io::Result<()> {
    try_tls(&server).await?;
    let mut client = Dialer::new(&server.connector).lazy(server.address);
    match client.get(b"key:000000000000".to_vec()).await {
        Err(status) if lacks_login(&status) => Err(server.connector.refusal(reason(&status))),
        _ => Ok(()),
    }
}

/// A login and its token, which all clients of a load share.
#[derive(Debug)]
pub(super) struct SharedLogin {
    connector: Connector,
    token: Mutex<Option<MetadataValue<Ascii>>>,
}

impl SharedLogin {
    pub(super) fn of(connector: &Connector) -> Option<SharedLogin> {
        login_request(connector).map(|_| SharedLogin {
            connector: connector.clone(),
            token: Mutex::new(None),
        })
    }

    /// Returns the token, and fetches it with `client` if necessary. Other callers wait for that token, because etcd is slow to
    /// check a password.
    pub(super) async fn token(
        &self,
        client: &mut EtcdClient,
    ) -> Result<MetadataValue<Ascii>, Status> {
        let mut token = self.token.lock().await;
        if let Some(token) = &*token {
            return Ok(token.clone());
        }
        let request = login_request(&self.connector).unwrap_or_default();
        let text = client.authenticate(request).await?;
        let new = MetadataValue::try_from(text);
        let new = new.map_err(|_| Status::internal("etcd returned a token that is not text"))?;
        *token = Some(new.clone());
        Ok(new)
    }

    /// Discards a rejected token, unless it has already been replaced. Members forget all tokens when they restart.
    pub(super) async fn forget(&self, refused: &MetadataValue<Ascii>) {
        self.token.lock().await.take_if(|token| token == refused);
    }
}
