//! The `workload` part of the experiment file.

mod find;
mod keys;
mod mix;
mod timing;

use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::{Bytes, Share, Span};

pub use self::find::{LoadGoal, LoadLevel};
pub use self::keys::{Keys, YcsbDistribution};
pub use self::mix::{Scans, ValueSizes, Ycsb};
pub use self::timing::{Arrivals, Mode, RateChange};
use crate::program::{self, CommandLoad};

/// The worker keeps state for each client, so this limit keeps a mistyped number from exhausting its memory.
const MAX_CLIENTS: u32 = 100_000;

/// Longer values would measure the network's bandwidth, and some targets reject them.
const MAX_VALUE: Bytes = Bytes(1 << 20);

/// A recorded value starts with 16 digits that tell which write it comes from.
const MIN_RECORDED_VALUE: Bytes = Bytes(16);

/// Latencies are recorded up to a minute.
const MAX_TIMEOUT: Span = Span::seconds(60);

/// This is long enough for a cold start or an election.
pub(crate) const DEFAULT_TIMEOUT: Span = Span::seconds(5);

/// Clients that retry more often than this are better described by a longer timeout.
const MAX_RETRIES: u8 = 10;

/// The load on the target: a key-value store is written and read by a number of clients.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Workload {
    /// The number of clients, up to 100000. Each has at most one request in flight, even in an open loop.
    pub clients: NonZeroU32,
    /// The number of connections, up to 10000 and at most one per client. Clients that share a connection pipeline their
    /// requests.
    pub connections: NonZeroU32,
    /// The share of requests that are writes. Requests that are not covered by `write`, `insert`, `modify` or `scan` are reads.
    pub write: Share,
    /// The size of a value, from 1B to 1MiB.
    pub value: Bytes,
    /// Which keys are written and read.
    pub keys: Keys,
    /// Whether clients send after each reply (closed loop) or at a given rate (open loop).
    pub mode: Mode,
    /// How long a request may take, at most 60s; then it counts as an error and its outcome as unknown.
    pub timeout: Span,
    /// Retries each write in a session until it is acknowledged or `timeout` expires, so that it takes effect only once. Only the
    /// built-in systems have sessions; Copilot's clients always use them.
    pub exactly_once: bool,
    /// How often a client sends a request again after an error or a timeout, at most 10. Only the last failure counts as an
    /// error, and the latency includes all attempts. Retries go before new requests, and add to the rate of an open loop.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<u8>,
    /// Clients of the leader stay with a member until a request fails there, even if another member has become the leader.
    /// Every eighth connection still moves at once.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub sticky: bool,
    /// An external program that generates the load. Pass the other fields to it with placeholders, such as `{clients}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<CommandLoad>,
    /// The number of keys to check for linearizability. Every operation on them is recorded, and they are read once more at the
    /// end. Requires values of at least 16B.
    pub sample_keys: u32,
    /// The share of requests that write a new key. The results count them as writes. ZooKeeper does not support them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub insert: Option<Share>,
    /// The share of requests that read a key and then write it. The two steps are not atomic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub modify: Option<Share>,
    /// Range scans, which read several consecutive keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scan: Option<Scans>,
    /// A workload of YCSB: sets the shares, draws the keys as YCSB does, and preloads all of them. Set their number and
    /// another distribution with `keys: {ycsb: {count, distribution}}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ycsb: Option<Ycsb>,
    /// Varies the size of the values, with `value` as the maximum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_sizes: Option<ValueSizes>,
    /// The number of keys to write before the warm-up, starting with the first key. The keys of `sample_keys` are skipped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preload: Option<u64>,
    /// In a closed loop, the mean of the exponentially distributed pause between a client's requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub think: Option<Span>,
    /// Each connection is closed and reopened after this time, which is at least 10ms. No request is lost.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reconnect_every: Option<Span>,
    /// Searches for the rate or the number of clients before the trials.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub find: Option<LoadGoal>,
    /// With `find`: the load at which the trials run. The default is 100% of the load that was found. A fixed rate
    /// skips the search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<LoadLevel>,
    /// The changes to the rate of an open loop, in chronological order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rate_changes: Vec<RateChange>,
}

