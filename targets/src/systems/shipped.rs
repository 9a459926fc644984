//! Systems that need no code: `command` targets whose description is part of the program.

use std::sync::OnceLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CommandTarget;

/// The settings of a described system, which choose among a few variants of its description.
pub(super) trait Variant: PartialEq + Sized + 'static {
    /// Every value that the settings can have.
    const ALL: &[Self];

    /// Changes the description, which is written for the default settings.
    fn apply(&self, description: &mut CommandTarget);
}

/// This target has no settings. To change it, edit the description that `depbench init --target NAME` writes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NoSettings {}

impl Variant for NoSettings {
    const ALL: &[Self] = &[NoSettings {}];

    fn apply(&self, _: &mut CommandTarget) {}
}

/// The description of a system.
#[derive(Debug)]
pub struct Shipped {
    /// The description in YAML, with its comments.
    pub text: &'static str,
    variants: OnceLock<Vec<CommandTarget>>,
}

impl Shipped {
    pub(super) const fn new(text: &'static str) -> Shipped {
        Shipped {
            text,
            variants: OnceLock::new(),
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

    pub(super) fn target<V: Variant>(&self, settings: &V) -> &CommandTarget {
        let variants = self
            .variants
            .get_or_init(|| V::ALL.iter().map(|variant| self.read(variant)).collect());
        let index = V::ALL.iter().position(|variant| variant == settings);
        &variants[index.expect("all values are listed")]
    }

    fn read(&self, settings: &impl Variant) -> CommandTarget {
        // Convert through JSON, so that the YAML parser is not compiled for each of our types.
        let plain = serde_yaml::from_str(self.text).expect("the tests read every description");
        let mut description =
            serde_json::from_value(plain).expect("the tests read every description");
        settings.apply(&mut description);
        description
    }
}
