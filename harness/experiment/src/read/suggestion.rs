use crate::document::{Quoting, Scalar, YamlNode, YamlValue};

/// Units to try on a bare number, the likeliest of each kind first.
const UNITS: [&str; 12] = [
    "%", "x", "s", "ms", "m", "B", "KB", "MB", "/s", "KB/s", "MB/s", "cpu",
];

/// Words that people write for a unit.
const WORDS: [(&str, &str); 16] = [
    ("percent", "%"),
    ("pct", "%"),
    ("seconds", "s"),
    ("second", "s"),
    ("secs", "s"),
    ("sec", "s"),
    ("minutes", "m"),
    ("minute", "m"),
    ("min", "m"),
    ("msec", "ms"),
    ("times", "x"),
    ("bytes", "B"),
    ("ops/s", "/s"),
    ("req/s", "/s"),
    ("rps", "/s"),
    ("mb", "MB"),
];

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
    let working: Vec<String> = candidates(scalar.text.trim())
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

fn candidates(text: &str) -> Vec<String> {
    let end = text
        .find(|c: char| !(c.is_ascii_digit() || c == '.'))
        .unwrap_or(text.len());
    let (digits, unit) = (&text[..end], text[end..].trim());
    let Ok(number) = digits.parse::<f64>() else {
        return Vec::new();
    };
    if unit.is_empty() {
        let fraction = (number > 0.0 && number < 1.0).then(|| format!("{}%", number * 100.0));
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
