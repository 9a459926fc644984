use tiny_skia::PathBuilder;
use ttf_parser::OutlineBuilder;

use super::{face, glyphs, width};
use crate::scene::{Point, Style, TextDirection};

/// The outlines of a text at a place.
pub(crate) fn outline(text: &str, at: Point, style: Style) -> Option<tiny_skia::Path> {
    let face = face();
    let em = style.size / f64::from(face.units_per_em());
    let start = style.anchor.before(width(text, style.size));
    let mut pen = Pen {
        path: PathBuilder::new(),
        at,
        direction: style.direction,
        scale: em,
        offset: (0.0, 0.0),
    };
    for glyph in glyphs(text) {
        pen.scale = em * glyph.size;
        pen.offset = (glyph.at.0 * style.size - start, glyph.at.1 * style.size);
        face.outline_glyph(glyph.id, &mut pen);
    }
    pen.path.finish()
}

struct Pen {
    path: PathBuilder,
    at: Point,
    direction: TextDirection,
    scale: f64,
    /// The offset of the glyph's origin from `at`, along the text and upwards from its baseline.
    offset: (f64, f64),
}

impl Pen {
    fn place(&self, x: f32, y: f32) -> (f32, f32) {
        let (right, up) = (
            self.offset.0 + f64::from(x) * self.scale,
            self.offset.1 + f64::from(y) * self.scale,
        );
        let Point(x, y) = match self.direction {
            TextDirection::Horizontal => Point(self.at.0 + right, self.at.1 - up),
            TextDirection::Upwards => Point(self.at.0 - up, self.at.1 - right),
        };
        (x as f32, y as f32)
    }
}

impl OutlineBuilder for Pen {
    fn move_to(&mut self, x: f32, y: f32) {
        let (x, y) = self.place(x, y);
        self.path.move_to(x, y);
    }

    fn line_to(&mut self, x: f32, y: f32) {
        let (x, y) = self.place(x, y);
        self.path.line_to(x, y);
    }

    fn quad_to(&mut self, x1: f32, y1: f32, x: f32, y: f32) {
        let ((x1, y1), (x, y)) = (self.place(x1, y1), self.place(x, y));
        self.path.quad_to(x1, y1, x, y);
    }

    fn curve_to(&mut self, x1: f32, y1: f32, x2: f32, y2: f32, x: f32, y: f32) {
        let ((x1, y1), (x2, y2), (x, y)) =
            (self.place(x1, y1), self.place(x2, y2), self.place(x, y));
        self.path.cubic_to(x1, y1, x2, y2, x, y);
    }

    fn close(&mut self) {
        self.path.close();
    }
}
