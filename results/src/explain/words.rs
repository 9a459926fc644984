//! The findings as sentences.

use records::OpKind;
use serde::Serialize;
use sheet::{Sheet, aligned};
use vocab::ids::{NodeName, Role};

use super::{Component, Estimate, Explanation, Inference, Members, Quorum, RequestPath};
use crate::answer::listed;

/// A member that adds more than this part of its delay is worth a remark, although the request does not wait for it.
const NOTICEABLE_GRADIENT: f64 = 0.15;

/// Waits are sequential if their total gradient exceeds the longest by more than this, which is halfway to one more wait.
const MIN_EXTRA_WAIT: f64 = 0.5;

/// One thing that a request waits for.
#[derive(Debug, Clone, PartialEq)]
pub struct Statement {
    /// The words that follow "a write waits for".
    pub text: String,
    /// The measurement that supports the statement.
    pub gradient: Estimate,
    /// A warning if one slow component is enough to slow the request.
    pub warning: Option<String>,
}

/// Whether the writes of a system wait for as many flushes as its label promises.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum DurabilityCheck {
    /// All writes wait for at least this many members.
    Confirmed(usize),
    /// Some writes wait for only this many members.
    Refuted(usize),
    /// The flushes are not known well enough.
    Unknown,
}

pub(super) fn names(members: &Members) -> String {
    listed(&Vec::from_iter(members.iter().map(NodeName::to_string)))
}

/// Counts the flushes that a write waits for in full. A wait that ends with a timeout does not count.
fn certain_flushes(found: &Inference) -> usize {
    let whole = found
        .quorums
        .iter()
        .filter(|quorum| !quorum.gradient.is_partial());
    whole.map(|quorum| quorum.needed).sum()
}

impl Explanation {
    /// Compares the measured flushes with the declared durability. Returns `None` if no flushes are promised.
    pub fn check_durability(&self) -> Option<DurabilityCheck> {
        let writes = self
            .requests
            .iter()
            .filter(|path| path.operation == OpKind::Write);
        let flushes = writes.filter_map(|path| path.components.get(&Component::Flush));
        let copies = |found: &Inference| {
            found
                .quorums
                .iter()
                .map(|quorum| quorum.needed)
                .sum::<usize>()
        };
        let known = flushes.clone().filter(|found| found.unknown.is_none());
        let check = match (known.map(copies).min(), flushes.map(certain_flushes).min()) {
            (Some(most), _) if most < self.promised_flushes => DurabilityCheck::Refuted(most),
            (_, Some(least)) if least >= self.promised_flushes => DurabilityCheck::Confirmed(least),
            _ => DurabilityCheck::Unknown,
        };
        (self.promised_flushes > 0).then_some(check)
    }

    /// A kind of write that is known to keep the promise, with the number of its flushes.
    fn durable_write(&self) -> Option<(&RequestPath, usize)> {
        self.requests.iter().find_map(|path| {
            let count = certain_flushes(path.components.get(&Component::Flush)?);
            (path.operation == OpKind::Write && count >= self.promised_flushes)
                .then_some((path, count))
        })
    }

    /// The system and its version.
    pub fn title(&self) -> String {
        let Some(version) = &self.version else {
            return self.system.clone();
        };
        let mut words = version
            .split([' ', ',', '=', '-'])
            .map(|word| word.trim_start_matches('v'));
        match words
            .find(|word| word.starts_with(|c: char| c.is_ascii_digit()) && word.contains('.'))
        {
            Some(number) => format!("{}, version {number}", self.system),
            None => format!("{} ({version})", self.system),
        }
    }

    /// The sentences on durability and on what went wrong.
    pub fn conclusions(&self) -> Vec<String> {
        let label = &self.durability;
        let members = |count: usize| match count {
            0 => "no member".to_owned(),
            1 => "1 member".to_owned(),
            _ => format!("{count} members"),
        };
        let durability = self.check_durability().map(|check| match check {
            DurabilityCheck::Confirmed(count) => {
                format!("The durability `{label}` is confirmed: a write waits for the flush of {}.", members(count))
            }
            DurabilityCheck::Refuted(count) => format!(
                "The durability `{label}` does NOT hold: it promises the flush of {}, but a write waits for that of {}. \
                 Acknowledged writes can be lost when machines lose power.",
                members(self.promised_flushes),
                members(count)
            ),
            DurabilityCheck::Unknown => match self.durable_write() {
                Some((path, count)) => format!(
                    "The durability `{label}` holds for a write at {}, which waits for the flush of {}. \
                     It could not be checked for writes at other members.",
                    path.member(&path.entry),
                    members(count)
                ),
                None => format!("The durability `{label}` could not be checked."),
            },
        });
        let failure = self
            .failure
            .iter()
            .map(|reason| format!("The measurement is not complete: {reason}"));
        let suspicions = self
            .suspicions
            .iter()
            .map(|suspicion| suspicion.test(self).1);
        durability
            .into_iter()
            .chain(suspicions)
            .chain(failure)
            .collect()
    }

