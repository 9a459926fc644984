//! The embedded font, Liberation Sans. Its glyphs have the same widths as those of Arial and Helvetica, so that text in
//! an SVG fits wherever it is opened.

mod glyphs;
mod outline;

use std::sync::OnceLock;

use ttf_parser::Face;

pub(crate) use glyphs::{Glyph, glyphs, width as glyph_width};
pub(crate) use outline::outline;

/// The families that have these widths, for style sheets.
pub(crate) const FAMILIES: &str = "Liberation Sans, Arial, Helvetica, sans-serif";

/// The font's file.
pub(crate) const FILE: &[u8] = include_bytes!("../assets/LiberationSans-Regular.ttf");

pub(crate) fn face() -> &'static Face<'static> {
    static FACE: OnceLock<Face<'static>> = OnceLock::new();
    FACE.get_or_init(|| Face::parse(FILE, 0).expect("the embedded font is a font"))
}

/// The width of a text.
pub(crate) fn width(text: &str, size: f64) -> f64 {
    text.chars().map(glyphs::advance).sum::<f64>() * size
}

/// Truncates `text` to the width `room`, with an ellipsis if anything is cut off.
pub(crate) fn fit(text: &str, size: f64, room: f64) -> String {
    if width(text, size) <= room {
        return text.to_owned();
    }
    let room = room - width("…", size);
    if room < 0.0 {
        return String::new();
    }
    format!("{}…", text[..fitting(text, size, room)].trim_end())
}

/// How many bytes of a text fit.
fn fitting(text: &str, size: f64, room: f64) -> usize {
    let mut used = 0.0;
    let too_far = text.char_indices().find(|(_, c)| {
        used += glyphs::advance(*c) * size;
        used > room
    });
    too_far.map_or(text.len(), |(at, _)| at)
}

/// Wraps `text` to the width `room`. A word that is longer than a line is split.
pub(crate) fn wrap(text: &str, size: f64, room: f64) -> Vec<String> {
    let fits = |line: &str| width(line, size) <= room;
    // Keep a per cent sign on the same line as its number.
    let text = text.replace(" %", "\u{a0}%");
    fill(text.split_ascii_whitespace(), " ", fits, |mut word| {
        let mut pieces = Vec::new();
        while !word.is_empty() {
            let first = word.chars().next().map_or(0, char::len_utf8);
            let (piece, rest) = word.split_at(fitting(word, size, room).max(first));
            pieces.push(piece.to_owned());
            word = rest;
        }
        pieces
    })
}

/// Wraps a comma-separated list between its items. An item that is longer than a line is broken between its words.
pub(crate) fn wrap_list(items: &[String], size: f64, room: f64) -> Vec<String> {
    let items = items.iter().map(String::as_str);
    let fits = |line: &str| width(line, size) <= room;
    fill(items, ", ", fits, |item| wrap(item, size, room))
}

fn fill<'a>(
    pieces: impl Iterator<Item = &'a str>,
    joint: &str,
    fits: impl Fn(&str) -> bool,
    new_lines: impl Fn(&str) -> Vec<String>,
) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for piece in pieces {
        let longer = lines.last().map(|line| format!("{line}{joint}{piece}"));
        match longer.filter(|line| fits(line)) {
            Some(line) => {
                lines.pop();
                lines.push(line);
            }
            None => lines.extend(new_lines(piece)),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn widths_are_those_of_helvetica() {
        // Digits are 0.556 em wide.
        assert!((width("0123456789", 100.0) - 556.0).abs() < 1.0);
    }

    #[test]
    fn text_is_cut_and_wrapped_to_fit() {
        assert_eq!(fit("short", 10.0, 100.0), "short");
        let cut = fit("a rather long sentence", 10.0, 50.0);
        assert!(cut.ends_with('…') && width(&cut, 10.0) <= 50.0, "{cut}");
        assert_eq!(fit("x", 10.0, 0.0), "");
        let lines = wrap("one two three four five six", 10.0, 50.0);
        assert!(lines.len() > 1 && lines.iter().all(|line| width(line, 10.0) <= 50.0));
        assert_eq!(lines.join(" "), "one two three four five six");
        let long = "/opt/builds/redis-7.4.1/bin/redis-server";
        let lines = wrap(long, 10.0, 50.0);
        assert!(lines.iter().all(|line| width(line, 10.0) <= 50.0));
        assert_eq!(lines.concat(), long);
    }

    #[test]
    fn a_list_is_broken_between_its_items_and_only_then_within() {
        let items = ["servers 3", "role pilot", "type net.delay-40ms"].map(str::to_owned);
        let room = width("type net.delay-40ms", 9.0);
        assert_eq!(
            wrap_list(&items, 9.0, room),
            ["servers 3, role pilot", "type net.delay-40ms"]
        );
        let room = width("net.delay-40ms", 9.0);
        assert_eq!(
            wrap_list(&items, 9.0, room),
            ["servers 3", "role pilot", "type", "net.delay-40ms"]
        );
    }
}
