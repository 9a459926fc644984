use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::{Duration, Instant};

/// A queue ordered by due time. Items that are due at the same time leave in insertion order.
pub(super) struct DelayQueue<T> {
    heap: BinaryHeap<Reverse<QueuedPacket<T>>>,
    came: u64,
    worst: Duration,
}

struct QueuedPacket<T> {
    due: Instant,
    number: u64,
    what: T,
}

impl<T> QueuedPacket<T> {
    fn key(&self) -> (Instant, u64) {
        (self.due, self.number)
    }
}

impl<T> PartialEq for QueuedPacket<T> {
    fn eq(&self, other: &QueuedPacket<T>) -> bool {
        self.key() == other.key()
    }
}

impl<T> Eq for QueuedPacket<T> {}

impl<T> PartialOrd for QueuedPacket<T> {
    fn partial_cmp(&self, other: &QueuedPacket<T>) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for QueuedPacket<T> {
    fn cmp(&self, other: &QueuedPacket<T>) -> std::cmp::Ordering {
        self.key().cmp(&other.key())
    }
}

impl<T> DelayQueue<T> {
    pub(super) fn new() -> DelayQueue<T> {
        DelayQueue {
            heap: BinaryHeap::new(),
            came: 0,
            worst: Duration::ZERO,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.heap.len()
    }

    pub(super) fn add(&mut self, due: Instant, what: T) {
        let number = self.came;
        self.came += 1;
        self.heap.push(Reverse(QueuedPacket { due, number, what }));
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.heap.peek().map(|Reverse(item)| item.due)
    }

    /// Removes and returns the first item that is due by `now`.
    pub(super) fn due(&mut self, now: Instant) -> Option<T> {
        if self.next_due()? > now {
            return None;
        }
        let Reverse(item) = self.heap.pop()?;
        let late = Instant::now().min(now).saturating_duration_since(item.due);
        self.worst = self.worst.max(late);
        Some(item.what)
    }

    /// Returns the longest time by which an item was overdue when it was removed.
    pub(super) fn worst_lateness(&self) -> Duration {
        self.worst
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_items_only_when_due() {
        let mut waiting = DelayQueue::new();
        let start = Instant::now() - Duration::from_secs(60);
        let after = |millis| start + Duration::from_millis(millis);
        for (due, what) in [(40, 'a'), (70, 'd'), (41, 'b'), (41, 'c')] {
            waiting.add(after(due), what);
        }
        assert_eq!(waiting.next_due(), Some(after(40)));
        assert_eq!(waiting.due(after(39)), None);
        let due: String = std::iter::from_fn(|| waiting.due(after(43))).collect();
        assert_eq!(due, "abc");
        assert_eq!((waiting.len(), waiting.next_due()), (1, Some(after(70))));
        assert_eq!(waiting.worst_lateness(), Duration::from_millis(3));
    }
}
