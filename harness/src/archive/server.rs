//! A read-only HTTP server that shows a folder of runs to a local browser.

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONTENT_TYPE, HOST, HeaderValue, X_CONTENT_TYPE_OPTIONS};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use node::procfs::connecting_user;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use plots::ListedRun;
use results::RunDir;
use results::regression::RunComparison;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::{is_run, runs_in};
use crate::open_files;

/// The limit on concurrent connections. A browser opens about six.
const MAX_CONNECTIONS: usize = 256;

/// How long to wait when a connection could not be accepted.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

const HTML: &str = "text/html; charset=utf-8";
const TEXT: &str = "text/plain; charset=utf-8";

/// The content type and the body of a response.
type HttpContent = Result<(&'static str, Vec<u8>), (StatusCode, String)>;

/// Listens on loopback. Port 0 selects a free port.
///
/// # Errors
/// Fails if the port is taken.
pub async fn listen(port: u16) -> io::Result<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await
}

/// Serves a folder, whose path must be canonical, until this future is dropped.
pub async fn serve(listener: TcpListener, folder: PathBuf) -> Infallible {
    // Connections beyond these wait, so that there are always descriptors left to read the runs with.
    let most = (open_files::allowed() / 4).clamp(1, MAX_CONNECTIONS);
    let places = Arc::new(Semaphore::new(most));
    loop {
        let place = Arc::clone(&places).acquire_owned().await;
        // These errors are transient: a client has given up, or the machine is out of descriptors or memory.
        let Ok((stream, client)) = listener.accept().await else {
            sleep(ACCEPT_RETRY_DELAY).await;
            continue;
        };
        let is_own = stream
            .local_addr()
            .is_ok_and(|server| is_own(client, server));
        let folder = folder.clone();
        let service = service_fn(move |request| {
            let folder = folder.clone();
            tokio::task::spawn_blocking(move || response(route(&folder, is_own, &request)))
        });
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .serve_connection(TokioIo::new(stream), service);
        tokio::task::spawn_local(async move {
            let _broken_off = connection.await;
            drop(place);
        });
    }
}

/// Returns whether a connection comes from root or from the user who started this server. Every account can reach loopback,
/// but not every one may read the runs.
fn is_own(client: SocketAddr, server: SocketAddr) -> bool {
    let by_sudo = std::env::var("SUDO_UID")
        .ok()
        .and_then(|id| id.parse().ok());
    let own = [Some(0), Some(nix::unistd::geteuid().as_raw()), by_sudo];
    connecting_user(client, server).is_some_and(|user| own.contains(&Some(user)))
}

fn response(reply: HttpContent) -> Response<Full<Bytes>> {
    let (status, (kind, content)) = match reply {
        Ok(content) => (StatusCode::OK, content),
        Err((status, reason)) => (status, (TEXT, reason.into_bytes())),
    };
    let mut response = Response::new(Full::from(content));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
        .headers_mut()
        .insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

fn route(folder: &Path, is_own: bool, request: &Request<Incoming>) -> HttpContent {
    if !is_own {
        let reason = "only the user who started this server may read its runs";
        return Err((StatusCode::FORBIDDEN, reason.to_owned()));
    }
    // This check prevents DNS rebinding, by which a foreign page could read the runs.
    let host = request
        .headers()
        .get(HOST)
        .and_then(|host| host.to_str().ok()?.split(':').next());
    if !matches!(host, Some("127.0.0.1" | "localhost")) {
        return Err((
            StatusCode::FORBIDDEN,
            "open this page as 127.0.0.1 or localhost".to_owned(),
        ));
    }
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return Err((
            StatusCode::METHOD_NOT_ALLOWED,
            "this server is read-only".to_owned(),
        ));
    }
    match request.uri().path() {
        "/" => index(folder),
        "/compare" => compare(folder, request.uri().query().unwrap_or_default()),
        path => file(folder, path).ok_or_else(not_found),
    }
}

fn not_found() -> (StatusCode, String) {
    (
        StatusCode::NOT_FOUND,
        "no such run or file; `depbench report DIR` draws the report of a run that has none"
            .to_owned(),
    )
}

fn failed(error: impl std::error::Error) -> (StatusCode, String) {
    (StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
}

/// Resolves a URL path, following all links. Returns `None` if the result is outside the folder.
fn inside(folder: &Path, encoded: &str) -> Option<PathBuf> {
    let path = folder.join(&*percent_decode_str(encoded).decode_utf8().ok()?);
    path.canonicalize()
        .ok()
        .filter(|path| path.starts_with(folder))
}

fn index(folder: &Path) -> HttpContent {
    let listed = runs_in(folder).into_iter().map(|dir| {
        let path = dir
            .strip_prefix(folder)
            .unwrap_or(&dir)
            .to_string_lossy()
            .into_owned();
        let path = if path.is_empty() {
            ".".to_owned()
        } else {
            path
        };
        let run = RunDir::open(&dir);
        let judged: serde_json::Value =
            serde_json::from_slice(&fs::read(dir.join("verdict.json")).unwrap_or_default())
                .unwrap_or_default();
        ListedRun {
            link: format!(
                "/runs/{}/report.html",
                utf8_percent_encode(&path, NON_ALPHANUMERIC)
            ),
            path,
            verdict: run.as_ref().map_or_else(ToString::to_string, |_| {
                judged["verdict"]
                    .as_str()
                    .unwrap_or("unfinished")
                    .to_owned()
            }),
            environment: run.ok().map(|run| run.environment().clone()),
        }
    });
    let mut runs: Vec<_> = listed.collect();
    runs.sort_by_key(|run| {
        std::cmp::Reverse(
            run.environment
                .as_ref()
                .map(|environment| environment.began),
        )
    });
    Ok((HTML, plots::index_page(&runs).map_err(failed)?.into_bytes()))
}

fn compare(folder: &Path, query: &str) -> HttpContent {
    let field = |name: &str| query.split('&').find_map(|field| field.strip_prefix(name));
    let run = |name| {
        let dir = field(name)
            .and_then(|path| inside(folder, &path.replace('+', " ")))
            .filter(|dir| is_run(dir));
        trials::run::stored::metrics(&dir.ok_or_else(not_found)?).map_err(failed)
    };
    let (a, b) = (run("a=")?, run("b=")?);
    let obstacles = a.incompatibilities(&b);
    let page = if obstacles.is_empty() || field("force").is_some() {
        plots::comparison_page(&RunComparison::of(&a, &b, None, &[]))
    } else {
        plots::incomparable_page(&obstacles, &format!("/compare?{query}&force"))
    };
    Ok((HTML, page.map_err(failed)?.into_bytes()))
}

/// Reads a report or one of its figures. Other files are not served, because the folder may hold anything.
fn file(folder: &Path, url: &str) -> Option<(&'static str, Vec<u8>)> {
    let path = inside(folder, url.strip_prefix("/runs/")?).filter(|path| path.is_file())?;
    let dir = path.parent()?;
    let is_figure = dir.ends_with("figures") && is_run(dir.parent()?);
    let kind = match path.extension()?.to_str()? {
        "html" if path.ends_with("report.html") && is_run(dir) => HTML,
        "svg" if is_figure => "image/svg+xml",
        "png" if is_figure => "image/png",
        "pdf" if is_figure => "application/pdf",
        "csv" if is_figure => "text/csv; charset=utf-8",
        _ => return None,
    };
    Some((kind, fs::read(path).ok()?))
}
