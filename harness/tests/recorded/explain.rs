//! What a write waits for, inferred again from the latency that each window of `depbench explain` has added.

use std::collections::BTreeMap;

use results::explain::{Component, DurabilityCheck, Explanation, Inference, RequestPath};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::support::{Records, assert_within, snapshot};

fn field<T: DeserializeOwned>(object: &Value, name: &str) -> T {
    T::deserialize(&object[name]).unwrap()
}

fn infer(component: &Value) -> Inference {
    let mut inference = Inference::among(field(component, "members"));
    for set in field::<Vec<Value>>(component, "gradients") {
        for window in field::<Vec<Option<f64>>>(&set, "windows") {
            inference.record(field(&set, "delayed"), window);
        }
    }
    let missing = inference.advance();
    assert!(
        missing.is_empty(),
        "the records lack windows for {missing:?}"
    );
    inference
}

fn request_path(request: &Value) -> RequestPath {
    let components: BTreeMap<Component, Value> = field(request, "components");
    let mut path = RequestPath {
        operation: field(request, "operation"),
        entry: field(request, "entry"),
        roles: field(request, "roles"),
        latency_ms: field(request, "latency_ms"),
        delay_ms: field(request, "delay_ms"),
        components: components
            .iter()
            .map(|(component, measured)| (*component, infer(measured)))
            .collect(),
        contradictions: Vec::new(),
    };
    assert_eq!(path.discard_contradiction(), None);
    path
}

fn explain(records: &Records) -> Explanation {
    let system: Value = serde_json::from_str(&records.read("delays.json")).unwrap();
    let requests: Vec<Value> = field(&system, "requests");
    let found = Explanation {
        system: field(&system, "system"),
        version: field(&system, "version"),
        durability: field(&system, "durability"),
        promised_flushes: field(&system, "promised_flushes"),
        requests: requests.iter().map(request_path).collect(),
        failure: field(&system, "failure"),
        suspicions: Vec::new(),
        seconds: field(&system, "seconds"),
    };
    assert!(found.is_complete(), "{}", found.text());
    found
}

/// Returns how many members a write needs of each quorum, and who belongs to it.
fn quorums(found: &Explanation, component: Component) -> Vec<(usize, Vec<&str>)> {
    let quorums = found.requests[0].components[&component].quorums.iter();
    quorums
        .map(|quorum| {
            (
                quorum.needed,
                quorum.of.iter().map(vocab::ids::NodeName::as_str).collect(),
            )
        })
        .collect()
}

/// A write of Raft needs the reply of either follower, and the flushes of any two members.
#[test]
fn raft_waits_only_for_majorities() {
    let records = Records::of("explain-raft");
    let found = explain(&records);
    let mut followers = vec!["s1", "s2", "s3"];
    followers.retain(|name| *name != found.requests[0].entry.as_str());
    assert_eq!(quorums(&found, Component::Link), [(1, followers)]);
    assert_eq!(
        quorums(&found, Component::Flush),
        [(2, vec!["s1", "s2", "s3"])]
    );
    assert_eq!(
        found.check_durability(),
        Some(DurabilityCheck::Confirmed(2))
    );
    snapshot::assert_text(&records, "terminal", &found.text());
}

/// A write makes two round trips to s3, and only the leader flushes it, although the store promises that a majority does.
#[test]
fn a_fixed_standby_and_a_false_promise_are_found() {
    let records = Records::of("explain-standby");
    let found = explain(&records);
    assert_eq!(quorums(&found, Component::Link), [(1, vec!["s3"])]);
    assert_eq!(quorums(&found, Component::Flush), [(1, vec!["s1"])]);
    let links = &found.requests[0].components[&Component::Link];
    assert_within(links.quorums[0].gradient.value, 1.9..2.1);
    assert_eq!(found.check_durability(), Some(DurabilityCheck::Refuted(1)));
    snapshot::assert_text(&records, "terminal", &found.text());
}

/// Every member flushes, but the followers do so after they have replied.
#[test]
fn a_flush_after_the_acknowledgement_does_not_count() {
    let records = Records::of("explain-late-flush");
    let found = explain(&records);
    assert_eq!(quorums(&found, Component::Link), [(1, vec!["s2", "s3"])]);
    assert_eq!(quorums(&found, Component::Flush), [(1, vec!["s1"])]);
    assert_eq!(found.check_durability(), Some(DurabilityCheck::Refuted(1)));
    snapshot::assert_text(&records, "terminal", &found.text());
}
