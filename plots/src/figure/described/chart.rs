//! Bars, curves, lines and distributions.

use results::Metric;
use results::figure::{Axis, Chart, Gap, Mark, PanelKind, PanelSpec, Series};

use crate::font;
use crate::legend::{Bar, Hatched, LegendSymbol};
use crate::panel::{Labels, NOTE, Panel, SMALL};
use crate::scale::Scale;
use crate::scene::{Anchor, Dash, Point, Scene, Shape, Stroke, Style, ThemeColor};

const HEIGHT: f64 = 150.0;
const SHAPES: [Shape; 4] = [
    Shape::Circle,
    Shape::Square,
    Shape::Triangle,
    Shape::Diamond,
];
/// The part of a group's width that its bars take.
const BARS: f64 = 0.84;

struct Plot<'a> {
    spec: &'a PanelSpec,
    chart: &'a Chart,
    panel: Panel,
    x: Scale,
    y: Scale,
}

/// The one legend of a figure. A series has the same colour in all panels.
#[derive(Default)]
pub(super) struct SharedLegend {
    series: Vec<String>,
    pub(super) keys: Vec<(LegendSymbol, String)>,
}

impl SharedLegend {
    fn style_of(&mut self, name: &str) -> usize {
        self.series
            .iter()
            .position(|known| known == name)
            .unwrap_or_else(|| {
                self.series.push(name.to_owned());
                self.series.len() - 1
            })
    }
}

/// Adds a chart at the bottom, and its keys to the legend.
pub(super) fn draw(scene: &mut Scene, spec: &PanelSpec, chart: &Chart, legend: &mut SharedLegend) {
    let top = scene.height + 8.0;
    let plot = Plot::new(
        spec,
        chart,
        Panel {
            left: 64.0,
            top,
            right: scene.width - 22.0,
            bottom: top + HEIGHT,
        },
    );
    plot.draw_axes(scene);
    let mut keys = Vec::new();
    if let Some(claim) = spec.claim.as_ref().filter(|_| spec.relative) {
        let [low, high] = [claim.at_least, claim.at_most].map(|factor| plot.y.at(factor.ratio()));
        scene.rectangle(
            Point(plot.panel.left, high),
            Point(plot.panel.right, low),
            ThemeColor::Axis,
            0.25,
        );
        keys.push((
            LegendSymbol::Band(ThemeColor::Axis, 0.25),
            "published range".to_owned(),
        ));
    }
    for (index, series) in chart.series.iter().enumerate() {
        let style = legend.style_of(&series.name);
        let symbol = match spec.draw {
            PanelKind::Bars => plot.draw_bars(scene, index, style, series),
            _ => plot.draw_line(scene, style, series),
        };
        let name = if series.name.is_empty() {
            "measured"
        } else {
            &series.name
        };
        let missing = match series.marks.first() {
            Some(Err(gap)) if series.marks.iter().all(Result::is_err) => {
                format!(" ({})", gap.label())
            }
            _ => String::new(),
        };
        keys.push((symbol, format!("{name}{missing}")));
    }
    if chart
        .series
        .iter()
        .any(|series| series.reference.iter().any(Result::is_ok))
    {
        let stroke = reference_stroke(spec, ThemeColor::Text);
        keys.push((
            LegendSymbol::Line(stroke, None),
            "the same cell without its fault".to_owned(),
        ));
    }
    if spec.relative {
        let level = [plot.panel.left, plot.panel.right].map(|x| Point(x, plot.y.at(1.0)));
        scene.line(level.into(), Stroke::solid(ThemeColor::Text, 0.6));
    }
    let mut marks = chart
        .series
        .iter()
        .flat_map(|series| &series.marks)
        .flatten();
    if marks.any(|mark| mark.claimed.is_some()) {
        keys.push((
            LegendSymbol::Line(claim_stroke(), None),
            "claimed bound".to_owned(),
        ));
    }
    plot.panel.edges(scene);
    scene.height = plot.panel.bottom + 35.0;
    keys.retain(|(_, name)| legend.keys.iter().all(|(_, known)| known != name));
    legend.keys.extend(keys);
}

fn reference_stroke(spec: &PanelSpec, color: ThemeColor) -> Stroke {
    match spec.draw {
        PanelKind::Bars => Stroke::solid(ThemeColor::Text, 1.6),
        _ => Stroke::solid(color, 0.7).dashed(Dash::Dashed),
    }
}

