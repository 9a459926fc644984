//! Validates the description of a system before anything is started.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::{Component, Path};

use regex_lite::Regex;
use vocab::placeholders::{fill, is_name};
use vocab::problem::{FieldPath, Problems, nearest};
use vocab::units::Span;

use super::CommandTarget;
use super::members::{MemberList, OWN, lone_list};
use crate::{Endpoints, Question, Target, page};

/// Longer preparations belong before the run.
const MAX_START_TIMEOUT: Span = Span::seconds(3600);

/// The maximum length of a note in characters. The note appears below every figure.
const MAX_NOTE_CHARS: usize = 400;

pub(super) fn check(target: &CommandTarget, at: &FieldPath, problems: &mut Problems) {
    let mut texts = Texts {
        lists: &target.lists,
        has_folder: target.folder.is_some(),
        problems,
    };
    for (name, list) in &target.lists {
        texts.list(name, list, &at.key("lists").key(name));
    }
    for (path, content) in &target.files {
        let at = at.key("files").key(path);
        texts.path(path, &at);
        texts.text(content, &at);
    }
    for (name, value) in &target.env {
        texts.text(value, &at.key("env").key(name));
    }
    if let Some(compose) = &target.compose {
        compose.check(target, at, texts.problems);
    } else if target.start.is_empty() {
        texts.problems.add_with_help(
            at.key("start"),
            "no program to start",
            "add `start: [PROGRAM, ARGUMENT, …]`, or `compose`",
        );
    }
    for (field, argv) in target.programs_by_field() {
        let at = match field {
            "ready" | "leader" | "role" | "term" | "group" | "metrics" => {
                at.key(field).key("command")
            }
            _ => at.key(field),
        };
        texts.arguments(argv, &at);
    }
    for (index, argument) in target.version.iter().enumerate() {
        if !placeholders(argument).is_empty() {
            let message = "`version` runs before any member exists, so it cannot use placeholders";
            texts.problems.add(at.key("version").index(index), message);
        }
    }
    if let Some(adapter) = &target.adapter {
        let all = adapter.command.iter().chain(adapter.env.values());
        for name in all.flat_map(|text| placeholders(text)) {
            match name.as_str() {
                "folder" => texts.own(&name, &at.key("adapter")),
                _ => texts.problems.add_with_help(
                    at.key("adapter"),
                    format!("an adapter has no `{{{name}}}`, only `{{folder}}`"),
                    "it learns the address of its member from the line `connect`",
                ),
            }
        }
    }
    for (name, part) in &target.form_secrets {
        let at = at.key("form_secrets").key(name);
        texts.question(&part.question(), &at);
        if target.form.is_empty() {
            texts
                .problems
                .add(at, "there is no `form` that could print this secret");
        }
    }
    if let Some(ready) = &target.ready {
        texts.question(ready, &at.key("ready"));
    }
    if let Some(metrics) = &target.metrics {
        vocab::problem::Validate::validate(metrics, &at.key("metrics"), texts.problems);
        if metrics.http.is_some() == metrics.command.is_empty() {
            texts.question(&metrics.source(), &at.key("metrics"));
        }
    }
    if let Some(group) = &target.group {
        texts.question(group, &at.key("group"));
    }
    if let Some(term) = &target.term {
        let at = at.key("term");
        texts.question(term, &at);
        if term.is.is_some() || term.text.is_some() {
            texts.problems.add_with_help(
                at,
                "a term is a number that changes, so it cannot use `is` or `text`",
                "ask with `http` or `command`, and select the number with `json` or `matches`",
            );
        } else if !target.has_leader() {
            texts.problems.add_with_help(
                at,
                "only the leader is asked for its term, and this driver cannot find it",
                "add a `leader` question",
            );
        }
    }
    if let Some(leader) = &target.leader {
        let at = at.key("leader");
        texts.question(leader, &at);
        if (&leader.is, &leader.matches, &leader.json) == (&None, &None, &None)
            && leader.status.is_none()
        {
            texts.problems.add_with_help(
                at,
                "every member that answers would be the leader",
                "say which answer a leader gives: `is: TEXT` or `matches: PATTERN`",
            );
        }
    }
    role(target, at, &mut texts);
    credentials(target, at, &mut texts);
    if target
        .folder
        .as_ref()
        .is_some_and(|folder| !folder.starts_with('/'))
    {
        problems.add(at.key("folder"), "expected an absolute path on the nodes");
    }
    let is_one_line =
        |note: &str| note.chars().count() <= MAX_NOTE_CHARS && !note.contains(char::is_control);
    if !target.note.as_deref().is_none_or(is_one_line) {
        problems.add_with_help(
            at.key("note"),
            format!("a note is one line of at most {MAX_NOTE_CHARS} characters"),
            "begin it with `>-` to continue it over several lines of the file",
        );
    }
    if target.start_within == Span::ZERO || target.start_within > MAX_START_TIMEOUT {
        let message = format!(
            "a `start_within` of {} is out of range, expected above 0s and at most {MAX_START_TIMEOUT}",
            target.start_within
        );
        problems.add(at.key("start_within"), message);
    }
}

