use serde::de::value::BorrowedStrDeserializer;
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error as _, MapAccess, SeqAccess, Unexpected,
    VariantAccess, Visitor,
};
use serde::forward_to_deserialize_any;

use super::error::{ReadError, ReadErrorKind, ValidNames};
use crate::document::{MapEntry, Meaning, Scalar, WholeNumber, YamlNode, YamlValue};

/// A serde deserializer for one YAML node.
#[derive(Clone, Copy)]
pub(super) struct NodeReader<'de>(pub(super) &'de YamlNode);

/// Whole numbers are read in every way in which YAML and people write them.
macro_rules! whole_numbers {
    ($($deserialize:ident)*) => {
        $(fn $deserialize<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
            self.whole(visitor)
        })*
    };
}

impl<'de> NodeReader<'de> {
    fn whole<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.0.whole_number() {
            WholeNumber::Is(number) => match (u64::try_from(number), i64::try_from(number)) {
                (Ok(natural), _) => visitor.visit_u64(natural),
                (_, Ok(integer)) => visitor.visit_i64(integer),
                _ => self.deserialize_any(visitor),
            },
            WholeNumber::Either(octal, decimal) => Err(ReadError::custom(format!(
                "with a leading 0, some programs read this as {octal} and others as {decimal}; write the number that you mean"
            ))),
            WholeNumber::No => self.deserialize_any(visitor),
        }
    }
}

impl<'de> Deserializer<'de> for NodeReader<'de> {
    type Error = ReadError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match &self.0.value {
            YamlValue::Scalar(scalar) => match scalar.meaning() {
                Meaning::Nothing => visitor.visit_unit(),
                Meaning::Truth(truth) => visitor.visit_bool(truth),
                Meaning::Natural(natural) => visitor.visit_u64(natural),
                Meaning::Integer(integer) => visitor.visit_i64(integer),
                Meaning::Number(number) => visitor.visit_f64(number),
                Meaning::Text(text) => visitor.visit_borrowed_str(text),
            },
            YamlValue::List(elements) => visitor.visit_seq(Children::new(elements)),
            YamlValue::Map(entries) => visitor.visit_map(Children::new(entries)),
            YamlValue::Foreign(_) | YamlValue::Pruned => Err(ReadError::new(ReadErrorKind::Pruned)),
        }
    }

    whole_numbers! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.0.as_scalar().and_then(Scalar::truth) {
            Some(truth) => visitor.visit_bool(truth),
            None => self.deserialize_any(visitor),
        }
    }

    /// Accepts any scalar as a string, even if it could be a number or a Boolean.
    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.0.text() {
            Some(text) if !self.0.is_null() => visitor.visit_borrowed_str(text),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match &self.0.value {
            _ if self.0.is_null() => visitor.visit_none(),
            YamlValue::Foreign(_) | YamlValue::Pruned => Err(ReadError::new(ReadErrorKind::Pruned)),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        visitor.visit_newtype_struct(self)
    }

    /// Rejects a list in place of a struct.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: ValidNames,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        match &self.0.value {
            YamlValue::List(_) => Err(ReadError::invalid_type(Unexpected::Seq, &visitor)),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: ValidNames,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        let no_choice = |found: String| {
            Err(ReadError::new(ReadErrorKind::NoChoice {
                found,
                expected: variants,
            }))
        };
        match &self.0.value {
            _ if self.0.is_null() => no_choice("nothing".to_owned()),
            YamlValue::Scalar(scalar) => visitor.visit_enum(EnumReader::Bare(&scalar.text)),
            YamlValue::Map(entries) => match entries.as_slice() {
                // If the variant's content was pruned, the whole enum is invalid.
                [entry] if entry.node.is_pruned() => Err(ReadError::new(ReadErrorKind::Pruned)),
                [entry] => visitor.visit_enum(EnumReader::Settings(entry)),
                [] => no_choice("an empty map".to_owned()),
                // The error points to the second key, which is the surplus one.
                [_, second, ..] if variants.contains(&second.key.text.as_str()) => {
                    no_choice("more than one of them".to_owned()).map_err(|error| error.at_key(1))
                }
                [_, second, ..] => {
                    Err(ReadError::unknown_variant(&second.key.text, variants).at_key(1))
                }
            },
            YamlValue::List(_) => no_choice("a list".to_owned()),
            YamlValue::Foreign(_) | YamlValue::Pruned => Err(ReadError::new(ReadErrorKind::Pruned)),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        visitor.visit_unit()
    }

    forward_to_deserialize_any! {
        i128 u128 f32 f64 char bytes byte_buf
        unit unit_struct seq tuple tuple_struct map
    }
}

