//! Fetches the pages on which a member reports its state and its metrics.
//!
//! A redirect is followed only on the same host. Another member's page would be taken for this member's, so that every follower
//! which points to its leader would seem to lead. This also keeps credentials from leaving the host that they were meant for.

use std::collections::BTreeMap;
use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::header::{CONTENT_ENCODING, HeaderName, HeaderValue, LOCATION};
use hyper::{Request, Response, StatusCode, Uri};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use workloads::Connector;
use workloads::http_connection::{HttpError, connect, read_body};

use crate::StatusError;

const MAX_PAGE_MIB: usize = 4;
const MAX_REDIRECTS: usize = 5;

/// Characters that users write in queries, but that must be percent-encoded in a request.
const UNSAFE_IN_URL: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`');

/// A request for a page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageRequest {
    /// An address such as `http://10.0.0.1:8222/healthz`.
    pub url: String,
    /// Headers that are added to the usual ones, or replace them.
    pub headers: BTreeMap<String, String>,
    /// Whether the first response is the page, even if it is an error or a redirect.
    pub accepts_any_status: bool,
    /// The TLS settings for `https://`, and the login for a URL that has none.
    pub connector: Connector,
}

/// A complete response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The status code.
    pub status: u16,
    /// The body, in which anything but UTF-8 is replaced.
    pub body: String,
}

impl PageRequest {
    /// Fetches the page. The caller must apply a timeout.
    ///
    /// # Errors
    /// Fails if the server does not respond, or the response is not the complete page.
    pub async fn get(&self) -> Result<Page, StatusError> {
        self.send("GET", "").await
    }

    /// Returns the encoded login that the request sends.
    pub fn basic_token(&self) -> Option<String> {
        login_in(&parse(&self.url)?).or_else(|| self.connector.login().basic_token())
    }

    /// Returns whether the URL names this address as its host.
    pub fn is_at(&self, address: IpAddr) -> bool {
        parse(&self.url).is_some_and(|uri| bare_host(&uri).parse() == Ok(address))
    }

    /// Like `get`, but with any method, and a body that is JSON or empty.
    pub(crate) async fn send(&self, method: &str, body: &str) -> Result<Page, StatusError> {
        let mut uri = parse(&self.url).ok_or_else(|| unexpected("the URL is not valid"))?;
        let login = self.basic_token().map(|token| format!("Basic {token}"));
        for _ in 0..=MAX_REDIRECTS {
            let request = self.request(method, &uri, login.as_deref(), body)?;
            let (head, body) = exchange(&uri, &self.connector, request).await?.into_parts();
            if self.accepts_any_status || head.status.is_success() {
                let status = head.status.as_u16();
                return Ok(Page { status, body });
            }
            if head.status == StatusCode::UNAUTHORIZED && !self.connector.login().is_empty() {
                return Err(StatusError::Denied(format!(
                    "the server refused the login: status {}",
                    head.status
                )));
            }
            let location = head.headers.get(LOCATION).and_then(|to| to.to_str().ok());
            let Some(location) =
                location.filter(|_| head.status.is_redirection() && method == "GET")
            else {
                return Err(refusal(head.status, &body));
            };
            uri = resolve(&uri, location).ok_or_else(|| {
                unexpected(format!(
                    "status {} leads to {location}, but redirects are followed only with the same scheme and on the same host",
                    head.status
                ))
            })?;
        }
        Err(unexpected(format!(
            "more than {MAX_REDIRECTS} redirects, the last one to {}",
            uri.path()
        )))
    }

