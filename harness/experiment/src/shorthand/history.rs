//! The objective `linearizable`, which stands for the settings under which a history could show a violation.

use serde_json::json;

use super::words;
use crate::document::YamlNode;

/// The number of keys whose history is checked.
const SAMPLE_KEYS: u32 = 16;

pub(super) fn is_asked_by(objective: &YamlNode) -> bool {
    words(objective).is_some_and(|text| {
        ["linearizable", "never lost-writes", "never stale-reads"].contains(&text)
    })
}

/// Gives the load a recorded history, and reads unless its mix is given.
pub(super) fn record(root: &mut YamlNode) {
    let mut expected = root.get("expect").into_iter().flat_map(YamlNode::elements);
    let Some(span) = expected
        .find(|entry| is_asked_by(entry))
        .map(|entry| entry.span)
    else {
        return;
    };
    let Some(workload) = root.get_or_insert("workload", &json!({})) else {
        return;
    };
    let count = workload.get("sample_keys").and_then(YamlNode::text);
    if count.is_none_or(|count| count == "0") {
        workload.insert(
            "sample_keys",
            YamlNode::from_json(span, &json!(SAMPLE_KEYS)),
        );
    }
    if ["ycsb", "scan", "modify", "insert"]
        .iter()
        .all(|key| workload.get(key).is_none())
    {
        workload.get_or_insert("write", &json!("50%"));
    }
}

/// Removes the objective, which is no entry of `expect` in the long form. Returns whether it was there.
pub(crate) fn take_history(root: &mut YamlNode) -> bool {
    let Some(expected) = root.get_mut("expect") else {
        return false;
    };
    let (asked, others): (Vec<_>, Vec<_>) =
        expected.elements().iter().cloned().partition(is_asked_by);
    if !asked.is_empty() {
        *expected = YamlNode::list(expected.span, others);
    }
    !asked.is_empty()
}

/// If the faults can depose a leader that keeps running, some clients stay with it, and a partition lets them reach it. What the user
/// has set is kept.
pub(crate) fn arrange_history(root: &mut YamlNode) {
    let faults = root.get("faults").map(|faults| faults.elements().to_vec());
    let mut is_on_network = false;
    for (index, fault) in faults.iter().flatten().enumerate() {
        let name = fault
            .get("name")
            .and_then(YamlNode::text)
            .unwrap_or_default();
        let [type_axis, place_axis] = ["type", "on"].map(|field| format!("faults.{name}.{field}"));
        let swept = root.get("sweep").and_then(|sweep| sweep.get(&type_axis));
        let types = swept.map_or_else(
            || Vec::from_iter(fault.get("type")),
            |all| all.elements().iter().collect(),
        );
        let types = Vec::from_iter(
            types
                .into_iter()
                .filter_map(|one| Some(one.entries().first()?.key.text.clone())),
        );
        let are_on_network = Vec::from_iter(types.iter().map(|name| name.starts_with("net.")));
        is_on_network |= are_on_network.contains(&true);
        // Only a network fault can exempt the clients.
        if types.iter().any(|name| name == "net.partition") && !are_on_network.contains(&false) {
            let own = root
                .get_mut("faults")
                .and_then(|all| all.elements_mut()[index].get_mut("on"));
            own.into_iter().for_each(exempt_clients);
            let swept = root
                .get_mut("sweep")
                .and_then(|sweep| sweep.get_mut(&place_axis));
            swept
                .into_iter()
                .flat_map(YamlNode::elements_mut)
                .for_each(exempt_clients);
        }
    }
    if let Some(workload) = root.get_mut("workload").filter(|_| is_on_network) {
        workload.get_or_insert("sticky", &json!(true));
    }
}

fn exempt_clients(place: &mut YamlNode) {
    if ["link", "to"].iter().all(|key| place.get(key).is_none()) {
        place.get_or_insert("clients", &json!("exempt"));
    }
}
