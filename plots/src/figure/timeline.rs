mod bands;
mod marks;
mod members;
mod turns;
mod values;

use std::iter::{once, repeat};

use results::stats::{TimeSlot, TrialData};
use vocab::ids::Phase;
use vocab::time::TrialTime;

use self::turns::Turns;
use super::{Figure, WIDTH};
use crate::font;
use crate::legend::{self, LegendSymbol};
use crate::panel::{Labels, MEDIUM, Panel, SMALL};
use crate::scale::Scale;
use crate::scene::TimeAxis;
use crate::scene::{Anchor, Dash, Point, Scene, Stroke, Style, ThemeColor};

const LEFT: f64 = 62.0;
const RIGHT: f64 = WIDTH - 16.0;
const BETWEEN: f64 = 12.0;
const THROUGHPUT: f64 = 110.0;
const LATENCY: f64 = 110.0;
const MEMBERS: f64 = 50.0;
const TITLE: f64 = 8.0;

const P50: Stroke = Stroke::solid(ThemeColor::Series(0), 1.4);
const P99: Stroke = Stroke::solid(ThemeColor::Series(4), 1.4).dashed(Dash::Dashed);

/// The line style of the intervals with the faults, where those come and go many times.
const IN_TURNS: Stroke = Stroke::solid(ThemeColor::Fault, 1.2);
const P99_IN_TURNS: Stroke = IN_TURNS.dashed(Dash::Dashed);

/// The line that marks seconds in which requests failed or were never sent. The plotted latencies exclude those requests.
const FAILED: Stroke = Stroke::solid(ThemeColor::Fault, 3.0);

/// A trial second by second: throughput, latency, the members' CPU and memory; with phases, faults and events.
/// The axis of the throughput reaches at least `least_rps`, so that two trials can share it.
pub(crate) fn timeline(
    trial: &TrialData,
    name: String,
    title: &str,
    least_rps: f64,
) -> Option<Figure> {
    let end = trial.slots().last()?.end();
    let validity = trial.record.validity();
    let mut scene = Scene::new(WIDTH, format!("{title}: throughput and latency over time"));
    let top = heading(
        &mut scene,
        title,
        trial.record.outcome().as_str(),
        validity.reason(),
    );

    let bands = bands::of(&trial.events, end);
    let mut stretches = bands::stretches(&bands);
    let turns = Turns::take(&mut stretches, end);
    let (in_turns, others): (Vec<&TimeSlot>, Vec<_>) = whole(trial.slots())
        .partition(|slot| turns.as_ref().is_some_and(|turns| turns.covers(slot)));
    let holds_before =
        |slot: &TimeSlot| stretches.partition_point(|(from, _)| from.seconds() < middle(slot));
    let mut lines = vec![&others[..]];
    lines.extend(in_turns.chunk_by(|previous, next| holds_before(previous) == holds_before(next)));
    let members = members::panels(trial, &bands);
    let time = Scale::up_to(end.seconds(), (LEFT, RIGHT), 8);
    let tells = |latency: Pick| trial.slots().iter().any(|slot| latency(slot).is_some());
    // Some load programs report only the mean.
    let typical: (&str, Pick) = if tells(|slot| slot.mean_ms) && !tells(|slot| slot.p50_ms) {
        ("mean", |slot| slot.mean_ms)
    } else {
        ("p50", |slot| slot.p50_ms)
    };
    let mut keys = vec![(LegendSymbol::Line(P50, None), typical.0.to_owned())];
    if tells(|slot| slot.p99_ms) {
        keys.push((LegendSymbol::Line(P99, None), "p99".to_owned()));
    }
    if trial.slots().iter().any(has_failed) {
        keys.push((
            LegendSymbol::Line(FAILED, None),
            "requests failed".to_owned(),
        ));
    }
    keys.extend(bands::legend(&bands));
    if turns.is_some() {
        keys.push((
            LegendSymbol::Line(IN_TURNS, None),
            "brief faults".to_owned(),
        ));
    }
    let marks = marks::legend(&trial.events, end);
    let strip = if marks.is_empty() { 0.0 } else { 12.0 };
    keys.extend(marks);
    keys.extend(members::legend(&members));
    let mut top = legend::draw(&mut scene, LEFT, top, &keys) + 14.0 + strip;
    phase_names(&mut scene, trial, end, &time, top - 5.0 - strip);

    let mut panels = Vec::new();
    let titled = members.iter().map(|_| (TITLE, MEMBERS));
    for (above, height) in [(0.0, THROUGHPUT), (0.0, LATENCY)]
        .into_iter()
        .chain(titled)
    {
        top += above;
        panels.push(Panel {
            left: LEFT,
            top,
            right: RIGHT,
            bottom: top + height,
        });
        top += height + BETWEEN;
    }
    for (index, panel) in panels.iter().enumerate() {
        let last = index + 1 == panels.len();
        bands::draw(&mut scene, panel, &time, &stretches, turns.as_ref());
        if validity.reason().is_some() {
            panel.hatch(&mut scene);
        }
        let labels = if last { Labels::Shown } else { Labels::Hidden };
        panel.x_axis(&mut scene, &time, labels);
    }
    draw_throughput(&mut scene, &panels[0], &time, &lines, least_rps);
    draw_latency(&mut scene, &panels[1], &time, &lines, typical.1);
    for (lines, panel) in members.iter().zip(&panels[2..]) {
        lines.draw(&mut scene, panel, &time);
    }
    for panel in &panels {
        phase_lines(&mut scene, trial, end, &time, panel);
        panel.edges(&mut scene);
    }
    draw_failed(&mut scene, &panels[1], &time, trial.slots());
    let last = panels[panels.len() - 1];
    let place = (&panels[0], last.bottom);
    marks::draw(&mut scene, place, &time, &trial.events, end);
    values::add(
        &mut scene,
        (panels[0].top, last.bottom),
        &time,
        trial.slots(),
    );
    last.x_title(&mut scene, "time since load started (s)");
    scene.height = last.bottom + 40.0;
    let onset = stretches.iter().max_by_key(|(from, to)| {
        (
            (to.seconds() - from.seconds()).round() as u64,
            std::cmp::Reverse(*from),
        )
    });
    scene.time_axis = Some(TimeAxis {
        left: LEFT,
        right: RIGHT,
        top: panels[0].top,
        bottom: last.bottom,
        end: end.seconds(),
        onset: onset.map_or(0.0, |(from, _)| from.seconds()),
    });
    let turns = turns.map(|_| " In the lighter part the fault was switched on and off, and separate lines show the times when it was on.");
    Some(Figure {
        name,
        caption: format!(
            "{title}, second by second.{}{} Latencies are of the requests that were served.",
            onset.map_or("", |_| " The time in which a fault was in place is shaded."),
            turns.unwrap_or_default()
        ),
        scene,
    })
}