impl Default for Workload {
    fn default() -> Self {
        Workload {
            clients: const { NonZeroU32::new(64).expect("64 is not zero") },
            connections: const { NonZeroU32::new(16).expect("16 is not zero") },
            write: Share::ALL,
            value: Bytes(16),
            keys: Keys::default(),
            mode: Mode::default(),
            timeout: DEFAULT_TIMEOUT,
            exactly_once: false,
            retries: None,
            sticky: false,
            command: None,
            sample_keys: 0,
            insert: None,
            modify: None,
            scan: None,
            ycsb: None,
            value_sizes: None,
            preload: None,
            think: None,
            reconnect_every: None,
            find: None,
            load: None,
            rate_changes: Vec::new(),
        }
    }
}

impl Validate for Workload {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        for (name, count, most) in [
            ("clients", self.clients, MAX_CLIENTS),
            ("connections", self.connections, 10_000),
        ] {
            if count.get() > most {
                let message = format!("{count} {name} exceed the limit of {most}");
                problems.add(at.key(name), message);
            }
        }
        if self.value == Bytes(0) || self.value > MAX_VALUE {
            problems.add(
                at.key("value"),
                format!(
                    "a value of {} is outside the range from 1B to {MAX_VALUE}",
                    self.value
                ),
            );
        }
        if self.timeout == Span::ZERO || self.timeout > MAX_TIMEOUT {
            problems.add(
                at.key("timeout"),
                format!(
                    "a timeout of {} is out of range, expected above 0s and at most {MAX_TIMEOUT}",
                    self.timeout
                ),
            );
        }
        self.validate_sample(at, problems);
        self.validate_retries(at, problems);
        mix::check(self, at, problems);
        timing::check(self, at, problems);
        find::check(self, at, problems);
        if let Some(command) = &self.command {
            program::check(command, self, at, problems);
        }
        self.keys.validate(&at.key("keys"), problems);
        self.mode.validate(&at.key("mode"), problems);
    }
}

impl Workload {
    /// Returns whether the workload includes any operation that reads.
    pub fn has_reads(&self) -> bool {
        self.with_ycsb_expanded()
            .kinds()
            .iter()
            .any(|kind| *kind != records::OpKind::Write)
    }

