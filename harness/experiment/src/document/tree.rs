use super::{SourceSpan, WholeNumber};

/// A value and its position.
#[derive(Debug, Clone)]
pub(crate) struct YamlNode {
    pub(crate) span: SourceSpan,
    pub(crate) value: YamlValue,
}

#[derive(Debug, Clone)]
pub(crate) enum YamlValue {
    Scalar(Scalar),
    List(Vec<YamlNode>),
    Map(Vec<MapEntry>),
    /// A value with a custom tag, such as `!vault`, which only another program understands.
    Foreign(String),
    /// An invalid value that was reported. Readers treat it as absent.
    Pruned,
}

#[derive(Debug, Clone)]
pub(crate) struct MapEntry {
    pub(crate) key: MapKey,
    pub(crate) node: YamlNode,
}

#[derive(Debug, Clone)]
pub(crate) struct MapKey {
    pub(crate) span: SourceSpan,
    pub(crate) text: String,
}

#[derive(Debug, Clone)]
pub(crate) struct Scalar {
    pub(crate) text: String,
    pub(crate) style: Quoting,
}

/// Whether a scalar is quoted, which makes it a string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quoting {
    Plain,
    Quoted,
}

/// The value of a scalar under YAML's core schema.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Meaning<'a> {
    Nothing,
    Truth(bool),
    Natural(u64),
    Integer(i64),
    Number(f64),
    Text(&'a str),
}

impl MapEntry {
    /// Creates an entry whose key has the span of its value.
    pub(crate) fn new(key: impl Into<String>, node: YamlNode) -> MapEntry {
        let (span, text) = (node.span, key.into());
        let key = MapKey { span, text };
        MapEntry { key, node }
    }
}

impl YamlNode {
    pub(crate) fn scalar(span: SourceSpan, scalar: Scalar) -> YamlNode {
        let value = YamlValue::Scalar(scalar);
        YamlNode { span, value }
    }

    pub(crate) fn list(span: SourceSpan, elements: Vec<YamlNode>) -> YamlNode {
        let value = YamlValue::List(elements);
        YamlNode { span, value }
    }

    pub(crate) fn map(span: SourceSpan, entries: Vec<MapEntry>) -> YamlNode {
        let value = YamlValue::Map(entries);
        YamlNode { span, value }
    }

    /// Converts generated content, all of which is attributed to `span`.
    pub(crate) fn from_json(span: SourceSpan, json: &serde_json::Value) -> YamlNode {
        use serde_json::Value;
        let convert = |json| YamlNode::from_json(span, json);
        match json {
            Value::Array(elements) => YamlNode::list(span, elements.iter().map(convert).collect()),
            Value::Object(fields) => YamlNode::map(
                span,
                fields
                    .iter()
                    .map(|(key, value)| MapEntry::new(key, convert(value)))
                    .collect(),
            ),
            Value::String(text) => YamlNode::scalar(span, Scalar::quoted(text)),
            other => YamlNode::scalar(span, Scalar::plain(other.to_string())),
        }
    }

    /// Sets `key`, if this is a map.
    pub(crate) fn insert(&mut self, key: &str, node: YamlNode) {
        if let Some(known) = self.get_mut(key) {
            *known = node;
        } else if let YamlValue::Map(entries) = &mut self.value {
            entries.push(MapEntry::new(key, node));
        }
    }

    /// Returns the value of `key`, which is first set to `default` if this map lacks it.
    pub(crate) fn get_or_insert(
        &mut self,
        key: &str,
        default: &serde_json::Value,
    ) -> Option<&mut YamlNode> {
        if self.get(key).is_none() {
            self.insert(key, YamlNode::from_json(self.first_key(), default));
        }
        self.get_mut(key)
    }

    /// Removes the entries with these keys, if this is a map.
    pub(crate) fn remove(&mut self, is_unwanted: impl Fn(&str) -> bool) {
        if let YamlValue::Map(entries) = &mut self.value {
            entries.retain(|entry| !is_unwanted(&entry.key.text));
        }
    }

    pub(crate) fn entries_mut(&mut self) -> &mut [MapEntry] {
        match &mut self.value {
            YamlValue::Map(entries) => entries,
            _ => &mut [],
        }
    }

    pub(crate) fn elements_mut(&mut self) -> &mut [YamlNode] {
        match &mut self.value {
            YamlValue::List(elements) => elements,
            _ => &mut [],
        }
    }

    /// The value of `key`, if this is a map that has it.
    pub(crate) fn get(&self, key: &str) -> Option<&YamlNode> {
        self.entry(key).map(|entry| &entry.node)
    }

    /// Returns a mutable reference to the value of `key`, if this is a map that has it.
    pub(crate) fn get_mut(&mut self, key: &str) -> Option<&mut YamlNode> {
        self.entry_mut(key).map(|entry| &mut entry.node)
    }

    pub(crate) fn entry_mut(&mut self, key: &str) -> Option<&mut MapEntry> {
        match &mut self.value {
            YamlValue::Map(entries) => entries.iter_mut().find(|entry| entry.key.text == key),
            _ => None,
        }
    }

    pub(crate) fn entry(&self, key: &str) -> Option<&MapEntry> {
        self.entries().iter().find(|entry| entry.key.text == key)
    }

