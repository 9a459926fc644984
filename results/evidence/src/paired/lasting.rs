//! What the hold of a trial with windows shows by itself. It is a single plain trial, so its noise is estimated from how much the
//! seconds of the trial vary.

use records::Ops;
use vocab::numbers::MedianRange;

use super::WindowLog;
use super::parts::{Part, Sides};
use super::pool::{Margin, Pool};
use super::ratios::failed_share;
use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::ratio::{Looks, Ratio};
use crate::scale::{NEGLIGIBLE_FACTOR, ROUNDING};

/// The speed of a machine drifts, so a stretch that is `n` times as long varies less only by `n` to this power, and not by its
/// square root. The recorded traces follow this from half a second to twenty seconds.
const DRIFT_EXPONENT: f64 = 1.0 / 3.0;

/// The margin for noise, in standard deviations. It is Student's 95 % point for the ten or so samples of a part.
const NOISE_DEVIATIONS: f64 = 2.2;

/// The number of windows that stand for fresh servers. Later ones would dilute harm that a system suffers only once.
const FIRST_WINDOWS: usize = 10;

/// The effect of a lasting fault on one metric.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lasting {
    /// The effect, with an interval for the noise of the machine.
    pub(super) ratio: Ratio,
    /// The best value that the other reference allows.
    pub(super) at_best: Option<f64>,
    /// The first windows with the faults, against the reference of the hold. Their pairs cannot show harm that hits both kinds.
    pub(super) briefly: Option<Ratio>,
    pub(super) sides: Sides,
}

/// A metric in a part, and how far noise may have moved it.
#[derive(Clone, Copy)]
struct Level {
    part: Part,
    value: f64,
    margin: Margin,
}

impl Level {
    /// Returns the ratio to `reference`. The ratio of two outages is 1.
    fn over(self, reference: Level) -> Ratio {
        let ratio = if self.value == reference.value {
            1.0
        } else {
            self.value / reference.value
        };
        // A measurement that came out too high means that the truth is lower.
        let factor = |own: f64, other: f64| own.hypot(other).hypot(ROUNDING).exp().min(f64::MAX);
        let low = ratio / factor(self.margin.1, reference.margin.0);
        Ratio {
            interval: Some((low, ratio * factor(self.margin.0, reference.margin.1))),
            ..Ratio::single(ratio)
        }
    }
}

impl WindowLog {
    /// The part that shows a lasting fault best. Without a hold, the short windows stand in for it.
    fn longest_part(&self) -> Part {
        if self.stretches(Part::Hold).is_empty() {
            Part::Faulty
        } else {
            Part::Hold
        }
    }

    /// Compares the hold with the baseline or with the windows without the faults, whichever was better. A system that was still
    /// warming up has its best level in those windows, and one whose harm lingers has it in the baseline.
    pub(super) fn lasting_ratio(&self, metric: &Metric, ops: Ops) -> Option<Lasting> {
        let is_shifted = self.shifts(metric);
        let parts = [Part::Hold, Part::Faulty, Part::Baseline, Part::Free];
        let is_used = |part| !is_shifted || [Part::Hold, Part::Baseline].contains(&part);
        let seconds = parts.map(|part| is_used(part).then(|| self.seconds(part, ops)));
        let pools = seconds
            .iter()
            .flatten()
            .filter_map(|all| Pool::new(all, metric));
        let pools =
            Vec::from_iter(pools.filter(|pool| pool.count() > 1.0 && pool.value.is_normal()));
        let level = |part| {
            let mut samples = self.samples(part, ops);
            if part == Part::Faulty && self.longest_part() == Part::Hold {
                samples.truncate(FIRST_WINDOWS);
            }
            let pool = Pool::new(&samples, metric)?;
            Some(Level {
                part,
                value: pool.value,
                margin: noise(&pools, pool.seconds),
            })
        };
        let [held, briefly, baseline, free] =
            parts.map(|part| level(part).filter(|_| is_used(part)));
        // A stall spoils a whole baseline, but not its median second. The tail of one second says too little.
        let each = seconds[2]
            .iter()
            .flatten()
            .filter_map(|second| Pool::new(std::slice::from_ref(second), metric));
        let normal = MedianRange::of(each.map(|second| second.value)).filter(|_| !metric.is_tail());
        let normal = baseline.zip(normal).map(|(whole, normal)| Level {
            value: normal.median,
            ..whole
        });
        // Requests that shift between the windows cancel if both kinds count.
        let shifted = level(Part::Short).filter(|_| is_shifted && metric.more_is_better());
        let is_better = |other: &Level| {
            baseline.is_some_and(|whole| metric.harm(whole.value / other.value) > NEGLIGIBLE_FACTOR)
        };
        let better = [normal, shifted, level(Part::Rests)]
            .into_iter()
            .flatten()
            .filter(is_better);
        let mut references = Vec::from_iter(baseline.into_iter().chain(free).chain(better));
        references.sort_by(|a, b| metric.harm(a.value).total_cmp(&metric.harm(b.value)));
        let (held, better, worse) = (held.or(briefly)?, *references.first()?, *references.last()?);
        // Any harm would look mild beside a system that did not serve its requests without the faults either.
        if !better.value.is_normal() {
            return None;
        }
        let (low, high) = held.over(worse).interval?;
        // A slow spell of the machine may account for the difference between the references, so the better end allows for both.
        let at_best = if metric.more_is_better() { high } else { low };
        // One hold is too little to fit how a metric follows the gauge, so faster CPUs are assumed to have flattered it in full.
        let mut ratio = held.over(better);
        if let Some((during, before)) = self.speed(held.part).zip(self.speed(better.part)) {
            ratio.interval = ratio.worsened(during / before, metric);
        }
        Some(Lasting {
            ratio,
            at_best: Some(at_best),
            briefly: briefly.map(|level| level.over(better)),
            sides: [held.part, better.part],
        })
    }

