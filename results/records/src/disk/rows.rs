//! Converts records to and from CSV rows. Times are in seconds since the load started, and latencies are in milliseconds.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use sheet::{Columns, milliseconds, number, or_empty};
use vocab::ids::Phase;
use vocab::time::TrialTime;

use super::row_file::{RowFields, number_hint};
use crate::{
    AnswerTimes, CanaryReading, CheckedWrite, Demand, ErrorKind, FailureDetail, Gap, Interval,
    IntervalRow, LatencyFigures, NodeSample, OpKind, OwnMetric, ProbeReading, TrialEvent,
    wall_text,
};

/// An interval this long suggests that a spreadsheet has misread `1.000` seconds as a thousand.
const MAX_INTERVAL: Duration = Duration::from_secs(1000);

/// A column that older `intervals.csv` do not have.
const MEAN: &str = "mean_ms";

/// Files of version 0.3.0 and earlier lack these columns.
const FASTEST: &str = "fastest_ms";
const FIRST_OK: &str = "first_ok_s";
const LAST_OK: &str = "last_ok_s";

/// Files of version 0.5.0 and earlier lack these columns.
const GAP_START: &str = "gap_start_s";
const GAP_END: &str = "gap_end_s";

/// Files of version 0.6.0 and earlier lack these columns.
const DUE: &str = "due";
const WAITED: &str = "waited_ms";
const UNANSWERED: &str = "unanswered";
const UNANSWERED_MS: &str = "unanswered_ms";

/// The number of leading counters that every `nodes.csv` has. Older files lack the others.
const REQUIRED_COUNTERS: usize = 13;

/// The columns of `intervals.csv`.
pub(super) fn interval_columns() -> Columns<Interval> {
    let mut columns = Columns::<Interval>::default()
        .with("phase", |interval| interval.phase.to_string())
        .with("start_s", |interval| seconds(interval.start))
        .with("length_s", |interval| {
            seconds(TrialTime::default().plus(interval.length))
        })
        .with("operation", |interval| interval.op.to_string())
        .with("ok", |interval| interval.ok.to_string())
        .with("rps", |interval| number(interval.rps(), 1))
        .with("errors", |interval| or_empty(interval.known_errors()));
    for kind in ErrorKind::known() {
        columns = columns.with(error_column(kind), move |interval| {
            or_empty(interval.if_detailed(interval.errors.get(&kind).copied().unwrap_or(0)))
        });
    }
    columns
        .with("late", |interval| or_empty(interval.known_late()))
        .with("dropped", |interval| or_empty(interval.known_dropped()))
        .with("p50_ms", |interval| {
            milliseconds(interval.latency.quantile_ms(0.50).or(interval.figures.p50))
        })
        .with("p99_ms", |interval| {
            milliseconds(interval.latency.quantile_ms(0.99).or(interval.figures.p99))
        })
        .with("max_ms", |interval| {
            milliseconds(interval.latency.max_ms().or(interval.figures.max))
        })
        .with(MEAN, |interval| {
            milliseconds(interval.latency.mean_ms().or(interval.figures.mean))
        })
        .with(FASTEST, |interval| milliseconds(interval.fastest_ms))
        .with(FIRST_OK, answer_time(|times| Some(times.first())))
        .with(LAST_OK, answer_time(|times| Some(times.last())))
        .with(
            GAP_START,
            answer_time(|times| Some(times.longest_gap()?.start)),
        )
        .with(GAP_END, answer_time(|times| Some(times.longest_gap()?.end)))
        .with(DUE, |interval| {
            or_empty(interval.demand.as_ref().map(|demand| demand.due))
        })
        .with(WAITED, |interval| {
            milliseconds(interval.demand.as_ref().map(|demand| demand.waited_ms))
        })
        .with(UNANSWERED, |interval| {
            or_empty(interval.demand.as_ref().map(|demand| demand.unanswered))
        })
        .with(UNANSWERED_MS, |interval| {
            milliseconds(interval.demand.as_ref().map(|demand| demand.unanswered_ms))
        })
}

