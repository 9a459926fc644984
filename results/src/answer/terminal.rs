//! The answer as plain text.

use verdict::BoundVerdict;

use super::Answer;

impl Answer {
    /// Renders the intervals and ratios of the baseline, to follow the table of all phases. The text may be empty.
    pub fn baseline_table(&self, columns: Option<usize>) -> String {
        let table = self.estimates.iter().find(|table| table.is_for_terminal);
        table.map_or_else(String::new, |table| {
            let heading = wrapped(
                &format!("{}:", table.heading),
                columns.unwrap_or(usize::MAX),
            );
            format!("\n{heading}{}", table.sheet.text())
        })
    }

    /// Renders the full findings and the `table` of all phases, which `--verbose` prints before the digest. Text is
    /// wrapped to `columns`, which is `None` for a file or a pipe.
    pub fn for_terminal(&self, table: &str, columns: Option<usize>) -> String {
        let wrap = |text: &String| wrapped(text, columns.unwrap_or(usize::MAX));
        let wrap_all = |all: &[String]| all.iter().map(wrap).collect::<String>();
        let mut verdict = self.reasons.clone();
        let first = verdict.drain(..verdict.len().min(1)).collect::<String>();
        verdict.insert(0, format!("Verdict: {}. {first}", self.outcome()));
        // A passing verdict follows the findings, and any other verdict precedes them.
        let with_verdict = |found: String| match self.verdict {
            BoundVerdict::Inside => found + &wrap_all(&verdict),
            _ => format!("{}\n{found}", wrap_all(&verdict)),
        };
        let cells = match &self.overview {
            Some(overview) => format!("{}\n{}\n", wrap(&overview.heading), overview.sheet.text()),
            None => self
                .paragraphs
                .iter()
                .map(|paragraph| wrap(&paragraph.text))
                .collect(),
        };
        let opening = self.opening();
        let mut answer = with_verdict(wrap_all(&opening) + &cells) + &wrap_all(&self.advice);
        answer.extend(
            self.caveats
                .iter()
                .map(|caveats| wrap(&format!("{} See the report.", caveats.line))),
        );
        if self.overview.is_some() && !self.compares {
            return format!("{table}\n{answer}");
        }
        format!("{answer}\n{table}")
    }
}

/// Breaks a paragraph between words, but not between a number and `%` or `ms`. Further lines are indented.
pub fn wrapped(paragraph: &str, columns: usize) -> String {
    let indent = paragraph.len() - paragraph.trim_start_matches(' ').len();
    hanging(&" ".repeat(indent), paragraph, indent + 2, columns)
}

/// Like [`wrapped`], but the first line begins with `label`, and the others with `indent` spaces.
pub(super) fn hanging(label: &str, paragraph: &str, indent: usize, columns: usize) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in paragraph.split_whitespace() {
        match words
            .last_mut()
            .filter(|_| word.starts_with('%') || word.trim_end_matches([',', '.', ']']) == "ms")
        {
            Some(number) => *number = format!("{number} {word}"),
            None => words.push(word.to_owned()),
        }
    }
    let mut text = label.to_owned();
    let mut used = label.len();
    for (place, word) in words.iter().enumerate() {
        let length = word.chars().count();
        if place > 0 && used + 1 + length > columns {
            used = indent;
            text.push('\n');
            text.push_str(&" ".repeat(used));
        } else if place > 0 {
            text.push(' ');
            used += 1;
        }
        text.push_str(word);
        used += length;
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_broken_between_words() {
        assert_eq!(
            wrapped("  it fell by 10 % at\nonce", 16),
            "  it fell by\n    10 % at once\n"
        );
        assert_eq!(wrapped("unbreakable", 3), "unbreakable\n");
    }
}
