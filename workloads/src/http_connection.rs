//! HTTP/1 connections, for both the HTTP driver and the status pages of targets.

use std::error::Error;
use std::io;

use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1::{Builder, SendRequest};
use hyper_util::rt::TokioIo;

use crate::connector::{Connector, Denial, Stream};

/// Why no complete response arrived.
#[derive(Debug)]
pub enum HttpError {
    /// The body exceeds the caller's limit.
    TooLong,
    /// The response is not HTTP/1, for this reason.
    Malformed(String),
    /// The connection failed, for this reason.
    Connection(String),
    /// A certificate was not accepted.
    Denied(Denial),
}

impl HttpError {
    /// Classifies an error of hyper or of the socket.
    pub fn of(error: &(dyn Error + 'static)) -> HttpError {
        if error.is::<LengthLimitError>() {
            HttpError::TooLong
        } else if let Some(denial) = Denial::find(error) {
            HttpError::Denied(denial)
        } else if error.downcast_ref().is_some_and(hyper::Error::is_parse) {
            HttpError::Malformed(error.to_string())
        } else {
            HttpError::Connection(error.source().unwrap_or(error).to_string())
        }
    }
}

/// Opens a connection to the host of a URL, with TLS if a connector is given. The caller must apply a timeout.
///
/// # Errors
/// Fails if the server cannot be reached.
pub async fn connect(
    host: &str,
    port: u16,
    tls: Option<&Connector>,
) -> io::Result<SendRequest<String>> {
    let mut stream = Stream::plain((host, port)).await?;
    if let Some(connector) = tls {
        stream = connector.encrypt(stream, Some(host), None).await?;
    }
    start(stream).await
}

pub(crate) async fn start(stream: Stream) -> io::Result<SendRequest<String>> {
    // Small servers often look for `Content-Length` in exactly this spelling.
    let handshake = Builder::new()
        .title_case_headers(true)
        .handshake(TokioIo::new(stream))
        .await;
    let (sender, connection) = handshake.map_err(io::Error::other)?;
    // The task ends when the sender is dropped, and reports its errors through the sender.
    tokio::spawn(connection);
    Ok(sender)
}

/// Reads the whole body of a response.
///
/// # Errors
/// Fails if the body is incomplete, or longer than `max_bytes`.
pub async fn read_body(body: Incoming, max_bytes: usize) -> Result<Bytes, HttpError> {
    let body = Limited::new(body, max_bytes).collect().await;
    Ok(body.map_err(|error| HttpError::of(&*error))?.to_bytes())
}
