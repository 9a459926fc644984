//! Waits and the coroutines that served them, put together from the records of several nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::id::NodeId;

/// Identifies a call at both the caller and the callee. Every message already carries this information, so linking adds
/// no traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CallId {
    /// The node that called.
    pub caller: NodeId,
    /// The node that was called.
    pub callee: NodeId,
    number: u64,
}

impl CallId {
    pub(crate) const fn new(caller: NodeId, callee: NodeId, number: u64) -> Self {
        Self {
            caller,
            callee,
            number,
        }
    }
}

/// A wait for calls, or a wait of a coroutine that serves a call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LinkedWait {
    /// The node that waited.
    pub node: NodeId,
    /// The label in the protocol's code.
    pub label: String,
    /// The dependency of the wait, as [`WaitsOn`](super::WaitsOn) displays it.
    pub on: String,
    /// The duration of the wait, or `None` if it has not ended.
    pub took: Option<Duration>,
    /// The call that the waiting coroutine served.
    pub serving: Option<CallId>,
    /// The calls that it waited for.
    pub calls: Vec<AwaitedCall>,
}

/// A call as a part of a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AwaitedCall {
    /// The ID of the call, which is the same at the caller and at the serving node.
    pub id: CallId,
    /// Whether the answer arrived before the wait ended. This is false for the slow members of a quorum.
    pub answered: bool,
}

/// A coroutine that served a call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Served {
    /// The ID of the call, which is the same at the caller and at the serving node.
    pub call: CallId,
    /// The service and its method, such as `Store::write`.
    pub method: String,
    /// The duration of the coroutine, or `None` if it has not ended.
    pub took: Option<Duration>,
}

/// The records that [`Trace::links`](super::Trace::links) returns, for one or several nodes. They can be serialized and
/// merged elsewhere, and [`explain`](Self::explain) then follows a wait from node to node:
///
/// ```text
/// n1 waits for result (peer n2): 1.0s
///   n2 serves Work::delegate: not ended, no answer within the wait
///     n2 waits for helper (quorum 1/1): not ended
///       n3 serves Work::work: not ended, no answer within the wait
///         n3 waits for work (time): not ended
/// ```
///
/// Linking adds nothing to messages, because both nodes already know the ID of each call. A wait is linked to the calls that its
/// event contains when the wait begins. Linking does not follow votes given with `QuorumEvent::vote`, casts, a hand-written
/// `Service`, or coroutines that a handler spawns.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Links {
    /// The waits, those of each node in the order in which they began.
    pub waits: Vec<LinkedWait>,
    /// The serving coroutines, in the same order.
    pub served: Vec<Served>,
}

impl Links {
    /// Adds the records of another node.
    pub fn merge(&mut self, other: Self) {
        self.waits.extend(other.waits);
        self.served.extend(other.served);
    }

    /// The coroutine that served a call; the first one, if the network has duplicated the call.
    pub fn server_of(&self, call: CallId) -> Option<&Served> {
        self.served.iter().find(|served| served.call == call)
    }

    /// Returns the callee's waits while it served a call.
    pub fn waits_behind(&self, call: CallId) -> impl Iterator<Item = &LinkedWait> {
        let waits = self.waits.iter();
        waits.filter(move |wait| wait.serving == Some(call))
    }

    /// Formats a wait, the coroutines that served it, their waits and so on, as indented lines.
    pub fn explain(&self, wait: &LinkedWait) -> String {
        self.lines(wait, "", &mut BTreeSet::new()).join("\n")
    }

    fn lines(&self, wait: &LinkedWait, indent: &str, shown: &mut BTreeSet<CallId>) -> Vec<String> {
        let (node, label, on, took) = (wait.node, &wait.label, &wait.on, time(wait.took));
        let mut lines = vec![format!("{indent}{node} waits for {label} ({on}): {took}")];
        for &AwaitedCall { id, answered } in &wait.calls {
            let work = match self.server_of(id) {
                Some(served) => format!("serves {}: {}", served.method, time(served.took)),
                None => "has no record of the call".to_owned(),
            };
            let note = if answered {
                ""
            } else {
                ", no answer within the wait"
            };
            lines.push(format!("{indent}  {} {work}{note}", id.callee));
            // Several waits may be for one call, and coroutines may wait for each other.
            if shown.insert(id) {
                for behind in self.waits_behind(id) {
                    lines.extend(self.lines(behind, &format!("{indent}    "), shown));
                }
            }
        }
        lines
    }
}

fn time(took: Option<Duration>) -> String {
    took.map_or_else(|| "not ended".to_owned(), |took| format!("{took:.1?}"))
}