    /// Renders the whole explanation for a terminal.
    pub fn text(&self) -> String {
        let mut lines = vec![self.title()];
        for path in &self.requests {
            lines.push(format!("{} waits for", path.subject()));
            let rows = path.statements().into_iter().map(|statement| {
                let warning = statement.warning.map(|text| format!("<- {text}"));
                vec![
                    statement.text,
                    statement.gradient.to_string(),
                    warning.unwrap_or_default(),
                ]
            });
            let table = aligned(&Vec::from_iter(rows));
            let remarks = path.remarks();
            let body = table.lines().chain(remarks.iter().map(String::as_str));
            lines.extend(body.map(|line| format!("  {line}")));
        }
        lines.extend(self.conclusions());
        lines.join("\n") + "\n"
    }
}

impl RequestPath {
    /// Returns the subject of a sentence, such as "A write at the leader s1".
    pub fn subject(&self) -> String {
        if self.components.contains_key(&Component::Answer) {
            format!("A {}", self.operation)
        } else {
            format!("A {} at {}", self.operation, self.member(&self.entry))
        }
    }

    /// Lists what the request is known to wait for, and known not to wait for.
    pub fn statements(&self) -> Vec<Statement> {
        let mut statements = Vec::new();
        for (component, found) in &self.components {
            statements.extend(
                found
                    .quorums
                    .iter()
                    .map(|quorum| self.statement(*component, quorum)),
            );
            if let (Some(gradient), None, []) = (found.total(), &found.unknown, &found.quorums[..])
            {
                let text = match component {
                    Component::Answer => "no answer",
                    Component::Link => "no other member",
                    Component::Flush => "no flush",
                };
                statements.push(Statement {
                    text: text.to_owned(),
                    gradient,
                    warning: None,
                });
            }
        }
        statements
    }

    fn statement(&self, component: Component, quorum: &Quorum) -> Statement {
        let whom = self.whom(quorum);
        let (singular, several, part) = match component {
            Component::Answer => ("the answer of", "answers of", "link"),
            Component::Link => ("1 round trip to", "round trips to", "member"),
            Component::Flush => ("the flush of", "flushes of", "disk"),
        };
        Statement {
            text: match quorum.gradient.times() {
                Some(1) => format!("{singular} {whom}"),
                Some(times) => format!("{times} {several} {whom}, in turn"),
                None if quorum.gradient.is_partial() => {
                    format!("{singular} {whom}, but not always for the whole delay")
                }
                None => format!("1 or more {several} {whom}"),
            },
            gradient: quorum.gradient,
            warning: (quorum.of.len() == 1)
                .then(|| format!("one slow {part} here slows every such {}", self.operation)),
        }
    }

