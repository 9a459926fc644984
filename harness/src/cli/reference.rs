//! Generates the manual's reference of commands, and checks that the page is current. `BLESS=1` rewrites it.

use std::fmt::{self, Write as _};
use std::fs;

use clap::{Arg, Command};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/commands.md");
const INTRODUCTION: &str = "# Commands

This page is generated from the program, and has the same text as `depbench COMMAND --help`. See also the
[exit codes](exit-codes.md).
";

fn write_subcommands(page: &mut String, parent: &Command, prefix: &str) -> fmt::Result {
    for command in parent.get_subcommands() {
        if command.is_hide_set() || command.get_name() == "help" {
            continue;
        }
        let name = format!("{prefix} {}", command.get_name());
        let about = command.get_long_about().or(command.get_about());
        let about = sentence(about.map(ToString::to_string));
        writeln!(page, "\n## {name}\n\n{about}")?;
        let arguments = command.get_arguments();
        let arguments = arguments.filter(|arg| !arg.is_hide_set() && arg.get_id() != "help");
        let rows: String = arguments.map(row).collect();
        if !rows.is_empty() {
            write!(page, "\n| argument | meaning |\n|---|---|\n{rows}")?;
        }
        if let Some(examples) = command.get_after_help() {
            writeln!(page, "\n```text\n{examples}\n```")?;
        }
        write_subcommands(page, command, &name)?;
    }
    Ok(())
}

fn row(arg: &Arg) -> String {
    let help = arg.get_long_help().or(arg.get_help());
    let mut sentences = vec![sentence(help.map(ToString::to_string))];
    if arg.get_action().takes_values() {
        let values = arg.get_possible_values();
        let values = Vec::from_iter(values.iter().map(clap::builder::PossibleValue::get_name));
        if !values.is_empty() {
            sentences.push(format!("The values are `{}`.", values.join("`, `")));
        }
        let defaults = arg.get_default_values().iter();
        let defaults = Vec::from_iter(defaults.map(|value| value.to_string_lossy()));
        if !defaults.is_empty() && !arg.is_hide_default_value_set() {
            sentences.push(format!("The default is `{}`.", defaults.join("`, `")));
        }
    }
    for alias in arg.get_all_aliases().unwrap_or_default() {
        sentences.push(format!("`--{alias}` means the same."));
    }
    let short = arg.get_short().map(|letter| format!("`-{letter}`, "));
    let meaning = sentences.join(" ").replace('\n', " ").replace('|', "\\|");
    format!("| {}`{arg}` | {meaning} |\n", short.unwrap_or_default())
}

/// Restores the final period, which clap removes from a text of one paragraph.
fn sentence(text: Option<String>) -> String {
    let text = text.expect("every command and argument has a help text");
    if text.ends_with(['.', '?']) {
        text
    } else {
        text + "."
    }
}

#[test]
fn the_reference_matches_the_program() {
    let mut command = super::command();
    command.build();
    let mut page = INTRODUCTION.to_owned();
    write_subcommands(&mut page, &command, "depbench").unwrap();
    if std::env::var_os("BLESS").is_some() {
        fs::write(PAGE, &page).unwrap();
    }
    let is_current = fs::read_to_string(PAGE).unwrap() == page;
    assert!(is_current, "run this test with BLESS=1 to update {PAGE}");
}