    fn request(
        &self,
        method: &str,
        uri: &Uri,
        login: Option<&str>,
        body: &str,
    ) -> Result<Request<String>, StatusError> {
        let query = uri.query().map(|query| format!("?{query}"));
        let mut request = Request::builder().method(method).uri(format!(
            "{}{}",
            uri.path(),
            query.unwrap_or_default()
        ));
        let length = body.len().to_string();
        for (name, value) in [
            ("host", Some(host_and_port(uri))),
            ("accept", Some("*/*")),
            ("connection", Some("close")),
            ("content-type", Some("application/json")),
            ("content-length", Some(length.as_str())),
            ("authorization", login),
        ] {
            let is_replaced = self
                .headers
                .keys()
                .any(|own| own.eq_ignore_ascii_case(name));
            if let Some(value) = value.filter(|_| !is_replaced) {
                request = request.header(name, value);
            }
        }
        for (name, value) in &self.headers {
            request = request.header(name, value);
        }
        let request = request.body(body.to_owned());
        request
            .map_err(|error| StatusError::Unreachable(format!("cannot make the request: {error}")))
    }
}

/// Why a header cannot be sent, if it cannot.
pub(crate) fn header_problem(name: &str, value: &str) -> Option<&'static str> {
    match (name.parse::<HeaderName>(), value.parse::<HeaderValue>()) {
        (Err(_), _) => Some("a header cannot have this name"),
        (_, Err(_)) => Some("a header is one line without control characters"),
        _ => None,
    }
}

async fn exchange(
    uri: &Uri,
    connector: &Connector,
    request: Request<String>,
) -> Result<Response<String>, StatusError> {
    let (tls, usual_port) = match uri.scheme_str() {
        Some("https") => (Some(connector), 443),
        _ => (None, 80),
    };
    let mut sender = connect(bare_host(uri), uri.port_u16().unwrap_or(usual_port), tls).await?;
    let response = sender.send_request(request).await;
    let (head, body) = response
        .map_err(|error| HttpError::of(&error))?
        .into_parts();
    if head.headers.get(CONTENT_ENCODING).is_some_and(|coding| {
        ["gzip", "deflate", "br", "zstd"]
            .iter()
            .any(|compression| coding == compression)
    }) {
        return Err(unexpected("the page is compressed"));
    }
    let body = read_body(body, MAX_PAGE_MIB << 20).await?;
    Ok(Response::from_parts(
        head,
        String::from_utf8_lossy(&body).into_owned(),
    ))
}

pub(crate) fn is_supported(url: &str) -> bool {
    url.starts_with("http://") || url.starts_with("https://")
}

fn bare_host(uri: &Uri) -> &str {
    uri.host().unwrap_or_default().trim_matches(['[', ']'])
}

fn parse(url: &str) -> Option<Uri> {
    let encoded = utf8_percent_encode(url, UNSAFE_IN_URL).to_string();
    encoded.parse().ok().filter(|_| is_supported(url))
}

/// Where a redirect leads, unless that is another host or protocol.
fn resolve(from: &Uri, location: &str) -> Option<Uri> {
    let (scheme, host, path) = (from.scheme_str()?, host_and_port(from), from.path());
    let has_scheme = location.split(['/', '?']).next()?.contains(':');
    let url = match location.as_bytes() {
        _ if has_scheme => location.to_owned(),
        [b'/', b'/', ..] => format!("{scheme}:{location}"),
        [b'/', ..] => format!("{scheme}://{host}{location}"),
        [b'?', ..] => format!("{scheme}://{host}{path}{location}"),
        _ => format!("{scheme}://{host}{}/{location}", path.rsplit_once('/')?.0),
    };
    parse(&url).filter(|to| to.host() == from.host() && to.scheme() == from.scheme())
}

fn host_and_port(uri: &Uri) -> &str {
    let authority = uri.authority().map_or("", |authority| authority.as_str());
    authority.rsplit('@').next().unwrap_or_default()
}

fn login_in(uri: &Uri) -> Option<String> {
    let (login, _) = uri.authority()?.as_str().rsplit_once('@')?;
    Some(STANDARD.encode(Vec::from_iter(percent_decode_str(login))))
}

fn refusal(status: StatusCode, body: &str) -> StatusError {
    unexpected(match body.trim().lines().next() {
        Some(line) => format!("status {status}: {line:.400}"),
        None => format!("status {status}"),
    })
}