fn credentials(target: &CommandTarget, at: &FieldPath, texts: &mut Texts<'_>) {
    if let Some(login) = &target.login
        && let Some((field, problem)) = target.driver.login_problem(login)
    {
        texts.problems.add(at.key("login").key(field), problem);
    }
    if let Some(tls) = &target.tls {
        vocab::problem::Validate::validate(tls, &at.key("tls"), texts.problems);
        for (field, text) in tls.texts() {
            texts.text(text, &at.key("tls").key(field));
        }
    }
}

fn role(target: &CommandTarget, at: &FieldPath, texts: &mut Texts<'_>) {
    let Some(role) = &target.role else {
        if target.roles.is_some() {
            texts.problems.add(
                at.key("roles"),
                "there is no `role` question that could give these answers",
            );
        }
        return;
    };
    texts.question(role, &at.key("role"));
    let (field, problem, help) = if target.leader.is_some() {
        (
            "leader",
            "`role` already says which members lead",
            "keep one of them",
        )
    } else if role.is.is_some() || role.status.is_some() {
        (
            "role",
            "a role is a word, so it cannot use `is` or `status`",
            "select the word with `json` or `matches`",
        )
    } else if target.roles().is_empty() {
        (
            "role",
            "no answer would give a member a role",
            "name the answers, as in `roles: {s1: gateway, s2: storage}`",
        )
    } else if target.endpoints == Some(Endpoints::Leader) && !target.has_leader() {
        (
            "endpoints",
            "none of the roles is `leader`",
            "write `all`, or the name of a node",
        )
    } else {
        return;
    };
    texts.problems.add_with_help(at.key(field), problem, help);
}

/// Checks texts with placeholders.
struct Texts<'a> {
    lists: &'a BTreeMap<String, MemberList>,
    has_folder: bool,
    problems: &'a mut Problems,
}

