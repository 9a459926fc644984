use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use vocab::time::Monotonic;

/// The idle clients of a closed loop with think time. The clients of a group are interchangeable, so they are only counted.
#[derive(Debug)]
pub(super) struct ThinkTimes {
    /// The end of each client's think time, and the client's group.
    ends: BinaryHeap<Reverse<(Monotonic, usize)>>,
    /// For each group, the number of clients that are thinking, and the number that have finished.
    thinking: Vec<usize>,
    done: Vec<usize>,
}

impl ThinkTimes {
    pub(super) fn new(groups: usize) -> ThinkTimes {
        ThinkTimes {
            ends: BinaryHeap::new(),
            thinking: vec![0; groups],
            done: vec![0; groups],
        }
    }

    /// Starts the think times of the clients that have become idle since the last call.
    pub(super) fn begin(
        &mut self,
        group: usize,
        idle: usize,
        now: Monotonic,
        mut length: impl FnMut() -> Duration,
    ) {
        while self.thinking[group] + self.done[group] < idle {
            self.thinking[group] += 1;
            self.ends.push(Reverse((now + length(), group)));
        }
    }

    /// Takes up to `room` clients that are done, to send their requests.
    pub(super) fn take(&mut self, group: usize, room: usize) -> usize {
        let taken = self.done[group].min(room);
        self.done[group] -= taken;
        taken
    }

    pub(super) fn next_end(&self) -> Option<Monotonic> {
        self.ends.peek().map(|Reverse((end, _))| *end)
    }

    /// Ends one expired think time and returns the client's group.
    pub(super) fn end_one(&mut self, now: Monotonic) -> Option<usize> {
        self.next_end().filter(|end| *end <= now)?;
        let Reverse((_, group)) = self.ends.pop()?;
        self.thinking[group] -= 1;
        self.done[group] += 1;
        Some(group)
    }
}
