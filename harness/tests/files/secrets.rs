//! Random passwords with any punctuation go into every kind of input. No four characters of one may come out.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fs;

use clusters::secrets::{SecretValues, json_fields, mask, redact, redact_json};
use experiment::{LoadOptions, LoadPurpose, Override, load_as};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use vocab::problem::FieldPath;

use crate::right;

/// The number of passwords for each kind of input, unless `DEPBENCH_SEEDS` asks for more.
const ROUNDS: u64 = 3;

/// Where an input has the password: as it is, in a URL, in JSON, and between a shell's quotes.
const MARKS: [&str; 4] = ["<RAW>", "<URL>", "<JSON>", "<SHELL>"];

/// Fields of a target in which a label announces the password.
const LABELLED: [&str; 18] = [
    r#"{"login": {"password": "<RAW>"}}"#,
    r#"{"env": {"DB_PASSWORD": "<RAW>"}}"#,
    r#"{"env": {"OPTIONS": "-v --token <RAW> --name {name}"}}"#,
    r#"{"start": ["db", "--password", "<RAW>", "-v"]}"#,
    r#"{"start": ["db", "--password=<RAW>"]}"#,
    r#"{"start": ["sh", "-c", "DB_PASSWORD='<SHELL>' db {address}:{port}"]}"#,
    r#"{"prepare": ["curl", "-u", "me:<RAW>"]}"#,
    r#"{"form": ["sh", "-c", "curl -H 'Authorization: Bearer <SHELL>' {address}"]}"#,
    r#"{"files": {"a.conf": "bind {address}\nrequirepass <RAW>\nport 1\n"}}"#,
    r#"{"files": {"a.ini": "[db]\npassword = <RAW>\n"}}"#,
    r#"{"files": {"a.yaml": "token: <RAW>\nsecret: |\n  <RAW>\n"}}"#,
    r#"{"files": {"a.json": "{\"api_key\": \"<JSON>\", \"port\": 1}"}}"#,
    r#"{"files": {"password": "<RAW>\n"}}"#,
    r#"{"lists": {"peers": {"each": "db://me:<URL>@{address}"}}}"#,
    r#"{"ready": {"http": "http://{address}/?token=<URL>&a=1", "status": 200}}"#,
    r#"{"ready": {"http": "http://{address}/", "headers": {"X-Token": "<RAW>"}, "status": 200}}"#,
    r#"{"http": {"write": {"method": "PUT", "path": "/{key}", "json": "{\"token\": \"<JSON>\", \"v\": \"{value}\"}"}, "read": {"method": "GET", "path": "/{key}"}}}"#,
    r#"{"version": ["db", "--secret=<RAW>"]}"#,
];

/// Fields in which only its value gives the password away.
const UNLABELLED: &str = r#"{
    "stop": ["cli", "-a", "<RAW>", "-p<RAW>"],
    "leader": {"command": ["sh", "-c", "cli 'AUTH <SHELL>' /<URL> \"<JSON>\""], "is": "yes"}
}"#;

fn password(random: &mut StdRng) -> String {
    let punctuation = ('!'..='~').filter(char::is_ascii_punctuation);
    let punctuation = Vec::from_iter(punctuation.chain([' ', 'ä', '€']));
    let plain = Vec::from_iter(('0'..='z').filter(char::is_ascii_alphanumeric));
    let characters = (0..random.random_range(10..24)).map(|_| {
        let kind = [&punctuation, &plain][random.random_range(0..2)];
        kind[random.random_range(0..kind.len())]
    });
    String::from_iter(characters).trim().to_owned()
}

fn spellings(password: &str) -> [String; 4] {
    let quoted = json!(password).to_string();
    [
        password.to_owned(),
        utf8_percent_encode(password, NON_ALPHANUMERIC).to_string(),
        quoted[1..quoted.len() - 1].to_owned(),
        password.replace('\'', r"'\''"),
    ]
}

/// A target with these fields, in which the password is spelled out.
fn target(fields: &[&str], password: &str) -> Value {
    let mut target = json!({
        "name": "db", "driver": "http", "port": 80, "durability": "memory", "start": ["db"],
        "http": {"write": {"method": "PUT", "path": "/{key}", "body": "{value}"}, "read": {"method": "GET", "path": "/{key}"}},
    });
    for fields in fields {
        let fields: serde_json::Map<_, _> = fields.parse().unwrap();
        target.as_object_mut().unwrap().extend(fields);
    }
    for field in json_fields(&mut target, FieldPath::root()) {
        for (mark, spelling) in MARKS.into_iter().zip(spellings(password)) {
            *field.text = field.text.replace(mark, &spelling);
        }
    }
    target
}

