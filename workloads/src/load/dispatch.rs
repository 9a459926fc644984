//! Chooses the client for each request of an open loop.
//!
//! The clients take turns, and each turn belongs to the member that its client uses. If all clients of that member are busy, the
//! request waits for one of them. Giving it to another member would spare a slow member most of its requests, so the result would
//! depend on the number of clients.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use vocab::time::Monotonic;

use super::pace::Pace;

/// The clients of a load, or their groups, by their indices.
pub(crate) trait Senders {
    fn count(&self) -> usize;

    /// The member that a sender keeps using, or `None` if any other sender can stand in for it.
    fn member(&self, index: usize) -> Option<SocketAddr>;

    /// Whether a sender waits for an answer.
    fn is_waiting(&self, index: usize) -> bool;

    /// Finds a sender that can send now, and uses `member` if that is given. The search may begin at the index `from`.
    fn free(&self, from: usize, member: Option<SocketAddr>) -> Option<usize>;
}

/// Whose turn it is, and the requests that wait for a client of their member.
#[derive(Debug, Default)]
pub(super) struct Dispatch {
    turn: usize,
    /// The times at which they were due, the oldest first.
    waiting: BTreeMap<SocketAddr, VecDeque<Monotonic>>,
}

impl Dispatch {
    /// Takes the next request that can be sent, and returns its sender and the time at which it was due.
    pub(super) fn next(
        &mut self,
        senders: &impl Senders,
        pace: &mut Pace,
        now: Monotonic,
    ) -> Option<(usize, Monotonic)> {
        for (member, waiting) in self.waiting.iter_mut().filter(|(_, all)| !all.is_empty()) {
            if let Some(index) = sender_for(senders, self.turn, Some(*member)) {
                return Some((index, waiting.pop_front()?));
            }
        }
        pace.next().filter(|next| *next <= now)?;
        senders.free(self.turn, None)?;
        loop {
            let (due, turn) = (pace.take(now)?, self.turn);
            self.turn = (turn + 1) % senders.count();
            let member = senders.member(turn);
            match sender_for(senders, turn, member) {
                Some(index) => return Some((index, due)),
                None => self.waiting.entry(member?).or_default().push_back(due),
            }
        }
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.values().map(VecDeque::len).sum()
    }

    /// Removes the waiting requests whose due times pass a test, and returns their number.
    pub(super) fn remove(&mut self, test: impl Fn(Monotonic) -> bool) -> usize {
        let each = self.waiting.values_mut();
        each.map(|all| all.drain(..all.partition_point(|due| test(*due))).count())
            .sum()
    }
}

/// A member that no request is waiting for has lost its clients, so they all have moved on or are about to.
fn sender_for(senders: &impl Senders, from: usize, member: Option<SocketAddr>) -> Option<usize> {
    senders.free(from, member).or_else(|| {
        let mut own = (0..senders.count()).filter(|index| senders.member(*index) == member);
        let is_busy = own.any(|index| senders.is_waiting(index));
        (!is_busy).then(|| senders.free(from, None))?
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// The port of each client's member, and whether the client is busy.
    struct Clients(Vec<(u16, bool)>);

    impl Senders for Clients {
        fn count(&self) -> usize {
            self.0.len()
        }

        fn member(&self, index: usize) -> Option<SocketAddr> {
            Some(([127, 0, 0, 1], self.0[index].0).into())
        }

        fn is_waiting(&self, index: usize) -> bool {
            self.0[index].1
        }

        fn free(&self, _: usize, member: Option<SocketAddr>) -> Option<usize> {
            (0..self.count()).find(|index| {
                !self.is_waiting(*index)
                    && member.is_none_or(|own| self.member(*index) == Some(own))
            })
        }
    }

    #[test]
    fn the_requests_of_a_busy_member_wait_until_it_answers_or_loses_its_clients() {
        let at = |millis| Monotonic::from_nanos(0) + Duration::from_millis(millis);
        let workload = serde_json::from_str(r#"{"mode": {"open": {"rate": "100/s"}}}"#).unwrap();
        let (mut pace, mut dispatch) = (Pace::new(&workload, at(0), 1), Dispatch::default());
        let mut next =
            |clients: [(u16, bool); 3]| dispatch.next(&Clients(clients.into()), &mut pace, at(95));
        let slow = [(1, false), (2, true), (3, false)];
        let sent = Vec::from_iter(std::iter::from_fn(|| next(slow)).map(|(index, _)| index));
        assert_eq!(sent, [0, 2, 0, 2, 0, 2]);
        assert_eq!(
            next([(1, false), (2, false), (3, false)]),
            Some((1, at(20)))
        );
        assert_eq!(next([(1, false), (3, true), (3, false)]), Some((0, at(50))));
        assert_eq!(dispatch.remove(|due| due < at(90)), 1);
    }
}
