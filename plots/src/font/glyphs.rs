//! Maps characters to glyphs of the embedded font, for the PNG and PDF renderers.

use ttf_parser::GlyphId;
use unicode_bidi::{Level, ParagraphBidiInfo};

use super::face;

/// A character that the font lacks is drawn as a frame around its code point. These are the frame with its size, and
/// the size of the digits.
const FRAME: (char, f64) = ('□', 1.6);
const DIGIT: f64 = 0.42;

/// A positioned glyph in a line of text. All measurements are in em.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Glyph {
    pub(crate) id: GlyphId,
    /// The character that the glyph shows.
    pub(crate) of: char,
    /// The offset of the glyph's origin from the start of the line, to the right and upwards.
    pub(crate) at: (f64, f64),
    pub(crate) size: f64,
}

/// Returns the advance width of a character in em.
pub(super) fn advance(c: char) -> f64 {
    if is_invisible(c) {
        return 0.0;
    }
    // Reserve a full em for a missing glyph, so that there is room if a browser finds a fallback font.
    find(c).map_or(1.0, width)
}

/// Returns the glyphs of a line in visual order, from left to right. A character that the font lacks is shown as its
/// code point, so that such texts can still be distinguished.
pub(crate) fn glyphs(text: &str) -> Vec<Glyph> {
    let order = ParagraphBidiInfo::new(text, Some(Level::ltr()));
    let levels = order.reordered_levels_per_char(0..text.len());
    let read: Vec<char> = text.chars().collect();
    let seen = ParagraphBidiInfo::reorder_visual(&levels).into_iter();
    let mut line = Vec::new();
    let mut along = 0.0;
    for c in seen.map(|index| {
        if levels[index].is_rtl() {
            mirrored(read[index])
        } else {
            read[index]
        }
    }) {
        if is_invisible(c) {
            continue;
        }
        match find(c) {
            Some(id) => line.push(Glyph {
                id,
                of: c,
                at: (along, 0.0),
                size: 1.0,
            }),
            None => line.extend(number(c, along)),
        }
        along += advance(c);
    }
    line
}

/// Mirrors a bracket for right-to-left text.
fn mirrored(c: char) -> char {
    const PAIRS: [(char, char); 5] = [('(', ')'), ('[', ']'), ('{', '}'), ('<', '>'), ('«', '»')];
    let other = PAIRS.into_iter().find_map(|(open, close)| match c {
        c if c == open => Some(close),
        c if c == close => Some(open),
        _ => None,
    });
    other.unwrap_or(c)
}

/// Draws a character's code point as two rows of small digits in a frame.
fn number(c: char, along: f64) -> impl Iterator<Item = Glyph> {
    let digits = format!("{:04X}", u32::from(c));
    let columns = digits.len().div_ceil(2);
    let framed = [(FRAME.0, (0.02, 0.0), FRAME.1)].into_iter();
    let size = DIGIT * 2.0 / columns.max(2) as f64;
    let step = 0.56 * size;
    let left = (1.0 - step * columns as f64) / 2.0;
    let digits: Vec<char> = digits.chars().collect();
    let placed = digits.into_iter().enumerate().map(move |(index, digit)| {
        let (row, column) = (index / columns, index % columns);
        let up = if row == 0 { 0.47 } else { 0.1 };
        (digit, (left + step * column as f64, up), size)
    });
    framed.chain(placed).filter_map(move |(of, at, size)| {
        Some(Glyph {
            id: find(of)?,
            of,
            at: (along + at.0, at.1),
            size,
        })
    })
}

fn find(c: char) -> Option<GlyphId> {
    face().glyph_index(c).filter(|glyph| glyph.0 != 0)
}

/// Returns the advance width of a glyph in em.
pub(crate) fn width(glyph: GlyphId) -> f64 {
    let units = face().glyph_hor_advance(glyph).unwrap_or_default();
    f64::from(units) / f64::from(face().units_per_em())
}

/// Whether `c` is an invisible formatting character.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}'
        | '\u{fe00}'..='\u{fe0f}' | '\u{feff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        glyphs(text).iter().map(|glyph| glyph.of).collect()
    }

    #[test]
    fn reorders_only_right_to_left_text() {
        assert_eq!(shown("path אבג, 12 ms"), "path 12 ,גבא ms");
        assert_eq!(shown("path \u{2068}אבג\u{2069}, 12 ms"), "path גבא, 12 ms");
        assert_eq!(shown("אב (ג) x"), "(ג) בא x");
    }

    #[test]
    fn a_character_without_a_glyph_is_shown_as_its_code_point() {
        assert_eq!(shown("x日y"), "x□65E5y");
        let line = glyphs("x日y");
        let (before, after) = (line[0], line[line.len() - 1]);
        assert!((after.at.0 - before.at.0 - width(before.id) - 1.0).abs() < 1e-9);
        assert_eq!(shown("🦀"), "□1F980");
    }
}
