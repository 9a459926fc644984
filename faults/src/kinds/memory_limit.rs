mod injector;

use node::cgroup::{CgroupController, CgroupMode};
use vocab::units::{Bytes, Share};

use self::injector::MemoryLimitInjector;
use super::prelude::*;
use crate::backend::lacks_controller;

/// Parameters of `memory.limit`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MemoryLimit {
    /// The memory limit of the server, including its page cache. The minimum is 1MB. Either this or `share` is required.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<Bytes>,
    /// The limit as a share of the memory that the server uses at each injection, including swapped pages but not the page cache.
    /// It requires swap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<Share>,
    /// Whether memory above the limit is swapped out.
    #[serde(default)]
    pub swap: Swap,
}

/// Whether memory above the limit is swapped out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Swap {
    /// Uses the machine's swap space. If there is none, depbench adds a temporary swap file.
    #[default]
    Auto,
    /// Does not swap. A server that grows past the limit is killed by the kernel (cgroup v1) or nearly stops (v2).
    None,
}

/// `memory.high`: throttled above the limit (cgroup v2).
const HIGH: Backend = Backend {
    name: "cgroup v2 memory.high",
    needs: "root, cgroup v2 controller memory",
    site: Site::Node,
    missing: |facts, _| {
        lacks_controller(facts, CgroupController::Memory, Some(CgroupMode::V2), NEED)
    },
};

/// `memory.high` with temporary swap space.
const HIGH_WITH_SWAP: Backend = Backend {
    name: "cgroup v2 memory.high with swap space of its own",
    needs: "root, cgroup v2 controller memory, loop devices, no swap yet",
    ..HIGH
};

/// `memory.limit_in_bytes`: reclaimed, then killed (cgroup v1).
const HARD: Backend = Backend {
    name: "cgroup v1 memory limit",
    needs: "root, cgroup v1 controller memory",
    site: Site::Node,
    missing: |facts, _| {
        lacks_controller(facts, CgroupController::Memory, Some(CgroupMode::V1), NEED)
    },
};

/// `memory.limit_in_bytes` with temporary swap space.
const HARD_WITH_SWAP: Backend = Backend {
    name: "cgroup v1 memory limit with swap space of its own",
    needs: "root, cgroup v1 controller memory, loop devices, no swap yet",
    ..HARD
};

const REMEDY: &str = "to limit it to half of what it uses, write `{memory.limit: {share: 50%}}`";

const NEED: &str = "memory limits need the memory controller";

/// Memory the server may use.
const MEMORY_LIMIT: Probe = Probe::new("memory_limit", "B");
/// Times the server wanted more memory than its limit.
const MEMORY_LIMIT_HITS: Probe = Probe::new("memory_limit_hits", "");
/// Memory of the server that is swapped out.
const SWAPPED_MEMORY: Probe = Probe::new("swapped_memory", "B");
/// Pages the server waited for from disk.
const MAJOR_FAULTS: Probe = Probe::new("major_faults", "/s");

const CASES: &[FidelityCase] = &[
    case("memory.limit=50MB", 50e6),
    case("memory.limit=250MB", 250e6),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Hold, Measure::During(MEMORY_USAGE), asked)
}

const PRESETS: &str = "
    atc22-memory-follower | ATC'22 table 2, follower                                    | {memory.limit: {bytes: 50MB}}
    atc22-memory-leader   | ATC'22 table 2, leader                                      | {memory.limit: {bytes: 250MB}}
    hotos21-memory        | HotOS'21 table 1, follower (size not given: that of ATC'22) | {memory.limit: {bytes: 50MB}}
";

/// The smallest memory limit that makes sense: less does not hold a process's page tables and stacks.
const MIN_LIMIT: Bytes = Bytes(1_000_000);

