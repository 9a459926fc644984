//! A YAML file as a tree in which every key and value has its position.

mod build;
mod map;
mod number;
mod parse;
mod size;
mod source;
mod spaces;
mod text;
mod tree;

pub(crate) use number::WholeNumber;
pub(crate) use parse::{MACHINES_APART, SMALLER_INVENTORY, parse, parse_inventory};
pub(crate) use size::Size;
pub use source::{Source, SourceSpan};
pub(crate) use spaces::false_space;
pub(crate) use text::decode;
pub(crate) use tree::{MapEntry, MapKey, Meaning, Quoting, Scalar, YamlNode, YamlValue};
