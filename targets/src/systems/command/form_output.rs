//! The secrets that `form` passes on by printing them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Question;

/// A part of what `form` prints. By default it is the whole output, without the whitespace around it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct FormOutput {
    /// A JSON pointer that selects the part, such as `/root_token`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub json: Option<String>,
    /// A regular expression whose first group, or else whose whole match, is the part.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matches: Option<String>,
}

impl FormOutput {
    /// Extracts the secret from the output, or returns `None` if it is missing or empty.
    pub fn select(&self, printed: &str) -> Option<String> {
        let question = self.question();
        let answer = question.answer(printed).ok()?;
        let part = question.capture(&answer)?;
        (!part.is_empty()).then(|| part.to_owned())
    }

    /// A question that selects in the same way.
    pub(super) fn question(&self) -> Question {
        Question {
            text: Some(String::new()),
            json: self.json.clone(),
            matches: self.matches.clone(),
            ..Question::default()
        }
    }
}
