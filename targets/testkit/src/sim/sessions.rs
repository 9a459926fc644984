//! Session clients for random runs. Each command is sent to two replicas and retried at others, and must take effect
//! once.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use depfast::{Env, Instant, Rng, Stream};

use super::{Setup, SimCluster, ask};

/// The key that all sessions increment.
const COUNTER: &str = "counter";
/// The maximum number of unanswered commands in a session.
const MAX_IN_FLIGHT: usize = 3;
/// The number of requests that are sent on one connection.
const REQUESTS_PER_CONNECTION: usize = 20;

/// The sessions of a run.
pub type Sessions = Vec<Rc<RefCell<Session>>>;

/// The commands of a session.
pub struct Session {
    /// The session's ID. The client takes another one when the session was closed.
    number: u64,
    generation: Option<u64>,
    closures: u64,
    /// The client has acknowledged the answers to all commands before this one.
    below: u64,
    /// The increments by sequence number, starting at 1.
    increments: BTreeMap<u64, Increment>,
    unexpected: Vec<String>,
}

/// An increment that was sent once or several times, with all its replies.
struct Increment {
    asked: Instant,
    answered: Option<Instant>,
    told: BTreeSet<i64>,
    answers: u64,
}

/// A client of a session, which has one connection open at a time.
pub struct Connection<S: Setup> {
    cluster: SimCluster<S>,
    env: Env,
    rng: Rng,
    session: Rc<RefCell<Session>>,
    think: Duration,
}

/// The session statistics of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counted {
    /// The number of increments that were answered.
    pub increments: u64,
    /// The number of additional replies to duplicates.
    pub copies: u64,
    /// The number of sessions that were closed while in use.
    pub closures: u64,
}

/// Creates `count` unused sessions.
pub fn sessions(count: u64) -> Sessions {
    let session = |number| Session {
        number,
        generation: None,
        closures: 0,
        below: 1,
        increments: BTreeMap::new(),
        unexpected: Vec::new(),
    };
    // Lower IDs belong to the clients that record a history.
    let sessions = (100..100 + count).map(session);
    sessions
        .map(|session| Rc::new(RefCell::new(session)))
        .collect()
}

/// Two connections for each session, which pause up to `think` before each request.
pub fn connections<S: Setup>(
    sessions: &Sessions,
    cluster: &SimCluster<S>,
    think: Duration,
) -> Vec<Connection<S>> {
    let connection = |session| Connection {
        cluster: cluster.clone(),
        env: cluster.sim.env(),
        rng: cluster.sim.rng(),
        session: Rc::clone(session),
        think,
    };
    sessions
        .iter()
        .flat_map(|session| [session, session])
        .map(connection)
        .collect()
}

impl Session {
    /// Returns the sequence number of the next command for a connection at `cursor`, and the acknowledgement to send
    /// with it. Creates a new command if none is left.
    fn next(&mut self, cursor: &mut u64, rng: &mut Rng, now: Instant) -> Option<(u64, u64)> {
        let is_open = |(_, increment): &(&u64, &Increment)| increment.told.is_empty();
        let next = self.increments.len() as u64 + 1;
        let open = self.increments.range(self.below..).filter(is_open);
        let first_open = open.clone().next().map_or(next, |(seq, _)| *seq);
        let is_full = open.count() >= MAX_IN_FLIGHT;
        // Acknowledgements lag behind, so that duplicates get the cached replies.
        let lag = rng.below(0..6);
        self.below = self.below.max(first_open.saturating_sub(lag));
        *cursor = self.below.max(*cursor);
        if *cursor == next {
            if is_full {
                return None;
            }
            let increment = Increment {
                asked: now,
                answered: None,
                told: BTreeSet::new(),
                answers: 0,
            };
            self.increments.insert(next, increment);
        }
        let seq = *cursor;
        // Occasionally a command is left to the other connection, or to the next one.
        *cursor += if rng.chance(0.1) && seq + 1 < next {
            2
        } else {
            1
        };
        Some((seq, self.below))
    }

    /// Goes on under a new ID, unless the other connection has done so. The outcome of unanswered commands stays unknown.
    fn abandon(&mut self, number: u64) {
        if self.number == number {
            self.number += 1 << 8;
            self.generation = None;
            self.closures += 1;
            self.below = self.increments.len() as u64 + 1;
        }
    }

    /// Takes the reply to `DF.SESSION number`, and returns whether the connection belongs to the current session.
    fn attach(&mut self, number: u64, reply: &str) -> bool {
        if self.number != number {
            return false;
        }
        match reply.parse() {
            Ok(generation) if *self.generation.get_or_insert(generation) == generation => {
                return true;
            }
            Err(_) if !reply.starts_with("-NOSESSION") => {}
            _ => self.abandon(number),
        }
        false
    }

    fn answered(&mut self, seq: u64, answer: &str, now: Instant) {
        let Some(increment) = self.increments.get_mut(&seq) else {
            return;
        };
        if let Ok(number) = answer.parse() {
            increment.told.insert(number);
            increment.answers += 1;
            increment.answered.get_or_insert(now);
            return;
        }
        let is_stale = answer.starts_with("-STALE") && seq < self.below;
        let to_repeat = [
            "-UNKNOWN",
            "-CLUSTERDOWN",
            "-MISCONF",
            "-MOVED",
            "-TRYAGAIN",
        ];
        if !is_stale && !to_repeat.iter().any(|error| answer.starts_with(error)) {
            let unexpected = format!("session {} {seq}: {answer}", self.number);
            self.unexpected.push(unexpected);
        }
    }
}

