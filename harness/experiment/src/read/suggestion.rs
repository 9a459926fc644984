use results::Metric;

use crate::document::{Quoting, Scalar, YamlNode, YamlValue};

/// Units to try on a bare number, the likeliest of each kind first.
const UNITS: [&str; 12] = [
    "%", "x", "s", "ms", "m", "B", "KB", "MB", "/s", "KB/s", "MB/s", "cpu",
];

/// Words that people write for a unit.
const WORDS: [(&str, &str); 3] = [("percent", "%"), ("pct", "%"), ("times", "x")];

/// Suggests spellings for the scalar at `path` for which `heals` returns true.
pub(super) fn suggestion(
    root: &YamlNode,
    path: &[usize],
    heals: impl Fn(&YamlNode) -> bool,
) -> Option<String> {
    let YamlValue::Scalar(scalar) = &root.descendant(path)?.value else {
        return None;
    };
    let works = |candidate: &Scalar| {
        let mut patched = root.clone();
        match patched.descendant_mut(path) {
            Some(node) => node.value = YamlValue::Scalar(candidate.clone()),
            None => return false,
        }
        heals(&patched)
    };
    if scalar.style == Quoting::Quoted && works(&Scalar::plain(&scalar.text)) {
        return Some(format!("leave out the quotes: `{}`", scalar.text));
    }
    let metric = path
        .split_last()
        .and_then(|(_, parent)| root.descendant(parent)?.get("of")?.text()?.parse().ok());
    let working: Vec<String> = candidates(scalar.text.trim(), metric)
        .into_iter()
        .filter(|candidate| works(&Scalar::plain(candidate)))
        .take(3)
        .map(|candidate| format!("`{candidate}`"))
        .collect();
    match working.as_slice() {
        [] => None,
        [only] => Some(format!("did you mean {only}?")),
        [several @ .., last] => Some(format!("did you mean {} or {last}?", several.join(", "))),
    }
}

/// Returns the units that a bare limit on this metric may have meant. Any others would make the objective far weaker.
fn units_of_limit(metric: &Metric, number: f64) -> &'static [&'static str] {
    match metric {
        Metric::Throughput if number <= 1.0 => &["x"],
        Metric::Throughput => &["%", "/s"],
        Metric::Errors => &["%"],
        Metric::Outage | Metric::Recovery if number < 100.0 => &["s"],
        Metric::Max => &["ms"],
        _ if number < 10.0 => &["ms", "x"],
        _ => &["ms"],
    }
}

/// Other tools write a share as a fraction of 1.
fn as_percent(number: f64) -> Option<String> {
    (number > 0.0 && number < 1.0).then(|| format!("{}%", (number * 1e11).round() / 1e9))
}

/// `metric` is the one that the text is a limit on, if it is one.
fn candidates(text: &str, metric: Option<Metric>) -> Vec<String> {
    let end = text
        .find(|c: char| !(c.is_ascii_digit() || c == '.'))
        .unwrap_or(text.len());
    let (digits, unit) = (&text[..end], text[end..].trim());
    let Ok(number) = digits.parse::<f64>() else {
        return Vec::new();
    };
    if let Some(metric) = metric.filter(|_| unit.is_empty()) {
        let units = units_of_limit(&metric, number).iter();
        let fraction = as_percent(number).filter(|_| metric == Metric::Errors);
        return fraction
            .into_iter()
            .chain(units.map(|unit| format!("{digits}{unit}")))
            .collect();
    }
    if unit.is_empty() {
        let fraction = as_percent(number);
        let units = UNITS.iter().map(|unit| format!("{digits}{unit}"));
        return match fraction {
            Some(fraction) => [fraction]
                .into_iter()
                .chain(units.filter(|text| !text.ends_with('%')))
                .collect(),
            None => units.collect(),
        };
    }
    let word = unit.to_lowercase();
    let known = WORDS
        .iter()
        .filter(|(name, _)| *name == word)
        .map(|(_, unit)| format!("{digits}{unit}"));
    let same = UNITS
        .iter()
        .filter(|name| name.to_lowercase().starts_with(&word))
        .map(|unit| format!("{digits}{unit}"));
    known.chain(same).collect()
}