impl FaultKind for MemoryLimit {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "limits the memory of the server, including its page cache",
            examples: &[
                "memory.limit=50MB",
                "memory.limit=30MB",
                "memory.limit=330MB",
            ],
            backends: &[HIGH_WITH_SWAP, HIGH, HARD_WITH_SWAP, HARD],
            tolerance: Some(Tolerance::Share(0.10)),
            cases: CASES,
            presets: PRESETS,
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn parameter_for(value: &str) -> Option<&'static str> {
        Some(if value.ends_with('%') {
            "share"
        } else {
            "bytes"
        })
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.bytes.is_some() == self.share.is_some() {
            problems.add_with_help(
                at.clone(),
                "the limit needs exactly one size, expected either `bytes` or `share`",
                "write `{bytes: 50MB}`, or `{share: 50%}` for half of what the server uses",
            );
        }
        if let Some(bytes) = self.bytes.filter(|bytes| *bytes < MIN_LIMIT) {
            let message =
                format!("{bytes} is too little memory for a server, expected at least {MIN_LIMIT}");
            problems.add(at.key("bytes"), message);
        }
        if self.share == Some(Share::NONE) {
            problems.add(
                at.key("share"),
                "0% leaves the server no memory, expected above 0%",
            );
        }
        if self.share.is_some() && self.swap == Swap::None {
            problems.add_with_help(
                at.key("swap"),
                "without swap a server cannot give up a share of the memory that it uses",
                "leave `swap` out, or give the limit in `bytes`",
            );
        }
    }

    fn obstacle(&self, backend: Backend, facts: &Facts, topology: Topology) -> Option<String> {
        (backend.missing)(facts, topology).or_else(|| {
            if brings_swap(backend) {
                self.temporary_swap_obstacle(facts)
            } else {
                (self.share.is_some() && facts.swap.0 == 0)
                    .then(|| "a `share` needs swap space, and the machine has none".to_owned())
            }
        })
    }

    fn note(&self, backend: Backend, facts: &Facts, _: Topology) -> Option<String> {
        let swaps = facts.swap.0 > 0 && self.swap != Swap::None;
        let note = match (brings_swap(backend), throttles(backend)) {
            (true, _) if self.share.is_some() => {
                "the server swaps to the machine's disk, which all nodes of the machine share"
            }
            (true, true) => {
                "a server above the limit swaps to the machine's disk, and nearly stops when 512MiB of swap are full"
            }
            (true, false) => {
                "a server that grows past the limit swaps to the machine's disk, and is killed when 512MiB of swap are full"
            }
            _ if swaps => {
                "a server that grows past the limit swaps; swap is shared by all nodes of the machine"
            }
            (false, true) => {
                "without swap, the limit only slows new allocations, and the server keeps the memory that it already has"
            }
            (false, false) => {
                "without swap a server that grows past the limit is killed, not slowed"
            }
        };
        Some(note.to_owned())
    }

    fn injector(&self, backend: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(MemoryLimitInjector::new(self, backend, context)?))
    }

    fn in_words(&self, place: &Place) -> String {
        let swap = match self.swap {
            Swap::Auto => "",
            Swap::None => " without swap",
        };
        let size = spaced(self.size());
        match self.share {
            Some(_) => format!("{place} limited to {size} of {} memory in use", place.its()),
            None => format!("{place} limited to {size} of memory{swap}"),
        }
    }

    fn slack(&self, readings: &BeforeAndAfter<'_>) -> Option<Slack> {
        let (limit, usage) = (self.bytes?, readings.before(MEMORY_USAGE)?);
        (usage < limit.0 as f64).then(|| Slack {
            reason: format!(
                "the server uses {:.1} MB so far, and the limit is {}; {REMEDY}",
                usage / 1e6,
                spaced(limit)
            ),
            may_end_trial: false,
        })
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let (Some(usage), Some(limit)) = (readings.now(MEMORY_USAGE), readings.now(MEMORY_LIMIT))
        else {
            return Effect::unmeasured("the server's memory and its limit could not be read");
        };
        let (used, most) = (usage / 1e6, limit / 1e6);
        if usage > limit + readings.tolerance.width(limit, 1.0) {
            return Effect::outside(format!(
                "the server used {used:.1} MB, limited to {most:.1} MB"
            ));
        }
        // The kernel counts no hit for what it takes at the moment at which the limit is set.
        let has_shrunk = readings.before(MEMORY_USAGE) > Some(limit)
            || readings.gained(SWAPPED_MEMORY) > Some(0.0);
        match readings.now(MEMORY_LIMIT_HITS) {
            Some(0.0) if !has_shrunk => Effect::none(format!(
                "the server used {used:.1} MB and never reached its limit of {most:.1} MB; {REMEDY}"
            )),
            _ if has_shrunk => Effect::Confirmed,
            _ => readings.confirmed_by(&[MEMORY_LIMIT_HITS]),
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        let limit = readings.now(MEMORY_LIMIT)?;
        Some(format!("memory is still limited to {limit} bytes"))
    }
}

impl fmt::Display for MemoryLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.swap {
            Swap::Auto => f.write_str(&self.size()),
            Swap::None => write!(f, "{} without swap", self.size()),
        }
    }
}

impl MemoryLimit {
    /// Formats the limit as a share or as a number of bytes.
    fn size(&self) -> String {
        let share = self.share.map(|share| share.to_string());
        share
            .or(self.bytes.map(|bytes| bytes.to_string()))
            .unwrap_or_default()
    }

    /// Returns the reason why no temporary swap space is added, if there is one.
    fn temporary_swap_obstacle(&self, facts: &Facts) -> Option<String> {
        if self.swap == Swap::None {
            return Some("the fault asks for no swap".to_owned());
        }
        if facts.swap.0 > 0 {
            return Some("the machine has swap space already".to_owned());
        }
        match facts.loop_devices.reason() {
            _ if !facts.is_root() => Some("adding swap space needs root".to_owned()),
            reason => reason.map(str::to_owned),
        }
    }
}

fn brings_swap(backend: Backend) -> bool {
    [HIGH_WITH_SWAP, HARD_WITH_SWAP].contains(&backend)
}

fn throttles(backend: Backend) -> bool {
    [HIGH_WITH_SWAP, HIGH].contains(&backend)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_memory_limit_is_confirmed_when_it_is_reached_and_may_kill() {
        let probes = [MEMORY_LIMIT, MEMORY_USAGE, MEMORY_LIMIT_HITS, OOM_KILLS];
        let table = "
            | 5e7 2e7   12 0 | the fault took effect
            | 5e7 5.6e7 9    | not have the requested severity: the server used 56.0 MB, limited to 50.0 MB
            | 5e7 2e7   0  0 | no effect: the server used 20.0 MB and never reached its limit of 50.0 MB
            | 5e7 2e7   9  1 | the fault stopped the server: the kernel killed 1
        ";
        assert_effects("memory.limit=50MB", probes, table);
    }

    #[test]
    fn a_limit_that_took_memory_at_once_needs_no_further_hit() {
        let probes = [
            MEMORY_LIMIT,
            MEMORY_USAGE,
            MEMORY_LIMIT_HITS,
            SWAPPED_MEMORY,
        ];
        let table = "
            - 292e6 0 0   | 5e7 11e6 0 281e6 | the fault took effect
            - 292e6 0 0   | 5e7 11e6 0 0     | the fault took effect
            - 48e6  0 0   | 5e7 45e6 0 9e6   | the fault took effect
            - 40e6  0 9e6 | 5e7 45e6 0 9e6   | never reached its limit
        ";
        assert_effects("memory.limit=50MB", probes, table);
    }
}
