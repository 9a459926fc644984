//! The measured properties of a system, and the fault lengths and severities that are derived from them.

use std::collections::BTreeMap;

use clusters::spec::SshRole;
use results::InvalidCause;
use results::audit::Coverage;
use serde_json::{Value, json};
use vocab::ids::Role;
use vocab::terminal::not_one_of;

use super::evidence::Observation;
use super::subject::Subject;

/// Roles are asked for once a second, so a shorter failover cannot be measured. All times here are in seconds.
pub(super) const MIN_FAILOVER: f64 = 2.0;
/// A fault lasts this many failovers, so that its judged part begins after more than two.
const FAILOVERS_PER_FAULT: f64 = 4.0;
/// The judged part of a shorter fault has too few intervals.
const MIN_LENGTH: f64 = 10.0;
/// A request may wait for several delays, which together should stay below the clients' timeout.
const MAX_DELAY: f64 = 0.5;
/// The lowest rate that `net.rate` accepts, in bytes per second.
const MIN_TRAFFIC: f64 = 1e3;
/// The traffic of a member that could not be observed, in bytes per second.
const DEFAULT_TRAFFIC: f64 = 1e4;
/// The number of clients in an overload, with shared connections and with one connection each.
const CROWDS: [u32; 2] = [512, 64];

const PLACEHOLDERS: [&str; 9] = [
    "warmup", "failover", "election", "length", "delay", "traffic", "capacity", "crowd", "file",
];

/// The measured properties of a system. Those that have not been measured keep their defaults.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub(super) struct Profile {
    pub(super) warmup: u64,
    pub(super) failover: f64,
    /// The part of a failover until another member leads. The clients may need longer to find it.
    pub(super) election: f64,
    /// Requests per second.
    pub(super) capacity: f64,
    /// The patterns of the files that the leader syncs, or why none is known.
    pub(super) files: Result<Vec<String>, Coverage>,
    /// False if the target allows stale reads, or if a history was wrong without a fault, which every scenario would find again.
    pub(super) checks_history: bool,
    /// Whether no member took over from a killed leader, so that the system has no elections to miss.
    pub(super) has_fixed_leader: bool,
    pub(super) survives_dead_leader: bool,
    /// Whether the system answers no reads, as a queue does.
    pub(super) only_writes: bool,
    /// The roles of the members, with the leader first. There is at least one.
    pub(super) roles: Vec<Role>,
    /// How many members lead at the same time.
    pub(super) shards: usize,
    /// The node that stands for each role, if the members report none.
    pub(super) stand_ins: BTreeMap<Role, String>,
    /// The bytes per second that a member of each role exchanges with the others.
    traffic: BTreeMap<Role, f64>,
    /// The factor by which a variation stretches the times of the faults.
    pub(super) stretch: f64,
    /// How many followers get each scenario: one if they are alike, and otherwise all.
    pub(super) followers: u8,
    /// Whether the follower that matters most changes from one start to the next.
    pub(super) followers_swap: bool,
    /// The position of the follower that gets the faults, from 0.
    pub(super) position: u8,
    crowd: u32,
}

impl Profile {
    pub(super) fn new(subject: &Subject) -> Profile {
        let (target, nodes) = (
            subject.target(),
            subject.cell().cluster.names(SshRole::Server),
        );
        let stand_ins = [Role::Leader, Role::Follower].into_iter().zip(nodes);
        Profile {
            warmup: 1,
            failover: MIN_FAILOVER,
            election: MIN_FAILOVER,
            capacity: 1e3,
            files: Err(Coverage::NotReached),
            checks_history: subject.cell().workload.sample_keys > 0,
            shards: 1,
            followers: 1,
            followers_swap: false,
            position: 0,
            has_fixed_leader: false,
            survives_dead_leader: true,
            only_writes: false,
            roles: Some(target.roles())
                .filter(|own| !own.is_empty() && !target.has_leader())
                .unwrap_or_else(|| vec![Role::Leader, Role::Follower]),
            stand_ins: stand_ins.filter(|_| target.roles().is_empty()).collect(),
            traffic: BTreeMap::new(),
            stretch: 1.0,
            crowd: CROWDS[usize::from(!target.driver().capabilities().shares_connections)],
        }
    }