impl Texts<'_> {
    /// Checks that every placeholder in `text` is known.
    fn text(&mut self, text: &str, at: &FieldPath) {
        for name in placeholders(text) {
            match self.lists.get(&name) {
                Some(list) if list.between.is_none() => self.problems.add_with_help(
                    at.clone(),
                    format!("the list `{{{name}}}` has no separator"),
                    format!(
                        "add `between: \",\"` to `lists.{name}`; without it the list can only be an argument by itself"
                    ),
                ),
                Some(_) => {}
                None => self.own(&name, at),
            }
        }
    }

    /// Checks that a placeholder names one of the member's own values.
    fn own(&mut self, name: &str, at: &FieldPath) {
        if OWN.contains(&name) || self.problems.is_full() {
            return;
        }
        // It is not among `OWN`, because a list may have this name.
        if name == "folder" {
            if !self.has_folder {
                self.problems.add_with_help(
                    at.clone(),
                    "it is not known where `{folder}` is on the nodes",
                    "add `folder: .` to the target, which is the folder of the experiment file",
                );
            }
            return;
        }
        let known: Vec<&str> = self.lists.keys().map(String::as_str).chain(OWN).collect();
        let help = match nearest(name, known.iter().copied()) {
            Some(near) => format!("did you mean `{{{near}}}`?"),
            None => format!("expected one of `{{{}}}`", known.join("}`, `{")),
        };
        self.problems.add_with_help(
            at.clone(),
            format!("unknown placeholder `{{{name}}}`"),
            format!("{help} For literal braces, write `{{{{{name}}}}}`"),
        );
    }

    fn arguments(&mut self, argv: &[String], at: &FieldPath) {
        if argv
            .first()
            .is_some_and(|program| program.trim().is_empty())
        {
            self.problems
                .add(at.index(0), "the name of the program is empty");
        }
        for (index, argument) in argv.iter().enumerate() {
            if lone_list(argument, self.lists).is_none() {
                self.text(argument, &at.index(index));
            }
        }
    }

    fn list(&mut self, name: &str, list: &MemberList, at: &FieldPath) {
        if OWN.contains(&name) {
            let message =
                format!("`{{{name}}}` is already the placeholder for the member's {name}");
            self.problems.add(at.clone(), message);
        } else if !is_name(name) {
            self.problems.add(
                at.clone(),
                format!(
                    "`{name}` is not a valid placeholder name: expected lowercase letters, digits and underscores, starting with a letter"
                ),
            );
        }
        for name in placeholders(&list.each) {
            if self.lists.contains_key(&name) {
                let message =
                    format!("`{{{name}}}` is a list, and cannot be used inside another list");
                self.problems.add(at.key("each"), message);
            } else {
                self.own(&name, &at.key("each"));
            }
        }
    }

    /// Checks that a path stays within the member's data directory.
    fn path(&mut self, path: &str, at: &FieldPath) {
        let mut parts = Path::new(path).components();
        let is_below = !path.is_empty() && parts.all(|part| matches!(part, Component::Normal(_)));
        if !is_below {
            self.problems.add_with_help(
                at.clone(),
                format!("`{path}` is not a path below the member's data directory"),
                "write `conf/my.conf`; programs find it as `{data}/conf/my.conf`",
            );
        } else if !placeholders(path).is_empty() {
            let message = "placeholders are not allowed here: the path is the same for all members";
            self.problems.add(at.clone(), message);
        }
    }

    fn question(&mut self, question: &Question, at: &FieldPath) {
        let Question {
            command,
            http,
            headers,
            status,
            text,
            json,
            is,
            matches,
        } = question;
        let sources = [!command.is_empty(), http.is_some(), text.is_some()];
        if sources.iter().filter(|given| **given).count() != 1 {
            self.problems.add_with_help(
                at.clone(),
                "expected exactly one of `command`, `http` and `text`",
                "write `command: [PROGRAM, …]`, `http: URL` or `text: …`",
            );
        }
        for (field, text) in [
            ("http", http),
            ("text", text),
            ("is", is),
            ("matches", matches),
        ] {
            if let Some(text) = text {
                self.text(text, &at.key(field));
            }
        }
        if http.as_ref().is_some_and(|url| !page::is_supported(url)) {
            let message = "expected an address that starts with http:// or https://";
            self.problems.add(at.key("http"), message);
        }
        if let Some(json) = json {
            workloads::check_json_pointer(json, at.key("json"), self.problems);
        }
        if http.is_none() && (status.is_some() || !headers.is_empty()) {
            self.problems.add(
                at.clone(),
                "`headers` and `status` can only be used with `http`",
            );
        }
        if status.is_some_and(|status| !(200..600).contains(&status)) {
            self.problems
                .add(at.key("status"), "expected a status from 200 to 599");
        }
        for (name, value) in headers {
            let at = at.key("headers").key(name);
            self.text(value, &at);
            if let Some(problem) = page::header_problem(name, value) {
                self.problems.add(at, problem);
            }
        }
        if is.is_some() && matches.is_some() {
            let message = "`is` and `matches` cannot be used together, expected one of them";
            self.problems.add(at.key("matches"), message);
        }
        if let Some(Err(error)) = matches
            .as_deref()
            .map(|pattern| Regex::new(&plain(pattern)))
        {
            let message = format!("invalid regular expression: {error}");
            self.problems.add(at.key("matches"), message);
        }
    }
}

/// The names of all placeholders in a text.
fn placeholders(text: &str) -> Vec<String> {
    let mut names = Vec::new();
    let Ok(_) = fill(text, |found| {
        names.push(found.name.to_owned());
        Ok::<_, Infallible>(String::new())
    });
    names.sort_unstable();
    names.dedup();
    names
}

