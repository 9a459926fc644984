//! The field `http` of a target.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How a key is written and read over HTTP.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpSpec {
    /// The request that writes a value.
    pub(super) write: HttpRequest,
    /// The request that reads a value.
    pub(super) read: HttpRequest,
    /// Where the value is in the answer to a read. By default it is the whole body.
    #[serde(default)]
    pub(super) value: HttpValue,
    /// Rules for interpreting responses. The first matching rule applies. If none matches, the status code has its usual meaning.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) answers: Vec<HttpAnswerRule>,
}

/// A request. `{key}`, `{value}`, `{key_base64}` and `{value_base64}` are filled in, and escaped as their place requires.
/// It can have only one of `body`, `json` and `form`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct HttpRequest {
    /// The method, such as `PUT`.
    pub(super) method: String,
    /// The path with its query, such as `/v1/kv/{key}?raw`.
    pub(super) path: String,
    /// Additional headers, which may override `Host` and `Content-Type`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) headers: BTreeMap<String, String>,
    /// A body of the type `application/octet-stream`, in which nothing is escaped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) body: Option<String>,
    /// A body in JSON, written as one text. Placeholders stand inside its strings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) json: Option<String>,
    /// A body that is a form, such as `value={value}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) form: Option<String>,
}

/// The place and the encoding of the value in an answer.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct HttpValue {
    /// A JSON pointer to the string that holds the value, such as `/kvs/0/value`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) json: Option<String>,
    /// Whether the value is encoded in base64.
    pub(super) base64: bool,
    /// Whether a missing, null or empty value means that the key was not found. Otherwise it is an error.
    pub(super) optional: bool,
}

/// The meaning of the answers that meet all of its conditions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct HttpAnswerRule {
    /// The status code of the answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) status: Option<u16>,
    /// A regular expression that is found in the body. With `not-leader`, a group called `leader` finds the leader's `HOST:PORT`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) matches: Option<String>,
    /// What such an answer means.
    pub(super) means: HttpMeaning,
}

/// What an answer says about its request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum HttpMeaning {
    /// The request succeeded.
    Success,
    /// The key that was read has no value.
    NotFound,
    /// The request had no effect, and the client must ask the leader.
    NotLeader,
    /// The member cannot serve requests at present. A write may still take effect.
    Unavailable,
    /// The member has too much to do. A write may still take effect.
    Overloaded,
    /// The request failed in another way. A write may still take effect.
    Unknown,
}
