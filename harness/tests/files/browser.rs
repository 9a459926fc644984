//! `report --serve`, and its pages in Chromium.

use std::fs;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use results::RunDir;
use results::record::LogLine;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::comparisons::write_run;
use crate::{printed, repository, text};

/// A report server that is killed on drop.
struct Server(Child, String);

impl Server {
    fn start(dir: &Path) -> Server {
        Server::with_open_files(dir, 256)
    }

    fn with_open_files(dir: &Path, most: u32) -> Server {
        let mut command = Command::new("sh");
        command
            .args(["-c", "ulimit -n \"$1\" && exec \"$0\" report --serve"])
            .args([env!("CARGO_BIN_EXE_depbench"), &most.to_string()])
            .current_dir(dir)
            .stdout(Stdio::piped());
        let mut server = Server(command.spawn().unwrap(), String::new());
        let line = BufReader::new(server.0.stdout.take().unwrap())
            .lines()
            .next()
            .unwrap()
            .unwrap();
        server.1 = line.split('/').nth(2).unwrap().to_owned();
        server
    }

    fn status(&self, request: &str, host: &str) -> String {
        let mut stream = TcpStream::connect(&self.1).unwrap();
        write!(stream, "{request} HTTP/1.0\r\nHost: {host}\r\n\r\n").unwrap();
        io::read_to_string(stream)
            .unwrap()
            .split(' ')
            .nth(1)
            .unwrap()
            .to_owned()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn more_connections_than_open_files_wait_for_their_turn() {
    let dir = tempfile::tempdir().unwrap();
    let run = dir.path().join("runs/r");
    fs::create_dir_all(&run).unwrap();
    for file in ["environment.json", "report.html"] {
        fs::write(run.join(file), "").unwrap();
    }
    let server = Server::with_open_files(dir.path(), 64);
    let connect = |_| TcpStream::connect(&server.1).unwrap();
    let streams: Vec<TcpStream> = (0..100).map(connect).collect();
    for mut stream in streams {
        let request = b"GET /runs/r/report.html HTTP/1.0\r\nHost: localhost\r\n\r\n";
        stream.write_all(request).unwrap();
        let answer = io::read_to_string(stream).unwrap();
        assert!(answer.starts_with("HTTP/1.0 200"), "{answer}");
    }
}

#[test]
fn only_reports_of_the_folder_are_served_and_only_to_this_machine() {
    let dir = tempfile::tempdir().unwrap();
    for run in ["runs/inside", "outside"].map(|run| dir.path().join(run)) {
        fs::create_dir_all(&run).unwrap();
        for file in ["environment.json", "report.html", "private.csv"] {
            fs::write(run.join(file), "").unwrap();
        }
    }
    std::os::unix::fs::symlink("../outside", dir.path().join("runs/link")).unwrap();
    let server = Server::start(dir.path());
    assert!(server.1.starts_with("127.0.0.1:"));
    for (request, status) in [
        ("GET /", "200"),
        ("GET /runs/inside/report.html", "200"),
        ("GET /runs/inside/private.csv", "404"),
        ("GET /runs/%2e%2e/outside/report.html", "404"),
        ("GET /runs/link/report.html", "404"),
        ("GET /compare?a=../outside&b=inside", "404"),
        ("DELETE /runs/inside/report.html", "405"),
    ] {
        assert_eq!(server.status(request, &server.1), status, "{request}");
    }
    assert_eq!(server.status("GET /", "elsewhere.invalid"), "403");
}

#[test]
fn another_account_cannot_read_the_runs() {
    if !nix::unistd::geteuid().is_root() {
        return println!("skipped: a connection from another account needs root");
    }
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("runs")).unwrap();
    let server = Server::start(dir.path());
    assert_eq!(server.status("GET /", &server.1), "200");
    // A socket belongs to the account with which its thread accesses files.
    nix::unistd::setfsuid(4321.into());
    let status = server.status("GET /", &server.1);
    nix::unistd::setfsuid(0.into());
    assert_eq!(status, "403");
}

#[test]
fn the_pages_work_in_a_browser() {
    if ![
        "/usr/bin/chromedriver",
        "/usr/lib/python3/dist-packages/selenium",
    ]
    .iter()
    .all(|path| Path::new(path).exists())
    {
        println!("skipped: chromium-driver or python3-selenium is not installed");
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    write_run(dir.path(), 1, 0.9, "");
    write_run(dir.path(), 2, 0.5, "");
    write_run(dir.path(), 3, 0.5, "workload: {clients: 32}");
    for trial in RunDir::open(&dir.path().join("runs/r2"))
        .unwrap()
        .trials()
        .unwrap()
    {
        fs::create_dir_all(trial.path().join("logs")).unwrap();
        let end = trial
            .intervals()
            .unwrap()
            .last()
            .unwrap()
            .start
            .plus(Span::seconds(1));
        for node in ["s1", "s2"] {
            let log = trial.path().join(format!("logs/{node}-etcd-err.log"));
            fs::write(&log, "early\n<img src=x onerror=alert(1)>\nlate\n").unwrap();
            let times = [1, 5, 9].map(|tenths| TrialTime::from_nanos(end.nanos() * tenths / 10));
            LogLine::write_times(&log, times.into_iter().zip(1..)).unwrap();
        }
    }
    printed(dir.path(), "report runs/r2", 0);
    fs::rename(
        dir.path().join("runs/r2"),
        dir.path().join("runs/<b> ä & 5%+"),
    )
    .unwrap();
    let server = Server::start(dir.path());
    let mut python = Command::new("/usr/bin/python3");
    python
        .arg(repository("harness/tests/files/browser.py"))
        .arg(&server.1);
    let output = python
        .env_clear()
        .env("PATH", "/usr/bin:/bin")
        .env("HOME", dir.path())
        .env("TMPDIR", dir.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
}
