//! Describes the common violations in words: a stale read and a lost value.

use vocab::time::TrialTime;

use crate::{Input, Operation, Output, Violation};

impl Violation {
    /// Describes a stale read or a lost value in a sentence without a full stop. Returns `None` for other violations.
    pub fn in_words(&self) -> Option<String> {
        self.outdated_read().or_else(|| self.returning_value())
    }

    /// A value is known, then another is read, and then the first again. The history does not show which of them is the newer.
    fn returning_value(&self) -> Option<String> {
        let reads = || {
            self.operations
                .iter()
                .filter(|operation| matches!(operation.output, Output::Value(_)))
        };
        reads().find_map(|last| {
            let Output::Value(Some(value)) = last.output else {
                return None;
            };
            let known = self.confirmed_at(value)?;
            let other = reads().find(|read| read.output != last.output && known < read.invoked && read.returned < last.invoked)?;
            Some(format!(
                "a read of key {} was stale, because the read at {:.1} s found another value than the key had both before and after it",
                self.key,
                other.invoked.seconds()
            ))
        })
    }

    fn outdated_read(&self) -> Option<String> {
        self.operations.iter().find_map(|read| {
            let Output::Value(found) = read.output else {
                return None;
            };
            let start = format!("a read of key {} at {:.1} s", self.key, read.invoked.seconds());
            let writes = || self.operations.iter().filter_map(|operation| Some((operation, written(operation)?)));
            // A value that nobody wrote is wrong, but it is not stale.
            if found.is_some_and(|found| writes().all(|(_, value)| value != found)) {
                return None;
            }
            let old = found.and_then(|value| self.confirmed_at(value));
            let newer = writes().filter(|(write, value)| Some(*value) != found && old.is_none_or(|old| old < write.invoked));
            let replaced = newer.filter_map(|(_, value)| self.confirmed_at(value)).min().filter(|at| *at < read.invoked)?;
            let ago = (read.invoked.seconds() - replaced.seconds()) * 1e3;
            Some(match found {
                Some(_) => format!("{start} was stale, because its value had been overwritten at least {ago:.1} ms before it began"),
                None => format!("{start} found nothing, although a write of that key had taken effect by {:.1} s", replaced.seconds()),
            })
        })
    }

    /// Returns the earliest time at which a client knew that `value` had been written.
    fn confirmed_at(&self, value: u64) -> Option<TrialTime> {
        let confirms = |operation: &&Operation| {
            operation.output == Output::Value(Some(value))
                || (written(operation), operation.output) == (Some(value), Output::Ok)
        };
        self.operations
            .iter()
            .filter(confirms)
            .map(|operation| operation.returned)
            .min()
    }
}

fn written(operation: &Operation) -> Option<u64> {
    match operation.input {
        Input::Write(value) => Some(value),
        Input::Read => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Describes the violation in `operations`, which run one after another, one per second.
    fn words(operations: &[Operation]) -> Option<String> {
        let at = |tenths: i64| TrialTime::from_nanos(tenths * 100_000_000);
        let operations = operations
            .iter()
            .zip(0..)
            .map(|(operation, second)| operation.took(at(10 * second), at(10 * second + 2)))
            .collect();
        Violation { key: 7, operations }.in_words()
    }

    #[test]
    fn stale_and_lost_values_are_told_apart() {
        let (write, read) = (
            |value| Operation::write(1, 7, value),
            |value| Operation::read(2, 7, value),
        );
        let unanswered = |value| Operation::unknown_write(1, 7, value);
        let stale = words(&[write(1), unanswered(2), read(Some(2)), read(Some(1))]).unwrap();
        assert!(
            stale.contains("at 3.0 s was stale") && stale.contains("800.0 ms"),
            "{stale}"
        );
        assert!(
            words(&[write(1), read(None)])
                .unwrap()
                .contains("at 1.0 s found nothing")
        );
        assert!(
            words(&[unanswered(1), write(2), read(Some(1)), read(Some(2))])
                .unwrap()
                .contains("the read at 2.0 s found another")
        );
        // A write without an answer may take effect late, or never.
        assert_eq!(words(&[unanswered(1), write(2), read(Some(1))]), None);
        assert_eq!(words(&[unanswered(1), read(None)]), None);
    }
}
