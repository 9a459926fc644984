//! The standard HdrHistogram interval log, in the form that its own tools expect: values in nanoseconds, and timestamps
//! relative to a recorded start time. Each interval is tagged `phase/operation`. Each phase except the warm-up also has
//! an untagged line with its total, which the tools read by default.

use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime};

use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{
    IntervalLogIterator, IntervalLogWriterBuilder, LogEntry, Tag,
};
use vocab::ids::Phase;
use vocab::time::{TrialTime, Wall};

use super::line_file::LineFile;
use super::rows::phase_of;
use super::text_file::{Ending, read_lines};
use super::write_queue::WriteQueue;
use crate::error::ResultsError;
use crate::{Interval, Latency, Ops};

/// A log that grows with the trial.
pub(super) struct LatencyLog {
    file: LineFile,
    phase: Option<OpenPhase>,
}

/// The latencies accumulated in the current phase.
struct OpenPhase {
    phase: Phase,
    start: TrialTime,
    end: TrialTime,
    latency: Latency,
}

impl LatencyLog {
    pub(super) fn create(path: &Path, queue: &WriteQueue) -> Result<LatencyLog, ResultsError> {
        let mut file = LineFile::create(path, queue);
        file.write(|out| {
            out.write_all(
                b"#[Histogram log format version 1.3]\n\
                  #[values in nanoseconds; Interval_Max in milliseconds; times in seconds since load started]\n\
                  #[tag = phase/operation; without a tag: a phase as a whole]\n\
                  \"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"\n",
            )
        })?;
        Ok(LatencyLog { file, phase: None })
    }

    /// Records the start time to which all timestamps are relative.
    pub(super) fn load_started(&mut self, at: Wall) -> Result<(), ResultsError> {
        let since = Duration::from_nanos(u64::try_from(at.unix_nanos()).unwrap_or(0));
        self.file.write(|mut out| {
            IntervalLogWriterBuilder::new()
                .with_start_time(SystemTime::UNIX_EPOCH + since)
                .with_base_time(SystemTime::UNIX_EPOCH + since)
                .begin_log_with(&mut out, &mut V2DeflateSerializer::new())
                .map(|_| ())
        })
    }

    pub(super) fn push(&mut self, interval: &Interval) -> Result<(), ResultsError> {
        if self
            .phase
            .as_ref()
            .is_some_and(|open| open.phase != interval.phase)
        {
            self.end_phase()?;
        }
        let end = interval.start.plus(interval.length);
        let open = self.phase.get_or_insert_with(|| OpenPhase {
            phase: interval.phase,
            start: interval.start,
            end,
            latency: Latency::new(),
        });
        open.end = open.end.max(end);
        open.latency.merge(&interval.latency);
        let tag = format!("{}/{}", interval.phase, interval.op);
        self.line(interval.start, end, &interval.latency, Tag::new(&tag))
    }

    fn end_phase(&mut self) -> Result<(), ResultsError> {
        match self.phase.take() {
            Some(open) if open.phase != Phase::Warmup => {
                self.line(open.start, open.end, &open.latency, None)
            }
            _ => Ok(()),
        }
    }

    fn line(
        &mut self,
        start: TrialTime,
        end: TrialTime,
        latency: &Latency,
        tag: Option<Tag<'_>>,
    ) -> Result<(), ResultsError> {
        let nanos =
            |time: TrialTime| Duration::from_nanos(u64::try_from(time.nanos()).unwrap_or(0));
        let (start, end) = (nanos(start), nanos(end));
        self.file.write(|out| {
            let mut text = Vec::new();
            IntervalLogWriterBuilder::new()
                .with_max_value_divisor(1e6)
                .begin_log_with(&mut text, &mut V2DeflateSerializer::new())?
                .write_histogram(&latency.in_nanos(), start, end.saturating_sub(start), tag)
                .map_err(|error| io::Error::other(error.to_string()))?;
            // Skip the first line, which states the unit of the maximum latency. The log's header already has that.
            let (_, line) = text.split_at(
                text.iter()
                    .position(|byte| *byte == b'\n')
                    .map_or(0, |end| end + 1),
            );
            out.write_all(line)
        })
    }

    pub(super) fn flush(&mut self) {
        self.file.flush();
    }

    /// Ends the last phase, and syncs the file to disk.
    pub(super) fn finish(&mut self) -> Result<(), ResultsError> {
        self.end_phase()?;
        self.file.sync();
        Ok(())
    }
}

/// Calls `take` for each complete interval line in order, without retaining the histograms.
pub(super) fn read(
    path: &Path,
    ending: Ending,
    mut take: impl FnMut(Phase, TrialTime, Ops, Latency),
) -> Result<(), ResultsError> {
    let text = read_lines(path, ending)?;
    // The parser rejects empty lines.
    let lines = text.split_inclusive(|byte| *byte == b'\n');
    let lines: Vec<&[u8]> = lines.filter(|line| !line.trim_ascii().is_empty()).collect();
    let bytes = lines.concat();
    for (index, entry) in IntervalLogIterator::new(&bytes).enumerate() {
        let entry = entry.map_err(|error| {
            ResultsError::malformed(path, None, &format!("entry {}: {error:?}", index + 1))
        })?;
        let LogEntry::Interval(line) = entry else {
            continue;
        };
        let Some(tag) = line.tag() else {
            continue;
        };
        let malformed = |message: String| {
            ResultsError::malformed(path, None, &format!("entry {}: {message}", index + 1))
        };
        let tag = tag.as_str();
        let (phase, op) =
            read_tag(tag).ok_or_else(|| malformed(format!("`{tag}` is not phase/operation")))?;
        let latency = Latency::decode_logged(line.encoded_histogram())
            .map_err(|error| malformed(error.to_string()))?;
        let start = TrialTime::default().plus(line.start_timestamp().into());
        take(phase, start, op, latency);
    }
    Ok(())
}

fn read_tag(tag: &str) -> Option<(Phase, Ops)> {
    let (phase, op) = tag.split_once('/')?;
    Some((phase_of(phase)?, op.parse().ok()?))
}