    /// The profile for the next trial of a scenario. If its load overwhelmed the system even before the fault, the capacity was
    /// overestimated, and the same load would only do that again.
    pub(super) fn after(&self, trials: &[Observation]) -> Profile {
        let mut profile = self.clone();
        if let Some((InvalidCause::Unhealthy, _)) =
            trials.first().and_then(|first| first.invalid.as_ref())
        {
            profile.capacity /= 2.0;
        }
        profile
    }

    /// The role that gets the leader's scenarios. In a system without leaders, that is its first role.
    pub(super) fn primary(&self) -> Role {
        self.roles[0]
    }

    /// The roles that get the scenarios which the catalogue lists for the leader or for a follower.
    pub(super) fn roles_for(&self, listed: Role) -> Vec<Role> {
        match listed {
            Role::Leader => vec![self.primary()],
            _ => Vec::from_iter(
                self.roles
                    .iter()
                    .copied()
                    .filter(|role| *role != Role::Leader),
            ),
        }
    }

    /// Whether the system is expected to survive the death of a member with this role.
    pub(super) fn can_lose(&self, role: Role) -> bool {
        role != Role::Leader || self.survives_dead_leader
    }

    /// Records a member's traffic. Only TCP is observed, so the default is kept if none was seen.
    pub(super) fn learn_traffic(&mut self, role: Role, bytes_per_second: f64) {
        if bytes_per_second > 0.0 {
            self.traffic.insert(role, bytes_per_second.max(MIN_TRAFFIC));
        }
    }

    /// Returns the suffix of scenario names that distinguishes the followers.
    pub(super) fn suffix(&self) -> String {
        match self.position {
            0 => String::new(),
            position => format!("-no{}", position + 1),
        }
    }

    /// The length of a fault.
    pub(super) fn length(&self) -> f64 {
        (FAILOVERS_PER_FAULT * self.failover)
            .max(MIN_LENGTH)
            .round()
    }

    /// Replaces every string of the form `{name}` or `{factor*name}`.
    pub(super) fn fill(&self, value: &mut Value, role: Role, file: &str) -> Result<(), String> {
        match value {
            Value::Array(items) => items
                .iter_mut()
                .try_for_each(|item| self.fill(item, role, file)),
            Value::Object(fields)
                if fields.len() == 1
                    && fields.iter().all(|(key, value)| {
                        value.is_null() && PLACEHOLDERS.iter().any(|name| key.ends_with(name))
                    }) =>
            {
                Err("a placeholder needs quotes, as in \"{delay}\"".to_owned())
            }
            Value::Object(fields) => fields
                .values_mut()
                .try_for_each(|field| self.fill(field, role, file)),
            Value::String(text) if text.starts_with('{') && text.ends_with('}') => {
                *value = self.evaluate(&text[1..text.len() - 1], role, file)?;
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn evaluate(&self, expression: &str, role: Role, file: &str) -> Result<Value, String> {
        let (factor, name) = expression.split_once('*').unwrap_or(("1", expression));
        let factor: f64 = factor
            .trim()
            .parse()
            .map_err(|_| format!("the factor in `{{{expression}}}` is not a number"))?;
        let millis =
            |seconds: f64| json!(format!("{:.0}ms", 1e3 * self.stretch * factor * seconds));
        Ok(match name.trim_start() {
            "warmup" => millis(self.warmup as f64),
            "failover" => millis(self.failover),
            "election" => millis(self.election),
            "length" => json!(format!("{}s", (factor * self.length()).ceil())),
            "delay" => millis((self.failover / 10.0).min(MAX_DELAY)),
            "traffic" => json!(format!(
                "{:.0}KB/s",
                (factor * self.traffic.get(&role).unwrap_or(&DEFAULT_TRAFFIC)).max(MIN_TRAFFIC)
                    / 1e3
            )),
            "capacity" => json!(format!("{}/s", (factor * self.capacity).ceil())),
            "crowd" => json!(self.crowd),
            "file" => json!(file),
            name => {
                return Err(format!(
                    "`{name}` is no placeholder; {}",
                    not_one_of(name, PLACEHOLDERS)
                ));
            }
        })
    }
}
