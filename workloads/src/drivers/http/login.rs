//! A login over HTTP is basic authentication.

use std::io;

use hyper::StatusCode;

use super::spec::HttpSpec;
use crate::connector::{Destination, Stream};
use crate::drivers::DriverSettings;
use crate::http_connection;
use crate::load::Access;
use crate::task_loop::Call;

/// Returns the requests, with the login in each that has no `Authorization` of its own.
pub(super) fn requests_with_login(settings: &DriverSettings) -> Option<HttpSpec> {
    const HEADER: &str = "authorization";
    let mut spec = settings.http.clone()?;
    if let Some(token) = settings.connector.login().basic_token() {
        for headers in [&mut spec.write.headers, &mut spec.read.headers] {
            if !headers.keys().any(|name| name.eq_ignore_ascii_case(HEADER)) {
                headers.insert(HEADER.to_owned(), format!("Basic {token}"));
            }
        }
    }
    Some(spec)
}

/// Sends one read, and looks only at whether it is allowed.
pub(crate) async fn try_login(server: Destination, settings: &DriverSettings) -> io::Result<()> {
    let Some(spec) = requests_with_login(settings) else {
        return Ok(());
    };
    let call = Call {
        op: Access::Read,
        key: b"key:000000000000".to_vec(),
        value: Vec::new(),
        scan: None,
    };
    let request = spec
        .read
        .filled(&call, server.address)
        .map_err(io::Error::other)?;
    let mut sender = http_connection::start(Stream::open(&server, None).await?).await?;
    let response = sender.send_request(request).await;
    // Status 403 decides nothing, because some stores also give it for a key that does not exist.
    match response.map_err(io::Error::other)?.status() {
        status @ StatusCode::UNAUTHORIZED => {
            Err(server.connector.refusal(format!("status {status}")))
        }
        _ => Ok(()),
    }
}
