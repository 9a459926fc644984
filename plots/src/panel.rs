//! A rectangle with axes in which data are drawn.

use results::stats::CellAnalysis;

use crate::scale::Scale;
use crate::scene::{Anchor, Point, Scene, Stroke, Style, ThemeColor};

/// The font size of tick labels and legends.
pub(crate) const SMALL: f64 = 10.5;
/// The font size of axis titles.
pub(crate) const MEDIUM: f64 = 11.5;
/// The smallest font size, which is 7.1 points.
pub(crate) const NOTE: f64 = 9.5;

const GRID: Stroke = Stroke::solid(ThemeColor::Grid, 0.6);
const AXIS: Stroke = Stroke::solid(ThemeColor::Axis, 0.8);

/// The plotting area, in pixels.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Panel {
    pub(crate) left: f64,
    pub(crate) top: f64,
    pub(crate) right: f64,
    pub(crate) bottom: f64,
}

/// Whether an axis shows tick labels, or leaves them to a neighbouring panel with the same axis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Labels {
    Shown,
    Hidden,
}

impl Panel {
    /// The pixels from left to right.
    pub(crate) fn across(&self) -> (f64, f64) {
        (self.left, self.right)
    }

    /// The pixels from bottom to top.
    pub(crate) fn upwards(&self) -> (f64, f64) {
        (self.bottom, self.top)
    }

    /// Draws the grid lines and tick labels of the horizontal axis.
    pub(crate) fn x_axis(&self, scene: &mut Scene, scale: &Scale, labels: Labels) {
        for tick in scale.ticks() {
            let x = scale.at(tick.value);
            scene.line(vec![Point(x, self.top), Point(x, self.bottom)], GRID);
            if labels == Labels::Shown {
                let stub = vec![Point(x, self.bottom), Point(x, self.bottom + 3.0)];
                scene.line(stub, AXIS);
                let style = Style::new(SMALL, ThemeColor::Text, Anchor::Middle);
                scene.text(Point(x, self.bottom + 13.5), &tick.label, style);
            }
        }
    }

    /// Draws the grid lines and tick labels of the vertical axis.
    pub(crate) fn y_axis(&self, scene: &mut Scene, scale: &Scale, labels: Labels) {
        for tick in scale.ticks() {
            let y = scale.at(tick.value);
            scene.line(vec![Point(self.left, y), Point(self.right, y)], GRID);
            if labels == Labels::Shown {
                let style = Style::new(SMALL, ThemeColor::Text, Anchor::End);
                scene.text(Point(self.left - 5.0, y + 3.6), &tick.label, style);
            }
        }
    }

    /// Draws the lines of the axes, over grid and bands.
    pub(crate) fn edges(&self, scene: &mut Scene) {
        let (left, right) = (Point(self.left, self.top), Point(self.right, self.bottom));
        scene.line(vec![left, Point(self.left, self.bottom), right], AXIS);
    }

    /// Draws the title of the horizontal axis.
    pub(crate) fn x_title(&self, scene: &mut Scene, title: &str) {
        let style = Style::new(MEDIUM, ThemeColor::Text, Anchor::Middle);
        let middle = (self.left + self.right) / 2.0;
        scene.text(Point(middle, self.bottom + 29.0), title, style);
    }

    /// Draws the title of the vertical axis, with its baseline at `x`.
    pub(crate) fn y_title(&self, scene: &mut Scene, x: f64, title: &str) {
        let style = Style::new(MEDIUM, ThemeColor::Text, Anchor::Middle).upwards();
        scene.text(Point(x, (self.top + self.bottom) / 2.0), title, style);
    }

    /// Hatches the panel to mark its content as invalid.
    pub(crate) fn hatch(&self, scene: &mut Scene) {
        let (from, to) = (Point(self.left, self.top), Point(self.right, self.bottom));
        scene.hatch(from, to, 7.0, Stroke::solid(ThemeColor::Grid, 1.2));
    }

    /// Hatches the place of a cell without valid trials, and says why there is none.
    pub(crate) fn no_numbers(&self, scene: &mut Scene, cell: &CellAnalysis) {
        self.hatch(scene);
        let middle = (self.left + self.right) / 2.0;
        let room = self.right - self.left - 12.0;
        let (heading, reason) = match cell.crashes() {
            Some(crashes) => (crashes.to_string(), Some(crashes.last_words)),
            None => (
                "invalid".to_owned(),
                cell.invalid().into_iter().next().map(|(_, reason)| reason),
            ),
        };
        let mut lines = vec![heading];
        if let Some(reason) = reason {
            lines.extend(crate::font::wrap(&reason, NOTE, room));
        }
        let lowest = ((self.bottom - self.top) / 11.0).floor().max(1.0) as usize;
        lines.truncate(lowest);
        let mut y = (self.top + self.bottom) / 2.0 - lines.len() as f64 * 5.5 + 8.0;
        for (index, line) in lines.iter().enumerate() {
            let size = if index == 0 { SMALL } else { NOTE };
            let half = crate::font::width(line, size) / 2.0 + 3.0;
            let (from, to) = (Point(middle - half, y - 9.0), Point(middle + half, y + 3.0));
            scene.rectangle(from, to, ThemeColor::Paper, 1.0);
            let style = Style::new(size, ThemeColor::Muted, Anchor::Middle);
            scene.text(Point(middle, y), line, style);
            y += 11.0;
        }
    }
}

/// Writes notes from `y` down over the width of the figure, and returns where they end.
pub(crate) fn footnotes<S: AsRef<str>>(
    scene: &mut Scene,
    y: f64,
    notes: impl IntoIterator<Item = S>,
) -> f64 {
    let mut y = y;
    let style = Style::new(NOTE, ThemeColor::Muted, Anchor::Start);
    for note in notes {
        for line in crate::font::wrap(note.as_ref(), NOTE, scene.width - 16.0) {
            scene.text(Point(8.0, y + NOTE), line, style);
            y += NOTE + 2.5;
        }
    }
    y
}
