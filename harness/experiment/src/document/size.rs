use std::iter::Sum;
use std::ops::{Add, AddAssign};

use super::{YamlNode, YamlValue};

/// The size of a document or of a part of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Size {
    /// The number of keys, scalars, lists and maps.
    pub(crate) values: usize,
    /// The total length of the keys and scalars.
    pub(crate) bytes: usize,
}

impl Size {
    /// The size of one key or scalar.
    pub(crate) fn of_text(text: &str) -> Size {
        Size {
            values: 1,
            bytes: text.len(),
        }
    }

    /// The total size of this many copies.
    pub(crate) fn times(self, copies: usize) -> Size {
        Size {
            values: self.values.saturating_mul(copies),
            bytes: self.bytes.saturating_mul(copies),
        }
    }

    /// Describes the part of `limit` that is exceeded, such as `20000 values`.
    pub(crate) fn beyond(self, limit: Size) -> Option<String> {
        if self.values > limit.values {
            Some(format!("{} values", limit.values))
        } else if self.bytes > limit.bytes {
            Some(format!("{} MiB of text", limit.bytes >> 20))
        } else {
            None
        }
    }
}

impl Add for Size {
    type Output = Size;

    fn add(self, other: Size) -> Size {
        Size {
            values: self.values.saturating_add(other.values),
            bytes: self.bytes.saturating_add(other.bytes),
        }
    }
}

impl AddAssign for Size {
    fn add_assign(&mut self, other: Size) {
        *self = *self + other;
    }
}

impl Sum for Size {
    fn sum<I: Iterator<Item = Size>>(sizes: I) -> Size {
        sizes.fold(Size::default(), Add::add)
    }
}

impl YamlNode {
    /// Returns the size of the node and all its descendants.
    pub(crate) fn size(&self) -> Size {
        let own = match &self.value {
            YamlValue::Foreign(tag) => tag.as_str(),
            _ => self.text().unwrap_or_default(),
        };
        let entries = self.entries().iter();
        let entries = entries.map(|entry| Size::of_text(&entry.key.text) + entry.node.size());
        let elements = self.elements().iter().map(YamlNode::size);
        Size::of_text(own) + entries.chain(elements).sum()
    }
}
