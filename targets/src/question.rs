use std::collections::BTreeMap;
use std::fmt;

use regex_lite::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A check on a member. One of `command`, `http` and `text` produces an answer, and the other fields define which answers mean
/// yes. A failing program or a missing page counts as no answer.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Question {
    /// A program and its arguments, which runs on the member's node. The answer is what it prints.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// The URL to fetch, such as `http://{address}:8222/healthz`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<String>,
    /// Headers to send with `http`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// The status code that a page must have to mean yes. Any other code then means no, instead of counting as no answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// A fixed answer, with placeholders. For example, `{text: "{index}", is: "1"}` is true for the first member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// A JSON pointer that selects a part of the answer, such as `/cluster/leader`. Without `is` or `matches`, the value `true`
    /// means yes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub json: Option<String>,
    /// The answer means yes if it equals this text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is: Option<String>,
    /// The answer means yes if it contains a match of this regular expression.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matches: Option<String>,
}

impl Question {
    /// Extracts the relevant part of a response, without surrounding whitespace.
    ///
    /// # Errors
    /// Fails if JSON is expected and the response is not valid JSON.
    pub fn answer(&self, said: &str) -> Result<String, String> {
        let Some(pointer) = &self.json else {
            return Ok(said.trim().to_owned());
        };
        let json: Value = serde_json::from_str(said.trim())
            .map_err(|error| format!("{self} did not return JSON: {error}"))?;
        Ok(match json.pointer(pointer) {
            // Many systems leave out what they do not know at the moment, such as a leader.
            None | Some(Value::Null) => String::new(),
            Some(Value::String(text)) => text.trim().to_owned(),
            Some(other) => other.to_string(),
        })
    }

    /// Returns the first capture group of `matches` in the answer, or the whole match if there is no group, or the
    /// whole answer if there is no pattern.
    pub(crate) fn capture<'a>(&self, answer: &'a str) -> Option<&'a str> {
        let text = match &self.matches {
            Some(pattern) => {
                let groups = Regex::new(pattern).ok()?.captures(answer)?;
                groups.get(1).or_else(|| groups.get(0))?.as_str()
            }
            None => answer,
        };
        Some(text.trim())
    }

    /// Parses an integer from the answer, or from the part that `matches` selects.
    pub fn number(&self, answer: &str) -> Option<u64> {
        // Pages of metrics print whole numbers as `7.0`.
        self.capture(answer)?.trim_end_matches(".0").parse().ok()
    }

    /// Returns whether an extracted answer means yes.
    pub fn is_yes(&self, answer: &str) -> bool {
        match (&self.is, &self.matches, &self.json) {
            (Some(text), ..) => answer == text,
            // An invalid pattern is rejected when the file is read.
            (None, Some(pattern), _) => {
                Regex::new(pattern).is_ok_and(|regex| regex.is_match(answer))
            }
            (None, None, Some(_)) => answer == "true",
            (None, None, None) => true,
        }
    }
}

/// Shows the source that is queried.
impl fmt::Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.http, &self.text) {
            (Some(url), _) => f.write_str(url),
            (None, Some(_)) => f.write_str("the text"),
            (None, None) => write!(f, "`{}`", self.command.join(" ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn question(json: &str) -> Question {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn selects_a_number() {
        let page = question(r#"{"http": "x", "matches": "raft_term (.+)"}"#);
        assert_eq!(page.number("index 9\nraft_term 70.0\n"), Some(70));
        assert_eq!(page.number("index 9"), None);
        let plain = question(r#"{"http": "x"}"#);
        assert_eq!(
            ["7", "", "7.5"].map(|said| plain.number(said)),
            [Some(7), None, None]
        );
    }

    #[test]
    fn answers_mean_yes_or_no() {
        for (asked, said, means) in [
            (r#"{"command": ["x"], "is": "ON"}"#, " ON\n", true),
            (r#"{"command": ["x"], "is": "ON"}"#, "ONLY", false),
            (
                r#"{"command": ["x"], "matches": "(?m)^role:master\\s*$"}"#,
                "# Replication\r\nrole:master\r\n",
                true,
            ),
            (
                r#"{"command": ["x"], "matches": "role:master"}"#,
                "role:slave",
                false,
            ),
            (r#"{"command": ["x"]}"#, "", true),
            (
                r#"{"http": "x", "json": "/a/0/leader", "is": "s1"}"#,
                r#"{"a": [{"leader": "s1"}]}"#,
                true,
            ),
            (
                r#"{"http": "x", "json": "/a/0/leader", "is": "s1"}"#,
                r#"{"a": []}"#,
                false,
            ),
            (
                r#"{"http": "x", "json": "/healthy"}"#,
                r#"{"healthy": true}"#,
                true,
            ),
            (
                r#"{"http": "x", "json": "/healthy"}"#,
                r#"{"healthy": "false"}"#,
                false,
            ),
            (
                r#"{"http": "x", "json": "/term", "is": "7"}"#,
                r#"{"term": 7}"#,
                true,
            ),
        ] {
            let asked = question(asked);
            let answer = asked.answer(said).unwrap();
            assert_eq!(asked.is_yes(&answer), means, "{asked:?} {said}");
        }
        let no_json = question(r#"{"http": "http://s1/", "json": "/a"}"#).answer("<html>");
        assert!(
            no_json
                .unwrap_err()
                .starts_with("http://s1/ did not return JSON: ")
        );
    }
}
