//! Classifies the operation names that load programs use.

use records::{OpKind, Ops};

/// The names of read operations.
const READS: [&str; 12] = [
    "exists", "find", "get", "hget", "lrange", "mget", "query", "range", "read", "scan", "search",
    "select",
];

/// The names of write operations.
const WRITES: [&str; 21] = [
    "append", "del", "delete", "hset", "incr", "insert", "lpop", "lpush", "mset", "put", "rpop",
    "rpush", "sadd", "set", "spop", "update", "upsert", "write", "xadd", "zadd", "zpopmin",
];

/// The words that mark an operation name as a failure. Most are statuses of YCSB and its bindings.
const FAILURES: [&str; 18] = [
    "bad request",
    "cancelled",
    "err",
    "error",
    "errors",
    "fail",
    "failed",
    "failure",
    "failures",
    "forbidden",
    "not found",
    "not implemented",
    "time out",
    "timed out",
    "timeout",
    "timeouts",
    "unavailable",
    "unexpected state",
];

/// First words of lines that add up all other operations.
const SUMS: [&str; 5] = ["all", "overall", "sum", "total", "totals"];

/// Derived measurements of YCSB and its ports, whose underlying operations are counted separately.
const COUNTED_ALREADY: [&str; 2] = ["read modify write", "scan latency per record"];

/// Splits a name into lower-case words at any separator.
fn words(name: &str) -> impl Iterator<Item = String> {
    let words = name.split(|c: char| !c.is_ascii_alphanumeric());
    words
        .filter(|word| !word.is_empty())
        .map(str::to_ascii_lowercase)
}

fn has_any(name: &str, phrases: &[&str]) -> bool {
    let text = format!(" {} ", words(name).collect::<Vec<_>>().join(" "));
    phrases
        .iter()
        .any(|phrase| text.contains(&format!(" {phrase} ")))
}

/// Returns whether `name` denotes failed operations, such as `READ_ERROR` or `UPDATE-FAILED`.
pub(super) fn is_failure(name: &str) -> bool {
    has_any(name, &FAILURES)
}

/// Whether this name stands for all operations together, as `TOTAL` does.
pub(super) fn is_sum(name: &str) -> bool {
    words(name)
        .next()
        .is_some_and(|word| SUMS.contains(&word.as_str()))
}

/// Whether the operations under this name are also counted under their own names.
pub(super) fn is_counted_already(name: &str) -> bool {
    has_any(name, &COUNTED_ALREADY)
}

/// The kind of operation that a program calls `name`, by its first word: `LRANGE_100 (first 100 elements)` reads.
pub(super) fn kind(name: &str) -> Ops {
    let word = words(name).find(|word| word != "batch").unwrap_or_default();
    if READS.contains(&word.as_str()) {
        OpKind::Read.into()
    } else if WRITES.contains(&word.as_str()) {
        OpKind::Write.into()
    } else {
        Ops::All
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_operations_by_their_first_word() {
        for (name, expected) in [
            ("SET", OpKind::Write.into()),
            ("LPUSH (needed to benchmark LRANGE)", OpKind::Write.into()),
            ("LRANGE_100 (first 100 elements)", OpKind::Read.into()),
            ("get key:__rand_int__", OpKind::Read.into()),
            ("BATCH_INSERT", OpKind::Write.into()),
            ("PING_INLINE", Ops::All),
            ("", Ops::All),
        ] {
            assert_eq!(kind(name), expected, "{name}");
        }
    }

    #[test]
    fn recognises_failure_names() {
        for name in [
            "READ_ERROR",
            "READ-FAILED",
            "UPDATE-NOT_FOUND",
            "INSERT-ERROR-1062",
            "timeouts",
        ] {
            assert!(is_failure(name), "{name}");
        }
        for name in [
            "READ",
            "SCAN-LATENCY-PER-RECORD",
            "READ_MODIFY_WRITE",
            "FAILOVER",
            "TOTAL",
            "",
        ] {
            assert!(!is_failure(name), "{name}");
        }
    }
}
