use results::{LatencyFigures, OpKind, Ops};

/// What a status line tells of one kind of operation.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct OperationStatus {
    /// The program's name for these operations: totals go on from the one before of the same name.
    pub(super) name: String,
    /// What that is here.
    pub(super) ops: Ops,
    /// Operations that succeeded.
    pub(super) ok: Amount,
    /// Operations that failed, if it tells.
    pub(super) errors: Option<Amount>,
    /// Latencies since the line before.
    pub(super) latency: LatencyFigures,
}

/// How many operations there were.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Amount {
    /// Since the line before.
    New(f64),
    /// Since the program started.
    Total(f64),
    /// Each second since the line before.
    Rate(f64),
}

impl Amount {
    /// Whether there was any.
    pub(super) fn is_some(self) -> bool {
        let (Amount::New(amount) | Amount::Total(amount) | Amount::Rate(amount)) = self;
        amount > 0.0
    }
}

/// Names that programs have for operations that read.
const READS: [&str; 12] = [
    "exists", "find", "get", "hget", "lrange", "mget", "query", "range", "read", "scan", "search",
    "select",
];

/// Names that programs have for operations that write.
const WRITES: [&str; 21] = [
    "append", "del", "delete", "hset", "incr", "insert", "lpop", "lpush", "mset", "put", "rpop",
    "rpush", "sadd", "set", "spop", "update", "upsert", "write", "xadd", "zadd", "zpopmin",
];

/// The kind of operation that a program calls `name`, by its first word: `LRANGE_100 (first 100 elements)` reads.
pub(super) fn kind(name: &str) -> Ops {
    let word = name.split(|c: char| !c.is_ascii_alphanumeric()).next();
    let word = word.unwrap_or_default().to_ascii_lowercase();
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
    fn operations_are_known_by_their_first_word() {
        for (name, expected) in [
            ("SET", OpKind::Write.into()),
            ("LPUSH (needed to benchmark LRANGE)", OpKind::Write.into()),
            ("LRANGE_100 (first 100 elements)", OpKind::Read.into()),
            ("get key:__rand_int__", OpKind::Read.into()),
            ("PING_INLINE", Ops::All),
            ("", Ops::All),
        ] {
            assert_eq!(kind(name), expected, "{name}");
        }
    }
}