/// An iterator over the children of a list or map that skips pruned nodes.
struct Children<'de, T> {
    children: std::iter::Enumerate<std::slice::Iter<'de, T>>,
    current: Option<(usize, &'de T)>,
}

impl<'de, T> Children<'de, T> {
    fn new(children: &'de [T]) -> Self {
        Children {
            children: children.iter().enumerate(),
            current: None,
        }
    }
}

impl<'de> SeqAccess<'de> for Children<'de, YamlNode> {
    type Error = ReadError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, ReadError> {
        let Some((index, node)) = self.children.find(|(_, node)| !node.is_pruned()) else {
            return Ok(None);
        };
        seed.deserialize(NodeReader(node))
            .map(Some)
            .map_err(|error| error.inside(index))
    }
}

impl<'de> MapAccess<'de> for Children<'de, MapEntry> {
    type Error = ReadError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, ReadError> {
        self.current = self.children.find(|(_, entry)| !entry.node.is_pruned());
        let Some((index, entry)) = self.current else {
            return Ok(None);
        };
        let key = BorrowedStrDeserializer::new(&entry.key.text);
        seed.deserialize(key)
            .map(Some)
            .map_err(|error: ReadError| error.at_key(index))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, ReadError> {
        let (index, entry) = self
            .current
            .expect("serde asks for a value only after its key");
        seed.deserialize(NodeReader(&entry.node))
            .map_err(|error| error.inside(index))
    }
}

/// An enum variant, written as a bare name or as a map from the name to its settings.
enum EnumReader<'de> {
    Bare(&'de str),
    Settings(&'de MapEntry),
}

impl<'de> EnumAccess<'de> for EnumReader<'de> {
    type Error = ReadError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), ReadError> {
        let name = match &self {
            EnumReader::Bare(name) => name,
            EnumReader::Settings(entry) => entry.key.text.as_str(),
        };
        let variant = seed.deserialize(BorrowedStrDeserializer::<ReadError>::new(name));
        match self {
            EnumReader::Bare(_) => variant.map(|variant| (variant, self)),
            EnumReader::Settings(_) => variant
                .map(|variant| (variant, self))
                .map_err(|error| error.at_key(0)),
        }
    }
}

impl<'de> EnumReader<'de> {
    fn settings(self) -> Result<NodeReader<'de>, ReadError> {
        match self {
            EnumReader::Bare(name) => {
                Err(ReadError::new(ReadErrorKind::BareChoice(name.to_owned())))
            }
            EnumReader::Settings(entry) => Ok(NodeReader(&entry.node)),
        }
    }
}

impl<'de> VariantAccess<'de> for EnumReader<'de> {
    type Error = ReadError;

    fn unit_variant(self) -> Result<(), ReadError> {
        match self {
            EnumReader::Bare(_) => Ok(()),
            EnumReader::Settings(entry) => Err(ReadError::new(ReadErrorKind::ChoiceWithSettings(
                entry.key.text.clone(),
            ))),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, ReadError> {
        seed.deserialize(self.settings()?)
            .map_err(|error| error.inside(0))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, ReadError> {
        self.settings()?
            .deserialize_any(visitor)
            .map_err(|error| error.inside(0))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: ValidNames,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        self.settings()?
            .deserialize_struct("", fields, visitor)
            .map_err(|error| error.inside(0))
    }
}
