use granit_parser::{ErrorKind, Event, Options, Parser, ScalarStyle, ScanError, Span, Tag};

use super::build::{Builder, Collection, DocumentLimit, Fatal, MAX_DEPTH, fatal};
use super::map::OpenMap;
use super::{Quoting, Scalar, Size, Source, SourceSpan, YamlNode};
use crate::diagnostic::Diagnostic;

/// The hint for an inventory that is too large.
pub(crate) const SMALLER_INVENTORY: &str =
    "write the hosts of the groups `servers` and `clients` into a file of their own";

/// The hint for an experiment that is too large.
pub(crate) const MACHINES_APART: &str =
    "machines can be listed in a separate file: `cluster: {inventory: FILE}`";

const EXPERIMENT_LIMIT: DocumentLimit = DocumentLimit {
    size: Size {
        values: 20_000,
        bytes: 2 << 20,
    },
    hint: MACHINES_APART,
};

/// The limit for an inventory, which is enough for a cloud's listing of a few thousand machines.
const INVENTORY_LIMIT: DocumentLimit = DocumentLimit {
    size: Size {
        values: 4_000_000,
        bytes: 64 << 20,
    },
    hint: SMALLER_INVENTORY,
};

/// The handling of custom YAML tags.
#[derive(Clone, Copy, PartialEq)]
enum Tags {
    /// A custom tag is an error.
    Refused,
    /// A tagged value becomes [`YamlValue::Foreign`], because it may never be needed.
    Kept,
}

/// Parses one YAML document. For a duplicate key the first value is kept, so that the rest can still be validated.
///
/// # Errors
/// Returns all YAML errors. The meaning of the fields is not checked.
pub(crate) fn parse(source: &Source) -> (Option<YamlNode>, Vec<Diagnostic>) {
    parse_with(source, EXPERIMENT_LIMIT, Tags::Refused)
}

/// Parses an inventory, which is larger and may have tags that only Ansible knows.
pub(crate) fn parse_inventory(source: &Source) -> (Option<YamlNode>, Vec<Diagnostic>) {
    parse_with(source, INVENTORY_LIMIT, Tags::Kept)
}

fn parse_with(
    source: &Source,
    most: DocumentLimit,
    tags: Tags,
) -> (Option<YamlNode>, Vec<Diagnostic>) {
    let mut builder = Builder::new(most);
    match read(source.text(), tags, &mut builder) {
        Ok(()) => builder.into_parts(),
        Err(fatal) => {
            let (_, mut found) = builder.into_parts();
            found.push(*fatal);
            (None, found)
        }
    }
}

fn options() -> Options {
    granit_parser::options! {
        flow_nesting_limit: MAX_DEPTH,
        block_nesting_limit: MAX_DEPTH,
        emit_comments: false,
    }
}

fn read(text: &str, tags: Tags, builder: &mut Builder) -> Result<(), Fatal> {
    for event in Parser::new_from_str_with_options(text, options()) {
        let (event, span) = event.map_err(|error| Box::new(not_yaml(&error, text)))?;
        let span = span_of(&span);
        match event {
            Event::DocumentStart(..) if builder.is_done() => {
                return fatal(span, "a second document starts here, expected one per file");
            }
            Event::Scalar(scalar, style, anchor, tag) => {
                let foreign = foreign(tag.as_deref(), tags, span)?;
                let style = match (style, tag.as_deref().and_then(Tag::core_suffix)) {
                    (_, Some("str")) => Quoting::Quoted,
                    (ScalarStyle::Plain, _) | (_, Some(_)) => Quoting::Plain,
                    _ => Quoting::Quoted,
                };
                let text = scalar.into_owned();
                builder.scalar(span, Scalar { text, style }, foreign, anchor)?;
            }
            Event::SequenceStart(_, anchor, tag) => {
                let foreign = foreign(tag.as_deref(), tags, span)?;
                builder.open(span, foreign, anchor, Collection::List(Vec::new()))?;
            }
            Event::MappingStart(_, anchor, tag) => {
                let foreign = foreign(tag.as_deref(), tags, span)?;
                builder.open(span, foreign, anchor, Collection::Map(OpenMap::default()))?;
            }
            Event::SequenceEnd | Event::MappingEnd => builder.close(span)?,
            Event::Alias(anchor) => builder.alias(span, anchor)?,
            _ => {}
        }
    }
    Ok(())
}

fn span_of(span: &Span) -> SourceSpan {
    let bytes = span
        .byte_range()
        .expect("a parser over a string knows its byte offsets");
    SourceSpan {
        start: bytes.start,
        end: bytes.end,
    }
}

/// The tag, if YAML does not define it.
fn foreign(tag: Option<&Tag>, tags: Tags, span: SourceSpan) -> Result<Option<String>, Fatal> {
    match tag.filter(|tag| tag.is_custom()).map(Tag::original) {
        Some(tag) if tags == Tags::Refused => {
            fatal(span, format!("the tag `{tag}` has no meaning here"))
        }
        tag => Ok(tag),
    }
}

