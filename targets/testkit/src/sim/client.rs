//! Simulated clients: each has one request at a time, and records its outcome.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::Sim;
use depfast::{Env, NodeId, Rng, Stream};
use history::Operation;
use resp::{ErrorReply, Reply, parse_reply};
use vocab::time::TrialTime;

use super::cluster::{Setup, SimCluster, client_address};
use super::draw::pick;
use super::request::exchange;

/// The operations in the order of their invocation. A write is added when it is invoked, initially with an unknown
/// outcome.
pub type History = Rc<RefCell<BTreeMap<u64, Operation>>>;

/// How many bytes of large values one client writes. Further values are small, which keeps a run short.
const LARGE_BYTES: usize = 4 << 20;

/// The settings of the simulated clients.
#[derive(Clone, Copy, Debug)]
pub struct ClientOptions {
    /// The number of distinct keys.
    pub keys: u64,
    /// The longest pause before a request.
    pub think: Duration,
    /// The share of the requests that are writes.
    pub writes: f64,
    /// Every other value is padded with leading zeros to this many bytes, until the client has written 4 MiB of them.
    pub value_bytes: usize,
    /// The outcome of a request is unknown after this long without an answer.
    pub timeout: Duration,
    /// Whether half of the clients write in sessions.
    pub sessions: bool,
    /// The prefixes of the expected errors, which mean that a request had no effect. The errors of a group without a
    /// leader are always expected.
    pub refusals: &'static [&'static str],
}

impl ClientOptions {
    /// Returns a random variation of these options. Some bugs are visible only to a client that never writes, or that
    /// times out early.
    #[must_use]
    pub fn varied(self, rng: &mut Rng) -> Self {
        Self {
            writes: pick(rng, &[0.0, 0.6, 0.6, 0.9]),
            timeout: self.timeout / pick(rng, &[1, 4, 16]),
            ..self
        }
    }
}

/// A simulated client, which records each of its operations in a shared history.
pub struct Client {
    number: u32,
    history: History,
    options: ClientOptions,
    sim: Sim,
    ids: Vec<NodeId>,
    env: Env,
    rng: Rng,
    large_bytes_left: Cell<usize>,
}

/// How a request ended.
pub enum SimOutcome {
    /// The write was acknowledged.
    Ok,
    /// The read returned this value, or `None` for a missing key.
    Value(Option<u64>),
    /// The session is open, in this generation.
    Opened(u64),
    /// The request had no effect. Another member may be able to serve it.
    Refused(Option<String>),
    /// The request may have taken effect, or may do so later.
    Unknown,
}

/// Makes a client's writes take effect exactly once, however often it sends them.
#[derive(Default)]
struct SimSession {
    generation: Option<u64>,
    seq: u64,
    /// An unanswered write, which is retried until it is answered.
    pending: Option<PendingOperation>,
}

#[derive(Clone, Copy)]
struct PendingOperation {
    position: u64,
    invoked: TrialTime,
    key: u64,
    value: u64,
    bytes: usize,
}

impl PendingOperation {
    fn padded_value(&self) -> String {
        let digits = self.value.to_string();
        "0".repeat(self.bytes.saturating_sub(digits.len())) + &digits
    }
}

impl Client {
    /// A client that adds its operations, which carry its number, to `history`.
    pub fn new<S: Setup>(
        cluster: &SimCluster<S>,
        number: u32,
        options: ClientOptions,
        history: &History,
    ) -> Self {
        Self {
            number,
            history: History::clone(history),
            options,
            sim: cluster.sim.clone(),
            ids: cluster.ids.clone(),
            env: cluster.sim.env(),
            rng: cluster.sim.rng(),
            large_bytes_left: Cell::new(LARGE_BYTES),
        }
    }

