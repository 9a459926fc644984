//! The driver for libPaxos 3, which orders values and has no replies.
//!
//! A client submits its value to the first replica, and learns from the acceptors' votes that it was chosen. An acceptor sends
//! every vote to every connection, so all clients share one connection to each replica. More would multiply the replicas' work.

mod driver;
mod messages;

use std::cell::RefCell;
use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use records::ErrorKind;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_local;
use tokio::time::timeout;

pub(super) use self::driver::LibpaxosDriver;
use self::messages::Vote;
use crate::load::Found;
use crate::task_loop::{Call, Failure, TaskClient};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The submissions that may wait for the proposer's socket. This bounds the memory that a stopped proposer costs.
const MAX_QUEUED: usize = 256;

/// Counts the votes for the writes in flight.
#[derive(Default)]
struct Learner {
    acceptors: usize,
    /// The votes so far and the waiting client, by the tag of the write.
    writes: HashMap<u64, (Vec<Vote>, oneshot::Sender<()>)>,
    /// Why the connection to the proposer has ended, if it has.
    broken: Option<String>,
}

impl Learner {
    fn watch(&mut self, tag: u64) -> oneshot::Receiver<()> {
        let (sender, chosen) = oneshot::channel();
        self.writes.insert(tag, (Vec::new(), sender));
        chosen
    }

    fn count(&mut self, vote: Vote) {
        let Some((votes, _)) = self.writes.get_mut(&vote.tag) else {
            return;
        };
        if !votes.contains(&vote) {
            votes.push(vote);
        }
        let agrees = |other: &&Vote| (other.instance, other.ballot) == (vote.instance, vote.ballot);
        if votes.iter().filter(agrees).count() > self.acceptors / 2
            && let Some((_, client)) = self.writes.remove(&vote.tag)
        {
            let _timed_out = client.send(());
        }
    }
}

/// Passes one acceptor's votes to the learner until the connection ends.
async fn listen(
    mut acceptor: impl AsyncRead + Unpin,
    learner: Rc<RefCell<Learner>>,
) -> io::Result<()> {
    let mut buffer = Vec::with_capacity(1 << 16);
    while acceptor.read_buf(&mut buffer).await? > 0 {
        let mut parsed = 0;
        while let Some((length, vote)) = messages::parse(&buffer[parsed..])? {
            parsed += length;
            if let Some(vote) = vote {
                learner.borrow_mut().count(vote);
            }
        }
        buffer.drain(..parsed);
    }
    Err(io::Error::other("the connection was closed"))
}

async fn connect(server: SocketAddr) -> Result<TcpStream, String> {
    let stream = async {
        let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(server)).await??;
        stream.set_nodelay(true).map(|()| stream)
    };
    stream.await.map_err(|error| format!("{server}: {error}"))
}

/// A client. Its clones share its connections.
#[derive(Clone)]
struct Client {
    proposer: SocketAddr,
    submissions: mpsc::Sender<Vec<u8>>,
    learner: Rc<RefCell<Learner>>,
    /// The tag of the latest write.
    tag: u64,
}

impl Client {
    /// Connects to the replicas. These must be all of them, because their number determines the majority.
    async fn open(replicas: &[SocketAddr]) -> Result<Client, String> {
        let learner = Rc::new(RefCell::new(Learner {
            acceptors: replicas.len(),
            ..Learner::default()
        }));
        for replica in &replicas[1..] {
            spawn_local(listen(connect(*replica).await?, learner.clone()));
        }
        let (reader, mut writer) = connect(replicas[0]).await?.into_split();
        let (submissions, mut queue) = mpsc::channel::<Vec<u8>>(MAX_QUEUED);
        let client = Client {
            proposer: replicas[0],
            submissions,
            learner: learner.clone(),
            tag: 0,
        };
        let submit = async move {
            let mut batch = Vec::new();
            while queue.recv_many(&mut batch, MAX_QUEUED).await > 0 {
                writer.write_all(&batch.concat()).await?;
                batch.clear();
            }
            io::Result::Ok(())
        };
        spawn_local(async move {
            let ended = tokio::try_join!(submit, listen(reader, learner.clone()));
            let mut learner = learner.borrow_mut();
            learner.broken = ended.err().map(|error| error.to_string());
            learner.writes.clear();
        });
        Ok(client)
    }
}

impl TaskClient for Client {
    fn choose(&mut self, _: Option<SocketAddr>) -> SocketAddr {
        self.proposer
    }

    async fn connect(&mut self) -> Result<(), String> {
        Ok(())
    }

    /// Does nothing, because the target refuses `reconnect_every`.
    fn renew(&mut self) {}

    async fn call(&mut self, call: Call) -> Result<Option<Found>, Failure> {
        // The learner also sees the writes of other load workers, so a counter would not be unique.
        self.tag = rand::random();
        let chosen = self.learner.borrow_mut().watch(self.tag);
        let submission = messages::submission(self.tag, &call.key, &call.value);
        if self.submissions.send(submission).await.is_ok() && chosen.await.is_ok() {
            return Ok(None);
        }
        let reason = self.learner.borrow().broken.clone().unwrap_or_default();
        Err(Failure::new(ErrorKind::Connection, reason))
    }

    async fn recover(&mut self, _: ErrorKind) {
        self.learner.borrow_mut().writes.remove(&self.tag);
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;
    use tokio::task::LocalSet;

    use super::*;
    use crate::load::Access;

    #[test]
    fn a_write_needs_a_majority_in_one_instance_and_ballot() {
        let mut learner = Learner {
            acceptors: 4,
            ..Learner::default()
        };
        let mut chosen = learner.watch(7);
        let mut is_chosen_after = |(acceptor, instance, ballot, tag)| {
            learner.count(Vote {
                acceptor,
                instance,
                ballot,
                tag,
            });
            chosen.try_recv().is_ok()
        };
        for vote in [
            (0, 1, 10, 7),
            (1, 1, 10, 7),
            (1, 1, 10, 7),
            (2, 2, 10, 7),
            (2, 1, 20, 7),
            (2, 1, 10, 8),
        ] {
            assert!(!is_chosen_after(vote), "{vote:?}");
        }
        assert!(is_chosen_after((3, 1, 10, 7)));
    }

    #[tokio::test]
    async fn writes_succeed_until_the_proposer_is_gone() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let replica = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut submission = [0; 17];
            stream.read_exact(&mut submission).await.unwrap();
            let vote = [&b"\x96\x03\0\x01\x0a\x0a"[..], &submission[2..]].concat();
            stream.write_all(&vote).await.unwrap();
        };
        let write = || Call {
            op: Access::Write,
            key: b"k".into(),
            value: b"v".into(),
            scan: None,
        };
        let client = async {
            let mut client = Client::open(&[address]).await.unwrap();
            assert_eq!(client.call(write()).await, Ok(None));
            let failure = client.call(write()).await.unwrap_err();
            assert_eq!(failure.kind, ErrorKind::Connection);
        };
        LocalSet::new()
            .run_until(async { tokio::join!(replica, client) })
            .await;
    }
}
