//! Clients that run while a test injects faults, and the history that they record.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use depfast::Rng;
use history::Operation;
use vocab::time::TrialTime;

use super::{Client, Group};
use crate::expect_linearizable;

const KEYS: u64 = 4;
const CLIENTS: u32 = 6;

/// The settings of the test clients.
#[derive(Clone, Copy, Debug)]
pub struct TestLoad {
    /// The pause between two requests of a client.
    pub pause: Duration,
    /// The prefixes of the expected errors, which mean that a request had no effect.
    pub refusals: &'static [&'static str],
}

/// The state that the clients of a run share.
struct LoadShared {
    load: TestLoad,
    start: Instant,
    addresses: Vec<String>,
    over: AtomicBool,
    history: Mutex<Vec<Operation>>,
}

/// A test client. Every second client uses a session, and retries each write until it has taken effect exactly once.
struct LoadClient<'a> {
    shared: &'a LoadShared,
    number: u32,
    connection: Option<Client>,
    /// Which replica it connects to next.
    next: usize,
}

enum ProcessOutcome {
    Done(String),
    Refused,
    Unknown,
}

/// Runs clients that read and write during `meanwhile`, and checks that the history of each key is linearizable.
///
/// # Panics
///
/// Panics if the history is not linearizable, or if a client gets an unexpected reply.
pub fn under_load(group: &mut Group, load: TestLoad, meanwhile: impl FnOnce(&mut Group)) {
    let ids = group.ids();
    let shared = LoadShared {
        load,
        start: Instant::now(),
        addresses: ids
            .iter()
            .map(|id| group.client_address(*id).into())
            .collect(),
        over: AtomicBool::new(false),
        history: Mutex::default(),
    };
    thread::scope(|scope| {
        for number in 1..=CLIENTS {
            let mut worker = LoadClient {
                shared: &shared,
                number,
                connection: None,
                next: number as usize,
            };
            scope.spawn(move || worker.run());
        }
        thread::sleep(Duration::from_millis(300));
        // The scope waits for the clients, so they must end even if the test fails.
        let outcome = catch_unwind(AssertUnwindSafe(|| meanwhile(group)));
        thread::sleep(Duration::from_millis(300));
        shared.over.store(true, Ordering::Relaxed);
        outcome.unwrap_or_else(|panic| resume_unwind(panic));
    });
    for key in 0..KEYS {
        let invoked = shared.now();
        let found = group.retry_until_served(&group.ids(), &["GET", &name(key)]);
        shared.record(Operation::read(0, key, found.parse().ok()), invoked);
    }
    let mut history = shared.history.into_inner().unwrap();
    history.sort_by_key(|operation| operation.invoked);
    println!("{} operations", history.len());
    assert!(history.len() > 20, "the group served");
    expect_linearizable(&history).unwrap();
}

fn name(key: u64) -> String {
    format!("load-{key}")
}

impl LoadShared {
    fn now(&self) -> TrialTime {
        TrialTime::from_nanos(self.start.elapsed().as_nanos() as i64)
    }

    fn is_over(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }

    fn record(&self, operation: Operation, invoked: TrialTime) {
        let operation = operation.took(invoked, self.now());
        self.history.lock().unwrap().push(operation);
    }
}

impl LoadClient<'_> {
    fn run(&mut self) {
        let (shared, number) = (self.shared, self.number);
        let mut rng = Rng::new(number.into());
        let mut written = 0;
        while !shared.is_over() {
            thread::sleep(shared.load.pause);
            let key = rng.below(0..KEYS);
            let invoked = shared.now();
            if rng.chance(0.4) {
                if let ProcessOutcome::Done(found) = self.ask(&["GET", &name(key)]) {
                    shared.record(Operation::read(number, key, found.parse().ok()), invoked);
                }
                continue;
            }
            written += 1;
            let value = u64::from(number) << 32 | written;
            let operation = match self.write(written, &name(key), &value.to_string()) {
                ProcessOutcome::Done(_) => Operation::write(number, key, value),
                ProcessOutcome::Refused => continue,
                ProcessOutcome::Unknown => Operation::unknown_write(number, key, value),
            };
            shared.record(operation, invoked);
        }
    }

    fn write(&mut self, seq: u64, key: &str, value: &str) -> ProcessOutcome {
        if !self.has_session() {
            return self.ask(&["SET", key, value]);
        }
        let seq = seq.to_string();
        while !self.shared.is_over() {
            if let done @ ProcessOutcome::Done(_) =
                self.ask(&["DF.DO", &seq, &seq, "SET", key, value])
            {
                return done;
            }
        }
        ProcessOutcome::Unknown
    }

    fn has_session(&self) -> bool {
        self.number.is_multiple_of(2)
    }

    /// Asks the replica to which this client is connected. After any failure it connects to the next one.
    fn ask(&mut self, words: &[&str]) -> ProcessOutcome {
        if self.connection.is_none() {
            self.connection = self.connect();
        }
        let Some(connection) = &mut self.connection else {
            thread::sleep(Duration::from_millis(5));
            return ProcessOutcome::Refused;
        };
        let answer = connection.try_ask(words);
        if let Some(text) = answer.filter(|text| !text.starts_with("-UNKNOWN")) {
            let Some(error) = text.strip_prefix('-') else {
                return ProcessOutcome::Done(text);
            };
            let mut refusals = self.shared.load.refusals.iter();
            let is_expected = refusals.any(|refusal| error.starts_with(refusal));
            assert!(is_expected, "unexpected answer to {words:?}: {text}");
            self.connection = None;
            return ProcessOutcome::Refused;
        }
        self.connection = None;
        ProcessOutcome::Unknown
    }

    fn connect(&mut self) -> Option<Client> {
        self.next += 1;
        let addresses = &self.shared.addresses;
        let mut client = Client::connect(&addresses[self.next % addresses.len()])?;
        if self.has_session() {
            let opened = client.try_ask(&["DF.SESSION", &self.number.to_string()])?;
            return (!opened.starts_with('-')).then_some(client);
        }
        Some(client)
    }
}
