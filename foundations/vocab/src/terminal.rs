//! Terminal output, including error chains and the escaping of untrusted text.

use std::error::Error;
use std::ffi::OsStr;
use std::io::{self, IsTerminal, Write as _};

use crate::problem::nearest;

/// Prints to standard output, with control characters escaped: nearly every message may quote a file, a server or a
/// program. A closed pipe, as in `depbench list | head`, is not an error.
///
/// # Errors
/// It cannot be written, for instance because a disk is full.
pub fn print(text: &str) -> io::Result<()> {
    print_colored(&escape_control(text))
}

/// Like [`print()`], but for text with colour codes. The caller must escape any untrusted parts.
///
/// # Errors
/// It cannot be written.
pub fn print_colored(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(()),
    }
}

/// Prints to standard error, with control characters escaped. It ignores failures, where `eprintln!` would panic.
pub fn print_error(text: &str) {
    print_colored_error(&escape_control(text));
}

/// Prints text with colour codes to standard error. The caller must escape any untrusted parts.
pub fn print_colored_error(text: &str) {
    let _unread = io::stderr().lock().write_all(text.as_bytes());
}

/// Returns whether standard error is a terminal with colours and cursor movement.
pub fn is_rich_terminal() -> bool {
    io::stderr().is_terminal() && is_rich(std::env::var_os("TERM").as_deref())
}

/// Returns whether a stream is a terminal with colours, and the user has not opted out (<https://no-color.org>).
pub fn has_color(stream: &impl IsTerminal) -> bool {
    stream.is_terminal()
        && is_rich(std::env::var_os("TERM").as_deref())
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// A way to emphasise text. Each value is the terminal's code for it.
#[derive(Debug, Clone, Copy)]
pub enum Color {
    /// Bold, in the usual colour.
    Bold = 39,
    /// For failures and harm.
    Red = 31,
    /// For a pass.
    Green = 32,
    /// For an open question.
    Yellow = 33,
}

impl Color {
    /// Surrounds a text with the codes for this colour.
    pub fn paint(self, text: &str) -> String {
        format!("\x1b[1;{}m{text}\x1b[0m", self as u8)
    }
}

/// Returns the width of standard output, if it is a terminal.
pub fn columns() -> Option<usize> {
    let (width, _) = terminal_size::terminal_size_of(io::stdout())?;
    Some(width.0.into())
}

fn is_rich(term: Option<&OsStr>) -> bool {
    term.is_some_and(|term| !term.is_empty() && term != "dumb")
}

/// Escapes control characters, so that text from other machines cannot control the terminal.
pub fn escape_control(text: &str) -> String {
    let mut shown = String::new();
    for c in text.chars() {
        match c {
            '\n' | '\t' => shown.push(c),
            c if is_terminal_control(c) => shown.extend(c.escape_debug()),
            c => shown.push(c),
        }
    }
    shown
}

/// Returns whether `c` is a control character or a bidirectional formatting character.
pub fn is_terminal_control(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Formats the error for an unknown word, and suggests the closest known one.
pub fn not_one_of<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.into_iter().collect();
    let near = nearest(word, known.iter().copied())
        .map(|near| format!("did you mean `{near}`? "))
        .unwrap_or_default();
    format!("{near}expected one of {}", known.join(", "))
}

/// Formats an error and its causes on one line.
pub fn error_chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let reason = error.to_string();
        // Some errors already include their cause.
        if !text.contains(&reason) {
            text = format!("{text}: {reason}");
        }
        cause = error.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dumb_terminal_gets_plain_lines() {
        let rich = |term: &str| is_rich(Some(OsStr::new(term)));
        assert!(rich("xterm-256color") && rich("linux"));
        assert!(!rich("dumb") && !rich("") && !is_rich(None));
    }

    #[test]
    fn escapes_control_characters() {
        let said = "red: \u{1b}[31m, title: \u{9d}0;x\u{7}\r\nübrig\t'$(x)'";
        let shown = escape_control(said);
        assert!(
            shown.starts_with("red: \\u{1b}[31m, title: \\u{9d}0;x\\u{7}\\r\n"),
            "{shown}"
        );
        assert_eq!(escape_control(&shown), shown);
        assert_eq!(escape_control("a\u{202e}b"), "a\\u{202e}b");
        assert!(shown.ends_with("übrig\t'$(x)'"), "{shown}");
    }
}
