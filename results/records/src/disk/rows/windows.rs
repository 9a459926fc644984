//! The lines of `windows.csv` and `window-requests.csv`.

use std::time::Duration;

use sheet::{Columns, or_empty};
use vocab::units::Span;

use super::{seconds, time};
use crate::disk::row_file::RowFields;
use crate::{RequestSlice, WindowRecord, WindowSummary};

/// Latencies keep all their digits, so that a report judges exactly as the run did when it stopped.
pub(in crate::disk) fn window_columns() -> Columns<WindowRecord> {
    Columns::<WindowRecord>::default()
        .with("series", |window| window.series.to_string())
        .with("pair", |window| or_empty(window.pair))
        .with("fault", |window| window.faulty.to_string())
        .with("start_s", |window| seconds(window.start))
        .with("length_s", |window| window.length.as_secs_f64().to_string())
        .with("covered_s", |window| {
            or_empty(window.measured.map(|seen| seen.covered.as_secs_f64()))
        })
        .with("ok", |window| or_empty(window.measured.map(|seen| seen.n)))
        .with("errors", |window| {
            or_empty(window.measured.and_then(|seen| seen.errors))
        })
        .with("dropped", |window| {
            or_empty(window.measured.and_then(|seen| seen.dropped))
        })
        .with("mean_ms", |window| {
            or_empty(window.measured.and_then(|seen| seen.mean))
        })
        .with("p99_ms", |window| {
            or_empty(window.measured.and_then(|seen| seen.p99))
        })
        .with("p50_all_ms", |window| {
            or_empty(window.measured.and_then(|seen| seen.p50_of_all))
        })
        .with("p99_all_ms", |window| {
            or_empty(window.measured.and_then(|seen| seen.p99_of_all))
        })
        .with("washout_p99_ms", |window| or_empty(window.washout_p99))
}

pub(in crate::disk) fn slice_columns() -> Columns<RequestSlice> {
    Columns::<RequestSlice>::default()
        .with("start_s", |slice| seconds(slice.start))
        .with("length_s", |slice| slice.length.as_secs_f64().to_string())
        .with("op", |slice| slice.op.to_string())
        .with("ok", |slice| slice.ok.to_string())
        .with("errors", |slice| or_empty(slice.errors))
        .with("dropped", |slice| or_empty(slice.dropped))
        .with("mean_ms", |slice| or_empty(slice.mean))
        .with("timed_out_ms", |slice| slice.timed_out.to_string())
        .with("latencies_us", |slice| slice.latencies.to_string())
        .with("cpu_speed", |slice| or_empty(slice.cpu_speed))
}

pub(in crate::disk) fn read_slice(fields: &RowFields<'_>) -> Result<RequestSlice, String> {
    // The counts of a slice fit in a `u32`, and parsing them as such keeps their sums from overflowing.
    let count = |column| Ok::<_, String>(fields.optional::<u32>(column)?.map(u64::from));
    let latencies = fields.text("latencies_us")?.parse();
    Ok(RequestSlice {
        start: time(fields, "start_s")?,
        length: length(fields, "length_s")?,
        op: fields.value("op")?,
        ok: fields.value::<u32>("ok")?.into(),
        errors: count("errors")?,
        dropped: count("dropped")?,
        latencies: latencies
            .map_err(|_| "column `latencies_us` is not a list such as `250x3 1200x1`")?,
        mean: latency(fields, "mean_ms")?,
        timed_out: latency(fields, "timed_out_ms")?.unwrap_or(0.0),
        cpu_speed: cpu_speed(fields)?,
    })
}

/// Earlier releases have no such column.
fn cpu_speed(fields: &RowFields<'_>) -> Result<Option<f64>, String> {
    if !fields.has("cpu_speed") {
        return Ok(None);
    }
    match fields.optional::<f64>("cpu_speed")? {
        Some(speed) if !speed.is_normal() || speed < 0.0 => {
            Err(format!("`{speed}` in column `cpu_speed` is not a speed"))
        }
        speed => Ok(speed),
    }
}

fn length(fields: &RowFields<'_>, column: &str) -> Result<Span, String> {
    match u64::try_from(time(fields, column)?.nanos()) {
        Ok(nanos) if nanos > 0 => Ok(Span::from(Duration::from_nanos(nanos))),
        _ => Err(format!("column `{column}` must be above zero")),
    }
}

fn latency(fields: &RowFields<'_>, column: &str) -> Result<Option<f64>, String> {
    match fields.optional::<f64>(column)? {
        Some(latency) if latency.is_nan() || latency < 0.0 => {
            Err(format!("`{latency}` in column `{column}` is not a latency"))
        }
        latency => Ok(latency),
    }
}

pub(in crate::disk) fn read_window(fields: &RowFields<'_>) -> Result<WindowRecord, String> {
    let length = |column| length(fields, column);
    let latency = |column| latency(fields, column);
    let measured = |n: u64| -> Result<WindowSummary, String> {
        let covered = length("covered_s")?;
        Ok(WindowSummary {
            n,
            errors: fields.optional("errors")?,
            dropped: fields.optional("dropped")?,
            covered,
            rps: n as f64 / covered.as_secs_f64(),
            mean: latency("mean_ms")?,
            p99: latency("p99_ms")?,
            p50_of_all: latency("p50_all_ms")?,
            p99_of_all: latency("p99_all_ms")?,
        })
    };
    // Spreadsheets write `TRUE` and `FALSE` in capitals.
    let fault = fields.text("fault")?;
    Ok(WindowRecord {
        series: fields.value("series")?,
        pair: fields.optional("pair")?,
        faulty: fault
            .to_lowercase()
            .parse()
            .map_err(|_| format!("`{fault}` in column `fault` is neither true nor false"))?,
        start: time(fields, "start_s")?,
        length: length("length_s")?,
        measured: fields.optional("ok")?.map(measured).transpose()?,
        washout_p99: latency("washout_p99_ms")?,
    })
}
