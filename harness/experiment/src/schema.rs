//! The JSON Schema of the experiment file, for editors.

use schemars::generate::SchemaSettings;
use serde_json::{Value, json};
use vocab::ids::Role;

use super::Spec;

/// The schema as it is committed beside the examples, with a final newline.
///
/// # Panics
/// Never: a schema is JSON.
pub fn text() -> String {
    let mut schema = SchemaSettings::draft07()
        .into_generator()
        .into_root_schema_for::<Spec>()
        .to_value();
    add_short_forms(&mut schema["definitions"]);
    // Any name is a role, but an editor should offer the built-in ones.
    let role = &mut schema["definitions"]["Role"];
    *role = json!({
        "description": role["description"],
        "anyOf": [{"type": "string", "enum": Role::BUILT_IN}, {"type": "string"}],
    });
    let mut text = serde_json::to_string_pretty(&schema).expect("a schema is JSON");
    text.push('\n');
    text
}

/// The short forms are expanded before the types read a file, so their schemas do not know them.
fn add_short_forms(types: &mut Value) {
    let short = |example| json!({"type": "string", "description": format!("The short form, such as `{example}`.")});
    for (field, example) in [("type", "net.delay=40ms"), ("on", "leader")] {
        let long = &mut types["FaultSpec"]["properties"][field];
        let list = json!({"type": "array", "description": "Several values, which are measured one after another."});
        *long = json!({"description": long["description"], "anyOf": [long, short(example), list]});
    }
    types["FaultSpec"]["required"] = json!(["type"]);
    for name in ["FaultSpec", "Expectation"] {
        types[name]["type"] = json!(["object", "string"]);
    }
    if let Some(targets) = types["TargetSpec"]["oneOf"].as_array_mut() {
        targets.push(short("etcd"));
    }
    types["Workload"]["properties"]["rate"] = json!({
        "type": "string",
        "description": "A fixed rate such as `200/s`, as a short form of `mode`.",
    });
}
