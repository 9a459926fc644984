//! Bars, curves, lines and distributions.

use results::Metric;
use results::figure::{Axis, Chart, Gap, Mark, PanelKind, PanelSpec, Series};

use super::legend::{Look, SharedLegend};
use crate::font;
use crate::legend::{Bar, LegendSymbol, draw_whisker, whisker_key};
use crate::panel::{Labels, NOTE, Panel, SMALL};
use crate::scale::Scale;
use crate::scene::{Anchor, Dash, Point, Scene, Shape, Stroke, Style, ThemeColor};

const HEIGHT: f64 = 150.0;
/// The part of a group's width that its bars take.
const BARS: f64 = 0.84;
const RANGE_OPACITY: f64 = 0.4;

struct Plot<'a> {
    spec: &'a PanelSpec,
    chart: &'a Chart,
    published: Option<&'a Chart>,
    panel: Panel,
    x: Scale,
    y: Scale,
}

/// Adds a chart at the bottom, with the `published` values on the same axes, and adds its keys to the legend.
pub(super) fn draw(
    scene: &mut Scene,
    spec: &PanelSpec,
    chart: &Chart,
    published: Option<&Chart>,
    legend: &mut SharedLegend,
) {
    let top = scene.height + 8.0;
    let plot = Plot::new(
        spec,
        chart,
        published,
        Panel {
            left: 64.0,
            top,
            right: scene.width - 22.0,
            bottom: top + HEIGHT,
        },
    );
    plot.draw_axes(scene);
    for (index, series) in chart.series.iter().enumerate() {
        let look = legend.look_of(series);
        let symbol = match spec.draw {
            PanelKind::Bars => plot.draw_bars(scene, index, look.bar, series),
            _ => plot.draw_line(scene, look, series),
        };
        if let Some((symbol, meaning)) = plot.draw_published(scene, index, look, series) {
            legend.explain(symbol, meaning);
        }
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
        legend.add_series(symbol, &format!("{name}{missing}"));
    }
    if chart
        .series
        .iter()
        .any(|series| series.reference.iter().any(Result::is_ok))
    {
        let stroke = reference_stroke(spec, ThemeColor::Text);
        legend.explain(
            LegendSymbol::Line(stroke, None),
            "the same cell without its fault",
        );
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
    if marks.clone().any(|mark| mark.y.min < mark.y.max) {
        let range = LegendSymbol::Band(ThemeColor::Text, RANGE_OPACITY);
        let (symbol, meaning) = if spec.relative {
            whisker_key()
        } else {
            (range, "range of the trials".to_owned())
        };
        legend.explain(symbol, &meaning);
    }
    if marks.any(|mark| mark.claimed != [None; 2]) {
        legend.explain(LegendSymbol::Line(claim_stroke(), None), "published bound");
    }
    plot.panel.edges(scene);
    scene.height = plot.panel.bottom + 35.0;
}

fn reference_stroke(spec: &PanelSpec, color: ThemeColor) -> Stroke {
    match spec.draw {
        PanelKind::Bars => Stroke::solid(ThemeColor::Text, 1.6),
        _ => Stroke::solid(color, 0.7).dashed(Dash::Dotted),
    }
}

fn published_stroke(color: ThemeColor) -> Stroke {
    Stroke::solid(color, 1.0).dashed(Dash::Dashed)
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
    let ticks = match axis {
        Axis::X => 4,
        // Ratios near 1 then get steps of 0.2.
        Axis::Y if spec.relative => 7,
        Axis::Y => 5,
    };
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
    fn new(
        spec: &'a PanelSpec,
        chart: &'a Chart,
        published: Option<&'a Chart>,
        panel: Panel,
    ) -> Plot<'a> {
        let marks = || {
            (published.into_iter().chain([chart]))
                .flat_map(|chart| &chart.series)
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
        // The interval of a few trials may be so wide that it would flatten all bars.
        let top = |mark: &Mark| {
            if spec.relative {
                mark.y.max.min(2.0 * mark.y.value).max(1.1)
            } else {
                mark.y.max
            }
        };
        let heights = marks()
            .flat_map(|mark| [mark.y.min, mark.y.value, top(mark)])
            .chain(marks().flat_map(|mark| mark.claimed).flatten());
        Plot {
            spec,
            chart,
            published,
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
            _ if spec.relative => format!("relative {}", spec.y),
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

    /// Returns the left and the right edge of the bar that the series with this `index` has in a place.
    fn edges(&self, index: usize, place: f64) -> (f64, f64) {
        let width = BARS / self.chart.series.len() as f64;
        let start = place - BARS / 2.0 + index as f64 * width;
        (self.x.at(start), self.x.at(start + width * 0.92))
    }

    /// Draws what was published for a series, and returns the key that explains it.
    fn draw_published(
        &self,
        scene: &mut Scene,
        index: usize,
        look: Look,
        series: &Series,
    ) -> Option<(LegendSymbol, &'static str)> {
        let mut all = self.published?.series.iter();
        let theirs = all.find(|theirs| theirs.name == series.name)?;
        let marks = Vec::from_iter(theirs.marks.iter().flatten());
        let last = marks.last()?;
        let words = |mark| Some(format!("published, {}", self.words(theirs, mark)));
        if self.spec.draw == PanelKind::Bars {
            for mark in &marks {
                let (left, right) = self.edges(index, mark.x);
                let at = Point(right - (right - left) / 4.0, self.y.at(mark.y.value));
                scene.mark(at, Shape::Diamond, ThemeColor::Text, words(mark));
            }
            return Some((
                LegendSymbol::Mark(Shape::Diamond, ThemeColor::Text),
                "published value",
            ));
        }
        let points = marks.iter().map(|mark| self.at(mark));
        scene.line(points.collect(), published_stroke(look.bar.color));
        scene.mark(self.at(last), Shape::Diamond, look.bar.color, words(last));
        let symbol = LegendSymbol::Line(published_stroke(ThemeColor::Text), Some(Shape::Diamond));
        Some((symbol, "published curve"))
    }

    fn at(&self, mark: &Mark) -> Point {
        Point(self.x.at(mark.x), self.y.at(mark.y.value))
    }

    fn draw_bars(
        &self,
        scene: &mut Scene,
        index: usize,
        bar: Bar,
        series: &Series,
    ) -> LegendSymbol {
        let bottom = self.panel.bottom;
        for (place, mark) in series.marks.iter().enumerate() {
            let (left, right) = self.edges(index, place as f64);
            let middle = left.midpoint(right);
            match mark {
                Ok(mark) if mark.y.value.is_finite() => {
                    bar.draw(
                        scene,
                        Point(left, self.y.at(mark.y.value)),
                        Point(right, bottom),
                    );
                    // The published value stands beside the whisker.
                    let x = self.published.map_or(middle, |_| left.midpoint(middle));
                    self.draw_spread(scene, x, mark, ThemeColor::Text);
                    for bound in mark.claimed.into_iter().flatten() {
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
                let ends = [left, right].map(|x| Point(x, self.y.at(reference.y.value)));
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

    fn draw_line(&self, scene: &mut Scene, look: Look, series: &Series) -> LegendSymbol {
        let (color, is_cdf) = (look.bar.color, self.spec.draw == PanelKind::Cdf);
        // If only the median and p99 of a distribution are known, a line between them would be invented.
        let has_line = !is_cdf || series.marks.len() > 2;
        let stroke = Stroke::solid(color, 1.3);
        for (marks, stroke) in [
            (&series.reference, reference_stroke(self.spec, color)),
            (&series.marks, stroke),
        ] {
            for piece in marks.split(Result::is_err).filter(|_| has_line) {
                let finite = piece.iter().flatten().filter(|mark| mark.x.is_finite());
                let points = Vec::from_iter(finite.map(|mark| self.at(mark)));
                if points.len() > 1 {
                    scene.line(points, stroke);
                }
            }
        }
        let has_marks = !(is_cdf && has_line);
        for mark in series.marks.iter().flatten() {
            let shape = match (mark.x + mark.y.value).is_finite() {
                true if has_marks => look.shape,
                false if has_marks || [0.5, 0.99].contains(&mark.y.value) => Shape::Cross,
                _ => continue,
            };
            self.draw_spread(scene, self.at(mark).0, mark, color);
            scene.mark(self.at(mark), shape, color, Some(self.words(series, mark)));
        }
        LegendSymbol::Line(stroke, has_marks.then_some(look.shape))
    }

    /// A ratio has an interval. An absolute value has only the range of its trials, which must not look like one.
    fn draw_spread(&self, scene: &mut Scene, x: f64, mark: &Mark, color: ThemeColor) {
        let [low, high] = [mark.y.min, mark.y.max].map(|end| self.y.at(end));
        if low != high && self.spec.relative {
            draw_whisker(scene, Point(x, low), Point(x, high));
        } else if low != high {
            scene.rectangle(
                Point(x - 1.5, high),
                Point(x + 1.5, low),
                color,
                RANGE_OPACITY,
            );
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
            PanelKind::Cdf => format!("p{:.0} {}", y.value * 100.0, Metric::P50.show(*x)),
            PanelKind::Curves => format!("{}, {}", self.spec.x.show(*x), show(y.value)),
            _ if y.min < y.max => {
                format!("{} ({} to {})", show(y.value), show(y.min), show(y.max))
            }
            _ => show(y.value),
        };
        format!("{}: {value}", series.name)
    }
}
