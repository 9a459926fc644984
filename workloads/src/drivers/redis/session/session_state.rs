use std::collections::VecDeque;
use std::time::Duration;

use vocab::time::Monotonic;

use crate::load::{InFlight, LoadRequest};

/// The maximum number of times that the retry interval doubles.
const MAX_RETRY_DOUBLINGS: u32 = 5;

/// A request that has not been answered.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PendingCommand {
    pub(crate) flight: InFlight,
    /// The time at which the request was last sent to any server.
    pub(crate) last_sent: Monotonic,
    /// The number of times that the request was resent because no server had answered.
    retries: u32,
}

/// The requests of one session and the clients that share it.
#[derive(Debug)]
pub(crate) struct SessionState {
    /// The session's number.
    pub(crate) session: u64,
    /// Distinguishes the session from an earlier one with the same number. It is known once the session is open.
    pub(crate) generation: Option<u64>,
    idle: Vec<u32>,
    /// The sequence number of the first entry of `pending`. All earlier requests are answered or abandoned.
    below: u64,
    /// The requests from `below` on. Those that have finished are `None`.
    pending: VecDeque<Option<PendingCommand>>,
}

impl SessionState {
    pub(crate) fn new(session: u64, clients: Vec<u32>) -> SessionState {
        SessionState {
            session,
            generation: None,
            idle: clients,
            below: 1,
            pending: VecDeque::new(),
        }
    }

    /// Starts a new session, and returns the requests that were pending in the old one.
    pub(crate) fn restart(&mut self, session: u64) -> Vec<InFlight> {
        let lost: Vec<_> = self.in_flight().copied().collect();
        self.pending.clear();
        self.idle.extend(lost.iter().map(|flight| flight.client));
        self.session = session;
        self.generation = None;
        self.below = 1;
        lost
    }

    /// The requests that wait for an answer.
    pub(crate) fn in_flight(&self) -> impl Iterator<Item = &InFlight> {
        self.pending.iter().flatten().map(|command| &command.flight)
    }

    /// How many clients have nothing pending.
    pub(crate) fn idle(&self) -> usize {
        self.idle.len()
    }

    /// All requests before this one are answered.
    pub(crate) fn below(&self) -> u64 {
        self.below
    }

    /// The number of the next request.
    pub(crate) fn next(&self) -> u64 {
        self.below + self.pending.len() as u64
    }

    /// Assigns a request to an idle client.
    ///
    /// # Panics
    /// Panics if no client is idle.
    pub(crate) fn send(&mut self, request: LoadRequest, due: Monotonic, now: Monotonic) {
        let client = self.idle.pop().expect("the caller looked for room");
        self.pending.push_back(Some(PendingCommand {
            flight: InFlight {
                client,
                request,
                due,
                sent: now,
            },
            last_sent: now,
            retries: 0,
        }));
    }

    pub(crate) fn get(&mut self, seq: u64) -> Option<&mut PendingCommand> {
        let index = usize::try_from(seq.checked_sub(self.below)?).ok()?;
        self.pending.get_mut(index)?.as_mut()
    }

    /// Removes and returns a request that was answered or abandoned. Returns `None` if it has already finished.
    pub(crate) fn finish(&mut self, seq: u64) -> Option<InFlight> {
        let index = usize::try_from(seq.checked_sub(self.below)?).ok()?;
        let done = self.pending.get_mut(index)?.take()?.flight;
        self.idle.push(done.client);
        while self.pending.pop_front_if(|slot| slot.is_none()).is_some() {
            self.below += 1;
        }
        Some(done)
    }

    /// The requests that were first sent longer than `timeout` ago.
    pub(crate) fn overdue(&self, now: Monotonic, timeout: Duration) -> Vec<u64> {
        self.select(|command| now.since(command.flight.sent) > timeout)
    }

    /// Returns the requests that were last sent more than `interval` ago, and marks them as sent at `now`. The interval doubles
    /// with each retry, because retries would otherwise add to the load of a server whose queue is already that long.
    pub(crate) fn take_retries(&mut self, now: Monotonic, interval: Duration) -> Vec<u64> {
        let late =
            self.select(|command| now.since(command.last_sent) > interval * (1 << command.retries));
        for seq in &late {
            if let Some(command) = self.get(*seq) {
                command.last_sent = now;
                command.retries = (command.retries + 1).min(MAX_RETRY_DOUBLINGS);
            }
        }
        late
    }

    fn select(&self, wanted: impl Fn(&PendingCommand) -> bool) -> Vec<u64> {
        (self.below..)
            .zip(&self.pending)
            .filter_map(|(seq, slot)| slot.as_ref().filter(|command| wanted(command)).map(|_| seq))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Requests;
    use crate::spec::Workload;

    #[test]
    fn answers_count_once_and_in_any_order() {
        let mut requests = Requests::new(&Workload::default(), 1);
        let mut state = SessionState::new(9, vec![2, 1, 0]);
        let at = |millis: u64| Monotonic::from_nanos(millis * 1_000_000);
        for millis in 0..3 {
            state.send(requests.next(), at(millis), at(millis));
        }
        assert_eq!((state.idle(), state.below(), state.next()), (0, 1, 4));
        assert_eq!(state.finish(2).map(|flight| flight.client), Some(1));
        assert!(
            state.finish(2).is_none() && state.finish(0).is_none() && state.finish(9).is_none()
        );
        assert_eq!((state.idle(), state.below()), (1, 1));
        assert!(state.finish(1).is_some());
        assert_eq!(state.below(), 3);
        let limit = Duration::from_millis(10);
        assert_eq!(state.overdue(at(13), limit), [3]);
        assert_eq!(state.take_retries(at(13), limit), [3]);
        for (millis, late) in [
            (20, vec![]),
            (33, vec![]),
            (34, vec![3]),
            (74, vec![]),
            (75, vec![3]),
        ] {
            assert_eq!(
                state.take_retries(at(millis), limit),
                late,
                "after {millis} ms"
            );
        }
        assert_eq!(state.restart(10).len(), 1);
        assert_eq!((state.idle(), state.next()), (3, 1));
    }
}
