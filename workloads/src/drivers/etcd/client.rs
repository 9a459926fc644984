use std::error::Error;
use std::sync::Arc;

use prost::Message;
use records::ErrorKind;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use super::login::{SharedLogin, is_token_stale};
use super::messages::{
    AuthenticateRequest, AuthenticateResponse, PutRequest, PutResponse, RangeRequest,
    RangeResponse, StatusRequest, StatusResponse,
};

const PUT: &str = "/etcdserverpb.KV/Put";
const RANGE: &str = "/etcdserverpb.KV/Range";
const STATUS: &str = "/etcdserverpb.Maintenance/Status";
const AUTHENTICATE: &str = "/etcdserverpb.Auth/Authenticate";

/// A new token can be stale too, if the users change meanwhile or its member lags. Each login costs etcd a password hash.
const MAX_RENEWALS: u32 = 3;

/// A client for one member. Clones share its connection, which reconnects automatically.
#[derive(Debug, Clone)]
pub(super) struct EtcdClient {
    grpc: Grpc<Channel>,
    login: Option<Arc<SharedLogin>>,
}

impl EtcdClient {
    pub(super) fn new(channel: Channel, login: Option<Arc<SharedLogin>>) -> EtcdClient {
        EtcdClient {
            grpc: Grpc::new(channel),
            login,
        }
    }

    /// Fetches a token if a user is configured and no other client has fetched one yet.
    pub(super) async fn log_in(&mut self) -> Result<(), Status> {
        match self.login.clone() {
            Some(login) => login.token(self).await.map(|_| ()),
            None => Ok(()),
        }
    }

    /// Requests a token. The other members accept it too.
    pub(super) async fn authenticate(
        &mut self,
        request: AuthenticateRequest,
    ) -> Result<String, Status> {
        let response: AuthenticateResponse = self.send(AUTHENTICATE, Request::new(request)).await?;
        Ok(response.token)
    }

    pub(super) async fn put(&mut self, key: Vec<u8>, value: Vec<u8>) -> Result<(), Status> {
        let _: PutResponse = self.call(PUT, PutRequest { key, value }).await?;
        Ok(())
    }

    pub(super) async fn get(&mut self, key: Vec<u8>) -> Result<Option<Vec<u8>>, Status> {
        self.range(key, Vec::new(), 0).await
    }

    /// Reads up to `limit` keys in `key..range_end` and returns the last value. A limit of 0 means no limit.
    pub(super) async fn range(
        &mut self,
        key: Vec<u8>,
        range_end: Vec<u8>,
        limit: u32,
    ) -> Result<Option<Vec<u8>>, Status> {
        let request = RangeRequest {
            key,
            range_end,
            limit: limit.into(),
        };
        let mut response: RangeResponse = self.call(RANGE, request).await?;
        Ok(response.kvs.pop().map(|pair| pair.value))
    }

    pub(super) async fn status(&mut self, token: Option<&str>) -> Result<StatusResponse, Status> {
        let mut request = Request::new(StatusRequest {});
        if let Some(token) = token.and_then(|token| token.parse().ok()) {
            request.metadata_mut().insert("token", token);
        }
        self.send(STATUS, request).await
    }

    /// Renews a stale token and repeats the request, as etcd's own client does. A request that was refused has had no effect.
    async fn call<Q, P>(&mut self, path: &'static str, message: Q) -> Result<P, Status>
    where
        Q: Message + Clone + 'static,
        P: Message + Default + 'static,
    {
        let Some(login) = self.login.clone() else {
            return self.send(path, Request::new(message)).await;
        };
        let mut renewals = 0;
        loop {
            let token = login.token(self).await?;
            let mut request = Request::new(message.clone());
            request.metadata_mut().insert("token", token.clone());
            let result = self.send(path, request).await;
            if !result.as_ref().is_err_and(is_token_stale) || renewals == MAX_RENEWALS {
                return result;
            }
            login.forget(&token).await;
            renewals += 1;
        }
    }

    async fn send<Q, P>(&mut self, path: &'static str, request: Request<Q>) -> Result<P, Status>
    where
        Q: Message + 'static,
        P: Message + Default + 'static,
    {
        let ready = self.grpc.ready().await;
        ready.map_err(|error| Status::from_error(error.into()))?;
        let codec = ProstCodec::<Q, P>::default();
        let path = PathAndQuery::from_static(path);
        let response = self.grpc.unary(request, path, codec).await?;
        Ok(response.into_inner())
    }
}

/// Returns the root cause of an error. The transport wraps it several times, and the wrappers' messages omit it.
pub(super) fn root(error: &dyn Error) -> String {
    let mut root = error;
    while let Some(cause) = root.source() {
        root = cause;
    }
    root.to_string()
}

/// Describes why a call failed.
pub(super) fn reason(status: &Status) -> String {
    let message = || status.message().to_owned();
    status.source().map_or_else(message, root)
}

/// Classifies the error of a failed call.
pub(super) fn kind(status: &Status) -> ErrorKind {
    if status.source().is_some() {
        return ErrorKind::Connection;
    }
    let text = status.message();
    match status.code() {
        Code::DeadlineExceeded => ErrorKind::Timeout,
        Code::ResourceExhausted => ErrorKind::Overload,
        _ if text.contains("no leader") || text.contains("leader changed") => {
            ErrorKind::ClusterDown
        }
        _ if text.contains("request timed out") => ErrorKind::Timeout,
        Code::Unavailable if !text.contains("etcdserver") => ErrorKind::Connection,
        _ => ErrorKind::Server,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_errors() {
        use Code::{OutOfRange, ResourceExhausted, Unavailable};
        use ErrorKind::{ClusterDown, Connection, Overload, Server, Timeout};
        for (code, text, expected) in [
            (Unavailable, "etcdserver: no leader", ClusterDown),
            (Unavailable, "etcdserver: leader changed", ClusterDown),
            (Unavailable, "etcdserver: request timed out", Timeout),
            (Unavailable, "tcp connect error", Connection),
            (ResourceExhausted, "etcdserver: too many requests", Overload),
            (OutOfRange, "etcdserver: mvcc: required revision", Server),
        ] {
            assert_eq!(kind(&Status::new(code, text)), expected, "{text}");
        }
    }
}
