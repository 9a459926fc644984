//! The search for a linearization of the operations on one key (Wing and Gong, with Lowe's memory of visited
//! configurations).

use std::collections::BTreeSet;

/// An operation as the search sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) action: Action,
    /// The time of invocation, in nanoseconds.
    pub(crate) invoked: i64,
    /// The time of return, in nanoseconds. It is `None` if the outcome is unknown, in which case the step may take effect at any
    /// time after `invoked`, or never.
    pub(crate) returned: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Write(u64),
    Read(Option<u64>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SearchResult {
    Linearizable,
    NotLinearizable,
    /// The step limit was reached.
    OutOfBudget,
}

/// A search state: the steps that are linearized so far, and the resulting value of the register.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Configuration {
    /// All steps before this index are linearized.
    first: usize,
    /// The linearized steps after `first`, in ascending order.
    ahead: Vec<usize>,
    value: Option<u64>,
}

/// Searches for a linearization of one key's steps, which must be sorted by `invoked`. Subtracts the work done from `budget`.
pub(crate) fn search(steps: &[Step], budget: &mut u64) -> SearchResult {
    let mut visited = BTreeSet::new();
    let mut open = vec![Configuration {
        first: 0,
        ahead: Vec::new(),
        value: None,
    }];
    while let Some(mut configuration) = open.pop() {
        let candidates = loop {
            let candidates = configuration.candidates(steps);
            let spent = 1 + candidates.len() as u64;
            if *budget < spent {
                return SearchResult::OutOfBudget;
            }
            *budget -= spent;
            if configuration.is_done(steps) {
                return SearchResult::Linearizable;
            }
            // A read that finds the present value changes nothing and delays nothing: it can go first.
            let value = configuration.value;
            let reads = |index: &usize| steps[*index].action == Action::Read(value);
            match candidates.iter().copied().find(reads) {
                Some(read) => configuration.append(read, steps),
                None => break candidates,
            }
        };
        if !visited.insert(configuration.clone()) {
            continue;
        }
        // The write that returned first most likely took effect first, so it is pushed last and tried first.
        let mut writes: Vec<usize> = candidates
            .into_iter()
            .filter(|index| matches!(steps[*index].action, Action::Write(_)))
            .collect();
        writes.sort_by_key(|index| std::cmp::Reverse(steps[*index].returned.unwrap_or(i64::MAX)));
        for write in writes {
            let mut next = configuration.clone();
            next.append(write, steps);
            open.push(next);
        }
    }
    SearchResult::NotLinearizable
}

impl Configuration {
    /// Returns the steps that may be linearized next, because no other remaining step returned before they were invoked.
    fn candidates(&self, steps: &[Step]) -> Vec<usize> {
        let mut candidates = Vec::new();
        let mut earliest_return = i64::MAX;
        let mut ahead = self.ahead.iter().peekable();
        for (index, step) in steps.iter().enumerate().skip(self.first) {
            if step.invoked > earliest_return {
                break;
            }
            if ahead.next_if(|next| **next == index).is_some() {
                continue;
            }
            candidates.push(index);
            earliest_return = earliest_return.min(step.returned.unwrap_or(i64::MAX));
        }
        candidates
    }

    fn append(&mut self, index: usize, steps: &[Step]) {
        if let Action::Write(value) = steps[index].action {
            self.value = Some(value);
        }
        let place = self.ahead.partition_point(|other| *other < index);
        self.ahead.insert(place, index);
        let run = self
            .ahead
            .iter()
            .enumerate()
            .take_while(|(offset, index)| **index == self.first + offset)
            .count();
        self.ahead.drain(..run);
        self.first += run;
    }

    /// Returns whether every step with a response is linearized. The other steps need not take effect at all.
    fn is_done(&self, steps: &[Step]) -> bool {
        let rest = steps.iter().enumerate().skip(self.first);
        let mut ahead = self.ahead.iter().peekable();
        rest.filter(|(index, _)| ahead.next_if(|next| *next == index).is_none())
            .all(|(_, step)| step.returned.is_none())
    }
}
