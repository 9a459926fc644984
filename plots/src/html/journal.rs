//! The events and log lines of a trial, cut down to what a page can hold.

use std::collections::BTreeMap;

use results::record::LogLine;

/// The bytes of log lines for the trial at the top of the page, and for all others together.
pub(crate) const MAX_BYTES: usize = 512 << 10;

/// The characters that are kept of a line.
const MAX_LINE_LENGTH: usize = 400;

/// The bytes of markup around a line.
const MARKUP_BYTES: usize = 70;

/// Each source gets the same room in each of this many stretches of a trial, so that a flood hides no other server or moment.
const STRETCHES: f64 = 100.0;

/// The lines that a page shows, in the order of time.
#[derive(Debug)]
pub(crate) struct Journal {
    pub(super) lines: Vec<JournalLine>,
    pub(super) left_out: usize,
}

#[derive(Debug)]
pub(super) struct JournalLine {
    pub(super) seconds: f64,
    pub(super) source: String,
    pub(super) text: String,
}

impl Journal {
    /// Keeps about `bytes` of the lines that have a time.
    pub(crate) fn of(all: &[LogLine], bytes: usize) -> Journal {
        let dated = || {
            all.iter()
                .filter_map(|line| Some((line.at?.seconds(), line)))
        };
        let end = dated().map(|(seconds, _)| seconds).fold(1.0, f64::max);
        let mut counts = BTreeMap::new();
        let mut ranked = Vec::from_iter(dated().enumerate().map(|(position, (seconds, line))| {
            let count = counts
                .entry(((seconds / end * STRETCHES) as u32, &line.source))
                .or_insert(0);
            *count += 1;
            (*count, position, seconds, line)
        }));
        ranked.sort_by_key(|(rank, ..)| *rank);
        let mut used = 0;
        let mut kept = Vec::from_iter(ranked.into_iter().map_while(
            |(_, position, seconds, line)| {
                let mut text = String::from_iter(line.text.chars().take(MAX_LINE_LENGTH));
                if text.len() < line.text.len() {
                    text.push('…');
                }
                used += text.len() + MARKUP_BYTES;
                (used <= bytes).then(|| {
                    (
                        position,
                        JournalLine {
                            seconds,
                            source: line.source.clone(),
                            text,
                        },
                    )
                })
            },
        ));
        kept.sort_by_key(|(position, _)| *position);
        Journal {
            left_out: all.len() - kept.len(),
            lines: kept.into_iter().map(|(_, line)| line).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use vocab::time::TrialTime;

    use super::*;

    #[test]
    fn a_flood_hides_no_other_server_and_no_later_moment() {
        let line = |second: i64, source: &str, text: &str| LogLine {
            at: Some(TrialTime::from_nanos(second * 1_000_000_000)),
            source: source.to_owned(),
            text: text.to_owned(),
        };
        let mut all = vec![line(5, "s1", &"ä".repeat(1000)); 10_000];
        all.extend([line(5, "s2", "voted"), line(9, "s1", "elected")]);
        let Journal { lines, left_out } = Journal::of(&all, 10_000);
        assert!(lines.iter().map(|line| line.text.len()).sum::<usize>() <= 10_000);
        assert_eq!(lines.len() + left_out, all.len());
        assert!(
            lines
                .iter()
                .rev()
                .map(|line| &line.text)
                .take(2)
                .eq(["elected", "voted"])
        );
    }
}
