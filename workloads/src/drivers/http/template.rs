//! Substitutes keys and values into request templates, with the escaping that each position needs.

use std::borrow::Cow;
use std::net::SocketAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::Request;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::spec::HttpRequest;
use crate::load::Access;
use crate::task_loop::Call;

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'~');

/// The escaping of a substituted key or value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Escaping {
    None,
    Percent,
    JsonString,
}

/// Fills in a template. The error names the placeholder that is not allowed.
pub(super) fn fill(template: &str, call: &Call, escaping: Escaping) -> Result<String, String> {
    vocab::placeholders::fill(template, |found| {
        let text = match (found.name, call.op) {
            ("key", _) => String::from_utf8_lossy(&call.key),
            ("key_base64", _) => Cow::Owned(STANDARD.encode(&call.key)),
            ("value", Access::Write) => String::from_utf8_lossy(&call.value),
            ("value_base64", Access::Write) => Cow::Owned(STANDARD.encode(&call.value)),
            (name, _) => {
                return Err(format!(
                    "unknown placeholder `{{{name}}}`: a request has `{{key}}` and `{{key_base64}}`, and a write also has \
                     `{{value}}` and `{{value_base64}}`"
                ));
            }
        };
        Ok(match escaping {
            Escaping::None => text.into_owned(),
            Escaping::Percent => utf8_percent_encode(&text, RESERVED).collect(),
            Escaping::JsonString => {
                let quoted = serde_json::to_string(&text).expect("any text can be a string");
                quoted[1..quoted.len() - 1].to_owned()
            }
        })
    })
}

impl HttpRequest {
    /// Returns the configured bodies with their field names. A valid request has at most one.
    pub(super) fn bodies(&self) -> impl Iterator<Item = (&'static str, &str, Escaping)> {
        let all = [
            ("body", &self.body, Escaping::None),
            ("json", &self.json, Escaping::JsonString),
            ("form", &self.form, Escaping::Percent),
        ];
        all.into_iter()
            .filter_map(|(field, text, escaping)| Some((field, text.as_deref()?, escaping)))
    }

    pub(super) fn filled(
        &self,
        call: &Call,
        server: SocketAddr,
    ) -> Result<Request<String>, String> {
        let lacks = |name| {
            !self
                .headers
                .keys()
                .any(|own| own.eq_ignore_ascii_case(name))
        };
        let mut request = Request::builder().method(self.method.as_str()).uri(fill(
            &self.path,
            call,
            Escaping::Percent,
        )?);
        if lacks("host") {
            request = request.header("host", server.to_string());
        }
        for (name, text) in &self.headers {
            // Keys and values consist of visible ASCII characters, and hyper would refuse a line break.
            request = request.header(name, fill(text, call, Escaping::None)?);
        }
        let mut body = String::new();
        if let Some((_, text, escaping)) = self.bodies().next() {
            body = fill(text, call, escaping)?;
            if lacks("content-type") {
                request = request.header(
                    "content-type",
                    match escaping {
                        Escaping::None => "application/octet-stream",
                        Escaping::Percent => "application/x-www-form-urlencoded",
                        Escaping::JsonString => "application/json",
                    },
                );
            }
        } else if self.method != "GET" {
            request = request.header("content-length", 0);
        }
        request
            .body(body)
            .map_err(|error| format!("cannot make the request: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use percent_encoding::percent_decode_str;
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt, SeedableRng};
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn keys_and_values_are_escaped_for_their_position() {
        let template = json!({"method": "PUT", "path": "/kv/{key}?v={value}", "headers": {"x": "{value}"}, "json": r#"{"a":{"v":"{value}"}}"#});
        let template: HttpRequest = serde_json::from_value(template).unwrap();
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..500 {
            let text =
                String::from_iter((0..20).map(|_| random.random_range('!'..='~'))) + "{key}/../";
            let call = Call {
                op: Access::Write,
                key: text.clone().into(),
                value: text.clone().into(),
                scan: None,
            };
            let request = template.filled(&call, ([127, 0, 0, 1], 1).into()).unwrap();
            let uri = request.uri();
            for part in [
                uri.path().rsplit('/').next(),
                uri.query().unwrap().rsplit(['=', '&', '+']).next(),
            ] {
                assert_eq!(percent_decode_str(part.unwrap()).decode_utf8_lossy(), text);
            }
            assert_eq!(request.headers()["x"], text);
            assert_eq!(
                request.body().parse::<Value>().unwrap(),
                json!({"a": {"v": text}})
            );
        }
    }
}