/// Loads an experiment in every way, and returns all that depbench would store or show of it.
fn outputs(fields: &[&str], password: &str, is_declared: bool) -> String {
    let folder = tempfile::tempdir().unwrap();
    let (file, target) = (folder.path().join("x.yaml"), target(fields, password));
    let mut document = json!({
        "name": "x",
        "description": format!("It needs {password}"),
        "cluster": {"local": {"servers": 1}},
        "targets": [{"command": target}],
        "phases": {"warmup": "1s", "baseline": "1s"},
    });
    if is_declared {
        fs::write(folder.path().join("db.txt"), password).unwrap();
        document["secrets"] = json!({"db": {"file": "db.txt"}});
    }
    fs::write(&file, document.to_string()).unwrap();
    let mut options = LoadOptions {
        purpose: LoadPurpose::Use,
        changes: Vec::new(),
    };
    let loaded = right(load_as(&file, &options));
    let mut settings = json!({"target": loaded.cells[0].target});
    redact_json(&mut settings);
    let mut all = vec![loaded.resolved(), settings.to_string()];
    for spelling in spellings(password) {
        all.push(mask(&format!("refused {spelling} at 10:01")));
    }

    SecretValues::default().make_current();
    let resumed = right(experiment::resume("stored.yaml", loaded.resolved()));
    let mut restored = json!(resumed.cells[0].target)["command"].take();
    let mut written = target.clone();
    let restored = json_fields(&mut restored, FieldPath::root());
    for field in json_fields(&mut written, FieldPath::root()) {
        let stored = restored.iter().find(|stored| stored.path == field.path);
        assert_eq!(
            SecretValues::current().fill(stored.unwrap().text),
            *field.text
        );
    }

    // An error in the line of the password quotes that line.
    for (name, value) in target.as_object().unwrap() {
        let change = format!("targets.db.{name}={value}");
        all.push(redact(&format!("--set={change}")));
        if fields
            .iter()
            .any(|fields| fields.contains(&format!("\"{name}\"")))
        {
            options.changes = vec![Override::Set(format!("targets.db.{name}=[[{value}]]"))];
            all.push(load_as(&file, &options).unwrap_err().to_string());
        }
    }
    all.join("\n").replace(folder.path().to_str().unwrap(), "")
}

/// Every four characters in a row of each spelling, except those that are mostly one escape.
fn fragments(password: &str) -> BTreeSet<String> {
    let [raw, _, json, shell] = spellings(password);
    let characters = Vec::from_iter(password.chars());
    let encoded = characters.windows(4).map(|part| {
        let [_, url, ..] = spellings(&String::from_iter(part));
        url
    });
    let plain = [raw, json, shell].map(|text| Vec::from_iter(text.chars()));
    let plain = plain.iter().flat_map(|text| text.windows(4));
    plain.map(String::from_iter).chain(encoded).collect()
}

#[test]
fn no_part_of_a_password_is_stored_or_shown_and_a_resumed_run_has_all_of_it() {
    let rounds = std::env::var("DEPBENCH_SEEDS").map_or(ROUNDS, |seeds| seeds.parse().unwrap());
    let mut leaks = Vec::new();
    let inputs = LABELLED.map(|fields| (vec![fields, UNLABELLED], false));
    for (kind, (fields, is_declared)) in
        (0..).zip(inputs.into_iter().chain([(vec![UNLABELLED], true)]))
    {
        let anyway = outputs(&fields, "Another-0ne", is_declared);
        for seed in kind * rounds..(kind + 1) * rounds {
            let password = password(&mut StdRng::seed_from_u64(seed));
            // Most fields would need doubled braces around such a word.
            let Ok(filled) =
                vocab::placeholders::fill(&password, |_| Ok::<_, Infallible>(String::new()));
            let password = filled;
            let shown = outputs(&fields, &password, is_declared);
            let mut own = fragments(&password).into_iter();
            if let Some(part) = own.find(|part| shown.contains(part) && !anyway.contains(part)) {
                let line = shown.lines().find(|line| line.contains(&part)).unwrap();
                leaks.push(format!(
                    "`{part}` of `{password}` from {}:\n{line}",
                    fields[0]
                ));
            }
        }
    }
    assert!(leaks.is_empty(), "{}", leaks.join("\n"));
}

#[test]
fn a_file_that_cannot_be_parsed_is_quoted_without_its_password() {
    for line in [
        "login: {password: k7;Rt92,mQzz81vw}}",
        "start: [db, --token, k7;Rt92mQzz81vw\nstop: ]] k7;Rt92mQzz81vw",
        "password: *Rt92mQzz81vw",
        "password: !Rt92mQzz81vw",
    ] {
        let error = experiment::from_bytes("x.yaml", line.into()).unwrap_err();
        let shown = error.to_string();
        assert!(
            shown.contains("***") && !shown.contains("Rt92") && !shown.contains("81vw"),
            "{shown}"
        );
    }
}

#[test]
fn a_password_in_the_wrong_place_is_not_quoted() {
    for (number, wrong) in (0..).zip([
        "secrets: {db: VALUE}",
        "secrets: {db: {value: VALUE}}",
        "secrets: {db: {inline: VALUE}}",
        "targets: [{command: {login: {pasword: VALUE}}}]",
        "targets: [{command: {login: 'app:VALUE'}}]",
    ]) {
        // A process never forgets a secret, so each case needs another.
        let password = format!("Q{number}x{number}Z{number}k{number}W");
        let file = format!("name: x\n{}\n", wrong.replace("VALUE", &password));
        let shown = experiment::from_bytes("x.yaml", file.into())
            .unwrap_err()
            .to_string();
        assert!(
            shown.contains("***") && !shown.contains(&password[..4]),
            "{shown}"
        );
    }
}
