//! A node inside an ordinary tokio application. The application's tasks ask for ticket numbers, and the node makes each
//! number durable before it answers.
//!
//! ```text
//! cargo run -p depfast --example tokio_app
//! ```
//!
//! `real::run` has its own runtime, and an `Env` cannot leave its thread. The node therefore gets a thread of its own,
//! and only channels connect it to the application.

use std::io;
use std::path::Path;
use std::thread::{self, JoinHandle};

use depfast::disk::Flush;
use depfast::wire::Wire;
use depfast::{Env, real};
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinSet, spawn_blocking};

/// The queue is bounded, so that a slow node makes its callers wait instead of using up memory.
const QUEUE: usize = 64;

enum Request {
    Ticket(oneshot::Sender<u64>),
    Stop,
}

/// The code of the node. A member of a group would also call `Rpc::join` here, as in the example `register`.
async fn serve(env: Env, mut requests: mpsc::Receiver<Request>) -> io::Result<()> {
    let file = env.disk().open("last-ticket").wait("open").await?;
    let stored = file.read(0, size_of::<u64>()).wait("read").await?;
    let mut last = if stored.is_empty() {
        0
    } else {
        u64::decode(stored).ok_or_else(|| io::Error::other("the ticket file is damaged"))?
    };
    while let Some(request) = requests.recv().await {
        match request {
            Request::Ticket(answer) => {
                last += 1;
                let written = file.write(0, vec![last.encode()], Flush::Data);
                written.wait("ticket").await?;
                let _the_caller_may_have_left = answer.send(last);
            }
            // A closed channel refuses new requests, but still delivers those that it has accepted.
            Request::Stop => requests.close(),
        }
    }
    Ok(())
}

/// A handle that any task on any thread can use.
#[derive(Clone)]
pub(crate) struct Client(mpsc::Sender<Request>);

impl Client {
    /// Returns the next number, or `None` if the node has ended.
    pub(crate) async fn ticket(self) -> Option<u64> {
        let (answer, answered) = oneshot::channel();
        self.0.send(Request::Ticket(answer)).await.ok()?;
        answered.await.ok()
    }
}

pub(crate) struct Node {
    client: Client,
    thread: JoinHandle<io::Result<()>>,
}

impl Node {
    pub(crate) fn start(data_dir: &Path) -> io::Result<Self> {
        let (sender, requests) = mpsc::channel(QUEUE);
        let options = real::Options::new(data_dir);
        let run = move || real::run(options, |env| serve(env, requests))?;
        Ok(Self {
            client: Client(sender),
            thread: thread::Builder::new().name("node".into()).spawn(run)?,
        })
    }

    pub(crate) fn client(&self) -> Client {
        self.client.clone()
    }

    /// Waits until the node has answered the accepted requests and has ended. Returns its error if it failed.
    pub(crate) async fn stop(self) -> io::Result<()> {
        let _the_node_may_have_failed = self.client.0.send(Request::Stop).await;
        let ended = spawn_blocking(|| self.thread.join()).await?;
        ended.map_err(|_| io::Error::other("the node panicked"))?
    }
}

/// Starts a node, lets `tasks` tasks draw a ticket each, and stops the node.
pub(crate) async fn draw_tickets(data_dir: &Path, tasks: usize) -> io::Result<Vec<u64>> {
    let node = Node::start(data_dir)?;
    let tasks = JoinSet::from_iter((0..tasks).map(|_| node.client().ticket()));
    let tickets = tasks.join_all().await;
    node.stop().await?;
    Ok(tickets.into_iter().flatten().collect())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> io::Result<()> {
    let directory = tempfile::tempdir()?;
    for run in ["first", "second"] {
        let tickets = draw_tickets(directory.path(), 5).await?;
        println!("In its {run} run, the node gave out the tickets {tickets:?}.");
    }
    Ok(())
}
