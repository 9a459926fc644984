//! Decodes postcard's format with limits that postcard does not have.
//!
//! Without them, a few malformed kilobytes overflow the stack of a recursive type. A false length makes a map reserve
//! any amount of memory, and keeps the worker in a list of `()` for ever.

use std::cell::Cell;
use std::fmt;

use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

const MAX_DEPTH: usize = 128;
/// The allowance for elements that take no bytes. The length of the input bounds all others.
const EMPTY_ELEMENTS: usize = 1 << 16;

/// Decodes a value that fills `bytes` exactly.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    let budget = Budget {
        depth: MAX_DEPTH,
        elements: &Cell::new(bytes.len() + EMPTY_ELEMENTS),
        length: Length::OfType,
    };
    let mut format = postcard::Deserializer::from_bytes(bytes);
    let value = T::deserialize(Bounded(&mut format, budget)).ok()?;
    format.finalize().ok()?.is_empty().then_some(value)
}

/// What determines the number of a container's elements.
#[derive(Clone, Copy, PartialEq)]
enum Length {
    OfType,
    OfInput,
}

/// What the container that is being decoded may still use.
#[derive(Clone, Copy)]
struct Budget<'a> {
    depth: usize,
    /// All containers of a value share this count.
    elements: &'a Cell<usize>,
    length: Length,
}

impl Budget<'_> {
    fn enter<E: Error>(self, length: Length) -> Result<Self, E> {
        let depth = self.depth.checked_sub(1);
        let depth = depth.ok_or_else(|| E::custom("the value is nested too deeply"))?;
        Ok(Self {
            depth,
            length,
            ..self
        })
    }

    fn count<T, E: Error>(self, element: Option<T>) -> Result<Option<T>, E> {
        if element.is_some() && self.length == Length::OfInput {
            let left = self.elements.get().checked_sub(1);
            let left = left.ok_or_else(|| E::custom("the value has too many elements"))?;
            self.elements.set(left);
        }
        Ok(element)
    }
}

/// Wraps each object that serde passes between a format and a type, so that the budget reaches every nested value.
struct Bounded<'a, T>(T, Budget<'a>);

type Names = &'static [&'static str];

macro_rules! leaves {
    ($($method:ident($($name:ident: $type:ty)?))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($name: $type,)? visitor: V) -> Result<V::Value, Self::Error> {
            self.0.$method($($name,)? visitor)
        }
    )*};
}

macro_rules! containers {
    ($($method:ident($($name:ident: $type:ty),*) => $length:ident;)*) => {$(
        fn $method<V: Visitor<'de>>(self, $($name: $type,)* visitor: V) -> Result<V::Value, Self::Error> {
            self.0.$method($($name,)* Bounded(visitor, self.1.enter(Length::$length)?))
        }
    )*};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Bounded<'_, D> {
    type Error = D::Error;

    leaves! {
        deserialize_bool() deserialize_char() deserialize_f32() deserialize_f64()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64() deserialize_i128()
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128()
        deserialize_str() deserialize_string() deserialize_bytes() deserialize_byte_buf()
        deserialize_unit() deserialize_unit_struct(name: &'static str)
        // Postcard refuses these three.
        deserialize_any() deserialize_ignored_any() deserialize_identifier()
    }

    containers! {
        deserialize_seq() => OfInput;
        deserialize_map() => OfInput;
        deserialize_option() => OfType;
        deserialize_tuple(length: usize) => OfType;
        deserialize_newtype_struct(name: &'static str) => OfType;
        deserialize_tuple_struct(name: &'static str, length: usize) => OfType;
        deserialize_struct(name: &'static str, fields: Names) => OfType;
        deserialize_enum(name: &'static str, variants: Names) => OfType;
    }

    fn is_human_readable(&self) -> bool {
        self.0.is_human_readable()
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Bounded<'_, V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(f)
    }

    fn visit_none<E: Error>(self) -> Result<V::Value, E> {
        self.0.visit_none()
    }

    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.0.visit_some(Bounded(inner, self.1))
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.0.visit_newtype_struct(Bounded(inner, self.1))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, elements: A) -> Result<V::Value, A::Error> {
        self.0.visit_seq(Bounded(elements, self.1))
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<V::Value, A::Error> {
        self.0.visit_map(Bounded(entries, self.1))
    }

    fn visit_enum<A: EnumAccess<'de>>(self, choice: A) -> Result<V::Value, A::Error> {
        self.0.visit_enum(Bounded(choice, self.1))
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Bounded<'_, S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<S::Value, D::Error> {
        self.0.deserialize(Bounded(from, self.1))
    }
}

// Lists and maps give no `size_hint`, so that memory is reserved only for elements that exist.
impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Bounded<'_, A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        self.1
            .count(self.0.next_element_seed(Bounded(seed, self.1))?)
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Bounded<'_, A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        self.1.count(self.0.next_key_seed(Bounded(seed, self.1))?)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.0.next_value_seed(Bounded(seed, self.1))
    }
}

impl<'a, 'de, A: EnumAccess<'de>> EnumAccess<'de> for Bounded<'a, A> {
    type Error = A::Error;
    type Variant = Bounded<'a, A::Variant>;

    fn variant_seed<S: DeserializeSeed<'de>>(
        self,
        seed: S,
    ) -> Result<(S::Value, Self::Variant), A::Error> {
        let (index, content) = self.0.variant_seed(seed)?;
        Ok((index, Bounded(content, self.1)))
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Bounded<'_, A> {
    type Error = A::Error;

    fn unit_variant(self) -> Result<(), A::Error> {
        self.0.unit_variant()
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.0.newtype_variant_seed(Bounded(seed, self.1))
    }

    fn tuple_variant<V: Visitor<'de>>(
        self,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, A::Error> {
        self.0.tuple_variant(length, Bounded(visitor, self.1))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: Names,
        visitor: V,
    ) -> Result<V::Value, A::Error> {
        self.0.struct_variant(fields, Bounded(visitor, self.1))
    }
}
