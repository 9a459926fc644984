//! One node calls another over TCP.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use clusters::Node;
use clusters::agent::wire::{ExitCause, Spawn};

use super::{helper, spawn, wait_for};

const PORT: u16 = 7171;

#[test]
#[ignore = "not a test: a process on a node that accepts one connection and answers"]
fn serve_one_connection() {
    let address = std::env::var("ADDRESS").unwrap();
    let listener = TcpListener::bind(address).unwrap();
    let (mut stream, _) = listener.accept().unwrap();
    let mut word = [0; 5];
    stream.read_exact(&mut word).unwrap();
    stream.write_all(&word).unwrap();
}

#[test]
#[ignore = "not a test: a process on a node that connects and expects an answer"]
fn call_a_server() {
    let address = std::env::var("ADDRESS").unwrap();
    let mut stream = wait_for("the server listens", || TcpStream::connect(&address).ok());
    stream.write_all(b"hello").unwrap();
    let mut word = [0; 5];
    stream.read_exact(&mut word).unwrap();
    assert_eq!(&word, b"hello");
    println!("ANSWERED");
}

/// Returns a job that runs one of this file's ignored tests on a node.
fn job(name: &str, test: &str, address: &str) -> Spawn {
    let argv = helper(&format!("{}::{test}", module_path!()));
    let mut job = spawn(name, &argv.iter().map(String::as_str).collect::<Vec<_>>());
    job.env.insert("ADDRESS".into(), address.into());
    job
}

/// Starts a server on one node and has the other call it.
pub async fn assert_reaches(client: &Node, server: &Node) {
    let address = format!("{}:{PORT}", server.address());
    let listening = server
        .spawn(job("listen", "serve_one_connection", &address))
        .await
        .unwrap();
    let mut job = client
        .run_job(job("call", "call_a_server", &address), Vec::new())
        .await
        .unwrap();
    let mut lines = Vec::new();
    while let Some(line) = job.next_line().await {
        lines.push(line);
    }
    assert!(
        lines.iter().any(|line| line.contains("ANSWERED")),
        "{lines:?}"
    );
    assert_eq!(
        job.process().wait().await.unwrap().cause,
        ExitCause::Code(0)
    );
    assert_eq!(listening.wait().await.unwrap().cause, ExitCause::Code(0));
}
