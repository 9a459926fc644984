//! Renders a scene as SVG. Colours are set both as attributes, which any program reads, and as classes, which the
//! report restyles in dark mode.

use std::fmt::Write as _;

use crate::font;
use crate::scene::{Anchor, Item, Point, Scene, Stroke, Style, TextDirection, ThemeColor};

/// The scene as a whole SVG document.
pub(crate) fn render(scene: &Scene) -> String {
    let mut svg = Svg(String::new());
    let (width, height) = (number(scene.width), number(scene.height));
    svg.put(format_args!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
         role=\"img\" text-rendering=\"geometricPrecision\" font-family=\"{}\">\n<title>{}</title>\n",
        font::FAMILIES,
        escape(&scene.title),
    ));
    svg.put(format_args!(
        "<rect width=\"{width}\" height=\"{height}\"{}/>\n",
        fill(ThemeColor::Paper)
    ));
    for item in &scene.items {
        svg.item(item);
    }
    for (from, to, text) in &scene.hints {
        let [x, y, width, height] =
            [from.0, from.1, to.0 - from.0, to.1 - from.1].map(|value| number(value.max(0.0)));
        svg.put(format_args!(
            "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" fill=\"none\" pointer-events=\"all\"><title>{}</title></rect>\n",
            escape(text)
        ));
    }
    if let Some(axis) = scene.time_axis {
        let [x, y, width, height, end, onset] = [
            axis.left,
            axis.top,
            axis.right - axis.left,
            axis.bottom - axis.top,
            axis.end,
            axis.onset,
        ]
        .map(number);
        svg.put(format_args!(
            "<rect class=\"time\" x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" \
             fill=\"none\" data-end=\"{end}\" data-onset=\"{onset}\"/>\n"
        ));
    }
    svg.put(format_args!("</svg>\n"));
    svg.0
}

struct Svg(String);

impl Svg {
    fn put(&mut self, text: std::fmt::Arguments<'_>) {
        self.0.write_fmt(text).expect("memory takes text");
    }

    fn item(&mut self, item: &Item) {
        match item {
            Item::Line { points, stroke } => self.line(points, *stroke),
            Item::Area {
                points,
                color,
                opacity,
                edge,
                hint,
            } => {
                let (name, points) = (color.name(), places(points));
                let class = edge.map(|edge| format!(" s-{}", edge.color.name()));
                let class = class.unwrap_or_default();
                let opacity = if *opacity < 1.0 {
                    format!(" fill-opacity=\"{opacity}\"")
                } else {
                    String::new()
                };
                let edge = edge.map(|Stroke { color, width, .. }| {
                    format!(" stroke=\"{}\" stroke-width=\"{width}\"", hex(color))
                });
                let hint = hint.as_ref().map_or("/>".to_owned(), |hint| {
                    format!("><title>{}</title></polygon>", escape(hint))
                });
                self.put(format_args!(
                    "<polygon points=\"{points}\" class=\"f-{name}{class}\" fill=\"{}\"{opacity}{}{hint}\n",
                    hex(*color),
                    edge.unwrap_or_default()
                ));
            }
            Item::Text { at, text, style } => self.text(*at, text, *style),
        }
    }

    fn line(&mut self, points: &[Point], stroke: Stroke) {
        let dash = stroke
            .dash
            .pattern()
            .map(|[on, off]| format!(" stroke-dasharray=\"{on} {off}\""))
            .unwrap_or_default();
        self.put(format_args!(
            "<polyline points=\"{}\" fill=\"none\" class=\"s-{}\" stroke=\"{}\" stroke-width=\"{}\"{dash} \
             stroke-linejoin=\"round\"/>\n",
            places(points),
            stroke.color.name(),
            hex(stroke.color),
            stroke.width,
        ));
    }

    fn text(&mut self, at: Point, text: &str, style: Style) {
        let anchor = match style.anchor {
            Anchor::Start => "start",
            Anchor::Middle => "middle",
            Anchor::End => "end",
        };
        let (x, y) = (number(at.0), number(at.1));
        let turn = match style.direction {
            TextDirection::Horizontal => String::new(),
            TextDirection::Upwards => format!(" transform=\"rotate(-90 {x} {y})\""),
        };
        self.put(format_args!(
            "<text x=\"{x}\" y=\"{y}\" font-size=\"{}\" text-anchor=\"{anchor}\"{}{turn}>{}</text>\n",
            style.size,
            fill(style.color),
            escape(text),
        ));
    }
}

fn fill(color: ThemeColor) -> String {
    format!(" class=\"f-{}\" fill=\"{}\"", color.name(), hex(color))
}

fn hex(color: ThemeColor) -> String {
    let [red, green, blue] = color.rgb();
    format!("#{red:02x}{green:02x}{blue:02x}")
}

/// Rounds to a hundredth of a pixel. Non-finite values become zero, because they would make the whole file unreadable.
fn number(value: f64) -> String {
    let rounded = if value.is_finite() {
        (value * 100.0).round() / 100.0
    } else {
        0.0
    };
    rounded.to_string()
}

fn places(points: &[Point]) -> String {
    let places: Vec<String> = points
        .iter()
        .map(|Point(x, y)| format!("{},{}", number(*x), number(*y)))
        .collect();
    places.join(" ")
}

/// Escapes text for XML, and replaces control characters, which XML does not allow, with spaces.
pub(crate) fn escape(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => safe.push(' '),
            c => safe.push(c),
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scene::{Shape, Style};

    #[test]
    fn escapes_markup_in_text() {
        let mut scene = Scene::new(100.0, "</title><script>alert(1)</script>");
        let style = Style::new(10.0, ThemeColor::Text, Anchor::Start);
        scene.text(Point(0.0, 10.0), "\"><img src=x onerror='x'>\0&", style);
        scene.mark(
            Point(5.0, f64::NAN),
            Shape::Cross,
            ThemeColor::Fault,
            Some("<b>".to_owned()),
        );
        let svg = render(&scene);
        assert!(
            !svg.contains("<script") && !svg.contains("<img") && !svg.contains("<b>"),
            "{svg}"
        );
        assert!(!svg.contains('\0') && !svg.contains("NaN"), "{svg}");
        assert!(
            svg.contains("&quot;&gt;&lt;img src=x onerror=&#39;x&#39;&gt;\u{fffd}&amp;"),
            "{svg}"
        );
    }
}
