//! Renders a scene as a vector PDF with text that can be searched and copied.

mod font_subset;

use std::collections::BTreeSet;

use miniz_oxide::deflate::compress_to_vec_zlib;
use pdf_writer::types::LineJoinStyle;
use pdf_writer::{Content, Filter, Finish, Name, Pdf, Rect, Ref, Str, TextStr};

use crate::font::{self, Glyph};
use crate::scene::{Item, Point, Scene, Stroke, Style, TextDirection, ThemeColor};
use font_subset::FontSubset;

/// The number of PDF points in a CSS pixel.
const POINTS: f64 = 0.75;
const FONT: Name<'static> = Name(b"F");

/// The scene as the bytes of a PDF file of one page.
pub(crate) fn render(scene: &Scene) -> Vec<u8> {
    let mut drawing = Drawing {
        content: Content::new(),
        font: FontSubset::default(),
        opacities: BTreeSet::new(),
    };
    let (width, height) = (real(scene.width * POINTS), real(scene.height * POINTS));
    // Everything is placed in pixels from the top left.
    let points = POINTS as f32;
    drawing
        .content
        .transform([points, 0.0, 0.0, -points, 0.0, height])
        .set_line_join(LineJoinStyle::RoundJoin);
    for item in &scene.items {
        drawing.item(item);
    }

    let [catalog, pages, page, content, info, font] = [1, 2, 3, 4, 5, 6].map(Ref::new);
    let mut pdf = Pdf::new();
    // PDF 1.4 is the oldest version with opacity. LaTeX warns about versions newer than its own.
    pdf.set_version(1, 4);
    pdf.catalog(catalog).pages(pages);
    pdf.pages(pages).kids([page]).count(1);
    let mut sheet = pdf.page(page);
    sheet
        .media_box(Rect::new(0.0, 0.0, width, height))
        .parent(pages)
        .contents(content);
    let mut resources = sheet.resources();
    resources.fonts().pair(FONT, font);
    let mut states = resources.ext_g_states();
    for percent in &drawing.opacities {
        let mut state = states
            .insert(Name(opacity_name(*percent).as_bytes()))
            .dict();
        state.pair(Name(b"ca"), f32::from(*percent) / 100.0);
    }
    states.finish();
    resources.finish();
    sheet.finish();
    let drawn = compress_to_vec_zlib(&drawing.content.finish(), 6);
    pdf.stream(content, &drawn).filter(Filter::FlateDecode);
    pdf.document_info(info).title(TextStr(&scene.title));
    drawing.font.write(&mut pdf, font);
    pdf.finish()
}

struct Drawing {
    content: Content,
    font: FontSubset,
    /// The opacities in use, in per cent.
    opacities: BTreeSet<u8>,
}

impl Drawing {
    fn item(&mut self, item: &Item) {
        match item {
            Item::Line { points, stroke } => self.line(points, *stroke),
            Item::Area {
                points,
                color,
                opacity,
                edge,
                ..
            } => {
                self.area(points, *color, *opacity);
                if let Some(edge) = edge {
                    self.path(points);
                    self.pen(*edge);
                    self.content.close_and_stroke();
                }
            }
            Item::Text { at, text, style } => self.text(*at, text, *style),
        }
    }

    fn path(&mut self, points: &[Point]) {
        for (index, Point(x, y)) in points.iter().enumerate() {
            if index == 0 {
                self.content.move_to(real(*x), real(*y));
            } else {
                self.content.line_to(real(*x), real(*y));
            }
        }
    }

    fn pen(&mut self, stroke: Stroke) {
        let [red, green, blue] = rgb(stroke.color);
        let dash = stroke.dash.pattern().map(|dash| dash.map(real));
        self.content
            .set_stroke_rgb(red, green, blue)
            .set_line_width(real(stroke.width))
            .set_dash_pattern(dash.into_iter().flatten(), 0.0);
    }

    fn line(&mut self, points: &[Point], stroke: Stroke) {
        if points.len() > 1 {
            self.pen(stroke);
            self.path(points);
            self.content.stroke();
        }
    }

