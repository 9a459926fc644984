//! Validates the settings of a load program before anything is started.

use std::collections::BTreeSet;

use vocab::problem::{FieldPath, Problems, nearest};
use vocab::units::Span;

use super::formats::{self, CommandLine, Unreadable};
use super::placeholders;
use super::spec::{CommandLoad, StatusLines};
use crate::spec::{Mode, Workload};

/// Longer preparations belong before the run.
const MAX_START_TIMEOUT: Span = Span::seconds(3600);

/// Validates `command`, the load program of `workload`. `at` is the field path of the workload.
pub(crate) fn check(
    command: &CommandLoad,
    workload: &Workload,
    at: &FieldPath,
    problems: &mut Problems,
) {
    let own = at.key("command");
    if command.program().is_empty() {
        problems.add_with_help(
            own.key("run"),
            "no program to start",
            "write it with its arguments: `run: [redis-benchmark, -h, \"{address}\"]`",
        );
    }
    match formats::of(command).map(|format| format.check(&CommandLine(&command.run))) {
        Err(Unreadable { message, help }) => {
            problems.add_with_help(own.key("prints").key("pattern"), message, help);
        }
        Ok(Err(Unreadable { message, help })) => {
            problems.add_with_help(own.key("run"), message, help);
        }
        Ok(Ok(())) => {}
    }
    if command.decimal_mark.is_some() && !matches!(command.prints, StatusLines::Pattern(_)) {
        problems.add_with_help(
            own.key("decimal_mark"),
            "only a `pattern` needs to be told the decimal mark",
            "leave out `decimal_mark`",
        );
    }
    if command.start_within == Span::ZERO || command.start_within > MAX_START_TIMEOUT {
        let message = format!(
            "a `start_within` of {} is out of range, expected above 0s and at most {MAX_START_TIMEOUT}",
            command.start_within
        );
        problems.add(own.key("start_within"), message);
    }
    let mut used = BTreeSet::new();
    for (at, text) in texts(command, &own) {
        for name in placeholders::of(text) {
            unknown(&name, workload, &at, problems);
            used.insert(name);
        }
    }
    reject_unused(&used, command, workload, at, problems);
}

/// Returns every string that may contain placeholders, with its field path.
fn texts<'a>(command: &'a CommandLoad, at: &FieldPath) -> Vec<(FieldPath, &'a str)> {
    let mut texts = Vec::new();
    for (field, argv) in [("prepare", &command.prepare), ("run", &command.run)] {
        let at = at.key(field);
        let argv = argv.iter().enumerate();
        texts.extend(argv.map(|(index, text)| (at.index(index), text.as_str())));
    }
    let env = command.env.iter();
    texts.extend(env.map(|(name, text)| (at.key("env").key(name), text.as_str())));
    texts
}

/// Reports a placeholder that has no value.
fn unknown(name: &str, workload: &Workload, at: &FieldPath, problems: &mut Problems) {
    if !placeholders::all().any(|known| known == name) {
        let known = placeholders::all().map(|name| format!("`{{{name}}}`"));
        let meant = match nearest(name, placeholders::all()) {
            Some(near) => format!("did you mean `{{{near}}}`?"),
            None => format!("there are {}.", known.collect::<Vec<_>>().join(", ")),
        };
        problems.add_with_help(
            at.clone(),
            format!("unknown placeholder `{{{name}}}`"),
            format!("{meant} For literal braces, write `{{{{{name}}}}}`"),
        );
    } else if name == "rate" && workload.mode == (Mode::Closed {}) {
        problems.add_with_help(
            at.clone(),
            "a closed loop has no `{rate}`",
            "set one: `mode: {open: {rate: 2000/s}}`",
        );
    }
}