fn heading(scene: &mut Scene, title: &str, outcome: &str, reason: Option<&str>) -> f64 {
    let room = WIDTH - 16.0;
    let style = Style::new(MEDIUM, ThemeColor::Text, Anchor::Start);
    scene.text(Point(8.0, 16.0), font::fit(title, MEDIUM, room), style);
    let mut y = 16.0;
    let style = Style::new(SMALL, ThemeColor::Fault, Anchor::Start);
    if let Some(reason) = reason {
        for line in font::wrap(&format!("{outcome}: {reason}"), SMALL, room) {
            y += 13.0;
            scene.text(Point(8.0, y), line, style);
        }
    }
    y + 6.0
}

fn phases(trial: &TrialData, end: TrialTime) -> impl Iterator<Item = (Phase, f64, f64)> {
    let spans = trial.record.setup.phases.iter();
    let ends = spans.map(move |span| (span.phase, span.start, span.end().min(end)));
    let ends = ends.filter(|(_, start, end)| end > start);
    ends.map(|(phase, start, end)| (phase, start.seconds(), end.seconds()))
}

fn phase_names(scene: &mut Scene, trial: &TrialData, end: TrialTime, time: &Scale, y: f64) {
    for (phase, start, stop) in phases(trial, end) {
        let (from, to) = (time.at(start), time.at(stop));
        let name = phase.to_string();
        if font::width(&name, SMALL) <= to - from {
            let style = Style::new(SMALL, ThemeColor::Muted, Anchor::Middle);
            scene.text(Point((from + to) / 2.0, y), name, style);
        }
    }
}

fn phase_lines(scene: &mut Scene, trial: &TrialData, end: TrialTime, time: &Scale, panel: &Panel) {
    for (_, start, _) in phases(trial, end).skip(1) {
        let x = time.at(start);
        let points = vec![Point(x, panel.top), Point(x, panel.bottom)];
        scene.line(points, Stroke::solid(ThemeColor::Axis, 0.7));
    }
}