    /// Returns sentences about sequential waits, members that add a little latency, and undecided components.
    pub fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::from_iter(self.contradictions.last().map(|contradiction| {
            format!("A measurement was discarded because it contradicted itself: {contradiction}. The system may have been changing.")
        }));
        for (component, found) in &self.components {
            if let Some(reason) = &found.unknown {
                let which = if found.quorums.is_empty() {
                    "which"
                } else {
                    "which other"
                };
                remarks.push(format!(
                    "It is undecided {which} {component} it waits for: {reason}."
                ));
                continue;
            }
            let longest = found
                .quorums
                .iter()
                .map(|quorum| quorum.gradient.value)
                .reduce(f64::max);
            if let Some((total, longest)) = found.total().zip(longest)
                && total.low > longest + MIN_EXTRA_WAIT
            {
                remarks.push(format!(
                    "When all {component} are slow, it waits several times in sequence: {total}."
                ));
            }
            for gradient in found
                .gradients
                .iter()
                .filter(|gradient| gradient.delayed.len() == 1)
            {
                if let Some((member, estimate)) = gradient.delayed.first().zip(gradient.estimate())
                    && estimate.waits() == Some(false)
                    && estimate.low > NOTICEABLE_GRADIENT
                {
                    remarks.push(format!(
                        "It proceeds without {} when its {component} are slow, but that costs about {:.0} ms: {estimate}.",
                        self.member(member),
                        estimate.value * self.delay_ms
                    ));
                }
            }
        }
        remarks
    }

    /// Every set that was delayed.
    pub fn measurements(&self) -> Sheet {
        let mut sheet = Sheet::new(["delayed", "of", "windows", "gradient"]);
        for (component, found) in &self.components {
            for gradient in &found.gradients {
                let estimate = gradient
                    .estimate()
                    .map_or("unknown".to_owned(), |estimate| estimate.to_string());
                sheet.push([
                    component.to_string(),
                    names(&gradient.delayed),
                    gradient.windows.len().to_string(),
                    estimate,
                ]);
            }
        }
        sheet
    }

    fn member(&self, name: &NodeName) -> String {
        match self.roles.get(name).copied().flatten() {
            Some(role) => format!("the {role} {name}"),
            None => name.to_string(),
        }
    }

    fn whom(&self, Quorum { needed, of, .. }: &Quorum) -> String {
        let are = |roles: &[Role]| {
            let mut all = self.roles.iter();
            all.all(|(name, role)| {
                of.contains(name) == role.is_some_and(|role| roles.contains(&role))
            })
        };
        let count = of.len();
        match of.first() {
            Some(only) if count == 1 => self.member(only),
            _ if count == self.roles.len() => format!("{needed} of {count} members"),
            _ if are(&[Role::Follower]) => format!("{needed} of {count} followers"),
            _ if are(&[Role::Pilot, Role::Copilot]) => format!("{needed} of {count} pilots"),
            _ if count + 1 == self.roles.len() && !of.contains(&self.entry) => {
                format!("{needed} of {count} other members")
            }
            _ => format!("{needed} of {}", names(of)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::inference::tests::{in_turn, infer, set};
    use super::*;

    fn with_flushes(flushes: Inference) -> Explanation {
        let roles = [Role::Leader, Role::Follower, Role::Follower].map(Some);
        let links = infer("23", |delayed| Some(2.0 * in_turn(&[(1, "23")], delayed)));
        Explanation {
            system: "store".to_owned(),
            version: Some("db version v3.4.23-rc1".to_owned()),
            durability: "fsync".to_owned(),
            promised_flushes: 2,
            requests: vec![RequestPath {
                operation: OpKind::Write,
                entry: "s1".parse().unwrap(),
                roles: set("123").into_iter().zip(roles).collect(),
                latency_ms: 1.0,
                delay_ms: 40.0,
                contradictions: Vec::new(),
                components: [(Component::Link, links), (Component::Flush, flushes)].into(),
            }],
            ..Explanation::default()
        }
    }

    fn flushing(quorums: &[(usize, &str)]) -> Explanation {
        with_flushes(infer("123", |delayed| Some(in_turn(quorums, delayed))))
    }

    #[test]
    fn describes_waits_by_role() {
        assert_eq!(
            flushing(&[(1, "1"), (1, "23")]).text(),
            "store, version 3.4.23
A write at the leader s1 waits for
  2 round trips to 1 of 2 followers, in turn  2.00 [2.00, 2.00]
  the flush of the leader s1                  1.00 [1.00, 1.00]  <- one slow disk here slows every such write
  the flush of 1 of 2 followers               1.00 [1.00, 1.00]
  When all flushes are slow, it waits several times in sequence: 2.00 [2.00, 2.00].
The durability `fsync` is confirmed: a write waits for the flush of 2 members.
"
        );
    }

    #[test]
    fn states_the_durability_at_the_leader_when_a_follower_is_undecided() {
        let mut found = flushing(&[(2, "123")]);
        let unfinished = Inference {
            unknown: Some("the time limit was reached".to_owned()),
            ..Inference::default()
        };
        found.requests.extend(with_flushes(unfinished).requests);
        found.requests[1].entry = "s2".parse().unwrap();
        assert_eq!(found.check_durability(), Some(DurabilityCheck::Unknown));
        assert!(found.text().contains(
            "holds for a write at the leader s1, which waits for the flush of 2 members."
        ));
        found.requests.remove(0);
        assert!(!found.text().contains("holds"));
    }

    #[test]
    fn discards_a_wait_for_flushes_whose_messages_are_not_awaited() {
        for (links, flushes, contradicts) in [
            (&[][..], (1, "23"), true),
            (&[], (2, "123"), true),
            (&[(1, "23")], (1, "3"), true),
            (&[(1, "2")], (1, "3"), true),
            (&[], (1, "1"), false),
            (&[], (1, "123"), false),
            (&[(1, "23")], (2, "123"), false),
            (&[(1, "3")], (1, "23"), false),
        ] {
            let mut found = flushing(&[flushes]);
            let path = &mut found.requests[0];
            path.components.insert(
                Component::Link,
                infer("23", |delayed| Some(in_turn(links, delayed))),
            );
            assert_eq!(
                path.discard_contradiction().is_some(),
                contradicts,
                "{links:?} {flushes:?}"
            );
            assert_eq!(path.statements().is_empty(), contradicts);
            assert_eq!(
                path.components
                    .values_mut()
                    .all(|inference| !inference.advance().is_empty()),
                contradicts
            );
            assert_eq!(found.text().contains("contradicted itself"), contradicts);
        }
    }

    #[test]
    fn too_few_flushes_refute_the_declared_durability() {
        assert_eq!(
            flushing(&[]).check_durability(),
            Some(DurabilityCheck::Refuted(0))
        );
        assert_eq!(
            flushing(&[(1, "123")]).check_durability(),
            Some(DurabilityCheck::Refuted(1))
        );
    }

    #[test]
    fn a_partial_wait_does_not_confirm_durability() {
        let hasty = with_flushes(infer("123", |delayed| {
            Some(0.7 * in_turn(&[(2, "123")], delayed))
        }));
        assert_eq!(hasty.check_durability(), Some(DurabilityCheck::Unknown));
        assert!(!hasty.is_complete() && hasty.text().contains("not always for the whole delay"));
    }

    #[test]
    fn an_unknown_wait_is_not_reported_as_absent() {
        let unknown = with_flushes(infer("123", |_| Some(0.5)));
        assert_eq!(unknown.check_durability(), Some(DurabilityCheck::Unknown));
        assert!(!unknown.is_complete() && !unknown.text().contains("no flush"));
    }
}
