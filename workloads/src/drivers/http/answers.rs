//! Interprets HTTP responses.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::header::LOCATION;
use hyper::{Response, Uri};
use records::ErrorKind;
use regex_lite::Regex;
use serde_json::Value;

use super::spec::{HttpAnswerRule, HttpMeaning, HttpSpec, HttpValue};
use crate::error::LoadError;
use crate::load::{Access, Found, read_value};
use crate::task_loop::{Failure, Route};

/// A target's compiled rules for responses.
pub(super) struct Answers {
    rules: Vec<(HttpAnswerRule, Option<Regex>)>,
    value: HttpValue,
}

impl Answers {
    pub(super) fn new(spec: &HttpSpec) -> Result<Answers, LoadError> {
        let mut rules = Vec::new();
        for rule in &spec.answers {
            let pattern = rule.matches.as_deref().map(Regex::new).transpose();
            rules.push((
                rule.clone(),
                pattern.map_err(|error| LoadError::Unprepared(error.to_string()))?,
            ));
        }
        Ok(Answers {
            rules,
            value: spec.value.clone(),
        })
    }

    /// The outcome of a request. A redirect changes `route`.
    pub(super) fn judge(
        &self,
        op: Access,
        answer: &Response<&[u8]>,
        route: &mut Route,
    ) -> Result<Option<Found>, Failure> {
        let (status, body) = (answer.status(), &*String::from_utf8_lossy(answer.body()));
        let failed = |kind, why: &str| {
            let said = format!("{why}{status} {:.200}", body.trim()).replace(char::is_control, " ");
            Failure::new(kind, said.trim_end())
        };
        let (meaning, named) = self.meaning(status.as_u16(), body);
        match (meaning, op) {
            (HttpMeaning::Success, Access::Write) | (HttpMeaning::NotFound, Access::Read) => {
                Ok(None)
            }
            (HttpMeaning::Success, Access::Read) => self
                .value(answer.body())
                .map_err(|why| failed(ErrorKind::Protocol, &format!("{why}: "))),
            (HttpMeaning::NotLeader, _) => {
                let Some(location) = answer.headers().get(LOCATION).filter(|_| named.is_none())
                else {
                    return Err(route.redirect(named));
                };
                let location = String::from_utf8_lossy(location.as_bytes());
                Err(
                    match server_of(&location).filter(|to| *to != route.current().to_string()) {
                        Some(leader) => route.redirect(Some(&leader)),
                        None => failed(
                            ErrorKind::Server,
                            &format!(
                                "the redirect to {location:.200} names no other member, so `path` may be wrong: "
                            ),
                        ),
                    },
                )
            }
            (HttpMeaning::Unavailable, _) => Err(failed(ErrorKind::ClusterDown, "")),
            (HttpMeaning::Overloaded, _) => Err(failed(ErrorKind::Overload, "")),
            (HttpMeaning::Unknown, _) | (HttpMeaning::NotFound, Access::Write) => {
                Err(failed(ErrorKind::Server, ""))
            }
        }
    }

    /// Returns the meaning of a response, and the leader that its body names.
    fn meaning<'b>(&self, status: u16, body: &'b str) -> (HttpMeaning, Option<&'b str>) {
        let mut rules = self
            .rules
            .iter()
            .filter(|(rule, _)| rule.status.is_none_or(|own| own == status));
        let found = rules.find_map(|(rule, pattern)| match pattern {
            Some(pattern) => Some((
                rule.means,
                pattern
                    .captures(body)?
                    .name("leader")
                    .map(|name| name.as_str()),
            )),
            None => Some((rule.means, None)),
        });
        found.unwrap_or((usual_meaning(status), None))
    }

    fn value(&self, body: &[u8]) -> Result<Option<Found>, &'static str> {
        let json: Value;
        let text = match &self.value.json {
            None => body,
            Some(pointer) => {
                json = String::from_utf8_lossy(body)
                    .parse()
                    .map_err(|_| "the answer is not JSON")?;
                match json.pointer(pointer) {
                    None | Some(Value::Null) => &[],
                    Some(found) => found
                        .as_str()
                        .ok_or("`http.value.json` does not point to a string")?
                        .as_bytes(),
                }
            }
        };
        match text.trim_ascii() {
            [] if self.value.optional => Ok(None),
            [] => Err(
                "the answer has no value where `http.value` says; if that means \"not found\", add `optional: true` there",
            ),
            text if self.value.base64 => Ok(Some(read_value(
                &STANDARD
                    .decode(text)
                    .map_err(|_| "the value is not in base64")?,
            ))),
            text => Ok(Some(read_value(text))),
        }
    }
}

fn usual_meaning(status: u16) -> HttpMeaning {
    match status {
        200..=299 => HttpMeaning::Success,
        // 303 is excluded, because it may follow a write that took effect.
        301 | 302 | 307 | 308 => HttpMeaning::NotLeader,
        404 => HttpMeaning::NotFound,
        429 => HttpMeaning::Overloaded,
        503 => HttpMeaning::Unavailable,
        _ => HttpMeaning::Unknown,
    }
}

/// The `host:port` of a URL.
fn server_of(location: &str) -> Option<String> {
    let url: Uri = location.parse().ok()?;
    Some(format!("{}:{}", url.host()?, url.port_u16().unwrap_or(80)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::pipelined::testing::damaged;

    /// The outcome, and the port of the member that is asked next.
    fn judge(op: Access, status: u16, body: &str) -> (Result<Option<Found>, ErrorKind>, u16) {
        let request = json!({"method": "GET", "path": "/"});
        let rule = json!({"status": 500, "matches": "ask (?<leader>.+)", "means": "not-leader"});
        let spec = json!({"write": request, "read": request, "value": {"json": "/v", "base64": true}, "answers": [rule]});
        let answers = Answers::new(&serde_json::from_value(spec).unwrap()).unwrap();
        let mut route = Route::new(&[1, 2, 3].map(|port| ([127, 0, 0, 1], port).into()), 0);
        let answer = Response::builder()
            .status(status)
            .header(LOCATION, "/elsewhere")
            .body(body.as_bytes())
            .unwrap();
        let outcome = answers
            .judge(op, &answer, &mut route)
            .map_err(|failure| failure.kind);
        (outcome, route.current().port())
    }

    #[test]
    fn rules_override_the_default_meaning_of_a_status() {
        assert_eq!(
            judge(Access::Write, 500, "ask 127.0.0.1:3"),
            (Err(ErrorKind::Redirect), 3)
        );
        for status in [301, 303, 404, 500] {
            assert_eq!(
                judge(Access::Write, status, ""),
                (Err(ErrorKind::Server), 1)
            );
        }
        assert_eq!(judge(Access::Write, 429, "").0, Err(ErrorKind::Overload));
        assert_eq!(judge(Access::Read, 503, "").0, Err(ErrorKind::ClusterDown));
        assert_eq!(judge(Access::Read, 404, "").0, Ok(None));
    }

    #[test]
    fn a_damaged_value_is_never_taken_for_a_missing_key() {
        let body = json!({"v": STANDARD.encode("000000000000002a")}).to_string();
        assert_eq!(
            judge(Access::Read, 200, &body).0,
            Ok(Some(Found::Write(42)))
        );
        for body in damaged(body.as_bytes()) {
            assert_ne!(
                judge(Access::Read, 200, &String::from_utf8_lossy(&body)).0,
                Ok(None)
            );
        }
    }
}