fn answer_time(pick: fn(&AnswerTimes) -> Option<TrialTime>) -> impl Fn(&Interval) -> String {
    move |interval| or_empty(interval.answered.as_ref().and_then(pick).map(seconds))
}

pub(super) fn read_interval(fields: &RowFields<'_>) -> Result<IntervalRow, String> {
    let phase = fields.text("phase")?;
    let length = time(fields, "length_s")?.nanos();
    let length = u64::try_from(length).map_err(|error| error.to_string())?;
    let length = Duration::from_nanos(length);
    if length >= MAX_INTERVAL {
        return Err(
            "an interval is about a second long; a spreadsheet has mistaken the point in `1.000` for a thousands separator"
                .to_owned(),
        );
    }
    let gap = optional_stretch(fields, GAP_START, GAP_END)?;
    let mut row = IntervalRow {
        phase: phase_of(phase).ok_or_else(|| format!("`{phase}` is not a phase"))?,
        start: time(fields, "start_s")?,
        length: length.into(),
        op: fields.value("operation")?,
        ok: fields.value("ok")?,
        errors: BTreeMap::new(),
        failures: FailureDetail::Reasons,
        late: 0,
        dropped: 0,
        latency: (),
        figures: LatencyFigures::default(),
        fastest_ms: fields
            .text(FASTEST)
            .map_or(Ok(None), |_| fields.optional(FASTEST))?,
        answered: optional_stretch(fields, FIRST_OK, LAST_OK)?
            .map(|all| AnswerTimes::stored(all, gap)),
        demand: match fields.text(DUE) {
            Ok("") | Err(_) => None,
            Ok(_) => Some(Demand {
                due: fields.value(DUE)?,
                waited_ms: fields.value(WAITED)?,
                unanswered: fields.value(UNANSWERED)?,
                unanswered_ms: fields.value(UNANSWERED_MS)?,
                ..Demand::default()
            }),
        },
    };
    match fields.optional("late")? {
        Some(late) => {
            row.late = late;
            row.figures.max = fields.optional("max_ms")?;
            row.dropped = fields.value("dropped")?;
            for kind in ErrorKind::known() {
                let count = fields.value(&error_column(kind))?;
                if count > 0 {
                    row.errors.insert(kind, count);
                }
            }
        }
        None => read_load_program_fields(fields, &mut row)?,
    }
    Ok(row)
}

/// Reads the fields of a row from an external load program, which may leave some empty.
fn read_load_program_fields(fields: &RowFields<'_>, row: &mut IntervalRow) -> Result<(), String> {
    row.failures = FailureDetail::Nothing;
    if let Some(errors) = fields.optional("errors")? {
        row.failures = FailureDetail::Count;
        row.errors.insert(ErrorKind::Unknown, errors);
    }
    row.figures = LatencyFigures {
        mean: fields.optional(MEAN)?,
        p50: fields.optional("p50_ms")?,
        p99: fields.optional("p99_ms")?,
        max: fields.optional("max_ms")?,
    };
    Ok(())
}

fn error_column(kind: ErrorKind) -> String {
    format!("errors_{}", kind.as_str().replace('-', "_"))
}

/// Parses the name of a phase.
pub(super) fn phase_of(name: &str) -> Option<Phase> {
    let mut phases = Phase::ALL.into_iter();
    phases.find(|phase| phase.to_string() == name)
}

/// The columns of `health-checks.csv`.
pub(super) fn health_check_columns() -> Columns<(TrialTime, OpKind)> {
    Columns::<(TrialTime, OpKind)>::default()
        .with("at_s", |(at, _)| seconds(*at))
        .with("operation", |(_, kind)| kind.to_string())
}

pub(super) fn read_health_check(fields: &RowFields<'_>) -> Result<(TrialTime, OpKind), String> {
    Ok((time(fields, "at_s")?, fields.value("operation")?))
}

/// The columns of `gaps.csv`.
pub(super) fn gap_columns() -> Columns<Gap> {
    Columns::<Gap>::default()
        .with("operation", |gap| gap.op.to_string())
        .with("last_ok_s", |gap| seconds(gap.last_ok))
        .with("asked_s", |gap| seconds(gap.asked))
        .with("idle_s", |gap| seconds(TrialTime::default().plus(gap.idle)))
        .with("next_ok_s", |gap| or_empty(gap.next_ok.map(seconds)))
}

