//! Draws the legend of a figure.

use crate::font;
use crate::panel::SMALL;
use crate::scene::{Anchor, Point, Scene, Shape, Stroke, Style, ThemeColor};

/// The symbol of a legend entry.
#[derive(Debug, Clone, Copy)]
pub(crate) enum LegendSymbol {
    /// A line, with its mark if it has one.
    Line(Stroke, Option<Shape>),
    Bar(Bar),
    /// A shaded band.
    Band(ThemeColor, f64),
    /// A mark alone.
    Mark(Shape, ThemeColor),
    Whisker,
}

/// The key that explains [`draw_whisker`].
pub(crate) fn whisker_key() -> (LegendSymbol, String) {
    (LegendSymbol::Whisker, "95 % interval".to_owned())
}

/// Draws a horizontal or vertical whisker, which always stands for a 95 % interval.
pub(crate) fn draw_whisker(scene: &mut Scene, from: Point, to: Point) {
    let pen = Stroke::solid(ThemeColor::Text, 0.9);
    let (dx, dy) = if from.0 == to.0 {
        (3.0, 0.0)
    } else {
        (0.0, 3.0)
    };
    scene.line(vec![from, to], pen);
    for Point(x, y) in [from, to] {
        scene.line(vec![Point(x - dx, y - dy), Point(x + dx, y + dy)], pen);
    }
}

/// How a bar is filled.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bar {
    pub(crate) color: ThemeColor,
    /// Hatching distinguishes the bar from others in black and white.
    pub(crate) hatched: Hatched,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hatched {
    Yes,
    No,
}

impl Bar {
    pub(crate) fn draw(self, scene: &mut Scene, from: Point, to: Point) {
        scene.rectangle(from, to, self.color, 1.0);
        if self.hatched == Hatched::Yes {
            scene.hatch(from, to, 4.5, Stroke::solid(ThemeColor::Paper, 0.8));
        }
    }
}

const KEY: f64 = 20.0;
const ROW: f64 = 15.0;

/// Draws the legend in rows from `top` down between `left` and the figure's right edge, and returns where it ends.
pub(crate) fn draw(
    scene: &mut Scene,
    left: f64,
    top: f64,
    entries: &[(LegendSymbol, String)],
) -> f64 {
    if entries.is_empty() {
        return top;
    }
    let (mut x, mut y) = (left, top + ROW / 2.0);
    for (key, label) in entries {
        let label = font::fit(label, SMALL, scene.width - left - KEY - 16.0);
        let width = KEY + 5.0 + font::width(&label, SMALL);
        if x > left && x + width > scene.width - 6.0 {
            (x, y) = (left, y + ROW);
        }
        draw_key(scene, *key, x, y);
        let style = Style::new(SMALL, ThemeColor::Text, Anchor::Start);
        scene.text(Point(x + KEY + 5.0, y + 3.8), label, style);
        x += width + 14.0;
    }
    y + ROW / 2.0 + 2.0
}

fn draw_key(scene: &mut Scene, key: LegendSymbol, x: f64, y: f64) {
    let (from, to) = (Point(x, y - 4.5), Point(x + KEY, y + 4.5));
    match key {
        LegendSymbol::Line(stroke, mark) => {
            scene.line(vec![Point(x, y), Point(x + KEY, y)], stroke);
            if let Some(shape) = mark {
                scene.mark(Point(x + KEY / 2.0, y), shape, stroke.color, None);
            }
        }
        LegendSymbol::Whisker => draw_whisker(scene, Point(x, y), Point(x + KEY, y)),
        LegendSymbol::Bar(bar) => bar.draw(scene, from, to),
        LegendSymbol::Band(color, opacity) => scene.rectangle(from, to, color, opacity),
        LegendSymbol::Mark(shape, color) => scene.mark(Point(x + KEY / 2.0, y), shape, color, None),
    }
}
