use std::collections::HashSet;
use std::fmt::{self, Write as _};

use clusters::secrets::{blank_out, mask_known, register_guesses};
use vocab::terminal::is_terminal_control;

use super::diagnostic::Diagnostic;
use super::document::{Source, SourceSpan, false_space};

/// The maximum width of a quoted line. Longer lines are truncated.
const MAX_LINE_WIDTH: usize = 100;

/// The maximum number of errors that are shown for a file.
pub(super) const MAX_ERRORS: usize = 50;

/// All errors of a file, with the lines that they are in.
#[derive(Debug, Clone)]
pub struct Diagnostics {
    source: Source,
    problems: Vec<Diagnostic>,
}

/// Whether to use a terminal's colours.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColorMode {
    /// Coloured output for terminals.
    Terminal,
    /// Plain output for files, pipes and tests.
    Plain,
}

impl Diagnostics {
    /// Reports any character that only looks like a space, sorts the problems by position and removes duplicates.
    pub(super) fn of_all(source: Source, mut problems: Vec<Diagnostic>) -> Diagnostics {
        problems.extend(false_space(source.text()));
        let mut seen = HashSet::new();
        problems.retain(|problem| seen.insert((problem.span, problem.message.clone())));
        problems.sort_by_key(|problem| problem.span.start);
        problems.truncate(MAX_ERRORS);
        register_guesses(source.text());
        crate::secrets::register_misplaced(&source);
        for problem in &mut problems {
            let more = problem.label.iter_mut().chain(&mut problem.help);
            for text in more.chain([&mut problem.message]) {
                *text = mask_known(text);
            }
        }
        Diagnostics { source, problems }
    }

    /// Returns the errors in the order of the file. There is at least one.
    pub fn problems(&self) -> &[Diagnostic] {
        &self.problems
    }

    /// Renders the errors with their source lines, and underlines the offending text.
    pub fn render(&self, color: ColorMode) -> String {
        let mut text = String::new();
        for problem in &self.problems {
            self.render_one(problem, &Paint(color), &mut text);
            text.push('\n');
        }
        let count = match self.problems.len() {
            1 => "1 problem".to_owned(),
            MAX_ERRORS => format!("the first {MAX_ERRORS} problems"),
            count => format!("{count} problems"),
        };
        let _ = writeln!(text, "{count} in {}", visible(&self.source.name));
        text
    }

    fn render_one(&self, problem: &Diagnostic, paint: &Paint, text: &mut String) {
        let SourceSpan { start, end } = problem.span;
        let (line, column) = self.source.line_and_column(start);
        let (code, line_start) = self.source.line_at(start);
        let at = format!("{}:{line}:{column}", visible(&self.source.name));
        let (at, number) = if self.source.is_option(start) {
            ("command line".to_owned(), String::new())
        } else {
            (at, line.to_string())
        };
        let margin = " ".repeat(number.len());
        let in_line = |offset: usize| offset.saturating_sub(line_start).min(code.len());
        let window = LineExcerpt::around(&blank_out(code), in_line(start), in_line(end.max(start)));
        let bar = paint.frame("|");

        let head = paint.error("error");
        let message = paint.strong(&visible(&problem.message));
        let _ = writeln!(text, "{at}: {head}: {message}");
        if !code.trim().is_empty() {
            let under = "^".repeat(window.width.max(1));
            let label = problem.label.iter();
            let label: String = label.map(|label| format!(" {}", visible(label))).collect();
            let under = paint.error(&(under + &label));
            let _ = writeln!(text, "{margin} {bar}");
            let _ = writeln!(text, "{} {bar} {}", paint.frame(&number), window.code);
            let _ = writeln!(text, "{margin} {bar} {}{under}", " ".repeat(window.indent));
        }
        if let Some(help) = &problem.help {
            let (frame, head) = (paint.frame("="), paint.strong("help:"));
            let _ = writeln!(text, "{margin} {frame} {head} {}", visible(help));
        }
    }
}

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.render(ColorMode::Plain).trim_end())
    }
}

impl std::error::Error for Diagnostics {}

/// The part of a line that is shown.
struct LineExcerpt {
    code: String,
    indent: usize,
    width: usize,
}

impl LineExcerpt {
    fn around(code: &str, start: usize, end: usize) -> LineExcerpt {
        let before = visible(&code[..start]);
        let marked = visible(&code[start..end]);
        let after = visible(&code[end..]);
        let marked_width = marked.chars().count();
        let whole = code.chars().count() <= MAX_LINE_WIDTH;
        let cut = if whole {
            0
        } else {
            before.chars().count().saturating_sub(MAX_LINE_WIDTH / 2)
        };
        let ellipsis = if cut > 0 { "…" } else { "" };
        let shown: String = before.chars().skip(cut).collect();
        let indent = shown.chars().count() + ellipsis.chars().count();
        let mut code: String = [ellipsis, &shown, &marked, &after].concat();
        let long = code
            .char_indices()
            .nth(MAX_LINE_WIDTH)
            .map(|(offset, _)| offset);
        if let Some(offset) = long {
            code.truncate(offset);
            code.push('…');
        }
        LineExcerpt {
            code,
            indent,
            width: marked_width.min(MAX_LINE_WIDTH.saturating_sub(indent)),
        }
    }
}

/// Makes text of a file safe for a terminal. Each character takes one column, as the underline expects.
fn visible(text: &str) -> String {
    let safe = |c: char| match c {
        '\t' => ' ',
        c if is_terminal_control(c) => '\u{fffd}',
        c => c,
    };
    text.chars().map(safe).collect()
}

struct Paint(ColorMode);

impl Paint {
    fn error(&self, text: &str) -> String {
        self.with("1;31", text)
    }

    fn strong(&self, text: &str) -> String {
        self.with("1", text)
    }

    fn frame(&self, text: &str) -> String {
        self.with("34", text)
    }

    fn with(&self, code: &str, text: &str) -> String {
        match self.0 {
            ColorMode::Terminal => format!("\x1b[{code}m{text}\x1b[0m"),
            ColorMode::Plain => text.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(text: &str, marked: &str) -> String {
        let start = text.find(marked).unwrap();
        let span = SourceSpan {
            start,
            end: start + marked.len(),
        };
        let source = Source::new("x.yaml", text);
        let problem = Diagnostic::new(span, "wrong")
            .label("expected right")
            .help("do right");
        Diagnostics::of_all(source, vec![problem]).to_string()
    }

    #[test]
    fn the_offending_text_is_underlined() {
        let expected = "\
x.yaml:2:4: error: wrong
  |
2 | ü: 5x # why
  |    ^^ expected right
  = help: do right

1 problem in x.yaml";
        assert_eq!(report("a: 1\nü: 5x # why\n", "5x"), expected);
    }

    #[test]
    fn long_lines_are_cut_and_control_characters_shown() {
        let text = format!("a: [{}X{}]", "1, ".repeat(200), "\x1b[31m, 2".repeat(100));
        let shown = report(&text, "X");
        let code = shown.lines().nth(2).unwrap();
        let under = shown.lines().nth(3).unwrap();
        assert!(code.chars().count() < 110 && code.contains('…') && !shown.contains('\x1b'));
        let column = under.chars().position(|c| c == '^').unwrap();
        assert_eq!(code.chars().nth(column), Some('X'));
    }
}