pub(super) fn read_gap(fields: &RowFields<'_>) -> Result<Gap, String> {
    let idle = time(fields, "idle_s")?.nanos().unsigned_abs();
    Ok(Gap {
        op: fields.value("operation")?,
        last_ok: time(fields, "last_ok_s")?,
        asked: time(fields, "asked_s")?,
        idle: Duration::from_nanos(idle).into(),
        next_ok: optional_stretch(fields, "next_ok_s", "next_ok_s")?.map(|at| at.end),
    })
}

/// The columns of `read-back.csv`.
pub(super) fn checked_write_columns() -> Columns<CheckedWrite> {
    Columns::<CheckedWrite>::default()
        .with("key", |write| write.key.to_string())
        .with("acknowledged_s", |write| seconds(write.acknowledged))
        .with("outcome", |write| {
            match write.is_kept {
                Some(true) => "kept",
                Some(false) => "lost",
                None => "unread",
            }
            .to_owned()
        })
}

/// The columns of `events.csv`.
pub(super) fn event_columns() -> Columns<TrialEvent> {
    Columns::<TrialEvent>::default()
        .with("at_s", |event| seconds(event.at))
        .with("wall", |event| wall_text::format(event.wall))
        .with("kind", |event| event.kind.to_string())
        .with("node", |event| or_empty(event.node.as_ref()))
        .with("fault", |event| or_empty(event.fault.as_ref()))
        .with("detail", |event| event.detail.clone())
}

pub(super) fn read_event(fields: &RowFields<'_>) -> Result<TrialEvent, String> {
    Ok(TrialEvent {
        at: time(fields, "at_s")?,
        wall: wall_text::parse(fields.text("wall")?)?,
        kind: fields.value("kind")?,
        node: fields.optional("node")?,
        fault: fields.optional("fault")?,
        detail: fields.text("detail")?.to_owned(),
    })
}

/// The columns of `probes.csv`.
pub(super) fn probe_columns() -> Columns<ProbeReading> {
    Columns::<ProbeReading>::default()
        .with("at_s", |reading| seconds(reading.at))
        .with("fault", |reading| reading.fault.to_string())
        .with("node", |reading| reading.node.to_string())
        .with("moment", |reading| reading.moment.to_string())
        .with("probe", |reading| reading.probe.clone())
        .with("value", |reading| reading.value.to_string())
        .with("unit", |reading| reading.unit.clone())
}

pub(super) fn read_probe(fields: &RowFields<'_>) -> Result<ProbeReading, String> {
    Ok(ProbeReading {
        at: time(fields, "at_s")?,
        fault: fields.value("fault")?,
        node: fields.value("node")?,
        moment: fields.value("moment")?,
        probe: fields.text("probe")?.to_owned(),
        value: fields.value("value")?,
        unit: fields.text("unit")?.to_owned(),
    })
}

/// The columns of `nodes.csv`.
pub(super) fn sample_columns() -> Columns<NodeSample> {
    let mut columns = Columns::<NodeSample>::default()
        .with("at_s", |sample| seconds(sample.at))
        .with("node", |sample| sample.node.to_string())
        .with("scope", |sample| sample.scope.to_string());
    for (name, counter, _) in NodeSample::COUNTERS {
        columns = columns.with(*name, move |sample| or_empty(counter(sample)));
    }
    columns
}

pub(super) fn read_sample(fields: &RowFields<'_>) -> Result<NodeSample, String> {
    let mut sample = NodeSample::new(
        time(fields, "at_s")?,
        fields.value("node")?,
        fields.value("scope")?,
    );
    for (index, (column, _, counter)) in NodeSample::COUNTERS.iter().enumerate() {
        if index < REQUIRED_COUNTERS || fields.has(column) {
            *counter(&mut sample) = fields.optional(column)?;
        }
    }
    Ok(sample)
}

