//! Extracts literal secrets from a document.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::ops::Range;

use serde_json::Value;
use vocab::problem::FieldPath;

use super::detect::{self, Guess, Syntax};
use super::field::{Field, Filling, json_fields};
use super::masking::{self, masked};
use super::search::{Clue, Extent, Finder};
use super::{mask, merged, placeholders, reference, references, splice};

/// The name of hidden text that has no label of its own, such as the rest of a line.
const UNLABELLED: &str = "hidden";

/// Replaces the secrets in the fields by references with names that are not `taken`, registers them for masking, and returns
/// their values by name. The secrets are the `declared` values and all that look like one, wherever they are repeated.
///
/// Filling the values in restores each text exactly, so a setting that is hidden with them keeps its effect.
pub fn extract(
    mut fields: Vec<Field<'_>>,
    mut taken: BTreeSet<String>,
    declared: Vec<String>,
) -> BTreeMap<String, String> {
    let guesses = guesses_in(&fields);
    let secrets = Secrets::of(&fields, &guesses, declared);
    let used = fields.iter().flat_map(|field| references(field.text));
    taken.extend(used.map(|(_, name)| name.to_owned()));

    let mut pieces = Vec::new();
    for (field, guesses) in fields.iter_mut().zip(&guesses) {
        if field.is_prose() {
            *field.text = masked(field.text, secrets.repeated_in(field.text));
        }
        pieces.push(secrets.pieces_of(field, guesses));
    }
    // A resumed run finds its values by these names, so those of labelled secrets must not depend on what else is hidden.
    let mut names = BTreeMap::<String, String>::new();
    let (labelled, others): (Vec<_>, Vec<_>) = pieces
        .iter()
        .flatten()
        .partition(|piece| piece.name != UNLABELLED);
    for piece in labelled.into_iter().chain(others) {
        let name = names.entry(piece.value.clone());
        name.or_insert_with(|| unique(piece.name, &mut taken));
    }
    for (field, pieces) in fields.iter_mut().zip(pieces) {
        let parts = pieces.into_iter();
        *field.text = splice(
            field.text,
            parts.map(|piece| (piece.range, reference(&names[&piece.value]))),
        );
    }
    names
        .into_iter()
        .map(|(value, name)| (name, value))
        .collect()
}

/// Returns whether [`extract`] gives this name to text that need not be a secret itself.
pub(super) fn is_unlabelled(name: &str) -> bool {
    name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '_') == UNLABELLED
}

fn guesses_in(fields: &[Field<'_>]) -> Vec<Vec<Guess>> {
    let mut previous = "";
    let mut all = Vec::new();
    for field in fields {
        let follows_option =
            field.position() > Some(0) && previous.starts_with('-') && !previous.contains('=');
        let label = field.entry_name().or(follows_option.then_some(previous));
        let whole = match field.keys()[..] {
            [.., "login", "password"] => detect::in_password(field.text),
            _ => label.and_then(|label| detect::in_value(label, field.text)),
        };
        all.push(match whole {
            _ if !field.takes_secrets() => Vec::new(),
            Some(whole) => vec![whole],
            None if field.is_json() => detect::in_text(field.text, Syntax::Json),
            None => detect::in_text(field.text, Syntax::Unknown),
        });
        previous = field.text;
    }
    all
}

/// A part of a field that a reference replaces.
struct Piece<'a> {
    range: Range<usize>,
    name: &'a str,
    value: String,
}

/// The secrets of a document.
struct Secrets {
    /// The values whose ends are known, however short they are.
    values: BTreeSet<String>,
    certain: Finder,
    guessed: Finder,
}