/// Intervals long enough to be compared: a stub at a phase's end is mostly noise.
fn whole(slots: &[TimeSlot]) -> impl Iterator<Item = &TimeSlot> {
    let longest = slots.iter().map(|slot| slot.length.duration()).max();
    let shortest = longest.unwrap_or_default() * 2 / 5;
    let slots = slots.iter();
    slots.filter(move |slot| slot.length.duration() >= shortest)
}

fn middle(slot: &TimeSlot) -> f64 {
    (slot.start.seconds() + slot.end().seconds()) / 2.0
}

/// The intervals of each line. The first is the ordinary line. The others have the brief faults, and are split
/// at each long one.
type Lines<'a> = &'a [&'a [&'a TimeSlot]];

fn draw_throughput(
    scene: &mut Scene,
    panel: &Panel,
    time: &Scale,
    lines: Lines<'_>,
    least_rps: f64,
) {
    let highest = lines
        .iter()
        .copied()
        .flatten()
        .map(|slot| slot.rps())
        .fold(least_rps, f64::max);
    let scale = Scale::from_zero(highest, panel.upwards(), 4);
    panel.y_axis(scene, &scale, Labels::Shown);
    for (slots, stroke) in lines
        .iter()
        .copied()
        .zip(once(Stroke::solid(ThemeColor::Text, 1.4)).chain(repeat(IN_TURNS)))
    {
        let rps = slots.iter().map(|slot| (*slot, Some(slot.rps())));
        broken_line(scene, stroke, rps, time, &scale);
    }
    panel.y_title(scene, 14.0, "operations/s");
}

/// One of the latencies of an interval.
type Pick = fn(&TimeSlot) -> Option<f64>;

fn draw_latency(scene: &mut Scene, panel: &Panel, time: &Scale, lines: Lines<'_>, typical: Pick) {
    let all = || {
        lines
            .iter()
            .copied()
            .flatten()
            .flat_map(|slot| [typical(slot), slot.p99_ms])
            .flatten()
    };
    let (low, high) = (
        all().fold(f64::INFINITY, f64::min),
        all().fold(0.0, f64::max),
    );
    if high > 0.0 {
        let scale = Scale::log(low, high, panel.upwards(), 6);
        panel.y_axis(scene, &scale, Labels::Shown);
        for (slots, strokes) in lines
            .iter()
            .copied()
            .zip(once((P50, P99)).chain(repeat((IN_TURNS, P99_IN_TURNS))))
        {
            let p99 = slots.iter().map(|slot| (*slot, slot.p99_ms));
            broken_line(scene, strokes.1, p99, time, &scale);
            let p50 = slots.iter().map(|slot| (*slot, typical(slot)));
            broken_line(scene, strokes.0, p50, time, &scale);
        }
    }
    panel.y_title(scene, 14.0, "latency (ms)");
}

fn has_failed(slot: &TimeSlot) -> bool {
    // Unreported failures are not marked.
    slot.errors.unwrap_or(0) + slot.dropped.unwrap_or(0) > 0
}

fn draw_failed(scene: &mut Scene, panel: &Panel, time: &Scale, slots: &[TimeSlot]) {
    let y = panel.bottom - FAILED.width / 2.0;
    let next = |previous: &TimeSlot, next: &TimeSlot| has_failed(previous) == has_failed(next);
    let stretches = slots.chunk_by(next);
    for stretch in stretches.filter(|stretch| has_failed(&stretch[0])) {
        let (from, to) = (stretch[0].start, stretch[stretch.len() - 1].end());
        let ends = [from, to].map(|at| Point(time.at(at.seconds()), y));
        scene.line(ends.to_vec(), FAILED);
    }
}

/// A line with a step for each interval, and gaps where there is no number. A slope would seem to begin before its cause.
fn broken_line<'a>(
    scene: &mut Scene,
    stroke: Stroke,
    values: impl Iterator<Item = (&'a TimeSlot, Option<f64>)>,
    time: &Scale,
    scale: &Scale,
) {
    let mut piece: Vec<Point> = Vec::new();
    for value in values.map(Some).chain([None]) {
        if let Some((slot, Some(value))) = value {
            piece.extend(
                [slot.start, slot.end()].map(|at| Point(time.at(at.seconds()), scale.at(value))),
            );
            continue;
        }
        if let [from, to] = &mut piece[..] {
            // In a long trial, a single second between two gaps would be invisible.
            to.0 = to.0.max(from.0 + 2.0);
        }
        if !piece.is_empty() {
            scene.time_series(&std::mem::take(&mut piece), stroke);
        }
    }
}
