//! Reads an expectation that is written as a service objective, such as `p99 <= 50ms`.

use results::Ops;
use serde_json::{Value, json};
use vocab::units::Share;

/// No measurement can tell `<` from `<=`, so they mean the same. "Over" is missing, because it can also name a period.
const SIGNS: [(&str, &str); 13] = [
    ("<=", "at_most"),
    (">=", "at_least"),
    ("<", "at_most"),
    (">", "at_least"),
    ("≤", "at_most"),
    ("≥", "at_least"),
    (" at most ", "at_most"),
    (" under ", "at_most"),
    (" below ", "at_most"),
    (" less than ", "at_most"),
    (" at least ", "at_least"),
    (" above ", "at_least"),
    (" more than ", "at_least"),
];

/// Converts `[KIND] METRIC SIGN LIMIT [during PHASE]` or `never SYMPTOM` to the fields of an expectation, which are checked later.
pub(super) fn parse(text: &str) -> Result<Value, String> {
    if let Some(symptom) = text.strip_prefix("never ") {
        if ["lost", "loss", "stale"]
            .iter()
            .any(|word| symptom.contains(word))
        {
            return Err(
                "to check for lost writes and stale reads, write `linearizable`".to_owned(),
            );
        }
        return Ok(json!({"never": symptom.trim()}));
    }
    let (bound, phase) = text.split_once(" during ").unwrap_or((text, "fault"));
    // Nothing is below zero, so that is the only value which a measurement can be asked to equal.
    let zero = bound.split_once('=').filter(|(subject, limit)| {
        !subject.ends_with(['<', '>', '!']) && limit.trim_matches(['=', '%', ' ']) == "0"
    });
    let bound = zero.map_or(bound.to_owned(), |(subject, _)| format!("{subject} <= 0%"));
    let parts = SIGNS
        .iter()
        .find_map(|(sign, field)| Some((bound.split_once(sign)?, *field)));
    let Some(((subject, limit), field)) = parts else {
        return Err(format!(
            "`{text}` is not an expectation, such as 'p99 <= 50ms' or 'throughput >= 90%'"
        ));
    };
    let subject = subject.trim().to_lowercase();
    let is_kind = |word: &&str| word.trim_end_matches('s').parse::<Ops>().is_ok();
    let (kinds, rest): (Vec<_>, Vec<_>) = subject
        .split_whitespace()
        .filter(|word| *word != "latency")
        .partition(is_kind);
    let op = kinds
        .first()
        .map(|_| kinds.join(" ").trim_end_matches('s').to_owned());
    let mut bound = (field, limit.trim().to_owned());
    let metric = match rest[..] {
        [] => subject.clone(),
        ["median"] => "p50".to_owned(),
        ["average" | "avg"] => "mean".to_owned(),
        ["maximum"] => "max".to_owned(),
        ["downtime"] => "outage".to_owned(),
        ["error", "rate"] => "errors".to_owned(),
        ["recovery", "time"] => "recovery".to_owned(),
        ["availability"] | ["success", "rate"] => {
            let served = limit.parse::<Share>().ok().filter(|_| field == "at_least");
            let failed = served.and_then(|served| Share::from_fraction(1.0 - served.fraction()));
            let failed = failed.ok_or(
                "an availability needs the least share of requests that are served, as in 'availability >= 99.9%'",
            )?;
            bound = ("at_most", failed.to_string());
            "errors".to_owned()
        }
        // k6 writes percentiles as `p(95)`.
        [name] if name.starts_with("p(") => name.replace(['(', ')'], ""),
        _ => rest.join(" "),
    };
    let (field, limit) = bound;
    Ok(json!({"of": metric, field: limit, "op": op, "during": phase.trim()}))
}
