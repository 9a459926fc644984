//! Keeps the paths of `{data}` and `{folder}` from being read as code by the shells that an experiment names.
//!
//! `{data}` lies below the state directory, whose path may hold blanks, quotes or a `$`. In a script such a path is replaced by
//! a reference to a variable, so that the shell never parses the path itself. Secrets from outside the experiment are passed
//! in the same way.

use std::collections::BTreeMap;
use std::path::Path;

use clusters::secrets::{SecretValues, reference, references};
use targets::{MemberCommand, Target};
use workloads::DriverSettings;

/// Programs that read scripts as POSIX describes them.
const SHELLS: [&str; 6] = ["sh", "bash", "dash", "ash", "ksh", "zsh"];

/// The data directories whose paths are not plain words, by the variable that stands for each.
pub(super) struct DataPaths(BTreeMap<String, String>);

impl DataPaths {
    pub(super) fn new<'p>(paths: impl IntoIterator<Item = &'p Path>) -> DataPaths {
        let is_plain = |c: char| c.is_alphanumeric() || "/._-+:@%,=".contains(c);
        let paths = paths.into_iter().map(Path::to_string_lossy);
        let odd = (1..)
            .zip(paths)
            .filter(|(_, path)| !path.chars().all(is_plain));
        let named =
            odd.map(|(number, path)| (format!("DEPBENCH_DATA_{number}"), path.into_owned()));
        DataPaths(named.collect())
    }

    /// Also protects the secrets that `settings` refers to. Their variables hold references, which are filled in like any other.
    pub(super) fn with_secrets(
        mut self,
        target: &dyn Target,
        settings: &impl serde::Serialize,
    ) -> DataPaths {
        let (known, passed) = (SecretValues::current(), target.form_secrets());
        for (_, name) in references(&serde_json::json!(settings).to_string()) {
            if known.is_external(name) || passed.contains_key(name) {
                self.0.insert(
                    format!("DEPBENCH_SECRET_{}", name.to_uppercase()),
                    reference(name),
                );
            }
        }
        self
    }

    /// Returns the environment variables that the protected scripts need.
    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        self.0.clone()
    }

    /// Protects all scripts of a member, in its arguments and in its files.
    pub(super) fn protect_member(&self, member: &mut MemberCommand) {
        member.env.extend(self.variables());
        for argv in member.programs_mut() {
            self.protect_arguments(argv);
        }
        for content in member.files.values_mut() {
            let interpreter = content
                .lines()
                .next()
                .and_then(|line| line.strip_prefix("#!"));
            if interpreter.is_some_and(|line| line.split_whitespace().any(is_shell)) {
                *content = self.protect_script(content);
            }
        }
    }

    /// Protects the script in a command line such as `sh -c SCRIPT` or `nice bash -ec SCRIPT`.
    pub(super) fn protect_arguments(&self, argv: &mut [String]) {
        let is_option = |word: &str| word.starts_with('-');
        let takes_script =
            |word: &str| is_option(word) && !word.starts_with("--") && word.contains('c');
        let script = argv
            .iter_mut()
            .skip_while(|word| !is_shell(word))
            .skip_while(|word| !takes_script(word))
            .find(|word| !is_option(word));
        if let Some(script) = script {
            *script = self.protect_script(script);
        }
    }

    fn protect_script(&self, script: &str) -> String {
        let (mut protected, secrets) = (String::new(), SecretValues::current());
        let mut rest = script;
        while let Some(next) = rest.chars().next() {
            // The data may lie below the folder of the experiment.
            let found = self.0.iter().filter(|(_, path)| rest.starts_with(*path));
            let length = match found.max_by_key(|(_, path)| path.len()) {
                Some((variable, path)) => {
                    // The text that was hidden with a secret may open or close quotes.
                    let quoting = Quoting::after(&secrets.fill(&protected));
                    protected.push_str(&quoting.reference(variable, path));
                    path.len()
                }
                None => {
                    protected.push(next);
                    next.len_utf8()
                }
            };
            rest = &rest[length..];
        }
        protected
    }
}

/// The settings of a target's driver, with the script of its adapter protected.
pub(super) fn driver_settings(target: &dyn Target) -> DriverSettings {
    let mut settings = target.driver_settings();
    if let Some(adapter) = &mut settings.adapter {
        let paths = DataPaths::new(target.folder().map(Path::new)).with_secrets(target, adapter);
        paths.protect_arguments(&mut adapter.command);
        adapter.env.extend(paths.variables());
    }
    settings
}

fn is_shell(program: &str) -> bool {
    program
        .rsplit('/')
        .next()
        .is_some_and(|name| SHELLS.contains(&name))
}

/// The quoting state of a shell while it parses a script.
#[derive(Default)]
struct Quoting {
    /// The open constructs, with the innermost last.
    open: Vec<Part>,
    /// A here-document that begins with the next line.
    announced: Option<Part>,
}

enum Part {
    SingleQuotes,
    DoubleQuotes,
    Parentheses,
    Backticks,
    Comment,
    HereDocument { end: String, expands: bool },
}

impl Quoting {
    fn after(script: &str) -> Quoting {
        let (mut quoting, mut read) = (Quoting::default(), 0);
        while read < script.len() {
            read += quoting.advance(&script[..read], &script[read..]);
        }
        quoting
    }

