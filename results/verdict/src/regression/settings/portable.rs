//! The settings of a run without the directory of its checkout.
//!
//! The paths of programs are made absolute when an experiment is read, so the same file gives other paths in another directory
//! or home. Between runs a program therefore goes by its file name, and its version tells builds apart. This is done when runs
//! are compared, so that it also holds for the baselines of earlier versions.

use std::collections::BTreeMap;

use evidence::CellMetrics;
use serde_json::Value;

use crate::regression::RunMetrics;

/// The fields of targets and loads that hold a program, or a program with its arguments.
const PROGRAM_FIELDS: [&str; 8] = [
    "path", "prepare", "start", "form", "stop", "version", "command", "run",
];

/// The fields of a `command` target that hold no programs, whatever their keys are called.
const TEXT_FIELDS: [&str; 4] = ["files", "env", "lists", "http"];

impl RunMetrics {
    /// Returns a copy of this run whose cells take their names from `earlier`, where they differ only by the
    /// directories of swept programs.
    pub(in crate::regression) fn named_as(&self, earlier: &RunMetrics) -> RunMetrics {
        let mut renamed = self.clone();
        let lost = earlier.cells.iter();
        let mut lost: Vec<&CellMetrics> =
            lost.filter(|cell| self.cell(&cell.id).is_none()).collect();
        let new = renamed.cells.iter_mut();
        for cell in new.filter(|cell| earlier.cell(&cell.id).is_none()) {
            let own = settings(&cell.settings);
            let has_program = own != cell.settings;
            let is_same = |old: &&CellMetrics| {
                has_program && old.settings != cell.settings && settings(&old.settings) == own
            };
            // Programs of one name in several directories are matched in the order of the experiment.
            let Some(place) = lost.iter().position(is_same) else {
                continue;
            };
            let old = &lost.remove(place).id;
            let rename =
                |(name, version): (String, String)| match name.strip_prefix(cell.id.as_str()) {
                    Some(rest) if rest.is_empty() || rest.starts_with('.') => {
                        (format!("{old}{rest}"), version)
                    }
                    _ => (name, version),
                };
            let versions = std::mem::take(&mut renamed.environment.versions);
            renamed.environment.versions = versions.into_iter().map(rename).collect();
            cell.id = old.clone();
        }
        renamed
    }
}

/// The settings of a cell, with the file names of programs in place of their paths.
pub(super) fn settings(settings: &Value) -> Value {
    let mut settings = settings.clone();
    if let Some(Value::Object(described)) = settings.pointer_mut("/target/command") {
        described.shift_remove("folder");
    }
    for part in ["target", "workload"] {
        settings
            .get_mut(part)
            .into_iter()
            .for_each(shorten_programs);
    }
    settings
}

/// The versions of a run without the command lines of `command` targets, which the settings of the cells have too.
pub(super) fn versions(versions: &BTreeMap<String, String>) -> BTreeMap<&str, &str> {
    let all = versions
        .iter()
        .filter(|(name, _)| !name.ends_with(".start"));
    all.map(|(name, version)| (name.as_str(), version.as_str()))
        .collect()
}

fn shorten_programs(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                if PROGRAM_FIELDS.contains(&name.as_str()) {
                    shorten(field);
                }
                if !TEXT_FIELDS.contains(&name.as_str()) {
                    shorten_programs(field);
                }
            }
        }
        Value::Array(elements) => elements.iter_mut().for_each(shorten_programs),
        _ => {}
    }
}

/// Shortens the paths in a program, a command line or a list of command lines.
fn shorten(value: &mut Value) {
    match value {
        Value::String(path) if path.starts_with('/') => {
            *path = path.rsplit('/').next().unwrap_or_default().to_owned();
        }
        Value::Array(line) if line.first().is_some_and(Value::is_string) => shorten(&mut line[0]),
        Value::Array(lines) => lines.iter_mut().for_each(shorten),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A sweep over two builds of a server, under the load of a program, all of them below `home`.
    fn run(home: &str, argument: &str) -> RunMetrics {
        let id = |build: &str| format!("kv,start={home}/{build}/server").replace('/', "_");
        let cells = ["old", "new"].map(|build| {
            let settings = json!({
                "target": {"command": {"start": [format!("{home}/{build}/server"), "--fast"]}},
                "workload": {"command": {"run": [format!("{home}/bin/ycsb"), argument]}},
            });
            json!({"id": id(build), "target": "kv", "settings": settings, "metrics": []})
        });
        let environment = json!({
            "run": "r", "experiment": "e", "began": "2026-01-01T00:00:00Z", "seed": 1, "command": [home],
            "program": {"version": "1", "hash": "h"}, "provider": "local", "limitations": [], "machines": [], "nodes": [],
            "versions": {"kv.start": format!("{home}/old/server --fast"), id("old"): "1.0", id("new"): "1.1"},
        });
        serde_json::from_value(json!({"environment": environment, "cells": cells})).unwrap()
    }

    #[test]
    fn runs_from_different_checkouts_are_comparable() {
        let (baseline, later) = (run("/home/ann/kv", "/a"), run("/builds/7", "/a"));
        assert_eq!(baseline.incompatibilities(&later), [""; 0]);
        assert_eq!(baseline.changes(&later.named_as(&baseline)), [""; 0]);
    }

    #[test]
    fn different_load_arguments_make_runs_incomparable() {
        let (baseline, later) = (run("/kv", "/x/a"), run("/kv", "/y/a"));
        assert_eq!(
            baseline.incompatibilities(&later),
            [r#"workload.command.run.1 was "/x/a", is "/y/a""#]
        );
    }
}
