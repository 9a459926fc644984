//! Checks that involve several parts of an experiment. Each part has been validated before.

mod turns;
mod workload;

use std::collections::{BTreeMap, BTreeSet};

use clusters::spec::SshRole;
use faults::{FaultScope, FaultSpec, FaultType};
use targets::{Endpoints, Target};
use vocab::ids::{NodeName, Role};
use vocab::problem::{FieldPath, Problems, nearest};
use vocab::units::Span;

use super::overlap::overlap;
use super::{Spec, compare, expectations, measure};

/// Checks the experiment for one of its targets.
pub(super) fn check(spec: &Spec, target: usize, problems: &mut Problems) {
    names(spec, problems);
    let at = FieldPath::root().key("targets").index(target);
    let Some(target) = spec.targets.get(target) else {
        return;
    };
    let target = target.target();
    let at = at.key(target.name());
    let mut names = spec.cluster.names(SshRole::Server);
    names.truncate(target.members(names.len()));
    let list = match names.as_slice() {
        [one] => one.clone(),
        [first, .., last] => format!("{first} to {last}"),
        [] => "nobody".to_owned(),
    };
    let members = TargetMembers {
        target,
        names,
        list,
    };
    for (index, fault) in spec.faults.iter().enumerate() {
        let at = FieldPath::root().key("faults").index(index);
        during(spec, fault, &at, problems);
        place(spec, &fault.on, &members, &at.key("on"), problems);
        turns::check(spec, fault, members.names.len(), &at, problems);
        restart(fault, target, &at.key("type"), problems);
    }
    endpoints(&members, &at, problems);
    size(spec, &members, problems);
    majority(spec, &members, problems);
    searches(spec, problems);
    workload::check(spec, target, problems);
    if let Some((most, why)) = target
        .longest_load()
        .filter(|(most, _)| spec.phases.total() > *most)
    {
        let problem = format!(
            "the phases take {}, expected at most {most}: {why}",
            spec.phases.total()
        );
        problems.add(FieldPath::root().key("phases"), problem);
    }
    expectations::check(spec, problems);
    super::dead_reference::check(spec, target, problems);
    measure::check(spec, problems);
    compare::check(spec, problems);
}

/// Checks that the member to which clients connect exists.
fn endpoints(members: &TargetMembers, at: &FieldPath, problems: &mut Problems) {
    let Some(Endpoints::Member(node)) = members.target.endpoints() else {
        return;
    };
    if !members.names.iter().any(|name| name == node.as_str()) {
        let (target, list) = (members.target.name(), &members.list);
        problems.add_with_help(
            at.key("endpoints"),
            format!("clients cannot connect to `{node}`: {target} runs on {list}"),
            "write `all`, `leader` or the name of one of these nodes",
        );
    }
}

/// Checks that the target supports this number of servers.
fn size(spec: &Spec, members: &TargetMembers, problems: &mut Problems) {
    if let Some(objection) = members.target.size_problem(members.names.len()) {
        problems.add(spec.cluster.servers_at(), objection);
    }
}

/// A restarted member must still have its log.
fn restart(fault: &FaultSpec, target: &dyn Target, at: &FieldPath, problems: &mut Problems) {
    if !matches!(fault.kind, FaultType::ProcessKill(_)) {
        return;
    }
    if !target.can_restart() {
        problems.add_with_help(
            at.clone(),
            format!(
                "a member of `{}` that was killed cannot be started again",
                target.name()
            ),
            "`process.pause` stops a member for a while",
        );
    } else if target.loses_state_on_restart() {
        problems.add_with_help(
            at.clone(),
            format!(
                "a member of `{}` keeps its log only in memory and restarts without it, so the group may lose acknowledged \
                 writes",
                target.name()
            ),
            format!("give the target a log on disk: `{{{}: {{durability: fsync}}}}`", target.name()),
        );
    }
}

/// The members of a target on the cluster: its first servers.
struct TargetMembers<'a> {
    target: &'a dyn Target,
    names: Vec<String>,
    /// The names as they appear in messages, such as `s1 to s3`.
    list: String,
}

/// A search for a severity varies one fault, and compares its phase with the baseline.
fn searches(spec: &Spec, problems: &mut Problems) {
    let searched = spec
        .faults
        .iter()
        .enumerate()
        .filter(|(_, fault)| fault.find.is_some());
    for (earlier, (index, _)) in searched.enumerate() {
        let at = FieldPath::root().key("faults").index(index).key("find");
        if earlier > 0 {
            problems.add(at, "only one fault of a cell can be searched");
        }
    }
}