/// A pattern with something harmless in the place of its placeholders.
fn plain(pattern: &str) -> String {
    let Ok(plain) = fill(pattern, |_| Ok::<_, Infallible>("x".to_owned()));
    plain
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::systems::command::example;

    fn problems(fields: &Value) -> Vec<String> {
        let mut problems = Problems::default();
        check(&example(fields), &FieldPath::root(), &mut problems);
        let problems = problems.into_vec().into_iter();
        let with_help =
            |help: Option<String>| help.map_or(String::new(), |help| format!(" = {help}"));
        problems
            .map(|problem| format!("{problem}{}", with_help(problem.help.clone())))
            .collect()
    }

    #[test]
    fn accepts_a_valid_description() {
        let right = json!({
            "lists": {"peers": {"each": "{name}={address}", "between": ","}, "join": {"each": "--join={address}"}},
            "files": {"a/b.conf": "{peers} {{x}} ${y}"},
            "start": ["x", "{join}", "--peers={peers}"],
            "leader": {"http": "http://{address}:80/", "json": "/leader", "is": "{name}"},
            "ready": {"command": ["x"]},
            "version": ["x", "--version"],
        });
        assert_eq!(problems(&right), [""; 0]);
    }

    #[test]
    fn reports_each_problem_with_its_field_and_a_remedy() {
        for (fields, expected) in [
            (
                json!({"start": ["x", "{adress}"]}),
                "start[1]: unknown placeholder `{adress}` = did you mean `{address}`? For literal braces, write \
                 `{{adress}}`",
            ),
            (
                json!({"lists": {"a": {"each": "x"}}, "files": {"f": "{a}"}}),
                "files.f: the list `{a}` has no separator = add `between: \",\"` to `lists.a`; without it \
                 the list can only be an argument by itself",
            ),
            (
                json!({"lists": {"name": {"each": "x"}}}),
                "lists.name: `{name}` is already the placeholder for the member's name",
            ),
            (
                json!({"lists": {"a": {"each": "{b}"}, "b": {"each": "x"}}}),
                "lists.a.each: `{b}` is a list, and cannot be used inside another list",
            ),
            (
                json!({"files": {"../x": ""}}),
                "files.../x: `../x` is not a path below the member's data directory = write `conf/my.conf`; programs find it as \
                 `{data}/conf/my.conf`",
            ),
            (
                json!({"files": {"{name}.conf": ""}}),
                "files.{name}.conf: placeholders are not allowed here: the path is the same for all members",
            ),
            (
                json!({"ready": {"command": ["x"], "status": 200}}),
                "ready: `headers` and `status` can only be used with `http`",
            ),
            (
                json!({"ready": {"http": "http://x", "headers": {"a b": "c"}}}),
                "ready.headers.a b: a header cannot have this name",
            ),
            (
                json!({"form_secrets": {"token": {}}}),
                "form_secrets.token: there is no `form` that could print this secret",
            ),
            (
                json!({"roles": ["peer"]}),
                "roles: there is no `role` question that could give these answers",
            ),
            (
                json!({"role": {"text": "{name}"}}),
                "role: no answer would give a member a role = name the answers, as in `roles: {s1: gateway, s2: storage}`",
            ),
            (
                json!({"role": {"text": "peer"}, "leader": {"text": "a", "is": "a"}}),
                "leader: `role` already says which members lead = keep one of them",
            ),
            (
                json!({"start": []}),
                "start: no program to start = add `start: [PROGRAM, ARGUMENT, …]`, or `compose`",
            ),
            (
                json!({"start": [" "]}),
                "start[0]: the name of the program is empty",
            ),
            (
                json!({"version": ["{data}/x"]}),
                "version[0]: `version` runs before any member exists, so it cannot use placeholders",
            ),
            (
                json!({"ready": {"is": "x"}}),
                "ready: expected exactly one of `command`, `http` and `text` = write `command: [PROGRAM, …]`, `http: URL` or `text: …`",
            ),
            (
                json!({"leader": {"command": ["x"]}}),
                "leader: every member that answers would be the leader = say which answer a leader gives: `is: TEXT` or \
                 `matches: PATTERN`",
            ),
            (
                json!({"ready": {"http": "s1:80"}}),
                "ready.http: expected an address that starts with http:// or https://",
            ),
            (
                json!({"ready": {"text": "x", "json": "a.b"}}),
                "ready.json: `a.b` is not a JSON pointer = write `/a/b`",
            ),
            (
                json!({"note": "one\ntwo"}),
                "note: a note is one line of at most 400 characters = begin it with `>-` to continue it over several lines of \
                 the file",
            ),
            (
                json!({"group": {"command": ["x", "{nam}"]}}),
                "group.command[1]: unknown placeholder `{nam}` = did you mean `{name}`? For literal braces, write \
                 `{{nam}}`",
            ),
            (
                json!({"start_within": "0s"}),
                "start_within: a `start_within` of 0s is out of range, expected above 0s and at most 1h",
            ),
        ] {
            assert_eq!(problems(&fields), [expected]);
        }
        let pattern = problems(&json!({"ready": {"text": "{name}", "matches": "{name}("}}));
        assert!(
            pattern[0].starts_with("ready.matches: invalid regular expression"),
            "{pattern:?}"
        );
    }
}
