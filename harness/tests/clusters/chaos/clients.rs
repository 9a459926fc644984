//! Clients whose acknowledged writes can all be found again, because none overwrites another.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::thread::{scope, sleep};
use std::time::Duration;

use crate::support::wait_until;

/// This exceeds every pause, so that a busy machine does not get a request twice.
const TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(10);
/// This keeps a list far below the largest value.
const NUMBERS_PER_LIST: u64 = 2000;
/// Values of this size make the members of a long run take snapshots.
const PADDING: usize = 50_000;

/// What the clients have been told.
#[derive(Default)]
pub(super) struct Acknowledged {
    /// For each list, the numbers in it, with its length after each was appended.
    lists: Mutex<BTreeMap<String, Vec<(u64, usize)>>>,
    /// How many marks a session has added to the key `tally`.
    marks: AtomicU64,
    is_over: AtomicBool,
}

/// A connection that moves to the next member after any failure.
struct Connection {
    addresses: [SocketAddr; 3],
    stream: Option<BufReader<TcpStream>>,
}

impl Connection {
    /// Sends `count` requests at once, and returns the integers with which the first of them are answered.
    fn ask(&mut self, requests: &str, count: usize) -> Vec<u64> {
        sleep(PAUSE);
        let mut replies = Vec::new();
        if self.exchange(requests, count, &mut replies).is_none() {
            self.stream = None;
            self.addresses.rotate_left(1);
        }
        replies
    }

    fn exchange(&mut self, requests: &str, count: usize, replies: &mut Vec<u64>) -> Option<()> {
        if self.stream.is_none() {
            let stream = TcpStream::connect_timeout(&self.addresses[0], TIMEOUT).ok()?;
            stream.set_read_timeout(Some(TIMEOUT)).unwrap();
            stream.set_write_timeout(Some(TIMEOUT)).unwrap();
            self.stream = Some(BufReader::new(stream));
        }
        let stream = self.stream.as_mut()?;
        stream.get_mut().write_all(requests.as_bytes()).ok()?;
        while replies.len() < count {
            let mut line = String::new();
            stream.read_line(&mut line).ok()?;
            replies.push(line.strip_prefix(':')?.strip_suffix("\r\n")?.parse().ok()?);
        }
        Some(())
    }
}

/// Runs the clients during `meanwhile`.
pub(super) fn under_load(
    mut addresses: [SocketAddr; 3],
    meanwhile: impl FnOnce(&Acknowledged),
) -> Acknowledged {
    let told = Acknowledged::default();
    scope(|scope| {
        let told = &told;
        let append = Acknowledged::append as fn(&Acknowledged, &mut Connection, usize, u64);
        let (read, mark) = (Acknowledged::read, Acknowledged::mark);
        let clients = [
            append,
            append,
            append,
            read,
            read,
            read,
            mark,
            Acknowledged::pad,
        ];
        for (client, step) in clients.into_iter().enumerate() {
            addresses.rotate_left(1);
            let stream = None;
            let mut connection = Connection { addresses, stream };
            scope.spawn(move || {
                told.end_with(|| {
                    for round in (0..).take_while(|_| !told.is_over.load(SeqCst)) {
                        step(told, &mut connection, client, round);
                    }
                });
            });
        }
        told.end_with(|| meanwhile(told));
    });
    told
}

impl Acknowledged {
    /// Runs `work`, and then ends all clients, even after a panic.
    fn end_with(&self, work: impl FnOnce()) {
        let outcome = catch_unwind(AssertUnwindSafe(work));
        self.is_over.store(true, SeqCst);
        outcome.unwrap_or_else(|panic| resume_unwind(panic));
    }

    /// Appends new numbers to the client's list, in a pipeline.
    fn append(&self, connection: &mut Connection, client: usize, round: u64) {
        const LONGEST: u64 = 10;
        let first = round * LONGEST;
        let numbers = first..=first + round % LONGEST;
        let key = format!("list-{client}-{}", first / NUMBERS_PER_LIST);
        let requests = Vec::from_iter(numbers.clone().map(|n| format!("APPEND {key} {n},\r\n")));
        let lengths = connection.ask(&requests.concat(), requests.len());
        let mut lists = self.lists.lock().unwrap();
        for (number, length) in numbers.zip(lengths) {
            let list = lists.entry(key.clone()).or_default();
            list.push((number, length as usize));
        }
    }

    /// Asserts that a read sees the marks that were acknowledged before it.
    fn read(&self, connection: &mut Connection, _client: usize, _round: u64) {
        let known = self.marks.load(SeqCst);
        if let [seen] = connection.ask("STRLEN tally\r\n", 1)[..] {
            assert!(seen >= known, "a read saw {seen} of {known} marks");
        }
    }

    /// Adds a mark to the tally in a session, which must do so once however often it is repeated.
    fn mark(&self, connection: &mut Connection, _client: usize, _round: u64) {
        let next = self.marks.load(SeqCst) + 1;
        let requests = format!("DF.SESSION 7\r\nDF.DO {next} {next} APPEND tally |\r\n");
        if let [_generation, length] = connection.ask(&requests, 2)[..] {
            assert_eq!(length, next, "the tally is wrong");
            self.marks.store(next, SeqCst);
        }
    }

    fn pad(&self, connection: &mut Connection, _client: usize, _round: u64) {
        sleep(2 * PAUSE);
        let value = "x".repeat(PADDING);
        let append = format!("*3\r\n$6\r\nAPPEND\r\n$7\r\npadding\r\n${PADDING}\r\n{value}\r\n");
        connection.ask(&format!("DEL padding\r\n{append}"), 2);
    }

    fn appended(&self) -> usize {
        self.lists.lock().unwrap().values().map(Vec::len).sum()
    }

    /// Waits until more writes of both kinds have been acknowledged.
    pub(super) fn wait_for_progress(&self) {
        let (marks, numbers) = (self.marks.load(SeqCst), self.appended());
        wait_until("the clients are served", || {
            assert!(!self.is_over.load(SeqCst), "a client has failed");
            self.marks.load(SeqCst) > marks + 10 && self.appended() > numbers + 100
        });
    }

    /// Asserts that each acknowledged number is where its reply said, and that no number is there twice.
    pub(super) fn assert_kept(&self, mut get: impl FnMut(&str) -> String) {
        let marks = self.marks.load(SeqCst) as usize;
        println!("{} acknowledged writes", self.appended() + marks);
        assert!((marks..=marks + 1).contains(&get("tally").len()));
        for (key, numbers) in self.lists.lock().unwrap().iter() {
            let list = get(key);
            assert!(numbers.is_sorted_by_key(|(_, end)| end), "{key}: {list}");
            for (number, end) in numbers {
                let found = list.get(..end - 1).and_then(|part| part.rsplit(',').next());
                assert_eq!(found, Some(&*number.to_string()), "{key}: {list}");
            }
            let distinct = BTreeSet::from_iter(list.split(','));
            assert_eq!(distinct.len(), list.split(',').count(), "{key}: {list}");
        }
    }
}