fn claim_stroke() -> Stroke {
    Stroke::solid(ThemeColor::Text, 1.6).dashed(Dash::Dotted)
}

/// An axis that holds all these values.
fn scale(
    values: impl Iterator<Item = f64>,
    spec: &PanelSpec,
    axis: Axis,
    ends: (f64, f64),
) -> Scale {
    let (low, high) = values
        .filter(|value| value.is_finite() && *value > 0.0)
        .fold((f64::MAX, 0.0), |(low, high), value| {
            (value.min(low), value.max(high))
        });
    let ticks = if axis == Axis::X { 4 } else { 5 };
    // Start the axis lower, so that the shortest bar is visible too.
    let low = if spec.draw == PanelKind::Bars {
        low / 2.0
    } else {
        low
    };
    if spec.log.contains(&axis) && high > 0.0 {
        Scale::log(low, high, ends, ticks + 1)
    } else {
        Scale::from_zero(high, ends, ticks)
    }
}

impl<'a> Plot<'a> {
    fn new(spec: &'a PanelSpec, chart: &'a Chart, panel: Panel) -> Plot<'a> {
        let marks = || {
            chart
                .series
                .iter()
                .flat_map(|series| series.marks.iter().chain(&series.reference))
                .flatten()
        };
        let x = match spec.draw {
            PanelKind::Bars | PanelKind::Lines => Scale::with_ticks(
                (-0.5, chart.places.len() as f64 - 0.5),
                panel.across(),
                Vec::new(),
            ),
            _ => scale(marks().map(|mark| mark.x), spec, Axis::X, panel.across()),
        };
        let claimed = spec
            .claim
            .iter()
            .filter(|_| spec.relative)
            .map(|claim| claim.at_most.ratio());
        // The interval of a few trials may be so wide that it would flatten all bars.
        let top = |mark: &Mark| {
            if spec.relative {
                mark.y.max.min(2.0 * mark.y.median).max(1.1)
            } else {
                mark.y.max
            }
        };
        let heights = marks()
            .flat_map(|mark| [mark.y.min, mark.y.median, top(mark)])
            .chain(marks().filter_map(|mark| mark.claimed))
            .chain(claimed);
        Plot {
            spec,
            chart,
            panel,
            x,
            y: scale(heights, spec, Axis::Y, panel.upwards()),
        }
    }

    fn draw_axes(&self, scene: &mut Scene) {
        let Plot { spec, panel, .. } = self;
        panel.x_axis(scene, &self.x, Labels::Shown);
        panel.y_axis(scene, &self.y, Labels::Shown);
        let upwards = match spec.draw {
            PanelKind::Cdf => "share of requests".to_owned(),
            _ if spec.relative => format!("{} / baseline", spec.y),
            _ => spec.y.title(),
        };
        panel.y_title(scene, 16.0, &upwards);
        match spec.draw {
            PanelKind::Cdf => panel.x_title(scene, "latency (ms)"),
            PanelKind::Curves => panel.x_title(scene, &spec.x.title()),
            _ => {
                let room = (panel.right - panel.left) / self.chart.places.len() as f64;
                for (index, place) in self.chart.places.iter().enumerate() {
                    for (line, text) in (1..=2).zip(font::wrap(place, SMALL, room)) {
                        let at = Point(
                            self.x.at(index as f64),
                            panel.bottom + 13.0 * f64::from(line),
                        );
                        scene.text(
                            at,
                            text,
                            Style::new(SMALL, ThemeColor::Text, Anchor::Middle),
                        );
                    }
                }
            }
        }
    }

    fn draw_bars(
        &self,
        scene: &mut Scene,
        index: usize,
        style: usize,
        series: &Series,
    ) -> LegendSymbol {
        let bar = Bar {
            color: ThemeColor::Series(style),
            hatched: if style % 2 == 1 {
                Hatched::Yes
            } else {
                Hatched::No
            },
        };
        let (width, bottom) = (BARS / self.chart.series.len() as f64, self.panel.bottom);
        for (place, mark) in series.marks.iter().enumerate() {
            let start = place as f64 - BARS / 2.0 + index as f64 * width;
            let (left, right) = (self.x.at(start), self.x.at(start + width * 0.92));
            let middle = left.midpoint(right);
            match mark {
                Ok(mark) if mark.y.median.is_finite() => {
                    bar.draw(
                        scene,
                        Point(left, self.y.at(mark.y.median)),
                        Point(right, bottom),
                    );
                    self.draw_whisker(scene, middle, mark, ThemeColor::Text);
                    if let Some(bound) = mark.claimed {
                        let ends = [left, right].map(|x| Point(x, self.y.at(bound)));
                        scene.line(ends.into(), claim_stroke());
                    }
                }
                _ => {
                    let word = mark
                        .as_ref()
                        .map_or_else(Gap::label, |_| "not served".to_owned());
                    scene.text(
                        Point(middle + 3.0, bottom - 4.0),
                        word,
                        Style::new(NOTE, bar.color, Anchor::Start).upwards(),
                    );
                }
            }
            if let Some(Ok(reference)) = series.reference.get(place) {
                let ends = [left, right].map(|x| Point(x, self.y.at(reference.y.median)));
                scene.line(ends.into(), reference_stroke(self.spec, bar.color));
            }
            let hint = mark.as_ref().map_or_else(
                |gap| format!("{}: {}", series.name, gap.reason),
                |mark| self.words(series, mark),
            );
            scene.hint(Point(left, self.panel.top), Point(right, bottom), &hint);
        }
        LegendSymbol::Bar(bar)
    }

    fn draw_line(&self, scene: &mut Scene, index: usize, series: &Series) -> LegendSymbol {
        let (color, shape) = (ThemeColor::Series(index), SHAPES[index % SHAPES.len()]);
        let is_cdf = self.spec.draw == PanelKind::Cdf;
        // Of a published distribution only the median and p99 are known, and a line between them would be invented.
        let min_points = if is_cdf { 3 } else { 2 };
        let stroke = Stroke::solid(color, 1.3);
        let at = |mark: &Mark| Point(self.x.at(mark.x), self.y.at(mark.y.median));
        let reference = series
            .reference
            .split(Result::is_err)
            .map(|piece| (piece, reference_stroke(self.spec, color)));
        for (piece, stroke) in reference.chain(
            series
                .marks
                .split(Result::is_err)
                .map(|piece| (piece, stroke)),
        ) {
            let points: Vec<_> = piece
                .iter()
                .flatten()
                .filter(|mark| mark.x.is_finite())
                .map(at)
                .collect();
            if piece.len() >= min_points && points.len() > 1 {
                scene.line(points, stroke);
            } else if is_cdf {
                for Point(x, y) in points {
                    scene.line(vec![Point(x, y - 4.0), Point(x, y + 4.0)], stroke);
                }
            }
        }
        for mark in series
            .marks
            .iter()
            .flatten()
            .filter(|mark| !is_cdf || [0.5, 0.99].contains(&mark.y.median))
        {
            self.draw_whisker(scene, at(mark).0, mark, color);
            let shape = if (mark.x + mark.y.median).is_finite() {
                shape
            } else {
                Shape::Cross
            };
            scene.mark(at(mark), shape, color, Some(self.words(series, mark)));
        }
        LegendSymbol::Line(stroke, Some(shape))
    }

    fn draw_whisker(&self, scene: &mut Scene, x: f64, mark: &Mark, color: ThemeColor) {
        if mark.y.min < mark.y.max {
            let ends = [mark.y.min, mark.y.max].map(|end| self.y.at(end));
            let points = ends
                .into_iter()
                .flat_map(|y| [0.0, -2.0, 2.0, 0.0].map(|aside| Point(x + aside, y)));
            scene.line(points.collect(), Stroke::solid(color, 0.8));
        }
    }

    fn words(&self, series: &Series, Mark { x, y, .. }: &Mark) -> String {
        let show = |value: f64| {
            if self.spec.relative && value.is_finite() {
                format!("{value:.2}×")
            } else {
                self.spec.y.show(value)
            }
        };
        let value = match self.spec.draw {
            PanelKind::Cdf => format!("p{:.0} {}", y.median * 100.0, Metric::P50.show(*x)),
            PanelKind::Curves => format!("{}, {}", self.spec.x.show(*x), show(y.median)),
            _ if y.min < y.max => {
                format!("{} ({} to {})", show(y.median), show(y.min), show(y.max))
            }
            _ => show(y.median),
        };
        format!("{}: {value}", series.name)
    }
}