/// Rejects settings that have no effect because they are not passed to the program.
fn reject_unused(
    used: &BTreeSet<String>,
    command: &CommandLoad,
    workload: &Workload,
    at: &FieldPath,
    problems: &mut Problems,
) {
    let usual = Workload::default();
    let program = command.program();
    for (field, placeholder, is_usual) in [
        ("clients", "clients", workload.clients == usual.clients),
        (
            "connections",
            "connections",
            // A cell never has more connections than clients.
            [usual.connections, usual.connections.min(workload.clients)]
                .contains(&workload.connections),
        ),
        ("write", "write", workload.write == usual.write),
        ("value", "value", workload.value == usual.value),
        ("keys", "keys", workload.keys == usual.keys),
        ("mode", "rate", workload.mode == usual.mode),
    ] {
        if !is_usual && !used.contains(placeholder) {
            problems.add_with_help(
                at.key(field),
                format!("this setting is not passed to `{program}`"),
                format!("put `{{{placeholder}}}` into its arguments, or leave out `{field}`"),
            );
        }
    }
    for (field, is_usual) in [
        ("timeout", workload.timeout == usual.timeout),
        ("exactly_once", !workload.exactly_once),
        ("sample_keys", workload.sample_keys == 0),
        ("find", workload.find.is_none()),
    ]
    .into_iter()
    .chain(
        workload
            .built_in_client_fields()
            .map(|field| (field, false)),
    ) {
        if !is_usual {
            problems.add_with_help(
                at.key(field),
                format!("only depbench's own clients support this setting, not `{program}`"),
                format!("leave out `{field}`, or `command`"),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use vocab::problem::Validate;

    use super::*;

    fn problems(workload: &str) -> Vec<String> {
        let workload: Workload = serde_json::from_str(workload).unwrap();
        let mut problems = Problems::default();
        workload.validate(&FieldPath::root().key("workload"), &mut problems);
        let problems = problems.into_vec().into_iter();
        problems
            .map(|problem| {
                format!(
                    "{problem} ({})",
                    problem.help.as_deref().unwrap_or_default()
                )
            })
            .collect()
    }

    #[test]
    fn accepts_a_valid_load_program() {
        let right = r#"{"clients": 8, "mode": {"open": {"rate": "5/s"}}, "command": {
            "run": ["bench", "{members}", "{clients}", "{{json}}"], "env": {"RATE": "{rate}"}, "prints": "ycsb"
        }}"#;
        assert_eq!(problems(right), [""; 0]);
    }

    #[test]
    fn rejects_settings_without_effect() {
        let with = |fields: &str, run: &str| {
            problems(&format!(
                r#"{{{fields} "command": {{"run": [{run}], "prints": "redis-benchmark"}}}}"#
            ))
        };
        for (fields, run, expected) in [
            ("", "", "workload.command.run: no program to start"),
            (
                "",
                r#""x", "{adress}""#,
                "workload.command.run[1]: unknown placeholder `{adress}` (did you mean `{address}`? ",
            ),
            (
                "",
                r#""redis-benchmark", "--csv""#,
                "workload.command.run: with `--csv` the program prints no status lines",
            ),
            (
                "",
                r#""{rate}""#,
                "workload.command.run[0]: a closed loop has no `{rate}`",
            ),
            (
                r#""value": "1KiB","#,
                r#""x""#,
                "workload.value: this setting is not passed to `x` (put `{value}` into its arguments",
            ),
            (
                r#""sample_keys": 3,"#,
                r#""x""#,
                "workload.sample_keys: only depbench's own clients support this setting",
            ),
        ] {
            let found = only(&with(fields, run));
            assert!(found.starts_with(expected), "{found}");
        }
        let pattern = r#"{"command": {"run": ["x"], "prints": {"pattern": "(?<p99>[0-9]+)"}}}"#;
        let found = only(&problems(pattern));
        assert!(
            found.starts_with("workload.command.prints.pattern: the group `p99`"),
            "{found}"
        );
    }

    #[test]
    fn a_hash_tag_can_be_written() {
        let with = |key| {
            problems(&format!(
                r#"{{"command": {{"run": ["x", "{key}"], "prints": "memtier"}}}}"#
            ))
        };
        let found = only(&with("key:{tag}"));
        assert!(
            found.ends_with("For literal braces, write `{{tag}}`)"),
            "{found}"
        );
        assert_eq!(with("key:{{tag}}"), [""; 0]);
    }

    #[test]
    fn rejects_options_that_give_no_usable_status_lines() {
        for (run, prints, expected) in [
            (
                "/usr/bin/pgbench -T 9 --progress-timestamp",
                "pgbench",
                Some("`--progress=1`"),
            ),
            ("pgbench -nP1", "pgbench", None),
            ("pgbench --progress=1", "pgbench", None),
            ("./bench.sh", "pgbench", None),
            (
                "sysbench oltp_read_write run",
                "sysbench",
                Some("`--report-interval=1`"),
            ),
            ("sysbench --report_interval=1 run", "sysbench", None),
            (
                "memtier_benchmark --cluster-mode",
                "memtier",
                Some("leave out `--cluster-mode`"),
            ),
        ] {
            let run: Vec<&str> = run.split(' ').collect();
            let found = problems(
                &serde_json::json!({"command": {"run": run, "prints": prints}}).to_string(),
            );
            match expected {
                Some(expected) => assert!(only(&found).contains(expected), "{found:?}"),
                None => assert_eq!(found, [""; 0]),
            }
        }
    }

    fn only(found: &[String]) -> String {
        match found {
            [problem] => problem.clone(),
            others => panic!("one problem is expected: {others:?}"),
        }
    }
}
