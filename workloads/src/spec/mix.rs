//! The mix of operations in a load, and their sizes.

use std::num::NonZeroU32;

use records::OpKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems};
use vocab::units::{Bytes, Share};

use super::{Keys, Workload, YcsbDistribution};

/// A smaller share is a rounding error.
const ROUNDING: f64 = 1e-9;

/// The size limit of a scan in bytes. etcd's clients reject larger responses.
const MAX_SCAN_BYTES: u64 = 4_000_000;

/// A core workload of YCSB.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Ycsb {
    /// Half reads, half writes.
    #[serde(alias = "A")]
    A,
    /// 95 % reads, 5 % writes.
    #[serde(alias = "B")]
    B,
    /// Reads only.
    #[serde(alias = "C")]
    C,
    /// 95 % reads of the latest keys, 5 % inserts.
    #[serde(alias = "D")]
    D,
    /// 95 % scans, 5 % inserts.
    #[serde(alias = "E")]
    E,
    /// Half reads, half read-modify-writes.
    #[serde(alias = "F")]
    F,
}

/// Range scans, which read several consecutive keys.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Scans {
    /// The share of requests that are scans. They work with etcd, MongoDB, TiDB, RethinkDB, PostgreSQL and Galera.
    pub share: Share,
    /// The largest number of keys in a scan. Each scan reads between 1 and this many, and may return at most 4MB.
    #[serde(default = "default_longest")]
    pub longest: NonZeroU32,
}

fn default_longest() -> NonZeroU32 {
    NonZeroU32::new(100).expect("100 is not zero")
}

/// Sizes of values, from a smallest one up to `value`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum ValueSizes {
    /// All sizes are equally likely.
    Uniform {
        /// The smallest size of a value.
        from: Bytes,
    },
    /// Most values are small.
    Zipfian {
        /// The smallest size of a value.
        from: Bytes,
    },
}

impl Workload {
    /// Returns a copy in which `ycsb` is expanded into the equivalent fields.
    #[must_use]
    pub fn with_ycsb_expanded(&self) -> Workload {
        let Some(ycsb) = self.ycsb else {
            return self.clone();
        };
        let share = |fraction| Share::from_fraction(fraction).expect("it is from 0 to 1");
        let count = self.keys.count();
        let distribution = match (self.keys, ycsb) {
            (
                Keys::Ycsb {
                    distribution: Some(chosen),
                    ..
                },
                _,
            ) => chosen,
            (_, Ycsb::D) => YcsbDistribution::Latest,
            _ => YcsbDistribution::Zipfian,
        };
        Workload {
            ycsb: None,
            write: share(match ycsb {
                Ycsb::A => 0.5,
                Ycsb::B => 0.05,
                _ => 0.0,
            }),
            insert: matches!(ycsb, Ycsb::D | Ycsb::E).then(|| share(0.05)),
            scan: (ycsb == Ycsb::E).then(|| Scans {
                share: share(0.95),
                longest: default_longest(),
            }),
            modify: (ycsb == Ycsb::F).then(|| share(0.5)),
            keys: Keys::Ycsb {
                count,
                distribution: Some(distribution),
            },
            preload: self.preload.or(Some(count)),
            ..self.clone()
        }
    }

    /// The shares of writes, inserts, read-modify-writes and scans. The remainder are reads.
    pub(crate) fn shares(&self) -> [f64; 4] {
        let shares = [
            Some(self.write),
            self.insert,
            self.modify,
            self.scan.map(|scans| scans.share),
        ];
        shares.map(|share| share.map_or(0.0, Share::fraction))
    }

    /// Returns whether no request reads.
    pub fn only_writes(&self) -> bool {
        self.with_ycsb_expanded().kinds() == [OpKind::Write]
    }

    /// Returns the kinds of operation that occur. There is always at least one.
    pub fn kinds(&self) -> Vec<OpKind> {
        Vec::from_iter(self.kind_shares().map(|(kind, _)| kind))
    }

    /// Returns each kind of operation that occurs with its share of the requests.
    pub(crate) fn kind_shares(&self) -> impl Iterator<Item = (OpKind, f64)> + use<> {
        let [write, insert, modify, scan] = self.shares();
        let read = 1.0 - write - insert - modify - scan;
        let all = [
            (OpKind::Write, write + insert),
            (OpKind::Read, read),
            (OpKind::Scan, scan),
            (OpKind::Modify, modify),
        ];
        all.into_iter().filter(|(_, share)| *share > ROUNDING)
    }

    pub(crate) fn smallest_value(&self) -> Bytes {
        match self.value_sizes {
            Some(ValueSizes::Uniform { from } | ValueSizes::Zipfian { from }) => from,
            None => self.value,
        }
    }
}

pub(super) fn check(workload: &Workload, at: &FieldPath, problems: &mut Problems) {
    let is_usual = workload.shares() == Workload::default().shares()
        && matches!(workload.keys, Keys::Uniform { .. } | Keys::Ycsb { .. });
    if workload.ycsb.is_some() && !is_usual {
        problems.add_with_help(
            at.key("ycsb"),
            "`ycsb` already sets the shares of the operations and the distribution of the keys",
            "leave out those, or `ycsb`; `keys: {ycsb: {count: N, distribution: uniform}}` sets the number of records and how they are drawn",
        );
    }
    let workload = workload.with_ycsb_expanded();
    let sum: f64 = workload.shares().iter().sum();
    if sum > 1.0 + ROUNDING {
        problems.add_with_help(
            at.key("write"),
            format!(
                "`write`, `insert`, `modify` and `scan` add up to {:.0}%",
                sum * 100.0
            ),
            "`write` is 100% unless you set it",
        );
    }
    if workload.value_sizes.is_some()
        && !(Bytes(1)..=workload.value).contains(&workload.smallest_value())
    {
        problems.add(
            at.key("value_sizes"),
            format!(
                "`from` is outside the range from 1B to `value`, which is {}",
                workload.value
            ),
        );
    }
    // Allow for the key and the protocol's overhead.
    let record = workload.value.0.saturating_add(64);
    if workload
        .scan
        .is_some_and(|scans| record.saturating_mul(scans.longest.get().into()) > MAX_SCAN_BYTES)
    {
        problems.add_with_help(
            at.key("scan"),
            "a scan would read more than 4MB",
            "lower `longest` or `value`",
        );
    }
    if workload.preload > Some(workload.keys.count()) {
        problems.add(
            at.key("preload"),
            format!("there are only {} keys", workload.keys.count()),
        );
    }
}
