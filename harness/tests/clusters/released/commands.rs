//! The commands, with their options, values and exit codes.

use std::collections::{BTreeMap, BTreeSet};

use super::fixtures::{Release, names, words};
use super::removed::is_removed_command;
use crate::support::PROGRAM;
use crate::support::lab::Lab;

/// Something that a help text offers.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Offer {
    Switch(String),
    OptionWithValue(String),
    /// An option and one of its enumerated values. The option is empty for a positional argument.
    Value(String, String),
    /// An option and its default value.
    Default(String, String),
}

fn offers(help: &str) -> BTreeSet<Offer> {
    let mut entries: Vec<String> = Vec::new();
    let mut in_list = false;
    for line in help.lines().filter(|line| !line.trim().is_empty()) {
        let text = line.trim_start();
        match line.len() - text.len() {
            0 => in_list = ["Arguments:", "Options:"].contains(&text),
            _ if !in_list => {}
            // Lines with more indentation belong to a description.
            1..=6 => entries.push(format!("{text}  ")),
            _ => entries.last_mut().unwrap().extend(["\n", text]),
        }
    }
    let mut offers = BTreeSet::new();
    for entry in entries {
        let (head, description) = entry.split_once("  ").unwrap();
        let mut option = "";
        for name in head.split([' ', ',']).filter(|name| name.starts_with('-')) {
            option = name;
            offers.insert(if head.contains('<') {
                Offer::OptionWithValue(name.to_owned())
            } else {
                Offer::Switch(name.to_owned())
            });
        }
        let values = enumerated_values(description).into_iter();
        offers.extend(values.map(|value| Offer::Value(option.to_owned(), value)));
        if let Some((_, rest)) = words(description).join(" ").split_once("[default: ") {
            let value = rest.split_once(']').unwrap().0;
            offers.insert(Offer::Default(option.to_owned(), value.to_owned()));
        }
    }
    offers
}

/// Values are listed one to a line if they have descriptions, and otherwise in brackets.
fn enumerated_values(description: &str) -> Vec<String> {
    if let Some((_, list)) = description.split_once("Possible values:") {
        let items = list
            .lines()
            .filter_map(|line| line.strip_prefix("- ")?.split(':').next());
        return items.map(str::to_owned).collect();
    }
    let unwrapped = words(description).join(" ");
    let lists = unwrapped.split("[possible values: ").skip(1);
    let items = lists.flat_map(|rest| rest.split_once(']').unwrap().0.split(", "));
    items.map(str::to_owned).collect()
}

/// Asks the parser, which still knows the old spellings that the help no longer shows.
fn is_parsed(lab: &Lab, command: &str, offer: &Offer) -> bool {
    let run = |rest: &str| lab.depbench(&words(&format!("{command} {rest}"))).end();
    match offer {
        Offer::Switch(name) => run(&format!("{name} --help")).status.success(),
        Offer::OptionWithValue(name) => run(name).err.contains("a value is required"),
        Offer::Value(name, value) => run(&format!("{name} {value} --help")).status.success(),
        Offer::Default(..) => false,
    }
}

#[test]
fn every_command_keeps_its_options_and_their_values() {
    let mut commands = BTreeMap::<String, BTreeSet<Offer>>::new();
    for release in Release::with_interface() {
        for file in names(&release.path("help")) {
            let offers = offers(&release.read(&format!("help/{file}")));
            assert!(!offers.is_empty(), "{}: {file}", release.name);
            // `depbench.bench.load.txt` is about `depbench bench load`.
            let verbs = file.trim_start_matches("depbench").trim_end_matches(".txt");
            commands
                .entry(verbs.replace('.', " "))
                .or_default()
                .extend(offers);
        }
    }
    let mut all = commands.values().flatten();
    assert!(all.any(|offer| matches!(offer, Offer::Value(..))));

    let lab = Lab::new("verbs");
    let mut lost = Vec::new();
    for (command, before) in &commands {
        let help = lab.depbench(&words(&format!("{command} --help"))).end();
        if is_removed_command(command) {
            help.expect(3);
            continue;
        }
        for offer in before.difference(&offers(&help.expect(0).out)) {
            if !is_parsed(&lab, command, offer) {
                lost.push(format!("depbench{command}: {offer:?}"));
            }
        }
    }
    assert!(lost.is_empty(), "lost: {lost:#?}");
}

#[test]
fn all_targets_faults_and_presets_are_listed() {
    let names = |list: &str| -> BTreeSet<String> {
        let rows = list.lines().filter(|line| line.starts_with(' '));
        let names = rows.filter_map(|row| row.split_whitespace().next());
        names.map(str::to_owned).collect()
    };
    let lab = Lab::new("list");
    let today = names(&lab.depbench(&["list"]).end().expect(0).out);
    for release in Release::with_interface() {
        let missing = &names(&release.read("list.txt")) - &today;
        assert_eq!(missing, BTreeSet::new(), "{}", release.name);
    }
}

#[test]
fn commands_end_with_the_same_codes() {
    let mut checked = BTreeSet::new();
    for release in Release::with_interface() {
        let commands = release.commands("exit-codes.txt");
        // Some commands depend on those before them, so a list is either run or skipped as a whole.
        if commands.iter().all(|command| checked.contains(command)) {
            continue;
        }
        let lab = release.unpack("results");
        for (code, line) in &commands {
            let output = lab.command(PROGRAM, &words(line)).output().unwrap();
            let code = if is_removed_command(line) { 3 } else { *code };
            assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        }
        checked.extend(commands);
    }
}