/// The columns of `canary.csv`.
pub(super) fn canary_columns() -> Columns<CanaryReading> {
    Columns::<CanaryReading>::default()
        .with("at_s", |reading| seconds(reading.at))
        .with("node", |reading| reading.node.to_string())
        .with("flush_ms", |reading| milliseconds(reading.flush_ms))
        .with("cpu_wait_ms", |reading| milliseconds(reading.cpu_wait_ms))
}

pub(super) fn read_canary(fields: &RowFields<'_>) -> Result<CanaryReading, String> {
    Ok(CanaryReading {
        at: time(fields, "at_s")?,
        node: fields.value("node")?,
        flush_ms: fields.optional("flush_ms")?,
        cpu_wait_ms: fields.value("cpu_wait_ms")?,
    })
}

pub(super) fn own_metric_columns() -> Columns<OwnMetric> {
    Columns::<OwnMetric>::default()
        .with("at_s", |metric| seconds(metric.at))
        .with("node", |metric| metric.node.to_string())
        .with("metric", |metric| metric.name.clone())
        .with("kind", |metric| {
            if metric.is_counter {
                "counter"
            } else {
                "gauge"
            }
            .to_owned()
        })
        .with("value", |metric| metric.value.to_string())
}

pub(super) fn read_own_metric(fields: &RowFields<'_>) -> Result<OwnMetric, String> {
    Ok(OwnMetric {
        at: time(fields, "at_s")?,
        node: fields.value("node")?,
        name: fields.text("metric")?.to_owned(),
        is_counter: fields.text("kind")? == "counter",
        value: fields.value("value")?,
    })
}

/// Formats a time in seconds, exact to the nanosecond and with at least three decimals.
fn seconds(time: TrialTime) -> String {
    let sign = if time.nanos() < 0 { "-" } else { "" };
    let nanos = time.nanos().unsigned_abs();
    let (whole, part) = (nanos / 1_000_000_000, nanos % 1_000_000_000);
    let digits = format!("{part:09}");
    let kept = digits.trim_end_matches('0').len().max(3);
    format!("{sign}{whole}.{}", &digits[..kept])
}

fn time(fields: &RowFields<'_>, column: &str) -> Result<TrialTime, String> {
    parse_seconds(&fields.number(column)?)
}

/// Reads two columns of times, which may be empty or missing.
fn optional_stretch(
    fields: &RowFields<'_>,
    start: &str,
    end: &str,
) -> Result<Option<Range<TrialTime>>, String> {
    match fields.text(start) {
        Ok("") | Err(_) => Ok(None),
        Ok(_) => Ok(Some(time(fields, start)?..time(fields, end)?)),
    }
}

/// The reverse of [`seconds`].
fn parse_seconds(text: &str) -> Result<TrialTime, String> {
    let wrong = || {
        let hint = number_hint(text);
        format!("`{text}` is not a time in seconds such as 12.500{hint}")
    };
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
    let only_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || part.len() > 9 || !only_digits(whole) || !only_digits(part) {
        return Err(wrong());
    }
    let whole: i64 = whole.parse().map_err(|_| wrong())?;
    let part: i64 = format!("{part:0<9}").parse().map_err(|_| wrong())?;
    whole
        .checked_mul(1_000_000_000)
        .and_then(|nanos| nanos.checked_add(part))
        .map(|nanos| TrialTime::from_nanos(sign * nanos))
        .ok_or_else(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_round_trip_with_nanosecond_precision() {
        for (nanos, text) in [
            (0, "0.000"),
            (1_500_000_000, "1.500"),
            (-250_000, "-0.00025"),
            (12_345_678_901, "12.345678901"),
        ] {
            let time = TrialTime::from_nanos(nanos);
            assert_eq!(seconds(time), text);
            assert_eq!(parse_seconds(text), Ok(time));
        }
        assert_eq!(
            parse_seconds("12"),
            Ok(TrialTime::from_nanos(12_000_000_000))
        );
        for text in [
            "",
            "-",
            ".5",
            "1.0000000001",
            "1e3",
            "--1",
            "99999999999999",
        ] {
            assert!(parse_seconds(text).is_err(), "{text}");
        }
    }
}
