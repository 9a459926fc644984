//! The fields of experiment files, and the examples that were shipped.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::fixtures::{Release, files, json, read};
use super::removed::is_removed;
use crate::support::PROGRAM;
use crate::support::lab::Lab;

/// Returns the rows of a plan's table of trials.
fn trials(plan: &str) -> Vec<Vec<&str>> {
    let rows = plan.lines().skip_while(|line| !line.starts_with("order"));
    let rows = rows.skip(1).take_while(|line| !line.is_empty());
    rows.map(|row| {
        let mut words = Vec::from_iter(row.split_whitespace());
        // The second column is an estimate of when the trial starts.
        words.remove(1);
        words
    })
    .collect()
}

#[test]
fn examples_have_the_same_trials() {
    let mut checked = BTreeSet::new();
    for release in Release::with_interface() {
        let lab = release.unpack("examples");
        let files = files(lab.path());
        let examples = Vec::from_iter(files.iter().filter(|file| file.ends_with(".yaml")));
        assert!(!examples.is_empty());
        for example in examples {
            if is_removed(example) {
                lab.depbench(&["plan", example])
                    .end()
                    .expect(3)
                    .says(&["= help: "]);
                continue;
            }
            let path = lab.path().join(example);
            let plan = read(&path.with_extension("txt"));
            let before = trials(&plan);
            assert!(!before.is_empty(), "{example}");
            // Most examples differ between releases only in their words.
            let text = read(&path);
            let is_prose =
                |line: &str| line.trim_start().starts_with('#') || line.starts_with("description:");
            let settings = String::from_iter(text.lines().filter(|line| !is_prose(line)));
            if checked.insert((settings, before.concat().join(" "))) {
                let output = lab.command(PROGRAM, &["plan", example]).output().unwrap();
                assert!(output.status.success(), "{example}: {output:?}");
                assert_eq!(
                    trials(&String::from_utf8_lossy(&output.stdout)),
                    before,
                    "{example}"
                );
            }
        }
    }
}

/// The schemas of experiment files.
struct Schemas {
    before: Value,
    today: Value,
}

/// Returns the alternatives that a schema allows, with references resolved. Each enumerated value is one of them.
fn alternatives(root: &Value, schema: &Value) -> Vec<Value> {
    if let Some(name) = schema["$ref"].as_str() {
        let referred = root.pointer(name.trim_start_matches('#'));
        return alternatives(root, referred.unwrap());
    }
    if let Some(values) = schema["enum"].as_array() {
        let constant = |value| json!({"type": schema["type"], "const": value});
        return values.iter().map(constant).collect();
    }
    let lists = ["allOf", "oneOf", "anyOf"].map(|list| schema[list].as_array());
    match lists.into_iter().flatten().next() {
        Some(list) => {
            let each = list
                .iter()
                .map(|alternative| alternatives(root, alternative));
            each.flatten().collect()
        }
        None => vec![schema.clone()],
    }
}

impl Schemas {
    /// Returns the values that the released schema allowed at `at` and that the current one rejects.
    fn lost(&self, before: &Value, today: &Value, at: &str) -> Vec<String> {
        let today = alternatives(&self.today, today);
        let before = alternatives(&self.before, before);
        let nearest = |before: &Value| {
            let lost = today.iter().map(|today| self.lost_of(before, today, at));
            lost.min_by_key(Vec::len).unwrap()
        };
        before.iter().flat_map(nearest).collect()
    }

    /// Compares one released alternative with one current alternative.
    fn lost_of(&self, before: &Value, today: &Value, at: &str) -> Vec<String> {
        let types = |schema: &Value| match &schema["type"] {
            Value::Array(types) => types.clone(),
            single => vec![single.clone()],
        };
        let known = types(today);
        if before["const"] != today["const"]
            || !types(before).iter().all(|kind| known.contains(kind))
        {
            return vec![format!("{at}: {} {}", before["type"], before["const"])];
        }
        let mut lost = Vec::new();
        for (name, field) in before["properties"].as_object().into_iter().flatten() {
            let at = format!("{at}.{name}");
            let is_removed = is_removed(at.strip_prefix("experiment.").unwrap());
            match today["properties"].get(name) {
                Some(_) if is_removed => panic!("{at} is listed as removed"),
                None if is_removed => {}
                Some(today) => lost.extend(self.lost(field, today, &at)),
                None => lost.push(at),
            }
        }
        let required = |schema: &Value| schema["required"].as_array().cloned().unwrap_or_default();
        let optional = required(before);
        let demanded = required(today).into_iter();
        let demanded = demanded.filter(|name| !optional.contains(name));
        lost.extend(demanded.map(|name| format!("{at} without {name}")));
        for inner in ["items", "additionalProperties"] {
            if before[inner].is_object() && today[inner].is_object() {
                lost.extend(self.lost(&before[inner], &today[inner], at));
            }
        }
        lost
    }
}

#[test]
fn the_schema_accepts_all_fields_and_values() {
    let printed = Lab::new("schema").depbench(&["schema"]).end();
    for release in Release::with_interface() {
        let schemas = Schemas {
            before: json(&release.path("schema.json")),
            today: serde_json::from_str(&printed.expect(0).out).unwrap(),
        };
        let lost = schemas.lost(&schemas.before, &schemas.today, "experiment");
        assert!(lost.is_empty(), "lost since {}: {lost:#?}", release.name);
    }
}

/// The schemas do not list these other spellings.
#[test]
fn the_capitals_of_ycsb_and_postgres_are_accepted() {
    let lab = Lab::new("capitals");
    lab.file(
        "cluster: {local: {servers: 3}}
targets: [{postgres: {}}]
sweep: {targets.postgres.synchronous: [ANY, FIRST], workload.ycsb: [A, B, C, D, F]}
",
    );
    lab.depbench(&["plan", "experiment.yaml"]).end().expect(0);
}