impl Secrets {
    fn of(fields: &[Field<'_>], guesses: &[Vec<Guess>], declared: Vec<String>) -> Secrets {
        let shown = fields
            .iter()
            .filter(|field| field.is_program() || !field.takes_secrets() && !field.is_prose());
        let public = Vec::from_iter(shown.map(|field| field.text.as_str())).join("\n");
        let (mut values, mut open) = (BTreeSet::from_iter(declared), Vec::new());
        for (field, guesses) in fields.iter().zip(guesses) {
            let kept = kept_in(field, guesses);
            let mut unbounded = Vec::new();
            for guess in guesses {
                let literals = without(&guess.range(), &kept);
                let mut literals = literals.into_iter().map(|range| value_of(field, range));
                if guess.is_bounded || guess.likely.end == guess.end {
                    values.extend(literals);
                } else {
                    unbounded.extend(literals.next().map(|first| (guess, first)));
                }
            }
            open.push(unbounded);
        }
        let mut secrets = Secrets {
            values,
            certain: Finder::new(),
            guessed: Finder::new(),
        };
        for value in &secrets.values {
            secrets.certain.add(Clue::of_value(value, &public));
        }
        for ((field, guesses), unbounded) in fields.iter().zip(guesses).zip(open) {
            let certain = secrets.certain_in(field.text, guesses);
            for (guess, first) in unbounded {
                if guess.range_beside(field.text, &certain) == guess.range() {
                    secrets.guessed.add(Clue::of_guess(guess, &first, &public));
                }
            }
        }
        let clues = secrets.certain.clues().union(secrets.guessed.clues());
        masking::known().add(clues.cloned());
        secrets
    }

    /// The ranges of the values whose ends are known. After a label, even one that is too ordinary to search for counts.
    fn certain_in(&self, text: &str, guesses: &[Guess]) -> Vec<Range<usize>> {
        let labelled = guesses.iter().map(|guess| guess.likely.clone());
        let labelled = labelled.filter(|range| self.values.contains(&text[range.clone()]));
        merged(labelled.chain(self.certain.find(text, Extent::Whole)))
    }

    fn repeated_in(&self, text: &str) -> Vec<Range<usize>> {
        let finders = [&self.certain, &self.guessed];
        merged(
            finders
                .map(|finder| finder.find(text, Extent::Whole))
                .concat(),
        )
    }

    fn pieces_of<'g>(&self, field: &Field<'_>, guesses: &'g [Guess]) -> Vec<Piece<'g>> {
        if !field.takes_secrets() || field.is_program() && guesses.is_empty() {
            return Vec::new();
        }
        let text = field.text.as_str();
        let certain = self.certain_in(text, guesses);
        let (mut hidden, mut named) = (certain.clone(), Vec::new());
        for guess in guesses {
            hidden.push(guess.range_beside(text, &certain));
            let likely = &guess.likely;
            let is_longer =
                |known: &Range<usize>| known.start <= likely.start && known.end > likely.end;
            if !likely.is_empty() && !certain.iter().any(is_longer) {
                named.push((likely.clone(), guess.name.as_str()));
            }
        }
        hidden.extend(self.guessed.find(text, Extent::Whole));

        let mut kept = kept_in(field, guesses);
        kept.extend(named.iter().map(|(range, _)| range.clone()));
        let kept = merged(kept);
        let others = merged(hidden);
        let others = others.iter().flat_map(|range| without(range, &kept));
        let others = others.filter(|range| !text[range.clone()].trim().is_empty());
        named.extend(others.map(|range| (range, UNLABELLED)));
        let pieces = named.into_iter().map(|(range, name)| Piece {
            value: value_of(field, range.clone()),
            range,
            name,
        });
        pieces.collect()
    }
}

/// The sorted parts of a field that depbench must still see when it checks the text and fills it in.
fn kept_in(field: &Field<'_>, guesses: &[Guess]) -> Vec<Range<usize>> {
    let text = field.text.as_str();
    let mut kept = Vec::from_iter(references(text).map(|(range, _)| range));
    if field.filling() != Filling::Never {
        // `{address}` gets brackets if it is an IPv6 address before a colon.
        let with_colon = |range: Range<usize>| {
            range.start..range.end + usize::from(text[range.end..].starts_with(':'))
        };
        kept.extend(placeholders(text).into_iter().map(with_colon));
    }
    // This line makes a file executable, and a declared secret may be a script that has it too.
    let first = text.lines().next().filter(|line| line.starts_with("#!"));
    let first = first.map(|line| 0..line.len());
    kept.extend(first.filter(|line| guesses.iter().all(|guess| guess.start >= line.end)));
    let breaks = text.match_indices(['\r', '\n']).map(|(at, _)| at..at + 1);
    // A private key is one secret with all its lines.
    let is_inside = |at: usize| guesses.iter().any(|guess| guess.likely.contains(&at));
    kept.extend(breaks.filter(|range| !is_inside(range.start)));
    merged(kept)
}

/// The parts of a range that lie outside the sorted and separate ranges `kept`.
fn without(range: &Range<usize>, kept: &[Range<usize>]) -> Vec<Range<usize>> {
    let first = kept.partition_point(|kept| kept.end <= range.start);
    let (mut parts, mut start) = (Vec::new(), range.start);
    for kept in kept[first..]
        .iter()
        .take_while(|kept| kept.start < range.end)
    {
        parts.push(start..kept.start);
        start = kept.end;
    }
    parts.push(start..range.end);
    parts.retain(|part| !part.is_empty());
    parts
}

/// What must be filled in for a part of a field that has no placeholder.
fn value_of(field: &Field<'_>, range: Range<usize>) -> String {
    let text = &field.text[range];
    if field.filling() != Filling::BeforeSecrets {
        return text.to_owned();
    }
    // The part may begin between the `$` and the brace of a shell's variable.
    let Ok(value) = vocab::placeholders::fill(text, |found| {
        Ok::<_, Infallible>(format!("{{{}}}", found.name))
    });
    value
}

fn unique(name: &str, taken: &mut BTreeSet<String>) -> String {
    let numbered = (2..).map(|number| format!("{name}_{number}"));
    let mut names = [name.to_owned()].into_iter().chain(numbered);
    names
        .find(|name| taken.insert(name.clone()))
        .expect("there are more numbers than secrets")
}

/// Replaces all secrets in settings by the same mask, so that settings are equal whatever their secrets are and wherever
/// those come from.
pub fn redact_json(settings: &mut Value) {
    let hide_references = |settings: &mut Value| {
        for field in json_fields(settings, FieldPath::root()) {
            *field.text = without_references(field.text);
        }
    };
    // Stored settings have masks instead of references, and must come out the same.
    hide_references(settings);
    let fields = json_fields(settings, FieldPath::root());
    extract(fields, BTreeSet::new(), Vec::new());
    hide_references(settings);
}

/// Redacts a command line or another string, which may also hold references.
pub fn redact(text: &str) -> String {
    mask(&without_references(text))
}

fn without_references(text: &str) -> String {
    masked(text, merged(references(text).map(|(range, _)| range)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::secrets::{Secret, SecretValues};

    fn extracted(settings: &mut Value, declared: &[&str]) -> BTreeMap<String, String> {
        let declared = declared.iter().map(ToString::to_string).collect();
        let fields = json_fields(settings, FieldPath::root());
        extract(fields, ["requirepass".to_owned()].into(), declared)
    }

    #[test]
    fn a_word_that_the_results_show_anyway_is_replaced_only_where_it_is_a_password() {
        let target = |plain: &str, other: &str| {
            json!({"target": {
                "driver": "postgres",
                "env": {"PGPASSWORD": plain, "PGUSER": "postgres"},
                "start": ["postgres", "--requirepass", other],
                "stop": ["cli", "-a", other, "my-swordfish"],
            }})
        };
        let mut settings = target("postgres", "swordfish");
        extracted(&mut settings, &[]);
        assert_eq!(
            settings,
            target("{secret:pgpassword}", "{secret:requirepass_2}")
        );
    }

    #[test]
    fn only_a_guess_hides_the_rest_of_its_line() {
        for (line, expected) in [
            ("db --token k7;Rt92 -v", "db --token {secret:password} -v"),
            ("db -pk7%3BRt92 -v", "db -p{secret:hidden} -v"),
            ("db -a from;env -v", "db -a {secret:hidden} -v"),
            ("#!/bin/sh\ndb", "#!/bin/sh\ndb"),
            ("db --token {secret:a} -v", "db --token {secret:a} -v"),
            ("db --token k7;Rt92;x -v", "db --token {secret:hidden}"),
            (
                "db --token a;b -h {address}:{port} -v\nexit",
                "db --token {secret:token}{secret:hidden}{address}:{port}{secret:hidden_2}\nexit",
            ),
        ] {
            let mut settings = json!({"target": {
                "note": "It needs k7;Rt92.",
                "start": ["sh", "-c", line],
                "login": {"password": "k7;Rt92"},
            }});
            extracted(&mut settings, &["#!/bin/sh\nfrom;env"]);
            assert_eq!(settings["target"]["start"][2], expected);
            assert_eq!(settings["target"]["note"], "It needs ***.");
        }
    }

    #[test]
    fn the_password_of_a_login_is_a_secret_whatever_it_looks_like() {
        for password in ["true", "a{name}", "Basic x ", "{secret:password}"] {
            let mut settings = json!({"target": {"login": {"password": password}}});
            extracted(&mut settings, &[]);
            assert_eq!(settings["target"]["login"]["password"], "{secret:password}");
        }
    }

    #[test]
    fn settings_are_equal_whatever_was_hidden_when_they_were_stored() {
        for line in ["k7;Rt92", "***;Rt92", "{secret:a}{secret:hidden}", "***"] {
            let file = |line| json!({"target": {"files": {"conf": format!("requirepass {line}\nport 1")}}});
            let mut settings = file(line);
            redact_json(&mut settings);
            assert_eq!(settings, file("***"));
        }
    }

    proptest! {
        #[test]
        fn filling_in_restores_every_text(
            argv in prop::collection::vec(r#"(--token|password|-u|Bearer |x://|abc-123|\{name\}|\{\{name\}\}|\{secret:|[ =:@"'ä$\\{}\n1;|]){0,12}"#, 1..5),
        ) {
            let for_member = |text: &str| {
                let Ok(text) = vocab::placeholders::fill(text, |_| Ok::<_, Infallible>("s1".to_owned()));
                text
            };
            let mut settings = json!({"target": {"start": argv}});
            let found = extracted(&mut settings, &[]);
            let values = SecretValues::from_iter(found.into_iter().map(|(name, value)| (name, Secret::Inline(value))));
            let fields = json_fields(&mut settings, FieldPath::root());
            prop_assert_eq!(
                Vec::from_iter(fields.iter().map(|field| values.fill(&for_member(field.text)))),
                Vec::from_iter(argv.iter().map(|text| for_member(text)))
            );
        }
    }
}