impl From<HttpError> for StatusError {
    fn from(error: HttpError) -> StatusError {
        match error {
            HttpError::TooLong => unexpected(format!(
                "the page is longer than {MAX_PAGE_MIB} MiB; ask for one that has only what is needed"
            )),
            HttpError::Malformed(reason) => {
                unexpected(format!("it is not HTTP/1, or needs TLS: {reason}"))
            }
            HttpError::Denied(denial) => StatusError::Denied(denial.to_string()),
            HttpError::Connection(reason) => {
                StatusError::Unreachable(format!("the page is incomplete: {reason}"))
            }
        }
    }
}

fn unexpected(reason: impl Into<String>) -> StatusError {
    StatusError::Unexpected(reason.into())
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    const MOVED: &str = "307 Moved\r\nLocation: next\r\n\r\n";

    /// Fetches from a server that gives these responses in turn. Also returns the last request.
    async fn fetch(
        responses: &[&str],
        accepts_any_status: bool,
    ) -> (Result<Page, StatusError>, String) {
        let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let request = PageRequest {
            url: format!(
                "http://me:p%40ss@{}/v1/health",
                server.local_addr().unwrap()
            ),
            headers: [("X-Token".to_owned(), "t".to_owned())].into(),
            accepts_any_status,
            connector: Connector::default(),
        };
        let serve = async move {
            let mut received = Vec::new();
            for response in responses {
                let (mut client, _) = server.accept().await.unwrap();
                received.clear();
                while !received.ends_with(b"\r\n\r\n") {
                    received.push(client.read_u8().await.unwrap());
                }
                let _hung_up = client
                    .write_all(format!("HTTP/1.1 {response}").as_bytes())
                    .await;
            }
            String::from_utf8(received).unwrap()
        };
        tokio::join!(request.get(), serve)
    }

    #[tokio::test]
    async fn follows_a_redirect_with_its_headers() {
        let chunks = "200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\no\r\n1\r\nk\r\n0\r\n\r\n";
        let (page, request) = fetch(&[MOVED, chunks], false).await;
        assert_eq!(page.unwrap().body, "ok");
        for line in [
            "GET /v1/next HTTP/1.1",
            "X-Token: t",
            "Authorization: Basic bWU6cEBzcw==",
        ] {
            assert!(request.lines().any(|sent| sent == line), "{request}");
        }
        assert_eq!(fetch(&[MOVED], true).await.0.unwrap().status, 307);
    }

    #[tokio::test]
    async fn rejects_all_but_a_whole_page() {
        let long = format!("200 OK\r\n\r\n{}", "x".repeat((MAX_PAGE_MIB << 20) + 1));
        for (responses, reason) in [
            (&[long.as_str()][..], "longer than 4 MiB"),
            (&["200 OK\r\nContent-Length: 9\r\n\r\nx 1"], "incomplete"),
            (
                &["200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nx 1\r\n"],
                "incomplete",
            ),
            (&["200 OK\r\nContent-Encoding: gzip\r\n\r\n"], "compressed"),
            (
                &["503 No\r\n\r\nsealed\n"],
                "503 Service Unavailable: sealed",
            ),
            (&[MOVED; MAX_REDIRECTS + 1], "more than 5 redirects"),
        ] {
            let error = fetch(responses, false).await.0.unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }

    #[test]
    fn redirects_stay_on_the_host() {
        let from = parse("http://s1:80/a/b?c").unwrap();
        for (location, expected) in [
            ("/x", Some("http://s1:80/x")),
            ("?x", Some("http://s1:80/a/b?x")),
            ("http://s1:81/x", Some("http://s1:81/x")),
            ("http://s2:80/x", None),
            ("//s2/x", None),
            ("http://s1:80@s2/", None),
            ("https://s1/x", None),
        ] {
            assert_eq!(
                resolve(&from, location),
                expected.and_then(parse),
                "{location}"
            );
        }
    }
}
