//! Clients with sessions that ask both pilots and take the first answer, as the papers' do.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use bytes::BytesMut;
use depfast::{Env, Instant, NodeId, Stream};
use resp::{Reply, parse_reply};
use testkit::reply::command;
use testkit::sim::client_address;

use super::scene::{COPILOT, PILOT, Scene};

/// The node on which the clients run.
pub(crate) const CLIENTS: NodeId = NodeId(900);
/// The number of commands that a session has in flight.
const MAX_IN_FLIGHT: usize = 8;
/// The maximum think time before a session's next command.
const THINK: Duration = Duration::from_micros(600);
/// The interval at which a connection polls for commands to send.
const POLL_INTERVAL: Duration = Duration::from_micros(200);

/// A session, and its connection to each pilot.
pub(crate) struct Pair {
    commands: Rc<RefCell<Commands>>,
    connections: [Rc<Connection>; 2],
}

/// The commands of a session.
struct Commands {
    /// All commands before this one are answered.
    below: u64,
    next: u64,
    pending: BTreeSet<u64>,
    answered: u64,
    last_answer: Instant,
    longest_gap: Duration,
}

/// One connection, on which everything that is sent must be answered.
struct Connection {
    stream: Stream,
    expected: RefCell<VecDeque<(u64, Instant)>>,
}

impl Pair {
    /// Starts a session that sends commands forever.
    pub(crate) fn start(scene: &Scene, session: u64) -> Self {
        Self::with_window(scene, session, MAX_IN_FLIGHT)
    }

    /// Like `start`, but with at most `window` commands in flight.
    pub(crate) fn with_window(scene: &Scene, session: u64, window: usize) -> Self {
        let env = scene.sim.env();
        let connections = [PILOT, COPILOT].map(|id| {
            let address = client_address(id);
            let stream = scene.sim.connect_from(CLIENTS, &address).unwrap();
            let opened = scene.ask_on(&stream, &["DF.SESSION", &session.to_string()]);
            assert!(opened.is_some(), "{id} opens the session");
            let expected = RefCell::default();
            Rc::new(Connection { stream, expected })
        });
        let commands = Rc::new(RefCell::new(Commands {
            below: 1,
            next: 1,
            pending: BTreeSet::new(),
            answered: 0,
            last_answer: env.now(),
            longest_gap: Duration::ZERO,
        }));
        let (asking, mut rng, clock) = (Rc::clone(&commands), scene.sim.rng(), env.clone());
        env.spawn(async move {
            loop {
                asking.borrow_mut().ask(window);
                let pause = rng.duration(&(Duration::ZERO..THINK));
                clock.timeout("think", pause).await;
            }
        });
        for connection in &connections {
            let (sending, asked) = (Rc::clone(connection), Rc::clone(&commands));
            let sender = env.clone();
            env.spawn(async move { sending.send(&sender, &asked, session).await });
            let (receiving, answered) = (Rc::clone(connection), Rc::clone(&commands));
            let receiver = env.clone();
            env.spawn(async move { receiving.receive(&receiver, &answered).await });
        }
        Self {
            commands,
            connections,
        }
    }

    /// How many commands were answered.
    pub(crate) fn answered(&self) -> u64 {
        self.commands.borrow().answered
    }

    /// The longest time without an answer so far.
    pub(crate) fn longest_gap(&self) -> Duration {
        self.commands.borrow().longest_gap
    }

    /// For how long the oldest command on a connection has waited.
    pub(crate) fn longest_wait(&self, now: Instant) -> Duration {
        let oldest = self.connections.iter().filter_map(|connection| {
            let expected = connection.expected.borrow();
            expected.front().map(|(_, sent)| now.since(*sent))
        });
        oldest.max().unwrap_or_default()
    }
}

impl Commands {
    fn ask(&mut self, window: usize) {
        if self.pending.len() < window {
            self.pending.insert(self.next);
            self.next += 1;
        }
    }

    fn answered(&mut self, seq: u64, now: Instant) {
        if self.pending.remove(&seq) {
            self.answered += 1;
            self.longest_gap = self.longest_gap.max(now.since(self.last_answer));
            self.last_answer = now;
        }
        self.below = self.pending.first().copied().unwrap_or(self.next);
    }
}

impl Connection {
    async fn send(&self, env: &Env, commands: &RefCell<Commands>, session: u64) {
        let mut cursor = 1;
        loop {
            let mut out = BytesMut::new();
            {
                let commands = commands.borrow();
                cursor = commands.below.max(cursor);
                let mut expected = self.expected.borrow_mut();
                while cursor < commands.next && expected.len() < 2 * MAX_IN_FLIGHT {
                    let (number, below) = (cursor.to_string(), commands.below.to_string());
                    let key = format!("{session}-{cursor}");
                    let words = ["DF.DO", &number, &below, "SET", &key, "x"];
                    out.extend_from_slice(&command(&words));
                    expected.push_back((cursor, env.now()));
                    cursor += 1;
                }
            }
            if !out.is_empty() && self.stream.write_all(&out).await.is_err() {
                return;
            }
            env.timeout("pace", POLL_INTERVAL).await;
        }
    }

    async fn receive(&self, env: &Env, commands: &RefCell<Commands>) {
        let mut input = BytesMut::new();
        loop {
            while let Some((reply, length)) = parse_reply(&input).unwrap() {
                // A command that the other pilot has answered and the client has acknowledged is stale here.
                let fine = match reply {
                    Reply::Simple(b"OK") => true,
                    Reply::Error(text) => text.starts_with(b"STALE"),
                    _ => false,
                };
                assert!(fine, "{reply:?}");
                let (seq, _) = self.expected.borrow_mut().pop_front().unwrap();
                commands.borrow_mut().answered(seq, env.now());
                let _taken = input.split_to(length);
            }
            if self.stream.read(&mut input).await.unwrap_or(0) == 0 {
                return;
            }
        }
    }
}