fn names(spec: &Spec, problems: &mut Problems) {
    let mut targets = BTreeMap::new();
    for (index, target) in spec.targets.iter().enumerate() {
        let name = target.target().name();
        if targets.insert(name, index).is_some() {
            problems.add_with_help(
                FieldPath::root().key("targets").index(index),
                format!("`{name}` is listed twice in `targets`"),
                "to compare settings of one target, sweep them: `sweep: {targets.NAME.SETTING: […]}`",
            );
        }
    }
    let mut faults = BTreeMap::new();
    for (index, fault) in spec.faults.iter().enumerate() {
        let at = FieldPath::root().key("faults").index(index);
        if faults.insert(&fault.name, index).is_some() {
            problems.add_with_help(
                at.key("name"),
                format!("two faults are named `{}`", fault.name),
                "names must be unique, because sweeps, tables and figures refer to faults by name",
            );
        }
        let same = |other: &&FaultSpec| {
            other.kind.excludes(&fault.kind)
                && other.on == fault.on
                && overlap(&spec.phases, other, fault)
        };
        if let Some(other) = spec.faults[..index].iter().find(same) {
            let (one, one_kind) = (&other.name, other.kind.name());
            let (two, two_kind) = (&fault.name, fault.kind.name());
            let problem = if one_kind == two_kind {
                format!("`{one}` and `{two}` are both {one_kind} at the same place and time")
            } else {
                format!(
                    "`{one}` ({one_kind}) and `{two}` ({two_kind}) set the same limits at the same place and time, expected \
                     one of them"
                )
            };
            problems.add(at.key("type"), problem);
        }
    }
}

fn during(spec: &Spec, fault: &FaultSpec, at: &FieldPath, problems: &mut Problems) {
    match spec.phases.length(fault.during) {
        Some(length) => within(fault, length, at, problems),
        None => {
            problems.add_with_help(
                at.key("during"),
                format!(
                    "`{}` is scheduled for `{}`, which is not a phase of this experiment",
                    fault.name, fault.during
                ),
                format!("add `{}: 15s` to `phases`", fault.during),
            );
        }
    }
}

/// Checks that the fault fits into its phase.
fn within(fault: &FaultSpec, phase: Span, at: &FieldPath, problems: &mut Problems) {
    if let Some(reason) = fault.exceeds(phase) {
        problems.add_with_help(
            at.clone(),
            reason,
            format!("make `phases.{}` longer", fault.during),
        );
    }
}

fn place(
    spec: &Spec,
    on: &FaultScope,
    members: &TargetMembers,
    at: &FieldPath,
    problems: &mut Problems,
) {
    let (target, list) = (members.target.name(), &members.list);
    if let Some(node) = &on.node {
        server(spec, node, members, &at.key("node"), problems);
    }
    if let Some(link) = &on.link {
        let at = at.key("link");
        server(spec, &link.from, members, &at.key("from"), problems);
        if !is_client(spec, &link.to) {
            server(spec, &link.to, members, &at.key("to"), problems);
        }
    }
    if let Some(role) = on.role {
        let roles = members.target.roles();
        let role = roles
            .iter()
            .copied()
            .find(|held| held.counts_as(role))
            .unwrap_or(role);
        let is_single = |held: &&Role| {
            matches!(held, Role::Leader | Role::Pilot | Role::Copilot) && **held != role
        };
        let least = roles.iter().filter(is_single).count();
        let most = match role {
            Role::Follower | Role::Other(_) => members.names.len().saturating_sub(least),
            Role::Leader if members.target.may_have_shards() => members.names.len(),
            Role::Leader | Role::Pilot | Role::Copilot | Role::Client => 1,
        };
        let wanted = on.skipped() + on.count.of(members.names.len());
        if !roles.contains(&role) {
            let known: Vec<String> = roles.iter().map(|role| format!("`{role}`")).collect();
            let known = known.join(" and ");
            match known.as_str() {
                "" => problems.add_with_help(
                    at.key("role"),
                    format!("depbench cannot find out which member of {target} is a {role}"),
                    "name a node, as in `on: {node: s1}`, or add a `role` question to the target",
                ),
                known => {
                    let problem = format!("{target} has no {role}, only {known}");
                    match nearest(role.as_str(), roles.iter().map(Role::as_str)) {
                        Some(near) => problems.add_with_help(
                            at.key("role"),
                            problem,
                            format!("did you mean `{near}`?"),
                        ),
                        None => problems.add_with_help(
                            at.key("role"),
                            problem,
                            format!("place the fault with `--on {0}`, or in a file with `on: {{role: {0}}}`", roles[0]),
                        ),
                    }
                }
            }
        } else if wanted > most {
            let problem = format!(
                "the fault needs {wanted} of role {role}, but {target} on {list} has at most {most}"
            );
            problems.add(at.key("count"), problem);
        } else if wanted == 0 {
            let problem = format!("there are too few servers ({list}) to have a minority");
            problems.add(at.key("count"), problem);
        }
    }
}