    fn area(&mut self, points: &[Point], color: ThemeColor, opacity: f64) {
        let [red, green, blue] = rgb(color);
        let percent = (opacity.clamp(0.0, 1.0) * 100.0).round() as u8;
        self.content.save_state().set_fill_rgb(red, green, blue);
        if percent < 100 {
            self.opacities.insert(percent);
            self.content
                .set_parameters(Name(opacity_name(percent).as_bytes()));
        }
        self.path(points);
        self.content.close_path().fill_nonzero().restore_state();
    }

    fn text(&mut self, at: Point, text: &str, style: Style) {
        let glyphs = font::glyphs(text);
        // If glyphs were substituted or reordered, attach the original text so that copying yields it.
        let as_read = glyphs.iter().map(|glyph| glyph.of).eq(text.chars());
        if !as_read {
            let mut span = self
                .content
                .begin_marked_content_with_properties(Name(b"Span"));
            span.properties().actual_text(TextStr(text));
        }
        let [red, green, blue] = rgb(style.color);
        self.content.begin_text().set_fill_rgb(red, green, blue);
        let start = style.anchor.before(font::width(text, style.size));
        let together = |previous: &Glyph, next: &Glyph| previous.size == 1.0 && next.size == 1.0;
        for run in glyphs.chunk_by(together) {
            let (right, up) = (run[0].at.0 * style.size - start, run[0].at.1 * style.size);
            let matrix = match style.direction {
                TextDirection::Horizontal => {
                    [1.0, 0.0, 0.0, -1.0, real(at.0 + right), real(at.1 - up)]
                }
                TextDirection::Upwards => {
                    [0.0, -1.0, -1.0, 0.0, real(at.0 - up), real(at.1 - right)]
                }
            };
            let codes: Vec<u8> = run
                .iter()
                .flat_map(|glyph| self.font.code(*glyph).to_be_bytes())
                .collect();
            self.content
                .set_font(FONT, real(style.size * run[0].size))
                .set_text_matrix(matrix)
                .show(Str(&codes));
        }
        self.content.end_text();
        if !as_read {
            self.content.end_marked_content();
        }
    }
}

fn opacity_name(percent: u8) -> String {
    format!("O{percent}")
}

fn rgb(color: ThemeColor) -> [f32; 3] {
    color.rgb().map(|part| f32::from(part) / 255.0)
}

/// Rounds to a hundredth. The result must be finite, or the whole file would be unreadable.
fn real(value: f64) -> f32 {
    if value.is_finite() {
        ((value * 100.0).round() / 100.0) as f32
    } else {
        0.0
    }
}

#[cfg(test)]
mod tests {
    use miniz_oxide::inflate::decompress_to_vec_zlib;

    use super::*;
    use crate::scene::Anchor;

    /// Returns the decompressed content between `stream` and `endstream`.
    fn content(pdf: &[u8]) -> String {
        let find = |what: &[u8], from: usize| {
            let mut windows = pdf[from..].windows(what.len());
            from + windows.position(|window| window == what).unwrap()
        };
        let start = find(b"stream\n", 0) + 7;
        let packed = &pdf[start..find(b"\nendstream", start)];
        String::from_utf8_lossy(&decompress_to_vec_zlib(packed).unwrap()).into_owned()
    }

    #[test]
    fn copied_text_matches_the_original() {
        let mut scene = Scene::new(100.0, "a ) title \\");
        let style = Style::new(10.0, ThemeColor::Text, Anchor::Start);
        scene.text(Point(0.0, 10.0), "ßx", style);
        let plain = render(&scene);
        let text = String::from_utf8_lossy(&plain);
        assert!(
            text.contains("<0001> <00DF>\n<0002> <0078>\n"),
            "glyphs have their letters: {text}"
        );
        assert!(text.contains(r"/Title (a \) title \\)"), "{text}");
        assert!(!content(&plain).contains("ActualText"));

        scene.text(Point(f64::NAN, 20.0), "אב日", style);
        let drawn = content(&render(&scene));
        assert!(drawn.contains("/ActualText <FEFF05D005D165E5>"), "{drawn}");
        assert!(!drawn.contains("NaN"), "{drawn}");
    }
}
