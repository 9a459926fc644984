//! Turns the secrets that a file spells out into entries of its section `secrets`.

use std::collections::BTreeMap;
use std::path::Path;

use clusters::compose::Project;
use clusters::secrets::{self, Field, Secret};
use vocab::problem::FieldPath;

use super::SecretSource;
use crate::document::{
    MapEntry, Meaning, Scalar, Source, SourceSpan, YamlNode, YamlValue, decode, parse,
};
use crate::load::{MAX_FILE_BYTES, is_compose_file, read_up_to};
use crate::paths::absolute;

/// The handling of secrets that are written literally in an experiment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum InlineSecrets {
    /// They are replaced by references.
    Extract,
    /// They stay, because the cells of a stored run must keep their names.
    Keep,
}

/// Makes the section `secrets` of the document in `file` complete, and valid in any directory. Returns the extracted values.
pub(crate) fn settle(
    root: &mut YamlNode,
    file: &str,
    inline: InlineSecrets,
) -> BTreeMap<String, String> {
    settle_files(root, file);
    let values = match inline {
        InlineSecrets::Extract => extract(root),
        InlineSecrets::Keep => BTreeMap::new(),
    };
    if values.is_empty() {
        return values;
    }
    let span = SourceSpan::default();
    let (original, path) = (of_file(file), Scalar::quoted(absolute(file, Path::new(""))));
    let added = values.iter().map(|(name, value)| {
        let origin = (original.get(name) == Some(value))
            .then(|| MapEntry::new("experiment", YamlNode::scalar(span, path.clone())));
        let source = MapEntry::new("inline", YamlNode::map(span, Vec::from_iter(origin)));
        MapEntry::new(name, YamlNode::map(span, vec![source]))
    });
    if root.get("secrets").is_none_or(YamlNode::is_null)
        && let YamlValue::Map(sections) = &mut root.value
    {
        sections.retain(|section| section.key.text != "secrets");
        sections.push(MapEntry::new("secrets", YamlNode::map(span, Vec::new())));
    }
    if let Some(YamlValue::Map(entries)) = root.get_mut("secrets").map(|all| &mut all.value) {
        entries.extend(added);
    }
    values
}

fn settle_files(root: &mut YamlNode, file: &str) {
    let folder = Path::new(file).parent().unwrap_or(Path::new(""));
    for field in sources(root) {
        if matches!(field.keys()[..], [_, "file"]) {
            *field.text = absolute(field.text, folder);
        }
    }
}

/// The fields of the section `secrets`.
fn sources(root: &mut YamlNode) -> Vec<Field<'_>> {
    let all = root.get_mut("secrets");
    all.map(|all| fields(all, FieldPath::root()))
        .unwrap_or_default()
}

/// The secrets that an experiment file or a Compose project spells out, as far as it can be read.
pub(super) fn of_original(file: &str) -> BTreeMap<String, String> {
    if !is_compose_file(Path::new(file)) {
        return of_file(file);
    }
    let project = Project::read(Path::new(file));
    project
        .map(|project| project.hidden.clone())
        .unwrap_or_default()
}

fn of_file(file: &str) -> BTreeMap<String, String> {
    let read = || {
        // A pipe cannot be read a second time.
        let path = Some(Path::new(file)).filter(|path| path.is_file())?;
        let text = decode(read_up_to(path, MAX_FILE_BYTES).ok()?).ok()?;
        let mut root = parse(&Source::new(file, text)).0?;
        settle_files(&mut root, file);
        Some(extract(&mut root))
    };
    read().unwrap_or_default()
}

fn extract(root: &mut YamlNode) -> BTreeMap<String, String> {
    // A declared secret may also be spelt out somewhere. One that cannot be read is reported when it is needed.
    let declared = sources(root).into_iter().filter_map(|field| {
        let source = match field.keys()[..] {
            [_, "env"] => SecretSource::Env(field.text.clone()),
            [_, "file"] if Path::new(field.text).is_file() => {
                SecretSource::File(field.text.clone())
            }
            _ => return None,
        };
        let (Secret::Inline(value) | Secret::External(value)) = source.read("").ok()?;
        Some(value)
    });
    let declared = declared.collect();
    let entries = root.get("secrets").map(YamlNode::entries);
    let names = entries.unwrap_or_default().iter();
    let taken = names.map(|entry| entry.key.text.clone()).collect();
    secrets::extract(fields(root, FieldPath::root()), taken, declared)
}

fn fields(node: &mut YamlNode, path: FieldPath) -> Vec<Field<'_>> {
    match &mut node.value {
        YamlValue::Scalar(scalar) => match scalar.meaning() {
            Meaning::Nothing => Vec::new(),
            _ => vec![Field {
                path,
                text: &mut scalar.text,
            }],
        },
        YamlValue::List(all) => (0..)
            .zip(all)
            .flat_map(|(index, element)| fields(element, path.index(index)))
            .collect(),
        YamlValue::Map(all) => all
            .iter_mut()
            .flat_map(|entry| fields(&mut entry.node, path.key(&entry.key.text)))
            .collect(),
        YamlValue::Foreign(_) | YamlValue::Pruned => Vec::new(),
    }
}