fn not_yaml(error: &ScanError, text: &str) -> Diagnostic {
    let at = error.marker().byte_offset().unwrap_or(text.len());
    let span = SourceSpan { start: at, end: at };
    let kind = error.kind().to_string();
    let why = match kind.split_once("did not find expected ") {
        Some((_, expected)) => format!("expected {expected}"),
        None => kind,
    };
    let problem = Diagnostic::new(span, format!("this is not YAML: {why}"));
    match error.kind() {
        _ if text.get(at..).is_some_and(|rest| rest.starts_with("```")) => {
            problem.help("remove the lines that begin with ```: they are Markdown")
        }
        ErrorKind::TabNotAllowed
        | ErrorKind::TabInIndentation
        | ErrorKind::TabInBlockIndentation => problem.help("indent with spaces"),
        ErrorKind::MappingValueNotAllowed | ErrorKind::InvalidColonPlacement => problem.help(
            "check the indentation and the brackets above; quote any string that contains a colon",
        ),
        ErrorKind::ExpectedBlockMappingKey => {
            problem.help("the keys of one map must start in the same column")
        }
        _ => problem,
    }
}

#[cfg(test)]
mod tests {
    use super::super::YamlValue;
    use super::*;

    fn messages(text: &str) -> Vec<String> {
        let source = Source::new("x.yaml", text);
        parse(&source)
            .1
            .into_iter()
            .map(|problem| problem.message)
            .collect()
    }

    #[test]
    fn spans_cover_the_text_of_a_value() {
        let text = "a: {b: 5%}\nc:\n  - x\n  - y z\nd: 1\n";
        let source = Source::new("x.yaml", text);
        let (root, found) = parse(&source);
        let root = root.unwrap();
        assert!(found.is_empty());
        let cut = |node: &YamlNode| &text[node.span.start..node.span.end];
        assert_eq!(cut(root.get("a").unwrap()), "{b: 5%}");
        assert_eq!(cut(root.get("a").unwrap().get("b").unwrap()), "5%");
        assert_eq!(cut(root.get("c").unwrap()), "- x\n  - y z");
        assert_eq!(cut(&root), text.trim_end());
    }

    #[test]
    fn duplicate_key_keeps_the_first_value() {
        let source = Source::new("x.yaml", "a: 1\na: {b: [2]}\nc: 3");
        let (root, found) = parse(&source);
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].message, "`a` is given twice");
        let root = root.unwrap();
        assert_eq!(root.get("a").unwrap().text(), Some("1"));
        assert_eq!(root.entries().len(), 2);
    }

    #[test]
    fn expands_aliases_within_limits() {
        let source = Source::new("x.yaml", "a: &x {b: 1}\nc: *x");
        let root = parse(&source).0.unwrap();
        assert_eq!(root.get("c").unwrap().get("b").unwrap().text(), Some("1"));

        assert_eq!(messages("a: &x [*x]"), ["an anchor cannot contain itself"]);
        let mut bomb = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n".to_owned();
        for level in 1..9 {
            let below = format!("*a{}, ", level - 1).repeat(10);
            bomb = format!("{bomb}a{level}: &a{level} [{below}]\n");
        }
        assert!(messages(&bomb)[0].starts_with("more than 20000 values"));
        let help = parse(&Source::new("x.yaml", bomb)).1.remove(0).help;
        assert!(help.unwrap().contains("`cluster: {inventory: FILE}`"));
        let mut deep = "a0: &a0 []\n".to_owned();
        for level in 1..100 {
            deep = format!("{deep}a{level}: &a{level} [*a{}]\n", level - 1);
        }
        assert!(messages(&deep)[0].starts_with("maps and lists are nested more than 64 levels"));
    }

    #[test]
    fn inventories_may_contain_custom_tags() {
        let text =
            "a: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3632\nb: !x [1, {c: 2}]\nd: !!str 3";
        let (root, found) = parse_inventory(&Source::new("x.yaml", text));
        let root = root.unwrap();
        assert!(found.is_empty());
        let is_foreign = |key: &str, tag: &str| match &root.get(key).unwrap().value {
            YamlValue::Foreign(found) => found == tag,
            _ => false,
        };
        assert!(is_foreign("a", "!vault") && is_foreign("b", "!x"));
        assert_eq!(root.get("d").unwrap().text(), Some("3"));
    }

    #[test]
    fn rejects_unsupported_yaml() {
        assert!(messages("a: [1\nb: 2")[0].starts_with("this is not YAML: "));
        assert_eq!(messages("a: !x 1"), ["the tag `!x` has no meaning here"]);
        assert_eq!(messages("a: !!int '1'\nb: !!str 2\nc: !!map {}"), [""; 0]);
        assert_eq!(messages("[a]: 1"), ["a key must be a single word"]);
        assert!(messages("a: 1\n---\nb: 1")[0].starts_with("a second document"));
        assert!(messages(&"[".repeat(10_000))[0].starts_with("this is not YAML"));
    }
}