/// Checks that a named node runs a member.
fn server(
    spec: &Spec,
    node: &NodeName,
    members: &TargetMembers,
    at: &FieldPath,
    problems: &mut Problems,
) {
    let (names, target, list) = (&members.names, members.target.name(), &members.list);
    if !names.iter().any(|name| name == node.as_str()) {
        let near = nearest(node.as_str(), names.iter().map(String::as_str));
        let roles = members.target.roles();
        let role = nearest(node.as_str(), roles.iter().map(Role::as_str));
        let (message, help) = match (is_client(spec, node), near) {
            (true, _) => (
                format!(
                    "`{node}` generates the load, so a fault on it would distort the measurement"
                ),
                format!("inject the fault on one of the servers: {list}"),
            ),
            (false, near) => (
                format!("there is no server `{node}`: {target} runs on {list}"),
                match (near, role, roles.last()) {
                    _ if ["all", "followers"].contains(&node.as_str()) => {
                        "say how many members get the fault, as in '2 followers'; to give every server a slower disk, \
                         network or CPU, set the cluster's `machine`"
                            .to_owned()
                    }
                    (Some(near), ..) => format!("did you mean `{near}`?"),
                    (None, Some(role), _) => format!("did you mean the role `{role}`?"),
                    (None, None, Some(role)) => {
                        format!("name one of these nodes, or a role such as `{role}`")
                    }
                    (None, None, None) => "name one of these nodes".to_owned(),
                },
            ),
        };
        problems.add_with_help(at.clone(), message, help);
    }
}

fn is_client(spec: &Spec, node: &NodeName) -> bool {
    let clients = spec.cluster.names(SshRole::Client);
    clients.iter().any(|name| name == node.as_str())
}

/// All faults together must leave a majority of members alone.
fn majority(spec: &Spec, members: &TargetMembers, problems: &mut Problems) {
    // A single server is an upper bound to measure against, not a quorum to protect.
    let count = members.names.len();
    if count <= 1 {
        return;
    }
    let minority = (count - 1) / 2;
    let mut named: Vec<&NodeName> = Vec::new();
    let mut by_role: BTreeSet<(Role, usize)> = BTreeSet::new();
    for (index, fault) in spec.faults.iter().enumerate() {
        if fault.on.allow_majority {
            continue;
        }
        // A slow link makes only one of its ends slow, so both of its directions count once.
        let link = fault.on.link.as_ref();
        let link = link
            .filter(|link| !named.contains(&&link.to))
            .map(|link| &link.from);
        let receiver = fault.on.to.filter(|to| *to == Role::Follower);
        match (fault.on.node.as_ref().or(link), receiver.or(fault.on.role)) {
            (Some(node), _) if !named.contains(&node) => named.push(node),
            (None, Some(role)) => {
                // A count above the number of members is rejected as well.
                let positions = (fault.on.skipped()..).take(fault.on.count.of(count).min(count));
                by_role.extend(positions.map(|position| (role, position)));
            }
            _ => {}
        }
        let hit = named.len() + by_role.len();
        if hit > minority {
            problems.add_with_help(
                FieldPath::root().key("faults").index(index).key("on"),
                format!(
                    "up to {hit} of {count} servers become slow, more than a minority ({minority})"
                ),
                format!(
                    "a quorum tolerates only a slow minority; if this is intended, write \
                     `allow_majority: true` or `--set faults.{}.on.allow_majority=true`",
                    fault.name
                ),
            );
            return;
        }
    }
}