    /// Reads and writes random keys, forever. `acknowledged` is called with the address of the replica that acknowledged
    /// a write and with its value, each time.
    pub async fn run(mut self, acknowledged: impl Fn(&str, u64)) {
        let mut address = self.any_address();
        let mut written = 0;
        let has_session = self.options.sessions && self.rng.chance(0.5);
        let mut session = has_session.then(SimSession::default);
        loop {
            self.think().await;
            let Ok(stream) = self.sim.connect(&address) else {
                address = self.any_address();
                continue;
            };
            let connected_to = address.clone();
            // After some requests the next connection is made, perhaps to another replica.
            if self.rng.chance(0.5) {
                address = self.any_address();
            }
            if let Some(session) = &mut session
                && let Err(next) = self.resume(&stream, session).await
            {
                address = next.unwrap_or_else(|| self.any_address());
                continue;
            }
            for _ in 0..10 {
                let key = self.rng.below(0..self.options.keys);
                let value = (self.rng.chance(self.options.writes)).then(|| {
                    written += 1;
                    u64::from(self.number) << 32 | written
                });
                let answer = match (&mut session, value) {
                    (Some(session), Some(value)) => {
                        session.seq += 1;
                        session.pending = Some(self.begin(key, value));
                        self.send_pending(&stream, session).await
                    }
                    _ => self.ask(&stream, key, value).await,
                };
                match answer {
                    SimOutcome::Ok => acknowledged(&connected_to, value.unwrap_or_default()),
                    SimOutcome::Value(_) | SimOutcome::Opened(_) => {}
                    SimOutcome::Refused(hint) => {
                        address = hint.unwrap_or_else(|| self.any_address());
                        break;
                    }
                    SimOutcome::Unknown => {
                        address = self.any_address();
                        break;
                    }
                }
                self.think().await;
            }
        }
    }

    async fn think(&mut self) {
        let range = Duration::from_micros(100)..self.options.think;
        let think = self.rng.duration(&range);
        self.env.timeout("think", think).await;
    }

    /// Opens the session on a new connection and repeats the pending write. If that fails, the error is the address to
    /// try next, if one is known.
    async fn resume(
        &self,
        stream: &Stream,
        session: &mut SimSession,
    ) -> Result<(), Option<String>> {
        let number = (self.number + 1).to_string();
        let generation = session.generation.map(|generation| generation.to_string());
        let mut open = vec!["DF.SESSION", &number];
        open.extend(generation.as_deref());
        match self.request(stream, &open).await {
            SimOutcome::Opened(generation) => session.generation = Some(generation),
            SimOutcome::Refused(hint) => return Err(hint),
            _ => return Err(None),
        }
        if session.pending.is_none() {
            return Ok(());
        }
        match self.send_pending(stream, session).await {
            SimOutcome::Ok => Ok(()),
            SimOutcome::Refused(hint) => Err(hint),
            _ => Err(None),
        }
    }

    /// Records a write whose outcome is unknown.
    fn begin(&self, key: u64, value: u64) -> PendingOperation {
        let invoked = self.now();
        let position = self.next_position();
        let unknown = Operation::unknown_write(self.number, key, value);
        self.record(position, unknown, invoked);
        let left = self.large_bytes_left.get();
        let is_large = value.is_multiple_of(2) && self.options.value_bytes <= left;
        let bytes = self.options.value_bytes * usize::from(is_large);
        self.large_bytes_left.set(left - bytes);
        PendingOperation {
            position,
            invoked,
            key,
            value,
            bytes,
        }
    }

    fn next_position(&self) -> u64 {
        let history = self.history.borrow();
        history.last_key_value().map_or(0, |(last, _)| last + 1)
    }

    fn record(&self, position: u64, operation: Operation, invoked: TrialTime) {
        let operation = operation.took(invoked, self.now());
        self.history.borrow_mut().insert(position, operation);
    }

    fn now(&self) -> TrialTime {
        TrialTime::from_nanos(self.env.now().as_nanos().cast_signed())
    }

    /// Sends the pending write of a session. It stays pending until it is acknowledged, because an earlier attempt may
    /// have taken effect.
    async fn send_pending(&self, stream: &Stream, session: &mut SimSession) -> SimOutcome {
        let pending = session.pending.expect("the caller has set it");
        let [seq, key] = [session.seq, pending.key].map(|number| number.to_string());
        let value = pending.padded_value();
        let words = ["DF.DO", &seq, &seq, "SET", &key, &value];
        let answer = self.request(stream, &words).await;
        if matches!(answer, SimOutcome::Ok) {
            let done = Operation::write(self.number, pending.key, pending.value);
            self.record(pending.position, done, pending.invoked);
            session.pending = None;
        }
        answer
    }

