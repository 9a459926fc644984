//! Ends the fault phase early, when the controller has measured enough pairs of windows.

use std::time::Duration;

use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use vocab::ids::Phase;
use vocab::time::TrialTime;

use super::reporter::Reporter;
use crate::job::{LoadJob, PhaseSegment};
use crate::report::LoadReport;

/// Returns the signal that requests an early end. A worker whose job has windows blocks it in all its threads.
pub(crate) fn end_signal() -> SigSet {
    SigSet::from(Signal::SIGUSR2)
}

/// Listens for the signal that ends the fault phase early.
#[derive(Debug)]
pub(crate) struct EarlyEnd {
    signals: SignalFd,
    segments: Vec<PhaseSegment>,
}

impl EarlyEnd {
    /// Returns `None` if the job has no windows or no file descriptor is available. The phase then lasts as long as planned.
    pub(crate) fn of(job: &LoadJob) -> Option<EarlyEnd> {
        job.windows?;
        let flags = SfdFlags::SFD_NONBLOCK | SfdFlags::SFD_CLOEXEC;
        Some(EarlyEnd {
            signals: SignalFd::with_flags(&end_signal(), flags).ok()?,
            segments: job.segments.clone(),
        })
    }

    /// If the signal has arrived, shortens the fault phase, reports its new end and returns the updated phases. The phase ends no
    /// sooner than `earliest` after the start of the load.
    pub(crate) fn asked(
        &mut self,
        earliest: Duration,
        reporter: &Reporter,
    ) -> Option<&[PhaseSegment]> {
        self.signals.read_signal().ok()??;
        let end = shorten(&mut self.segments, earliest)?;
        reporter.send(LoadReport::FaultPhaseEnds {
            at: TrialTime::from_nanos(end.as_nanos() as i64),
        });
        Some(&self.segments)
    }
}

/// Shortens the fault phase to a whole number of seconds, so that workers agree although the signal reaches them at different
/// times.
fn shorten(segments: &mut [PhaseSegment], earliest: Duration) -> Option<Duration> {
    let fault = segments
        .iter()
        .position(|segment| segment.phase == Phase::Fault)?;
    let start: Duration = segments[..fault]
        .iter()
        .map(|segment| segment.length.duration())
        .sum();
    let seconds = earliest
        .saturating_sub(start)
        .as_millis()
        .div_ceil(1000)
        .max(1);
    let length = Duration::from_secs(seconds as u64).min(segments[fault].length.duration());
    segments[fault].length = length.into();
    Some(start + length)
}

#[cfg(test)]
mod tests {
    use vocab::units::Span;

    use super::*;

    #[test]
    fn the_fault_phase_is_cut_to_whole_seconds_and_never_extended() {
        for (earliest, end) in [(3600, 4500), (4500, 4500), (4600, 5500), (99_000, 12_500)] {
            let phases = [
                (Phase::Baseline, 2500),
                (Phase::Fault, 10_000),
                (Phase::Recovery, 3000),
            ];
            let mut segments = phases.map(|(phase, millis)| PhaseSegment {
                phase,
                length: Span::millis(millis),
            });
            let found = shorten(&mut segments, Duration::from_millis(earliest));
            assert_eq!(found, Some(Duration::from_millis(end)));
            assert_eq!(
                segments.map(|segment| segment.length),
                [2500, end - 2500, 3000].map(Span::millis)
            );
        }
    }
}