    /// Returns the entries of a map, or an empty slice for any other value.
    pub(crate) fn entries(&self) -> &[MapEntry] {
        match &self.value {
            YamlValue::Map(entries) => entries,
            _ => &[],
        }
    }

    /// Returns the span of the first key, or of the whole node if it has no keys.
    pub(crate) fn first_key(&self) -> SourceSpan {
        let first = self.entries().first();
        first.map_or(self.span, |entry| entry.key.span)
    }

    /// Returns the elements of a list, or an empty slice for any other value.
    pub(crate) fn elements(&self) -> &[YamlNode] {
        match &self.value {
            YamlValue::List(elements) => elements,
            _ => &[],
        }
    }

    pub(crate) fn as_scalar(&self) -> Option<&Scalar> {
        match &self.value {
            YamlValue::Scalar(scalar) => Some(scalar),
            _ => None,
        }
    }

    /// The text of a scalar.
    pub(crate) fn text(&self) -> Option<&str> {
        self.as_scalar().map(|scalar| scalar.text.as_str())
    }

    /// Returns whether the value is empty or `null`.
    pub(crate) fn is_null(&self) -> bool {
        self.as_scalar()
            .is_some_and(|scalar| scalar.meaning() == Meaning::Nothing)
    }

    pub(crate) fn whole_number(&self) -> WholeNumber {
        self.as_scalar()
            .map_or(WholeNumber::No, Scalar::whole_number)
    }

    /// The child number `index`, of a map or of a list.
    pub(crate) fn child(&self, index: usize) -> Option<&YamlNode> {
        match &self.value {
            YamlValue::Map(entries) => entries.get(index).map(|entry| &entry.node),
            YamlValue::List(elements) => elements.get(index),
            YamlValue::Scalar(_) | YamlValue::Foreign(_) | YamlValue::Pruned => None,
        }
    }

    /// Returns the descendant at `path`, which is a sequence of child indices.
    pub(crate) fn descendant_mut(&mut self, path: &[usize]) -> Option<&mut YamlNode> {
        path.iter()
            .try_fold(self, |node, index| match &mut node.value {
                YamlValue::Map(entries) => entries.get_mut(*index).map(|entry| &mut entry.node),
                YamlValue::List(elements) => elements.get_mut(*index),
                YamlValue::Scalar(_) | YamlValue::Foreign(_) | YamlValue::Pruned => None,
            })
    }

    pub(crate) fn descendant(&self, path: &[usize]) -> Option<&YamlNode> {
        path.iter().try_fold(self, |node, index| node.child(*index))
    }

    /// Returns the tree with all positions converted by `to`.
    pub(crate) fn moved(self, to: &impl Fn(SourceSpan) -> SourceSpan) -> YamlNode {
        let entry = |MapEntry { key, node }: MapEntry| MapEntry {
            key: MapKey {
                span: to(key.span),
                ..key
            },
            node: node.moved(to),
        };
        let value = match self.value {
            YamlValue::List(elements) => {
                YamlValue::List(elements.into_iter().map(|node| node.moved(to)).collect())
            }
            YamlValue::Map(entries) => YamlValue::Map(entries.into_iter().map(entry).collect()),
            value => value,
        };
        YamlNode {
            span: to(self.span),
            value,
        }
    }

    pub(crate) fn is_pruned(&self) -> bool {
        matches!(self.value, YamlValue::Pruned)
    }
}

impl Scalar {
    /// Creates an unquoted scalar, which may be a number.
    pub(crate) fn plain(text: impl Into<String>) -> Scalar {
        let (text, style) = (text.into(), Quoting::Plain);
        Scalar { text, style }
    }

    /// Creates a quoted scalar.
    pub(crate) fn quoted(text: impl Into<String>) -> Scalar {
        let (text, style) = (text.into(), Quoting::Quoted);
        Scalar { text, style }
    }

    pub(crate) fn meaning(&self) -> Meaning<'_> {
        let text = self.text.as_str();
        if self.style == Quoting::Quoted {
            return Meaning::Text(text);
        }
        match text {
            "" | "~" | "null" | "Null" | "NULL" => return Meaning::Nothing,
            "true" | "True" | "TRUE" => return Meaning::Truth(true),
            "false" | "False" | "FALSE" => return Meaning::Truth(false),
            _ => {}
        }
        if !text.starts_with(|c: char| c.is_ascii_digit() || matches!(c, '-' | '+' | '.')) {
            return Meaning::Text(text);
        }
        if let Ok(natural) = text.parse() {
            Meaning::Natural(natural)
        } else if let Ok(integer) = text.parse() {
            Meaning::Integer(integer)
        } else if let Ok(number) = text.parse::<f64>()
            && number.is_finite()
        {
            Meaning::Number(number)
        } else {
            Meaning::Text(text)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_scalars_follow_the_core_schema() {
        for (text, meaning) in [
            ("64", Meaning::Natural(64)),
            ("-1", Meaning::Integer(-1)),
            ("0.5", Meaning::Number(0.5)),
            ("5%", Meaning::Text("5%")),
            ("infinity", Meaning::Text("infinity")),
            ("~", Meaning::Nothing),
            ("yes", Meaning::Text("yes")),
        ] {
            assert_eq!(Scalar::plain(text).meaning(), meaning);
        }
        assert_eq!(Scalar::quoted("64").meaning(), Meaning::Text("64"));
    }
}