    /// Writes `value`, or reads the key if `value` is `None`.
    pub async fn ask(&self, stream: &Stream, key: u64, value: Option<u64>) -> SimOutcome {
        let name = key.to_string();
        let Some(value) = value else {
            let invoked = self.now();
            let answer = self.request(stream, &["GET", &name]).await;
            match answer {
                SimOutcome::Value(found) => {
                    let read = Operation::read(self.number, key, found);
                    self.record(self.next_position(), read, invoked);
                }
                SimOutcome::Refused(_) | SimOutcome::Unknown => {}
                SimOutcome::Ok | SimOutcome::Opened(_) => panic!("an answer to another request"),
            }
            return answer;
        };
        // The write is recorded now, because the client may be gone before the answer comes.
        let pending = self.begin(key, value);
        let (position, invoked) = (pending.position, pending.invoked);
        let answer = self
            .request(stream, &["SET", &name, &pending.padded_value()])
            .await;
        match answer {
            SimOutcome::Ok => {
                let done = Operation::write(self.number, key, value);
                self.record(position, done, invoked);
            }
            SimOutcome::Refused(_) => {
                self.history.borrow_mut().remove(&position);
            }
            SimOutcome::Unknown => {}
            SimOutcome::Value(_) | SimOutcome::Opened(_) => panic!("an answer to another request"),
        }
        answer
    }

    /// Reads every key once, from any replica that serves it.
    pub async fn read_all(mut self) {
        for key in 0..self.options.keys {
            loop {
                let address = self.any_address();
                if let Ok(stream) = self.sim.connect(&address)
                    && let SimOutcome::Value(_) = self.ask(&stream, key, None).await
                {
                    break;
                }
                self.env.timeout("retry", Duration::from_millis(10)).await;
            }
        }
    }

    fn any_address(&mut self) -> String {
        client_address(pick(&mut self.rng, &self.ids))
    }

    async fn request(&self, stream: &Stream, words: &[&str]) -> SimOutcome {
        let timeout = self.options.timeout;
        let exchange = exchange(stream, words);
        let reply = self.env.within("answer", timeout, exchange).await;
        reply.flatten().map_or(SimOutcome::Unknown, |reply| {
            let (reply, _) = parse_reply(&reply).unwrap().expect("it is complete");
            self.understand(&reply)
        })
    }

    fn understand(&self, reply: &Reply<'_>) -> SimOutcome {
        let is_refusal = |text: &[u8]| {
            let mut refusals = self.options.refusals.iter();
            refusals.any(|refusal| text.starts_with(refusal.as_bytes()))
        };
        match reply {
            Reply::Simple(b"OK") => SimOutcome::Ok,
            Reply::Nil => SimOutcome::Value(None),
            Reply::Integer(generation) => SimOutcome::Opened(u64::try_from(*generation).unwrap()),
            Reply::Bulk(value) => {
                SimOutcome::Value(Some(std::str::from_utf8(value).unwrap().parse().unwrap()))
            }
            Reply::Error(text) => match ErrorReply::read(text) {
                ErrorReply::Moved { address, .. } => SimOutcome::Refused(Some(address.to_owned())),
                ErrorReply::ClusterDown => SimOutcome::Refused(None),
                ErrorReply::Other(text) if text.starts_with(b"UNKNOWN") => SimOutcome::Unknown,
                ErrorReply::Other(text) if is_refusal(text) => SimOutcome::Refused(None),
                ErrorReply::Other(text) => panic!("unexpected error {}", text.escape_ascii()),
            },
            other => panic!("unexpected reply {other:?}"),
        }
    }
}

/// The value that an encoded command of a [`Client`] writes.
pub fn value_of(entry: &[u8]) -> Option<u64> {
    match kv::Command::decode(entry)?.op {
        kv::Op::Set { value, .. } => std::str::from_utf8(value).ok()?.parse().ok(),
        _ => None,
    }
}
