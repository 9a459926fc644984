//! Finds the lines of a metric on a page.

use std::collections::BTreeMap;

/// The characters that may separate a name from its value.
const SEPARATORS: [char; 5] = [' ', '\t', ':', '=', '|'];

/// Prometheus treats a quoted name within the braces as the value of this label.
const NAME_LABEL: &str = "__name__";

/// The values keep their escapes, which are the same in a selector and on a page.
type Labels<'a> = BTreeMap<&'a str, &'a str>;

/// The finite values of one metric on one page, by their labels.
#[derive(Debug, Clone, PartialEq)]
pub struct MetricSeries(pub(super) BTreeMap<String, f64>);

impl MetricSeries {
    pub(super) fn find(wanted: &str, page: &str) -> Option<MetricSeries> {
        let (name, wanted) = selector(wanted)?;
        let mut series = BTreeMap::new();
        let lines = page.trim_start_matches('\u{feff}').lines();
        for (labels, value) in lines.filter_map(|line| sample(name, line.trim_start())) {
            if value.is_finite()
                && wanted
                    .iter()
                    .all(|(label, text)| labels.get(label) == Some(text))
            {
                *series.entry(format!("{labels:?}")).or_default() += value;
            }
        }
        Some(MetricSeries(series)).filter(|found| !found.0.is_empty() && found.sum().is_finite())
    }

    /// The sum of all series.
    pub fn sum(&self) -> f64 {
        self.0.values().sum()
    }
}

/// The name and the labels by which an experiment selects a metric.
pub(super) fn selector(text: &str) -> Option<(&str, Labels<'_>)> {
    let (name, rest) = text.split_at(text.find('{').unwrap_or(text.len()));
    let (mut labels, rest) = labels(rest)?;
    let name = match name.trim() {
        "" => labels.remove(NAME_LABEL)?,
        _ if labels.contains_key(NAME_LABEL) => return None,
        name => name,
    };
    (!name.is_empty() && rest.trim().is_empty()).then_some((name, labels))
}

/// The labels and the value of a line, if it has this name.
fn sample<'a>(name: &str, line: &'a str) -> Option<(Labels<'a>, f64)> {
    let (labels, rest) = match line.strip_prefix(name) {
        Some(rest) => labels(rest)?,
        None => labels(line).filter(|(labels, _)| labels.get(NAME_LABEL) == Some(&name))?,
    };
    let number = rest
        .strip_prefix(SEPARATORS)?
        .trim_start_matches(SEPARATORS)
        .split_whitespace()
        .next()?;
    Some((labels, number.parse().ok()?))
}

/// Parses the optional labels at the start of `text`, and returns them with the remaining text.
fn labels(text: &str) -> Option<(Labels<'_>, &str)> {
    let mut found = Labels::new();
    let Some(mut rest) = text.trim_start().strip_prefix('{') else {
        return Some((found, text));
    };
    loop {
        rest = rest.trim_start_matches([' ', ',']);
        if let Some(after) = rest.strip_prefix('}') {
            return Some((found, after));
        }
        let (name, after) = quoted(rest).or_else(|| Some(rest.split_at(rest.find(['=', '!'])?)))?;
        let (label, (value, after)) = match after.trim_start().strip_prefix('=') {
            Some(value) => (name.trim(), quoted(value.trim_start())?),
            None if rest.starts_with('"') => (NAME_LABEL, (name, after)),
            None => return None,
        };
        found.insert(label, value);
        rest = after;
    }
}

/// Splits off a leading quoted string, and returns its contents and the remaining text.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix('"')?;
    let mut is_escaped = false;
    let end = text.find(|c| {
        let ends = c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        ends
    })?;
    Some((&text[..end], &text[end + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(wanted: &str, page: &str) -> Option<f64> {
        Some(MetricSeries::find(wanted, page)?.sum())
    }

    #[test]
    fn a_metric_is_found_by_its_whole_name_and_its_labels() {
        let page = "# HELP queue 5\nqueue{kind=\"write\",note=\"a \\\"} 9\"} 2 1700000000\nqueue{kind=\"read\",} 1e1\nqueue_limit 100\n\
                    queue2 7\nqueue:rate5m 8\nused_memory:1024\r\nwsrep_local_recv_queue\t3\n lag = -0.5\nidle NaN\nqueue{kind=\"new\"} NaN\n\
                    {\"raft.lag\",\"peer.id\"=\"2\"} 4\n{\"peer.id\"=\"3\",\"raft.lag\"} 5\nrow 1\nrow 2\n";
        for (wanted, expected) in [
            ("queue", Some(12.0)),
            ("queue{kind=\"write\"}", Some(2.0)),
            ("queue{kind=\"scan\"}", None),
            ("queue:rate5m", Some(8.0)),
            ("used_memory", Some(1024.0)),
            ("wsrep_local_recv_queue", Some(3.0)),
            ("lag", Some(-0.5)),
            ("idle", None),
            ("raft.lag", Some(9.0)),
            (r#"{"raft.lag", "peer.id"="3"}"#, Some(5.0)),
            ("row", Some(3.0)),
        ] {
            assert_eq!(value(wanted, page), expected, "{wanted}");
        }
        for wrong in [
            "",
            "{a=\"b\"}",
            "queue{kind=write}",
            "queue{kind!=\"a\"}",
            "queue{kind=~\"a\"}",
            "queue{} + 1",
        ] {
            assert_eq!(selector(wrong), None, "{wrong}");
        }
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_text_does_not_panic(wanted in "[aé{}=\", ]{0,8}", page in "[aé{}=\",\\\\ 1\n]{0,60}") {
            value(&wanted, &page);
        }
    }
}