    /// Returns the fields whose values only depbench's built-in clients support.
    pub fn built_in_client_fields(&self) -> impl Iterator<Item = &'static str> {
        let fields = [
            ("insert", self.insert.is_some()),
            ("modify", self.modify.is_some()),
            ("scan", self.scan.is_some()),
            ("ycsb", self.ycsb.is_some()),
            ("value_sizes", self.value_sizes.is_some()),
            ("preload", self.preload.is_some()),
            ("retries", self.retries.is_some()),
            ("sticky", self.sticky),
            ("think", self.think.is_some()),
            ("reconnect_every", self.reconnect_every.is_some()),
            ("rate_changes", !self.rate_changes.is_empty()),
            ("keys", !matches!(self.keys, Keys::Uniform { .. })),
        ];
        fields
            .into_iter()
            .filter(|(_, is_set)| *is_set)
            .map(|(field, _)| field)
    }

    fn validate_retries(&self, at: &FieldPath, problems: &mut Problems) {
        let Some(retries @ 1..) = self.retries else {
            return;
        };
        let total = self
            .timeout
            .duration()
            .saturating_mul(u32::from(retries) + 1);
        if retries > MAX_RETRIES {
            problems.add(
                at.key("retries"),
                format!("{retries} retries exceed the limit of {MAX_RETRIES}"),
            );
        } else if total > MAX_TIMEOUT.duration() {
            problems.add_with_help(
                at.key("retries"),
                format!("all attempts of a request could take longer than {MAX_TIMEOUT}"),
                "lower `retries` or `timeout`",
            );
        } else if self.exactly_once {
            problems.add_with_help(
                at.key("retries"),
                "a retry is a new request, so a write could take effect twice",
                "leave out `retries` or `exactly_once`",
            );
        }
    }

    fn validate_sample(&self, at: &FieldPath, problems: &mut Problems) {
        if self.sample_keys == 0 {
            return;
        }
        if u64::from(self.sample_keys) > self.keys.count() {
            problems.add(
                at.key("sample_keys"),
                format!(
                    "{} keys cannot be sampled from {}",
                    self.sample_keys,
                    self.keys.count()
                ),
            );
        }
        if self.smallest_value() < MIN_RECORDED_VALUE {
            problems.add_with_help(
                at.key("value"),
                format!("values of {} are too short to be unique", self.smallest_value()),
                format!(
                    "sampled keys need values of at least {MIN_RECORDED_VALUE}; or leave out `sample_keys`"
                ),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(workload: &Workload) -> Vec<String> {
        let mut problems = Problems::default();
        workload.validate(&FieldPath::root().key("workload"), &mut problems);
        problems
            .into_vec()
            .iter()
            .map(ToString::to_string)
            .collect()
    }

    fn read(text: &str) -> Result<Workload, serde_json::Error> {
        serde_json::from_str(text)
    }

    #[test]
    fn the_default_is_valid_and_round_trips() {
        let workload = read("{}").unwrap();
        assert_eq!(workload, Workload::default());
        assert_eq!(problems(&workload), [""; 0]);
        let text = serde_json::to_string(&workload).unwrap();
        assert_eq!(read(&text).unwrap(), workload);
    }

    #[test]
    fn the_open_loop_is_read() {
        let workload =
            read(r#"{"mode": {"open": {"rate": "5000/s", "arrivals": "poisson"}}}"#).unwrap();
        let Mode::Open { rate, arrivals } = workload.mode else {
            panic!("{workload:?}");
        };
        assert_eq!(
            (rate.to_string().as_str(), arrivals),
            ("5000/s", Arrivals::Poisson)
        );
    }

    #[test]
    fn rejects_invalid_settings() {
        for (text, expected) in [
            (r#"{"modify": "10%"}"#, "add up to 110%"),
            (r#"{"ycsb": "A", "write": "10%"}"#, "workload.ycsb: "),
            (
                r#"{"ycsb": "a", "keys": {"zipfian": {}}}"#,
                "workload.ycsb: ",
            ),
            (r#"{"ycsb": "e", "value": "1MB"}"#, "more than 4MB"),
            (r#"{"keys": {"zipfian": {"theta": 0}}}"#, "zipfian.theta: "),
            (
                r#"{"value_sizes": {"uniform": {"from": "1kB"}}}"#,
                "`value`, which is 16B",
            ),
            (r#"{"preload": 100001}"#, "only 100000 keys"),
            (r#"{"load": "70% of that"}"#, "can only be used with `find`"),
            (
                r#"{"find": {"p99": "1ms"}, "think": "1s"}"#,
                "workload.think: ",
            ),
            (
                r#"{"rate_changes": [{"at": "1s", "to": "2x"}]}"#,
                "a closed loop has no rate",
            ),
            (
                r#"{"connections": 10001}"#,
                "workload.connections: 10001 connections exceed the limit of 10000",
            ),
            (
                r#"{"value": "2MB"}"#,
                "workload.value: a value of 2MB is outside the range from 1B to 1MiB",
            ),
            (
                r#"{"timeout": "61s"}"#,
                "workload.timeout: a timeout of 61s is out of range, expected above 0s",
            ),
            (
                r#"{"sample_keys": 7, "keys": {"uniform": {"count": 5}}}"#,
                "7 keys cannot be sampled from 5",
            ),
            (
                r#"{"sample_keys": 7, "value": "8B"}"#,
                "values of 8B are too short to be unique",
            ),
            (
                r#"{"keys": {"uniform": {"count": 2000000000000}}}"#,
                "workload.keys.uniform.count: ",
            ),
            (
                r#"{"mode": {"open": {"rate": "9000000/s"}}}"#,
                "workload.mode.open.rate: ",
            ),
        ] {
            let found = problems(&read(text).unwrap());
            assert!(
                found.iter().any(|problem| problem.contains(expected)),
                "{text}: {found:?}"
            );
        }
        for text in [
            r#"{"clients": 0}"#,
            r#"{"klients": 1}"#,
            r#"{"mode": {"open": {}}}"#,
        ] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
