//! Validates the field `http`.

use hyper::header::{HeaderName, HeaderValue};
use hyper::{Method, Uri};
use regex_lite::Regex;
use vocab::problem::{FieldPath, Problems, Validate};

use super::spec::{HttpAnswerRule, HttpRequest, HttpSpec};
use super::template::{Escaping, fill};
use crate::load::Access;
use crate::task_loop::Call;

impl Validate for HttpSpec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        check_request(&self.write, Access::Write, &at.key("write"), problems);
        check_request(&self.read, Access::Read, &at.key("read"), problems);
        if let Some(json) = &self.value.json {
            crate::check_json_pointer(json, at.key("value").key("json"), problems);
        }
        for (index, rule) in self.answers.iter().enumerate() {
            rule.validate(&at.key("answers").index(index), problems);
        }
    }
}

impl Validate for HttpAnswerRule {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.status.is_none() && self.matches.is_none() {
            problems.add(
                at.clone(),
                "this rule would match every answer: give it `status` or `matches`",
            );
        }
        if self
            .status
            .is_some_and(|status| !(200..600).contains(&status))
        {
            problems.add(at.key("status"), "expected a status from 200 to 599");
        }
        if let Some(Err(error)) = self.matches.as_deref().map(Regex::new) {
            problems.add(
                at.key("matches"),
                format!("this is not a regular expression: {error}"),
            );
        }
    }
}

fn check_request(request: &HttpRequest, op: Access, at: &FieldPath, problems: &mut Problems) {
    let call = |key: &str, value: &str| Call {
        op,
        key: key.into(),
        value: value.into(),
        scan: None,
    };
    let sample = call("key:1", "a\"b");
    let mut report = |at: FieldPath, checked: Result<(), String>| {
        if let Err(message) = checked {
            problems.add(at, message);
        }
    };
    let is_method =
        request.method.parse::<Method>().is_ok() && !request.method.contains(char::is_lowercase);
    report(
        at.key("method"),
        require(
            is_method,
            "expected a method in capital letters, such as `PUT`",
        ),
    );
    report(at.key("path"), check_path(&request.path, &sample));
    for (name, text) in &request.headers {
        report(
            at.key("headers").key(name),
            check_header(name, text, &sample),
        );
    }
    for (index, (field, text, escaping)) in request.bodies().enumerate() {
        report(
            at.key(field),
            require(
                index == 0,
                "a request has only one of `body`, `json` and `form`",
            ),
        );
        report(at.key(field), check_body(text, escaping, &sample));
    }
    let sent = |call: &Call| {
        let (head, body) = request
            .filled(call, ([127, 0, 0, 1], 80).into())
            .ok()?
            .into_parts();
        Some((head.uri, head.headers, body))
    };
    if let usual @ Some(_) = sent(&sample) {
        let has_key = sent(&call("key:2", "a\"b")) != usual;
        report(
            at.clone(),
            require(
                has_key,
                "this request does not name its key: use `{key}` or `{key_base64}`",
            ),
        );
        let has_value = op == Access::Read || sent(&call("key:1", "c")) != usual;
        report(
            at.clone(),
            require(
                has_value,
                "this write does not send its value: use `{value}` or `{value_base64}`",
            ),
        );
    }
}

fn check_path(path: &str, sample: &Call) -> Result<(), String> {
    let path = fill(path, sample, Escaping::Percent)?;
    require(
        path.starts_with('/'),
        "a path starts with `/`; depbench adds the address of the member",
    )?;
    require(
        path.parse::<Uri>().is_ok() && !path.contains('#'),
        "this path has a character that must be percent-encoded, such as a space (`%20`)",
    )
}

fn check_header(name: &str, text: &str, sample: &Call) -> Result<(), String> {
    let name: HeaderName = name.parse().map_err(|_| "a header cannot have this name")?;
    require(
        name != "content-length" && name != "transfer-encoding",
        "depbench sets the length of the body itself: leave this header out",
    )?;
    let text = fill(text, sample, Escaping::None)?;
    require(
        text.parse::<HeaderValue>().is_ok(),
        "a header is one line without control characters",
    )
}

fn check_body(text: &str, escaping: Escaping, sample: &Call) -> Result<(), String> {
    let as_json =
        |escaping| fill(text, sample, escaping).map(|body| body.parse::<serde_json::Value>());
    match (escaping, as_json(escaping)?) {
        (Escaping::JsonString, Err(error)) => Err(format!(
            "this is not JSON with its placeholders inside strings: {error}"
        )),
        (Escaping::None, Err(_)) => require(
            as_json(Escaping::JsonString)?.is_err(),
            "a quotation mark in a value would break this JSON: write `json` instead of `body`",
        ),
        _ => Ok(()),
    }
}

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    holds.then_some(()).ok_or_else(|| otherwise.to_owned())
}