impl<S: Setup> Connection<S> {
    /// Sends commands forever, to one replica after another.
    pub async fn run(mut self) {
        loop {
            self.think().await;
            let id = self.cluster.pick_server(&mut self.rng);
            if let Ok(stream) = self.cluster.connect(id) {
                let _gives_up = self.send_commands(&stream).await;
            }
        }
    }

    async fn think(&mut self) {
        let think = Duration::from_micros(100)..self.think;
        let think = self.rng.duration(&think);
        self.env.timeout("think", think).await;
    }

    /// Sends a limited number of commands on a connection, and stops early if a reply does not arrive.
    async fn send_commands(&mut self, stream: &Stream) -> Option<()> {
        let id = self.session.borrow().number;
        let generation = self
            .session
            .borrow()
            .generation
            .filter(|_| self.rng.chance(0.5));
        let (name, generation) = (id.to_string(), generation.map(|number| number.to_string()));
        let mut words = vec!["DF.SESSION", &name];
        words.extend(generation.as_deref());
        let opened = self.ask(stream, &words).await?;
        self.session
            .borrow_mut()
            .attach(id, &opened)
            .then_some(())?;
        let mut cursor = 0;
        for _ in 0..REQUESTS_PER_CONNECTION {
            if self.session.borrow().number != id {
                break;
            }
            let now = self.env.now();
            let next = self
                .session
                .borrow_mut()
                .next(&mut cursor, &mut self.rng, now);
            if let Some((seq, below)) = next {
                let (number, below) = (seq.to_string(), below.to_string());
                let words = ["DF.DO", &number, &below, "INCR", COUNTER];
                let answer = self.ask(stream, &words).await?;
                if answer.starts_with("-NOSESSION") {
                    self.session.borrow_mut().abandon(id);
                    break;
                }
                let now = self.env.now();
                self.session.borrow_mut().answered(seq, &answer, now);
                if answer.starts_with("-MOVED") {
                    break;
                }
            }
            self.think().await;
        }
        Some(())
    }

    /// The reply, if it comes in time.
    async fn ask(&mut self, stream: &Stream, words: &[&str]) -> Option<String> {
        let patience = Duration::from_millis(20)..Duration::from_millis(500);
        let patience = self.rng.duration(&patience);
        let reply = self.env.within("answer", patience, ask(stream, words));
        reply.await.flatten()
    }
}

/// Opens sessions that are never used, each of which may close another one.
pub async fn open_sessions_forever<S: Setup>(cluster: SimCluster<S>, env: Env) {
    let mut rng = cluster.sim.rng();
    for id in 1_u64 << 32.. {
        let pause = rng.duration(&(Duration::from_millis(1)..Duration::from_millis(200)));
        env.timeout("think", pause).await;
        if let Ok(stream) = cluster.connect(cluster.pick_server(&mut rng)) {
            let words = ["DF.SESSION", &id.to_string()];
            let _any_outcome = env.within("answer", pause, ask(&stream, &words)).await;
        }
    }
}

/// Reads the final value of the counter.
pub async fn read_counter<S: Setup>(cluster: SimCluster<S>, env: Env) -> i64 {
    for id in cluster.ids.iter().cycle() {
        if let Ok(stream) = cluster.connect(*id) {
            let patience = Duration::from_secs(1);
            let asking = ask(&stream, &["GET", COUNTER]);
            let answer = env.within("answer", patience, asking).await.flatten();
            match answer.as_deref() {
                Some("nil") => return 0,
                Some(error) if error.starts_with('-') => {}
                Some(number) => return number.parse().unwrap(),
                None => {}
            }
        }
        env.timeout("retry", Duration::from_millis(10)).await;
    }
    unreachable!("there are replicas")
}

/// Checks that each increment took effect exactly once, or at most once if it was never answered, and that all its
/// replies are equal. An increment that was answered before another was sent must also be ordered before it.
///
/// # Errors
///
/// Returns the first violation.
pub fn check(sessions: &Sessions, counter: i64) -> Result<Counted, String> {
    let sessions: Vec<_> = sessions.iter().map(|session| session.borrow()).collect();
    if let Some(unexpected) = sessions
        .iter()
        .find_map(|session| session.unexpected.first())
    {
        return Err(unexpected.clone());
    }
    let mut counted = Counted::default();
    let mut by_number = BTreeMap::new();
    let mut asked = 0;
    for session in &sessions {
        counted.closures += session.closures;
        for (seq, increment) in &session.increments {
            asked += 1;
            let Some(answered) = increment.answered else {
                continue;
            };
            let name = format!("session {} {seq}", session.number);
            counted.increments += 1;
            counted.copies += increment.answers - 1;
            if increment.told.len() > 1 {
                return Err(format!("{name} was answered {:?}", increment.told));
            }
            for number in &increment.told {
                let entry = (name.clone(), increment.asked, answered);
                if let Some((other, _, _)) = by_number.insert(*number, entry) {
                    return Err(format!("{name} and {other} were both answered {number}"));
                }
            }
        }
    }
    let mut later: Option<(&String, Instant)> = None;
    for (number, (name, asked, answered)) in by_number.iter().rev() {
        if let Some((earlier, before)) = later
            && before < *asked
        {
            return Err(format!(
                "{name} was answered {number}, and {earlier} before that more"
            ));
        }
        if later.is_none_or(|(_, before)| *answered < before) {
            later = Some((name, *answered));
        }
    }
    let highest = by_number.last_key_value().map_or(0, |(number, _)| *number);
    let least = highest.max(counted.increments.cast_signed());
    if counter < least || counter > asked {
        return Err(format!(
            "the counter is {counter}: {} of {asked} increments were answered, the last one {highest}",
            counted.increments
        ));
    }
    Ok(counted)
}
