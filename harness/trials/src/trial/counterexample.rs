//! Puts a violation of linearizability into words, with the names of the members and short names for the values.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use history::{Input, Operation, Output, Violation};
use results::HistoryVerdict;
use vocab::ids::NodeName;
use workloads::{FINAL_READER, original_write};

pub(super) fn describe(
    violation: &Violation,
    members: &[(NodeName, SocketAddr)],
) -> HistoryVerdict {
    let words = Words { violation, members };
    HistoryVerdict::Violated {
        key: violation.key,
        summary: words.summary(),
        operations: violation
            .operations
            .iter()
            .map(|operation| words.line(operation))
            .collect(),
    }
}

struct Words<'a> {
    violation: &'a Violation,
    members: &'a [(NodeName, SocketAddr)],
}

impl Words<'_> {
    fn member(&self, operation: &Operation) -> Option<String> {
        let server = operation.server?;
        let member = self
            .members
            .iter()
            .find(|(_, address)| address.ip() == server);
        Some(member.map_or_else(|| server.to_string(), |(node, _)| node.to_string()))
    }

    /// Names a value `v1`, `v2` and so on, in the order of the writes.
    fn value(&self, number: u64) -> String {
        let mut writes = self
            .violation
            .operations
            .iter()
            .filter(|operation| operation.input != Input::Read);
        match writes.position(|write| write.input == Input::Write(number)) {
            Some(index) => format!("v{}", index + 1),
            None => "a value that was not written to this key".to_owned(),
        }
    }

    fn line(&self, operation: &Operation) -> String {
        let client = match operation.client {
            FINAL_READER => "the final check".to_owned(),
            number => format!("client {number}"),
        };
        let action = match (operation.input, operation.output, operation.corrupt) {
            (Input::Write(number), Output::Ok, _) => format!("wrote {}", self.value(number)),
            (Input::Write(number), ..) => format!("may have written {}", self.value(number)),
            (Input::Read, _, Some(found)) => format!("read {found}"),
            (Input::Read, Output::Value(Some(number)), _) => format!("read {}", self.value(number)),
            (Input::Read, ..) => "read nothing".to_owned(),
        };
        let member = self
            .member(operation)
            .map(|name| format!(" at {name}"))
            .unwrap_or_default();
        format!(
            "[{:.6} s .. {:.6} s] {client} {action}{member}",
            operation.invoked.seconds(),
            operation.returned.seconds()
        )
    }

    fn summary(&self) -> Option<String> {
        let what = self.corrupt_read().or_else(|| self.violation.in_words())?;
        let places =
            [("written", false), ("read", true)]
                .into_iter()
                .filter_map(|(verb, is_read)| {
                    let operations = self
                        .violation
                        .operations
                        .iter()
                        .filter(|operation| (operation.input == Input::Read) == is_read);
                    let names = BTreeSet::from_iter(
                        operations.filter_map(|operation| self.member(operation)),
                    );
                    (!names.is_empty())
                        .then(|| format!("{verb} at {}", Vec::from_iter(names).join(" and ")))
                });
        Some(match Vec::from_iter(places).join(", ").as_str() {
            "" => what,
            places => format!("{what} ({places})"),
        })
    }

    fn corrupt_read(&self) -> Option<String> {
        let (read, found) = self
            .violation
            .operations
            .iter()
            .find_map(|operation| Some((operation, operation.corrupt?)))?;
        let found = match original_write(&found) {
            Some((_, size)) if size == found.length() => {
                format!("a value of {size} B in which some bytes had changed")
            }
            Some((_, size)) => format!(
                "{} B for a value that was written with {size} B",
                found.length()
            ),
            None => format!("{found}, which no client wrote"),
        };
        Some(format!(
            "a read of key {} at {:.1} s returned {found}",
            read.key,
            read.invoked.seconds()
        ))
    }
}

#[cfg(test)]
mod tests {
    use history::Excerpt;
    use vocab::time::TrialTime;

    use super::*;

    /// The operations follow each other, and go to s1 and s2 in turn.
    fn described(operations: &[Operation]) -> (String, Vec<String>) {
        let members = [1, 2].map(|n| {
            (
                format!("s{n}").parse().unwrap(),
                SocketAddr::from(([127, 0, 0, n], 80)),
            )
        });
        let at = |seconds: usize| TrialTime::from_nanos(seconds as i64 * 1_000_000_000);
        let operations = operations
            .iter()
            .enumerate()
            .map(|(turn, operation)| Operation {
                server: Some(members[turn % 2].1.ip()),
                ..operation.took(at(2 * turn), at(2 * turn + 1))
            });
        match describe(
            &Violation {
                key: 7,
                operations: operations.collect(),
            },
            &members,
        ) {
            HistoryVerdict::Violated {
                summary,
                operations,
                ..
            } => (summary.unwrap(), operations),
            other => panic!("{other}"),
        }
    }

    #[test]
    fn names_members_and_shortens_values() {
        let (old, new) = (1 << 62, 1 << 61);
        let (summary, lines) = described(&[
            Operation::write(0, 7, old),
            Operation::write(3, 7, new),
            Operation::read(FINAL_READER, 7, Some(old)),
        ]);
        assert!(
            summary.ends_with("(written at s1 and s2, read at s1)"),
            "{summary}"
        );
        assert_eq!(
            lines,
            [
                "[0.000000 s .. 1.000000 s] client 0 wrote v1 at s1",
                "[2.000000 s .. 3.000000 s] client 3 wrote v2 at s2",
                "[4.000000 s .. 5.000000 s] the final check read v1 at s1",
            ]
        );
    }

    #[test]
    fn quotes_a_corrupt_value_that_a_worker_reported() {
        let read = Operation {
            corrupt: Some(Excerpt::of(b"\x1f\x8bab")),
            ..Operation::read(0, 7, Some(u64::MAX))
        };
        let reported = serde_json::from_str(&serde_json::to_string(&read).unwrap()).unwrap();
        assert_eq!(
            described(&[reported]).0,
            r#"a read of key 7 at 0.0 s returned "\x1f\x8bab" (4 B), which no client wrote (read at s1)"#
        );
    }
}
