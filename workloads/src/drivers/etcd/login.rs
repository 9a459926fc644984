use tokio::sync::Mutex;
use tonic::Status;
use tonic::metadata::{Ascii, MetadataValue};

use super::client::EtcdClient;
use crate::credentials::User;

/// A user and its authentication token, which all clients of a load share.
#[derive(Debug)]
pub(super) struct Login {
    user: User,
    token: Mutex<Option<MetadataValue<Ascii>>>,
}

impl Login {
    pub(super) fn new(user: User) -> Login {
        Login {
            user,
            token: Mutex::new(None),
        }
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
        let text = client.authenticate(&self.user).await?;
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
