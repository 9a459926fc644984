//! Systems that need no code: `command` targets whose description is part of the program.

use std::sync::OnceLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CommandTarget;

pub(super) static VALKEY: Shipped = Shipped::new(include_str!("shipped/valkey.yaml"));
pub(super) static NATS: Shipped = Shipped::new(include_str!("shipped/nats.yaml"));
pub(super) static GALERA: Shipped = Shipped::new(include_str!("shipped/galera.yaml"));

/// It has no settings: `depbench init --target NAME` writes out its description, to be changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NoSettings {}

/// The description of a system.
#[derive(Debug)]
pub struct Shipped {
    /// In YAML, with its comments.
    pub text: &'static str,
    parsed: OnceLock<CommandTarget>,
}

impl Shipped {
    const fn new(text: &'static str) -> Shipped {
        Shipped {
            text,
            parsed: OnceLock::new(),
        }
    }

    /// One line for `depbench list`.
    pub fn about(&self) -> &'static str {
        self.text
            .lines()
            .next()
            .unwrap_or_default()
            .trim_start_matches("# ")
    }

    pub(super) fn target(&self) -> &CommandTarget {
        self.parsed.get_or_init(|| {
            // By way of JSON, so that the YAML parser is not compiled for each of our types.
            let plain = serde_yaml::from_str(self.text).expect("the tests read every description");
            serde_json::from_value(plain).expect("the tests read every description")
        })
    }
}