    /// Returns the text that expands to `path` in the current quoting context.
    fn reference(&self, variable: &str, path: &str) -> String {
        match self.open.last() {
            Some(Part::HereDocument { expands: false, .. }) => path.to_owned(),
            Some(Part::DoubleQuotes | Part::HereDocument { .. }) => format!("${{{variable}}}"),
            Some(Part::SingleQuotes) => format!("'\"${{{variable}}}\"'"),
            _ => format!("\"${{{variable}}}\""),
        }
    }

    /// Reads the token at the start of `rest`, and returns its length.
    fn advance(&mut self, before: &str, rest: &str) -> usize {
        let mut chars = rest.chars();
        let (first, second) = (chars.next().unwrap_or_default(), chars.next());
        match (self.open.last(), first) {
            (Some(Part::HereDocument { end, .. }), _) => {
                let line = rest.lines().next().unwrap_or_default();
                if before.ends_with('\n') && line.trim_start_matches('\t') == end {
                    self.open.pop();
                }
            }
            (Some(Part::Comment), '\n') => {
                self.open.pop();
                self.open.extend(self.announced.take());
            }
            (Some(Part::SingleQuotes), '\'')
            | (Some(Part::DoubleQuotes), '"')
            | (Some(Part::Parentheses), ')')
            | (Some(Part::Backticks), '`') => drop(self.open.pop()),
            (Some(Part::SingleQuotes | Part::Comment), _) => {}
            (_, '\\') => return 1 + second.map_or(0, char::len_utf8),
            (_, '`') => self.open.push(Part::Backticks),
            (_, '$') if second == Some('(') => {
                self.open.push(Part::Parentheses);
                return 2;
            }
            (Some(Part::DoubleQuotes), _) => {}
            (_, '\'') => self.open.push(Part::SingleQuotes),
            (_, '"') => self.open.push(Part::DoubleQuotes),
            (_, '(') => self.open.push(Part::Parentheses),
            (_, '#') if before.chars().next_back().is_none_or(char::is_whitespace) => {
                self.open.push(Part::Comment);
            }
            (_, '<') if rest.starts_with("<<<") => return 3,
            (_, '<') if second == Some('<') => {
                self.announced = here_document(&rest[2..]);
                return 2;
            }
            (_, '\n') => self.open.extend(self.announced.take()),
            _ => {}
        }
        first.len_utf8()
    }
}

/// The here-document that `<<` announces before this text; `None` if it is a shift by a number.
fn here_document(text: &str) -> Option<Part> {
    let text = text.trim_start_matches('-').trim_start();
    let word = text
        .split(|c: char| c.is_whitespace() || ";|&<>)".contains(c))
        .next()?;
    let end = word.replace(['\'', '"', '\\'], "");
    let expands = end == word;
    let is_name = end.starts_with(|c: char| !c.is_ascii_digit() && c != '$');
    is_name.then_some(Part::HereDocument { end, expands })
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    const ODD: &str = "/state of \"it's\" $(echo x) `echo y` *;#\\/data";

    #[test]
    fn paths_reach_the_shell_unchanged() {
        let paths = DataPaths::new([Path::new(ODD)]);
        for script in [
            "printf '%s\\n' {data}/f",
            "printf '%s\\n' \"{data}/f\"",
            "printf '%s\\n' '{data}/f'",
            "# It's a comment.\nprintf '%s\\n' {data}/f",
            ": \\' $((1 << 2))\nprintf '%s\\n' \"$(printf %s {data})/f\"",
            "cat <<END\n{data}/f\nEND",
            "cat <<'END'\n{data}/f\nEND",
            ": <<END\nit's\nEND\nprintf '%s\\n' {data}/f",
        ] {
            let mut argv = ["sh", "-ec", &script.replace("{data}", ODD)].map(str::to_owned);
            paths.protect_arguments(&mut argv);
            let mut shell = Command::new(&argv[0]);
            let ended = shell.args(&argv[1..]).envs(paths.variables()).output();
            let printed = String::from_utf8(ended.unwrap().stdout).unwrap();
            assert_eq!(printed, format!("{ODD}/f\n"), "{script}");
        }
    }

    #[test]
    fn only_scripts_are_changed() {
        let member = |path: &str, in_scripts: &str| MemberCommand {
            argv: ["server", "-c", path].map(str::to_owned).into(),
            stop: ["nice", "/bin/bash", "-c", in_scripts, path]
                .map(str::to_owned)
                .into(),
            files: [
                ("my.conf".to_owned(), format!("dir {path}")),
                (
                    "run".to_owned(),
                    format!("#!/usr/bin/env sh\ncd {in_scripts}"),
                ),
            ]
            .into(),
            ..MemberCommand::default()
        };
        for (path, in_scripts) in [
            (ODD, "\"${DEPBENCH_DATA_1}\""),
            ("/plain/data", "/plain/data"),
        ] {
            let (paths, mut protected) = (DataPaths::new([Path::new(path)]), member(path, path));
            paths.protect_member(&mut protected);
            let expected = MemberCommand {
                env: paths.variables(),
                ..member(path, in_scripts)
            };
            assert_eq!(protected, expected);
        }
    }
}