    /// Returns the mean speed of the CPUs in a part, if the gauge ran.
    fn speed(&self, part: Part) -> Option<f64> {
        let slices = self.stretches(part).into_iter().flatten();
        let speeds = Vec::from_iter(slices.filter_map(|slice| slice.cpu_speed));
        Some(moments(&speeds)?.0)
    }

    /// Returns the value of a metric during the hold.
    pub(super) fn lasting_level(&self, metric: &Metric, ops: Ops) -> Option<Lasting> {
        let part = self.longest_part();
        Some(Lasting {
            ratio: self.level(part, metric, ops)?,
            at_best: None,
            briefly: None,
            sides: [part, Part::Baseline],
        })
    }

    /// Returns the value without the faults: that of the baseline, unless the windows without them were better.
    pub(crate) fn fault_free_level(&self, metric: &Metric, ops: Ops) -> Option<Ratio> {
        let levels = [Part::Baseline, Part::Free].map(|part| self.level(part, metric, ops));
        let harm = |level: &Ratio| metric.harm(level.estimate);
        levels
            .into_iter()
            .flatten()
            .min_by(|a, b| harm(a).total_cmp(&harm(b)))
    }

    /// Returns the absolute value of a metric in a part.
    pub(super) fn level(&self, part: Part, metric: &Metric, ops: Ops) -> Option<Ratio> {
        let seconds = self.seconds(part, ops);
        // Only a window as a whole shows the requests that an outage at its end left unanswered.
        let (value, (low, high)) = if *metric == Metric::Errors {
            let whole = failed_share(self.samples(part, ops).iter(), Looks::Once)?.estimate;
            (whole, failed_share(seconds.iter(), Looks::Once)?.interval?)
        } else {
            let pool = Pool::new(&seconds, metric).filter(|_| seconds.len() > 1)?;
            let deviations = NOISE_DEVIATIONS / pool.count().powf(DRIFT_EXPONENT);
            (self.pooled(part, metric, ops)?, pool.range(deviations))
        };
        let ends = (
            low.min(value) * (1.0 - ROUNDING),
            high.max(value) * (1.0 + ROUNDING),
        );
        Some(Ratio {
            interval: Some(ends),
            count: seconds.len(),
            ..Ratio::single(value)
        })
    }
}

/// The margin of a stretch of `seconds`, from the variation within each part of the trial. The harm itself makes some parts
/// vary, such as a hold with an outage, and must not pass for noise. So the median part counts.
fn noise(parts: &[Pool<'_>], seconds: f64) -> Margin {
    let margins = parts.iter().map(|part| {
        part.margin(NOISE_DEVIATIONS * (part.seconds / part.count() / seconds).powf(DRIFT_EXPONENT))
    });
    let (mut down, mut up): (Vec<f64>, Vec<f64>) = margins.unzip();
    let median = |margins: &mut [f64]| {
        margins.sort_by(f64::total_cmp);
        margins.get(margins.len() / 2).copied().unwrap_or(0.0)
    };
    (median(&mut down), median(&mut up))
}
