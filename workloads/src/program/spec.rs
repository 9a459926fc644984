//! The `command` part of the workload.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::units::Span;

use super::placeholders::LoadProgramContext;
use crate::spec::Workload;

/// A program that makes the load on the client node in place of depbench's own clients. It runs in an empty directory, and is
/// stopped when the last phase is over.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommandLoad {
    /// The program and its arguments. They are not passed through a shell. Placeholders such as `{clients}` are filled in.
    #[schemars(length(min = 1))]
    pub run: Vec<String>,
    /// The format of the program's status lines. It must print one at least every ten seconds, and preferably every second.
    pub prints: StatusLines,
    /// The decimal mark of the numbers that a `pattern` reads. It is needed only if no number shows what the comma in `1,234`
    /// means.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decimal_mark: Option<DecimalMark>,
    /// A program and its arguments to run to completion before the load, for example to fill the store.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prepare: Vec<String>,
    /// Variables that are added to the environment of `run` and `prepare`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// The time limit for everything up to the first operations, at most 3600s.
    #[serde(default = "start_within")]
    pub start_within: Span,
}

fn start_within() -> Span {
    Span::seconds(60)
}

/// What the status lines of a program look like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StatusLines {
    /// The status lines of YCSB or YCSB-cpp with `-s`; for one every second add `-p status.interval=1`.
    Ycsb,
    /// The status lines of go-ycsb; for one every second add `--interval 1`.
    GoYcsb,
    /// The status lines of redis-benchmark 6.2 or later, and of valkey-benchmark. Do not use `--csv`.
    RedisBenchmark,
    /// The status lines of memtier_benchmark. Do not use `--cluster-mode`.
    Memtier,
    /// The status lines of pgbench with `-P 1`.
    Pgbench,
    /// The status lines of sysbench with `--report-interval=1`.
    Sysbench,
    /// A regular expression whose named groups capture the numbers: `count`, `total` or `rate`, and `errors`, `p99_ms` and so on.
    Pattern(String),
}

/// What a program prints between the whole part of a number and its fraction. The other mark groups the thousands.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum DecimalMark {
    /// As in `1,234.5`.
    Point,
    /// As in `1.234,5`.
    Comma,
}

impl DecimalMark {
    pub(super) fn character(self) -> char {
        match self {
            DecimalMark::Point => '.',
            DecimalMark::Comma => ',',
        }
    }
}

impl CommandLoad {
    /// Returns the program's name for use in messages.
    pub fn program(&self) -> &str {
        self.run.first().map_or("", String::as_str)
    }

    /// Returns the programs that must be installed on the client node. Those with a placeholder in their name are omitted,
    /// because they exist only later.
    pub fn programs(&self) -> Vec<&str> {
        let programs = [&self.prepare, &self.run].into_iter();
        let programs = programs.filter_map(|argv| argv.first());
        let programs = programs.map(String::as_str);
        programs.filter(|program| !program.contains('{')).collect()
    }

    /// Returns a copy with all placeholders filled in, for the load that `workload` describes.
    #[must_use]
    pub fn filled(&self, workload: &Workload, place: &LoadProgramContext) -> CommandLoad {
        let fill = |text: &String| place.fill(workload, text);
        let env = self.env.iter();
        CommandLoad {
            run: self.run.iter().map(fill).collect(),
            prepare: self.prepare.iter().map(fill).collect(),
            env: env.map(|(name, text)| (name.clone(), fill(text))).collect(),
            ..self.clone()
        }
    }
}
